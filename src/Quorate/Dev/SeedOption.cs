using System.CommandLine;
using Quorate.Cli;
using Quorate.Doors.Seeding;
using Quorate.Seeding;

namespace Quorate.Dev;

/// <summary><c>dev --seed</c>.</summary>
internal sealed class SeedOption : Option<string?>
{
    public SeedOption()
        : base("--seed") => (Description, HelpName) = ("Apply this seed file before the cluster is ready.", "path");

    /// <summary>Returns the file's path and region. It reports the file's errors before any member starts.</summary>
    public (string? Path, string? Region) Read(ParseResult parsed)
    {
        try
        {
            return parsed.GetValue(this) is { } path ? (path, new SeedFile(path).DeclaredRegion) : default;
        }
        catch (SeedException e)
        {
            throw new CliException(ExitCode.Usage, e.Message, e);
        }
    }
}
