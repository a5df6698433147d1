using System.CommandLine;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using Quorate.Backup;

namespace Quorate.Cli;

/// <summary>Explains what is wrong with a command line, and suggests the option or command that was meant.</summary>
internal static class UsageErrors
{
    /// <summary>One sentence or two for each error. The command may run only if there is none.</summary>
    /// <param name="parsed">The parser's result.</param>
    /// <param name="args">The words that were parsed.</param>
    public static string[] Of(ParseResult parsed, IEnumerable<string> args)
    {
        Command command = parsed.CommandResult.Command;
        bool isHelpOrCompletion = parsed.Action is not ParseErrorAction && parsed.Action != command.Action;
        if (isHelpOrCompletion) { return []; }

        // A wrong option causes most other errors. Its value is not shown, because it may be a password.
        string[] words = [.. args.TakeWhile(static word => word != "--")];
        string[] problems =
            [.. UnknownOptions(parsed, words), .. MisplacedValues(parsed, words), .. EarlyOptions(parsed)];
        if (problems.Length > 0) { return problems; }
        if (parsed.UnmatchedTokens is not [string word, ..]) { return [.. parsed.Errors.Select(Explain)]; }
        return command.Subcommands.Count > 0
            ? [UnknownCommand(command, word)]
            : MayBePassword(parsed) ? ["Unexpected argument. It is not shown, because it may be a password."]
            : [$"Unexpected argument '{word}'."];
    }

    /// <summary>The error for a word that names no subcommand.</summary>
    public static string UnknownCommand(Command parent, string word) =>
        $"Unknown command '{word}'.{Suggestions.ForCommand(parent, word)}";

    /// <summary>
    /// Whether a word is an option, known or not. That includes an option whose hyphens an editor has turned into a
    /// longer dash. A single hyphen names standard input.
    /// </summary>
    public static bool IsOption(string word) =>
        word is ['-', _, ..] or [(>= '\u2010' and <= '\u2015') or '\u2212', '-' or (>= 'a' and <= 'z'), ..];

    /// <summary>The flag as the user typed it, or the name of the argument as the help shows it.</summary>
    public static string NameOf(SymbolResult result) => result switch
    {
        OptionResult option => option.IdentifierToken?.Value ?? option.Option.Name,
        { Parent: OptionResult option } => NameOf(option),
        _ => $"<{((ArgumentResult)result).Argument.Name}>",
    };

    // The parser's own message for a value of the wrong type names a .NET type.
    private static string Explain(ParseError error)
    {
        if (error.SymbolResult is OptionResult { Tokens: [], IdentifierToken: { } flag } empty
            && error.Message.StartsWith("Required argument missing", StringComparison.Ordinal))
        {
            return $"{flag.Value} needs a value. {empty.Option.Description}";
        }

        Type? type = error.SymbolResult switch
        {
            OptionResult option => option.Option.ValueType,
            ArgumentResult argument => argument.Argument.ValueType,
            _ => null,
        };
        if (type is null || error.SymbolResult is not { Tokens: [.., Token token] } result
            || !error.Message.Contains("as expected type", StringComparison.Ordinal))
        {
            return error.Message;
        }

        return $"{NameOf(result)} is '{token.Value}'; it must be {Expected(Nullable.GetUnderlyingType(type) ?? type)}.";
    }

    private static string Expected(Type type) => type.IsEnum
        ? "one of " + string.Join(", ", Enum.GetNames(type)).ToLowerInvariant()
        : Type.GetTypeCode(type) switch
        {
            TypeCode.Boolean => "true or false",
            TypeCode.Double => "a number",
            TypeCode.UInt64 => "a whole number that is not negative",
            TypeCode.Int32 => $"a whole number up to {int.MaxValue}",
            _ => "a whole number",
        };

