using System.Text.RegularExpressions;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.House.Tests;

/// <summary>
/// Shared code asks the role of a shard, and not whether a keyspace is sharded or has volumes or sites. The kinds, the
/// simulator and the files that are named after a storage model may ask, because they implement or test that model.
/// </summary>
public sealed partial class ShardRoleTests
{
    private static readonly string[] Allowed =
    [
        // Derives the roles.
        "Keyspaces.cs",

        // These read and write stored formats, or apply the commands that create and change keyspaces.
        "ClusterBooks.cs", "ClusterMachine.cs", "DumpHeader.cs", "KeyspaceBook.cs", "KvCommand.Codec.cs",

        // These check the options of an operator or of a backup, and pass them on.
        "KeyspaceAdmin.cs", "LiveRestore.cs", "OfflineRestore.cs", "OnlineRestore.cs", "PlacementAdmin.cs",
        "RestoreAdmin.cs", "RestorePlan.cs", "RestoreRun.cs",

        // These fill or print RPC messages, which have fields for each model.
        "KeyspaceCommand.cs", "KeyspaceListing.cs", "KeyspaceTables.cs", "PlacementAnswer.cs", "PlacementTables.cs",
        "PrintedPlan.cs", "QuorumAdvice.cs", "ShardCommand.cs",

        // These hand a site to SiteHealth, which judges it by W and R.
        "LeaveRules.cs", "PlacementReport.cs", "RemovalRules.cs",

        // The planner learns from the reports of members which shards are volumes.
        "PlacementPlan.cs", "PlanDraft.cs",

        // A standby member delays a snapshot that may lack the slots of a split.
        "StandbyGate.cs",

        // The standby region keeps further replicas of sites, and of the index of volumes.
        "StandbyLayout.cs",
    ];

    [Fact]
    public void Only_the_listed_files_ask_for_a_storage_model() => Assert.Equal(
        Allowed.Order(StringComparer.Ordinal),
        Repository.Sources("src")
            .Where(static file => file.EndsWith(".cs", StringComparison.Ordinal) && !Exempt().IsMatch(file))
            .Where(static file => Asks(File.ReadAllText(Repository.Path(file))))
            .Select(static file => Path.GetFileName(file)).Order(StringComparer.Ordinal));

    [Theory]
    [InlineData("if (keyspace.IsSharded || keyspace.HasSites) { }", true)]
    [InlineData("if (list.SiteOf(shard) is not null) { }", true)]
    [InlineData("if (!keyspace.Volumes.IsEmpty) { }", true)]
    [InlineData("if (keyspace is { Sites.Length: > 1 }) { }", true)]
    [InlineData("if (keyspace.Groups is [_, ..]) { }", true)]
    [InlineData("if (list.RoleOf(shard).IsRedundant) { } // Not HasSites.", false)]
    public void The_check_tells_a_model_from_a_role(string source, bool asks) => Assert.Equal(asks, Asks(source));

    private static bool Asks(string source) => Question().IsMatch(Comment().Replace(source, ""));

    [GeneratedRegex(@"^src/(Kinds|Quorate\.Simulation)/|(Site|Volume|Erasure)[^/]*$")]
    private static partial Regex Exempt();

    [GeneratedRegex(
        @"\b(IsSharded|HasSites|HasRegions|SiteOf|VolumeOf|IsSite|IsVolume)\b"
        + @"|\b(Sites|Volumes|Groups)(\.(IsEmpty|Length|Count|Any)| is)\b")]
    private static partial Regex Question();

    [GeneratedRegex("//.*")]
    private static partial Regex Comment();
}
