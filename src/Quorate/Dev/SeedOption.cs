using System.CommandLine;
using Quorate.Cli;
using Quorate.Seeding;

namespace Quorate.Dev;

/// <summary><c>dev --seed</c>.</summary>
internal sealed class SeedOption : Option<string?>
{
    public SeedOption()
        : base("--seed") => (Description, HelpName) = ("Apply this seed file before the cluster is ready.", "path");

    /// <summary>Returns the path, or null. It reports the errors of the file before any member starts.</summary>
    public string? Read(ParseResult parsed) =>
        parsed.GetValue(this) is not { } path ? null
        : SeedFile.ProblemsOf(path) is [_, ..] problems
            ? throw new CliException(ExitCode.Usage, string.Join('\n', problems))
        : path;
}
