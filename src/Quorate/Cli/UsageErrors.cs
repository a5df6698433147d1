using System.CommandLine;
using System.CommandLine.Parsing;
using Quorate.Settings;

namespace Quorate.Cli;

/// <summary>Explains what is wrong with a command line, and suggests the option or command that was meant.</summary>
internal static class UsageErrors
{
    /// <summary>One sentence or two for each error of the parser.</summary>
    public static IEnumerable<string> Of(ParseResult parsed)
    {
        // An unknown word causes most other errors. Its value is not shown, because it may be a password.
        Command command = parsed.CommandResult.Command;
        string[] unknown = [.. MistypedOptions(parsed), .. parsed.UnmatchedTokens.Where(IsOption).Select(FlagOf)];
        if (unknown.Length > 0)
        {
            return unknown.Select(flag => $"Unknown option '{flag}'.{Suggestion(flag, OptionsOf(command))}");
        }

        if (parsed.UnmatchedTokens is not [string word, ..]) { return parsed.Errors.Select(Explain); }
        return command.Subcommands.Count > 0
            ? [$"Unknown command '{word}'.{Suggestion(word, command.Subcommands.Select(static c => c.Name))}"]
            : MayBePassword(parsed) ? ["Unexpected argument. It is not shown, because it may be a password."]
            : [$"Unexpected argument '{word}'."];
    }

    /// <summary>
    /// Warnings for a valid command line. An argument may start with two dashes, so the parser takes a mistyped option
    /// for a key or a value.
    /// </summary>
    public static IEnumerable<string> Warnings(ParseResult parsed) => MistypedOptions(parsed).Select(flag =>
        $"Warning: '{flag}' is not an option, so it is used as an argument."
        + Suggestion(flag, OptionsOf(parsed.CommandResult.Command)));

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

    // Arguments before "--" that look like one of the command's options.
    private static IEnumerable<string> MistypedOptions(ParseResult parsed) => parsed.CommandResult.Children
        .OfType<ArgumentResult>()
        .SelectMany(static argument => argument.Tokens)
        .Select(static token => token.Value)
        .Intersect(parsed.Tokens.TakeWhile(static t => t.Type != TokenType.DoubleDash).Select(static t => t.Value))
        .Where(static word => word.StartsWith("--", StringComparison.Ordinal))
        .Select(FlagOf)
        .Where(flag => Suggestion(flag, OptionsOf(parsed.CommandResult.Command)).Length > 0);

    private static bool IsOption(string word) => word is ['-', '-' or (>= 'a' and <= 'z'), ..];

    private static bool MayBePassword(ParseResult parsed) =>
        parsed.Tokens.Any(static token => token.Value is "user" or "--user");

    // A value may follow a short option directly, as in -pSECRET.
    private static string FlagOf(string word) => word is ['-', not '-', ..] ? word[..2] : word.Split('=')[0];

    private static IEnumerable<string> OptionsOf(Command command) => command.Options
        .Where(static option => !option.Hidden)
        .SelectMany(static option => option.Aliases.Prepend(option.Name))
        .Where(static name => name.Length > 2)
        .Append("--help");

    // The closest name, or else the shortest one that the word abbreviates. Empty if there is neither.
    private static string Suggestion(string word, IEnumerable<string> names)
    {
        if (Spelling.Hint(word, names) is { Length: > 0 } hint) { return hint; }
        string? longer = names
            .Where(name => word.TrimStart('-').Length >= 3 && name.StartsWith(word, StringComparison.Ordinal))
            .MinBy(static name => name.Length);
        return longer is null ? "" : $" Did you mean {longer}?";
    }
}
