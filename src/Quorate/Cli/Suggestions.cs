using System.CommandLine;

namespace Quorate.Cli;

/// <summary>Finds the command or option that a user meant. No suggestion is better than an unrelated one.</summary>
internal static class Suggestions
{
    private const int MostShown = 3;

    // What other tools call our commands. The first meaning that exists below the current command is suggested.
    private static readonly (string Words, string[] Meanings)[] Synonyms =
    [
        ("get read", ["get", "kv get", "describe", "consume", "peek", "status"]),
        ("put set write", ["put", "kv put", "update", "produce"]),
        ("delete del remove rm drop destroy", ["delete", "remove", "kv delete", "revoke"]),
        ("create add new make", ["create", "add", "grant", "put"]),
        ("list ls keys scan", ["list", "get"]),
        ("describe show info", ["describe", "status", "timetolive", "get"]),
        ("edit alter change", ["update"]),
        ("publish send", ["produce", "stream produce"]),
        ("subscribe tail", ["consume", "stream consume"]),
        ("topic topics kafka", ["stream"]),
        ("amqp rabbitmq", ["queue"]),
        ("access-key access-keys", ["user key"]),
        ("bucket buckets object objects", ["s3"]),
        ("table tables", ["dynamodb"]),
        ("node nodes", ["member"]),
        ("run serve server", ["start"]),
        ("console dashboard lab ui", ["dev"]),
        ("ping", ["health"]),
        ("ttl", ["timetolive"]),
        ("password", ["passwd"]),
        ("benchmark", ["bench"]),
    ];

    /// <summary>Returns " Did you mean X?" for an unknown subcommand, or an empty text.</summary>
    public static string ForCommand(Command parent, string word)
    {
        if (word == "help") { return Question(["--help"]); }
        word = word.ToLowerInvariant();
        if (parent is RootCommand && word is ("txn" or "tx")) { return Question(["transaction", "kv txn"]); }
        string[] paths = [.. PathsBelow(parent)];
        IEnumerable<string> meanings = Synonyms
            .Where(one => one.Words.Split(' ').Contains(word)).SelectMany(static one => one.Meanings);
        string[] candidates = [word, word.TrimEnd('s'), .. meanings];
        if (candidates.FirstOrDefault(paths.Contains) is { } meant) { return Question([meant]); }

        // Below a command, a deeper one is about something else: 'backup run' is not 'backup schedule run'.
        string[] deeper = parent is RootCommand
            ? [.. paths.Where(path => path.EndsWith($" {word}", StringComparison.Ordinal)).Take(MostShown)]
            : [];
        return Question(deeper.Length > 0 ? deeper : Closest(word, Listed(parent).Select(static one => one.Name)));
    }

    /// <summary>Returns " Did you mean X?" for an unknown option, or an empty text.</summary>
    public static string ForOption(string flag, IEnumerable<string> names) => Question(Closest(flag, names));

    private static IEnumerable<Command> Listed(Command parent) => parent.Subcommands.Where(static one => !one.Hidden);

    // Subcommands come before their own subcommands.
    private static IEnumerable<string> PathsBelow(Command command) => Listed(command)
        .Select(static one => one.Name)
        .Concat(Listed(command).SelectMany(PathsBelow, static (one, below) => $"{one.Name} {below}"));

    private static string Question(string[] meant)
    {
        string[] shown = [.. meant.Select(static m => m.Contains(' ', StringComparison.Ordinal) ? $"'{m}'" : m)];
        return shown.Length == 0 ? "" : $" Did you mean {string.Join(" or ", shown)}?";
    }

    // The name that the word misspells, or else the shortest one that it abbreviates.
    private static string[] Closest(string word, IEnumerable<string> names)
    {
        string typed = Letters(word);
        (string Name, string Letters)[] all = [.. names.Select(static name => (name, Letters(name)))];
        IEnumerable<string> misspelled = all
            .Where(one => IsTypo(typed, one.Letters)).OrderBy(one => Distance(typed, one.Letters))
            .Select(static one => one.Name);
        IEnumerable<string> abbreviated = all
            .Where(one => typed.Length >= 3 && one.Letters.StartsWith(typed, StringComparison.Ordinal))
            .Select(static one => one.Name).OrderBy(static name => name.Length);
        return [.. misspelled.Concat(abbreviated).Take(1)];
    }

    private static string Letters(string text) => string.Concat(text.Where(char.IsLetterOrDigit)).ToLowerInvariant();

    // The shorter a word is, the sooner a wrong letter makes it another word: sql is not a misspelling of sqs.
    private static bool IsTypo(string typed, string name) =>
        Math.Abs(typed.Length - name.Length) <= 2 && Distance(typed, name) switch
        {
            0 => true,
            1 => typed.Length > 3
                || (typed.Length > 1 && (typed.Length != name.Length || typed.Order().SequenceEqual(name.Order()))),
            2 => typed.Length >= 6 && typed[0] == name[0],
            _ => false,
        };

    // The number of letters to insert, delete, replace, or swap with their neighbour.
    private static int Distance(string a, string b)
    {
        int[][] d = [.. Enumerable.Range(0, a.Length + 1).Select(i => Enumerable.Range(i, b.Length + 1).ToArray())];
        for (int i = 1; i <= a.Length; i++)
        {
            for (int j = 1; j <= b.Length; j++)
            {
                int replaced = d[i - 1][j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
                d[i][j] = Math.Min(replaced, 1 + Math.Min(d[i - 1][j], d[i][j - 1]));
                if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
                {
                    d[i][j] = Math.Min(d[i][j], d[i - 2][j - 2] + 1);
                }
            }
        }

        return d[a.Length][b.Length];
    }
}
