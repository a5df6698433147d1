using System.CommandLine;
using Quorate.Settings;

namespace Quorate.Cli;

/// <summary>An option that takes a duration, or a word that means no limit.</summary>
internal sealed class LifetimeOption : Option<string?>
{
    private readonly string _unlimited;

    /// <summary>Creates the option.</summary>
    public LifetimeOption(string name, string unlimited, string description)
        : base(name) => (_unlimited, Description, HelpName) = (unlimited, description, "duration");

    /// <summary>Returns the duration; null if the option is absent or has no limit.</summary>
    /// <exception cref="CliException">The value is neither a duration nor the word.</exception>
    public long? Milliseconds(ParseResult parsed) =>
        parsed.GetValue(this) is not { } text || text == _unlimited ? null
        : DurationText.TryParse(text, out TimeSpan duration) ? (long)duration.TotalMilliseconds
        : throw new CliException(
            ExitCode.Usage, $"{Name} is '{text}'; give a duration such as 30m, 12h or 90d, or '{_unlimited}'.");
}
