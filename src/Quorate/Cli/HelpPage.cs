using System.CommandLine;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using Quorate.Settings;

namespace Quorate.Cli;

/// <summary>Writes the help of a command: description, usage, subcommands, options, examples and exit codes.</summary>
/// <remarks>
/// Each description states its own default. A computed default is never printed, because it may come from an
/// environment variable that holds a password.
/// </remarks>
internal sealed class HelpPage : SynchronousCommandLineAction
{
    private const int Columns = 100;

    /// <inheritdoc/>
    public override bool ClearsParseErrors => true;

    /// <summary>The words that select a command, such as <c>quorate kv get</c>.</summary>
    public static string PathOf(CommandResult result) =>
        result.Parent is CommandResult parent ? $"{PathOf(parent)} {result.Command.Name}" : "quorate";

    /// <summary>Writes a term, and below it a text that is indented and wrapped.</summary>
    public static void WriteEntry(TextWriter output, string term, string text)
    {
        output.WriteLine($"  {term}");
        Wrap(output, "      ", text);
    }

    /// <inheritdoc/>
    public override int Invoke(ParseResult parseResult)
    {
        TextWriter output = parseResult.InvocationConfiguration.Output;
        Command command = parseResult.CommandResult.Command;
        Wrap(output, "", command.Description ?? "");
        output.WriteLine();
        Section(output, "Usage", Usages(parseResult.CommandResult), usage => output.WriteLine($"  {usage}"));
        Command[] listed = [.. command.Subcommands.Where(static one => !one.Hidden)];
        int width = listed.Select(static one => one.Name.Length).DefaultIfEmpty().Max();
        var root = command as GroupedCommands;
        foreach (IGrouping<string?, Command> group in listed.GroupBy(one => root?.HeadingOf(one)))
        {
            Section(
                output, group.Key ?? "Commands", group,
                one => Wrap(output, $"  {one.Name.PadRight(width)}  ", FirstSentence(one.Description ?? "")));
        }

        Section(
            output, "Arguments", command.Arguments, one => WriteEntry(output, $"<{one.Name}>", one.Description ?? ""));
        var verb = command as Verb;
        IEnumerable<Option> options = command.Options.Where(static one => !one.Hidden && one is not SettingOption);
        foreach (IGrouping<string?, Option> group in
            options.GroupBy(one => verb?.HeadingOf(one)).OrderBy(static one => one.Key is not null))
        {
            Section(output, group.Key ?? "Options", group, one => WriteEntry(output, Term(one), one.Description ?? ""));
        }

        if (command.Options.OfType<SettingOption>().Any()) { SettingHelp.Write(output, SettingKeys.All); }
        Section(output, "Examples", verb?.Examples ?? [], example => output.WriteLine($"  {example}"));
        output.WriteLine("Exit codes:");
        output.WriteLine("  0 success, 1 failure, 2 invalid usage or settings, 3 precondition failed or not found,");
        output.WriteLine("  4 cannot connect, 5 outcome unknown, 10 unhealthy, 12 integrity failure");
        return (int)ExitCode.Ok;
    }

    private static IEnumerable<string> Usages(CommandResult result)
    {
        Command command = result.Command;
        IEnumerable<string> arguments = command.Arguments.Select(static one =>
            one.Arity.MinimumNumberOfValues > 0 ? $" <{one.Name}>"
            : one.Arity.MaximumNumberOfValues > 1 ? $" [<{one.Name}>...]"
            : $" [<{one.Name}>]");
        bool hasSubcommands = command.Subcommands.Count > 0;
        if (command.Action is not null || !hasSubcommands)
        {
            yield return $"{PathOf(result)}{string.Concat(arguments)} [options]";
        }

        if (hasSubcommands) { yield return $"{PathOf(result)} <command> [options]"; }
    }

    private static string Term(Option option)
    {
        // Long aliases are former spellings.
        IEnumerable<string> names = option.Aliases.Where(static name => name is ['-', _]).Append(option.Name);
        string value = option.HelpName ?? (option.ValueType == typeof(string) ? option.Name.TrimStart('-') : "number");
        bool isSwitch = option.ValueType == typeof(bool) || option.Arity.MaximumNumberOfValues == 0;
        return string.Join(", ", names)
            + (isSwitch ? "" : $" <{value}>")
            + (option.Required ? " (required)" : "");
    }

    private static string FirstSentence(string text) =>
        text.IndexOf(". ", StringComparison.Ordinal) is >= 0 and int end ? text[..(end + 1)] : text;

    private static void Section<T>(TextWriter output, string heading, IEnumerable<T> items, Action<T> write)
    {
        T[] all = [.. items];
        if (all.Length == 0) { return; }
        output.WriteLine($"{heading}:");
        Array.ForEach(all, write);
        output.WriteLine();
    }

    // The first line starts with the lead, and further lines are indented by its width.
    private static void Wrap(TextWriter output, string lead, string text)
    {
        foreach (string paragraph in text.Split('\n'))
        {
            string line = lead;
            lead = new string(' ', lead.Length);
            foreach (string word in paragraph.Split(' '))
            {
                if (line.Length > lead.Length && line.Length + word.Length > Columns)
                {
                    output.WriteLine(line.TrimEnd());
                    line = lead;
                }

                line += $"{word} ";
            }

            output.WriteLine(line.TrimEnd());
        }
    }
}
