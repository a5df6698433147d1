using System.Text;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Keeps passwords out of the log and of what is shown: they leave the connection only as hashes.</summary>
internal static class PasswordArguments
{
    /// <summary>A command with hashes in the place of passwords.</summary>
    public static Arguments Hash(CommandSpec spec, Arguments words) => spec.Name switch
    {
        "acl|setuser" => Replace(words, static (words, i) => i < 3 || words[i].IsEmpty ? null : words[i][0] switch
        {
            (byte)'>' => "#" + AccessUser.HashOf(words[i][1..]),
            (byte)'<' => "!" + AccessUser.HashOf(words[i][1..]),
            _ => null,
        }),
        "config|set" => Replace(words, static (words, i) =>
            i < 3 || i % 2 == 0 || !Ascii.EqualsIgnoreCase(words[i - 1], Settings.Password) || words[i].IsEmpty || (words[i][0] == (byte)'#' && AccessUser.IsHash(words[i][1..]))
                ? null
                : "#" + AccessUser.HashOf(words[i])),
        _ => words,
    };

    /// <summary>A command as others may see it.</summary>
    public static Arguments Hide(CommandSpec spec, Arguments words) => spec.Name switch
    {
        "auth" => Replace(words, static (_, i) => i > 0 ? "(redacted)" : null),
        "hello" => Replace(words, static (words, i) => i > 3 && Ascii.EqualsIgnoreCase(words[i - 2], "AUTH"u8) ? "(redacted)" : null),
        "acl|setuser" => Replace(words, static (_, i) => i > 2 ? "(redacted)" : null),
        "config|set" => Replace(words, static (words, i) => i > 2 && Ascii.EqualsIgnoreCase(words[i - 1], Settings.Password) ? "(redacted)" : null),
        _ => words,
    };

    // Null: the word stays.
    private static Arguments Replace(Arguments words, Func<Arguments, int, string?> find)
    {
        var replaced = new Arguments();
        replaced.Set([.. Enumerable.Range(0, words.Count).Select(i => find(words, i) is { } other ? Encoding.ASCII.GetBytes(other) : words[i].ToArray())]);
        return replaced;
    }
}
