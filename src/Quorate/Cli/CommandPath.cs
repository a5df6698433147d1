using System.CommandLine;

namespace Quorate.Cli;

/// <summary>The command that the first words of a command line select.</summary>
/// <param name="Command">The last command that a word names.</param>
/// <param name="Names">The standard names that lead to it.</param>
/// <param name="Unknown">The next word, if it should name a subcommand and does not.</param>
internal sealed record CommandPath(Command Command, string[] Names, string? Unknown)
{
    /// <summary>The error for <see cref="Unknown"/>, with the command that was meant.</summary>
    public string Refusal => UsageErrors.UnknownCommand(Command, Unknown!) + Environment.NewLine
        + $"See '{string.Join(' ', Names.Prepend("quorate"))} --help'.";

    /// <summary>
    /// Follows words up to the first option. The parser would skip an unknown word instead, and take
    /// <c>get version</c> for the command <c>version</c>.
    /// </summary>
    public static CommandPath Of(Command root, IEnumerable<string> words)
    {
        var path = new CommandPath(root, [], null);

        // /? asks for help, and [suggest] for completions.
        foreach (string word in words.TakeWhile(static w => !UsageErrors.IsOption(w) && w is not ['/' or '[', ..]))
        {
            Command command = path.Command;
            if (command.Subcommands.FirstOrDefault(one => one.Name == word || one.Aliases.Contains(word)) is { } next)
            {
                path = new(next, [.. path.Names, next.Name], null);
                continue;
            }

            return command.Subcommands.Count > 0 && command.Arguments.Count == 0 ? path with { Unknown = word } : path;
        }

        return path;
    }
}
