using Quorate.Cli;
using Quorate.Node.Encryption;
using Quorate.Settings;

namespace Quorate.Host;

/// <summary>The output of <c>quorate start --check</c> for valid settings.</summary>
internal static class SettingsCheck
{
    /// <summary>Writes the effective value and the source of each setting that has a value, and the warnings.</summary>
    /// <param name="settings">Valid settings.</param>
    /// <param name="output">Receives the values.</param>
    /// <param name="error">Receives the warnings.</param>
    public static void Write(ServerSettings settings, TextWriter output, TextWriter error)
    {
        List<string[]> rows = [["SETTING", "SOURCE", "VALUE"]];
        foreach (SettingKey key in SettingKeys.All)
        {
            string value = settings.Values[key.Flag];

            // The query of a collector's URL may hold an API key.
            if (key == SettingKeys.TraceAddress && value.Split('?') is [var url, _, ..]) { value = $"{url}?(hidden)"; }
            if (value.Length == 0) { continue; }

            // The arguments of a key command may hold tokens.
            if ((key == SettingKeys.EncryptionKeyCommand || key == SettingKeys.BackupKeyCommand)
                && KeyCommand.Split($"--{key.Flag}", value) is [var program, _, ..])
            {
                value = $"{program} (arguments hidden)";
            }

            rows.Add([key.Flag, SourceOf(settings, key), MasterKeyException.RedactKeys(value)]);
        }

        Table.Write(output, rows);
        output.WriteLine();
        foreach (string warning in settings.Warnings()) { error.WriteLine($"Warning: {warning}"); }
        int[] taken =
        [
            .. settings.Listeners.Where(static listener => !MachineProbe.IsFree(listener.Url.BindAddress!))
                .Select(static listener => listener.Url.Port).Distinct(),
        ];
        if (taken.Length > 0)
        {
            string ports = string.Join(", ", taken);
            output.WriteLine($"A server is running on this data directory, so ports in use are accepted: {ports}.");
        }

        output.WriteLine("The settings are valid.");
    }

    // The name of a key in a file ends with the key, which the first column already shows.
    private static string SourceOf(ServerSettings settings, SettingKey key) =>
        settings.WrittenAs.GetValueOrDefault(key.Flag) switch
        {
            null => "default",
            ['-', '-', ..] => "flag",
            var name => name.LastIndexOf(", ", StringComparison.Ordinal) is > 0 and var end ? name[..end] : name,
        };
}
