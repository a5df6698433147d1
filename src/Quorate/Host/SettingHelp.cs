using System.CommandLine;
using System.CommandLine.Help;
using Quorate.Settings;

namespace Quorate.Host;

/// <summary>Writes the help of the server's settings, in groups.</summary>
internal static class SettingHelp
{
    private const int Columns = 100;

    /// <summary>Writes a command's usual help. If it takes the server's settings, their groups follow.</summary>
    public static int Invoke(HelpAction help, ParseResult parsed)
    {
        // The options are hidden only here, so that completions and suggestions still offer them.
        SettingOption[] options =
            [.. parsed.CommandResult.Command.Options.OfType<SettingOption>().Where(static option => !option.Hidden)];
        Array.ForEach(options, static option => option.Hidden = true);
        int result = help.Invoke(parsed);
        Array.ForEach(options, static option => option.Hidden = false);
        if (options.Length > 0) { Write(parsed.InvocationConfiguration.Output, SettingKeys.All); }
        return result;
    }

    /// <summary>Writes these settings under the headings of their groups, and then the formats of values.</summary>
    public static void Write(TextWriter output, IEnumerable<SettingKey> keys)
    {
        foreach (IGrouping<string, SettingKey> group in
            from heading in SettingKeys.Groups
            from listed in heading.Keys
            join key in keys on listed.Flag equals key.Flag
            group key by heading.Title)
        {
            output.WriteLine($"{group.Key}:");
            foreach (SettingKey key in group)
            {
                WriteEntry(output, key.IsSwitch ? $"--{key.Flag}" : $"--{key.Flag} <{key.Value}>", key.Help);
            }

            output.WriteLine();
        }

        output.WriteLine("Values:");
        WriteEntry(output, "<size>", "1048576, 512Mi or 8GB. KB, Ki and KiB mean 1024 bytes, and K means 1000.");
        WriteEntry(output, "<duration>", "100ms, 30s, 5m, 1h30m or 7d.");
        WriteEntry(
            output, "<address>",
            "6379, :6379, localhost, HOST:PORT or a URL. An address without a host means 127.0.0.1. Use 0.0.0.0:PORT "
            + "to listen on all interfaces. Separate the entries of a list with commas.");
        output.WriteLine();
    }

    /// <summary>Writes a term, and below it a text that is indented and wrapped.</summary>
    public static void WriteEntry(TextWriter output, string term, string text)
    {
        const string Indent = "     ";
        output.WriteLine($"  {term}");
        string line = Indent;
        foreach (string word in text.Split(' '))
        {
            if (line != Indent && line.Length + word.Length >= Columns)
            {
                output.WriteLine(line);
                line = Indent;
            }

            line += $" {word}";
        }

        output.WriteLine(line);
    }
}
