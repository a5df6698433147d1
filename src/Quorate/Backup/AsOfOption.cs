using System.CommandLine;
using System.Globalization;
using System.Text.RegularExpressions;
using Quorate.Cli;

namespace Quorate.Backup;

/// <summary><c>restore --as-of TIME</c>.</summary>
internal sealed partial class AsOfOption : Option<string?>
{
    private const string Examples = "2026-03-13T14:30:00Z or 2026-03-13T15:30+01:00";

    public AsOfOption()
        : base("--as-of")
    {
        Description = $"Restore the newest cluster backup that has no write after this time, such as {Examples}.";
        HelpName = "time";
    }

    /// <summary>The error for a source that offers no choice of cluster backups.</summary>
    public static CliException NoPlace(string source) => new(
        ExitCode.Usage,
        $"--as-of chooses among the backups that 'backup --all' or a schedule has written to a place, but {source} is "
        + "no such place. Nothing was restored. Give the place, or omit --as-of.");

    /// <summary>Returns the time; null if the option was not given.</summary>
    /// <exception cref="CliException">The text does not name one moment.</exception>
    public AsOf? Read(ParseResult parsed)
    {
        if (parsed.GetValue(this) is not { } text) { return null; }
        if (BackupShelf.StartOf(text) is not null)
        {
            throw new CliException(
                ExitCode.Usage, $"--as-of is '{text}', which is a backup's id. Give it as --backup.");
        }

        string[] times = ["yyyy-MM-dd'T'HH:mm", "yyyy-MM-dd'T'HH:mm:ss.FFFFFFF", "yyyyMMdd'T'HHmmss"];
        string[] zones = ["'Z'", "'UTC'", "'GMT'", "zzz", "zz"];
        DateTime time = Parse(text, [.. times.SelectMany(_ => zones, static (time, zone) => time + zone)])
            ?? throw new CliException(
                ExitCode.Usage,
                $"--as-of is '{text}', which is "
                + (Parse(text, [.. times, "yyyy-MM-dd", "HH:mm", "HH:mm:ss"]) is null ? "no valid time" : "ambiguous")
                + $". Give a date, a time of day and a time zone, such as {Examples}.");
        return new(time, IsLikeId: BackupShelf.StartOf($"{text}-0") is not null);
    }

    private static DateTime? Parse(string text, string[] formats) => DateTimeOffset.TryParseExact(
        Excess().Replace(text.Replace(',', '.').ToUpperInvariant(), "").Replace(' ', 'T'), formats,
        CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out DateTimeOffset time)
        ? time.UtcDateTime
        : null;

    // Many logs have nanoseconds, but .NET reads only seven digits. A space may precede the zone.
    [GeneratedRegex(@"(?<=\.[0-9]{7})[0-9]+| (?=[-+A-Z])")]
    private static partial Regex Excess();
}
