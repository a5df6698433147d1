using Quorate.Settings;

namespace Quorate.Cli;

/// <summary>Writes the help of the server's settings, in groups.</summary>
internal static class SettingHelp
{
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
                HelpPage.WriteEntry(output, key.IsSwitch ? $"--{key.Flag}" : $"--{key.Flag} <{key.Value}>", key.Help);
            }

            output.WriteLine();
        }

        output.WriteLine("Values:");
        HelpPage.WriteEntry(
            output, "<size>", "1048576, 512Mi or 8GB. KB, Ki and KiB mean 1024 bytes, and K means 1000.");
        HelpPage.WriteEntry(output, "<duration>", "100ms, 30s, 5m, 1h30m or 7d.");
        HelpPage.WriteEntry(
            output, "<address>",
            "6379, :6379, localhost, HOST:PORT or a URL. An address without a host means 127.0.0.1. Use 0.0.0.0:PORT "
            + "to listen on all interfaces. Separate the entries of a list with commas.");
        output.WriteLine();
    }
}