    // The parser takes an unknown option for an argument, and reads -endpoints as -e with the value ndpoints.
    private static IEnumerable<string> UnknownOptions(ParseResult parsed, string[] words)
    {
        Command command = parsed.CommandResult.Command;
        string[] names = [.. OptionsOf(command)];
        string[] spellings = [.. names, .. command.Options.SelectMany(static option => option.Aliases)];
        Token[] arguments = [.. parsed.CommandResult.Children.OfType<ArgumentResult>().SelectMany(static a => a.Tokens)];
        IEnumerable<string> unknown = parsed.Tokens
            .TakeWhile(static token => token.Type != TokenType.DoubleDash)
            .Where(token => arguments.Any(argument => ReferenceEquals(argument, token)))
            .Select(static token => token.Value)
            .Concat(parsed.UnmatchedTokens.Intersect(words))
            .Where(IsOption)
            .Select(FlagOf)
            .Concat(words.Select(static word => word.Split('=')[0])
                .Where(flag => flag is ['-', ..] && spellings.Contains($"-{flag}")));
        string advice = command.Arguments.Count > 0 ? " An argument that begins with a dash must follow '--'." : "";
        return unknown.Distinct().Select(flag => spellings.Contains(flag)
            ? $"{flag} must follow the command '{command.Name}'."
            : $"Unknown option '{flag}'."
                + (Suggestions.ForOption(flag, names) is { Length: > 0 } hint ? hint : advice));
    }

    // The parser takes the value of --prefix=yes for an argument, and the unknown option in --to --dry-run for a value.
    private static IEnumerable<string> MisplacedValues(ParseResult parsed, string[] words)
    {
        foreach (OptionResult given in parsed.CommandResult.Children.OfType<OptionResult>())
        {
            if (given.IdentifierToken is not { Value: string flag }) { continue; }
            Type type = given.Option.ValueType;
            if (type == typeof(bool) || type == typeof(bool?))
            {
                if (words.Any(word => AttachedValue(word, flag) is { } value && !bool.TryParse(value, out _)))
                {
                    yield return $"{flag} takes no value other than true or false.";
                }
            }
            else if (words.Zip(words.Skip(1)).Any(pair => pair.First == flag
                && pair.Second is ['-', '-', ..] && given.Tokens.Any(token => token.Value == pair.Second)))
            {
                yield return $"{flag} needs a value. If the value begins with '--', write {flag}=VALUE.";
            }
            else if (words.Zip(words.Skip(1)).Any(pair => AttachedValue(pair.First, flag) is ""
                && given.Tokens.Any(token => token.Value == pair.Second)))
            {
                // An unset variable, as in --keyspace=$NAME, would make the next word the value.
                yield return $"{flag} has no value after '='.";
            }
        }
    }

    // The parser gives the key in "backup --backup-key-file k export" to "backup", so "export" would write plaintext.
    private static IEnumerable<string> EarlyOptions(ParseResult parsed)
    {
        Command command = parsed.CommandResult.Command;
        for (SymbolResult? above = parsed.CommandResult.Parent; above is CommandResult parent; above = parent.Parent)
        {
            foreach (OptionResult given in parent.Children.OfType<OptionResult>())
            {
                string flag = given.Option.Name;
                if (given.Implicit || given.Option.Recursive || parent.Command is not Verb) { continue; }
                yield return OptionsOf(command).Contains(flag)
                    ? $"{flag} must follow the command '{command.Name}'."
                    : flag.StartsWith(BackupKeys.Flag, StringComparison.Ordinal)
                        ? $"The command '{command.Name}' does not take {flag}. For a schedule, give it to the members."
                        : $"The command '{command.Name}' does not take {flag}.";
            }
        }
    }

    private static string? AttachedValue(string word, string flag) =>
        !word.StartsWith(flag, StringComparison.Ordinal) ? null : word[flag.Length..] switch
        {
            ['=' or ':', .. string value] => value,
            [_, ..] value when flag.Length == 2 => value,
            _ => null,
        };

    private static bool MayBePassword(ParseResult parsed) =>
        parsed.Tokens.Any(static token => token.Value is "user" or "--user"
            || token.Value.EndsWith("-key-command", StringComparison.Ordinal));

    // A value may follow a short option directly, as in -pSECRET.
    private static string FlagOf(string word) => word is ['-', not '-', ..] ? word[..2] : word.Split('=')[0];

    private static IEnumerable<string> OptionsOf(Command command) => command.Options
        .Where(static option => !option.Hidden)
        .Select(static option => option.Name)
        .Append("--help");
}
