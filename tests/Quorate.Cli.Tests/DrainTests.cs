using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Members;
using Quorate.Replication;
using Xunit;

namespace Quorate.Cli.Tests;

/// <summary><c>member drain</c> waits at whichever member answers.</summary>
public class DrainTests
{
    // Goal: a member that has not applied the order yet does not end the waiting; one that has caught up, and knows of no such order, does.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Slow")]
    public async Task An_old_map_does_not_end_the_waiting(bool isLeaving)
    {
        await using EtcdDoor door = await EtcdDoor.Open();
        var cluster = new PlannedCluster(4, shards: 1, copies: 3);
        cluster.Settle();
        PlacementReport report = cluster.Report();
        NodeFacts empty = report.Nodes.Single(member => !PlanDraft.HostsOf(report.Table.All.Single()).Contains(member.Node));
        PlacementReport later =
            report with { Nodes = report.Nodes.Replace(empty, empty with { Mode = MemberMode.Leaving }) };
        door.Node.Placements = () => report;
        door.Node.BeforeRead = () =>
        {
            if (isLeaving && door.Node.LastLevel == ReadLevel.Linearizable) { report = later; }
        };

        using var client = new RpcClient([new Uri($"http://{door.Address}")]);
        using var output = new StringWriter { NewLine = "\n" };
        Task<ExitCode> waiting = MemberModes.WaitAsync(client, new Member { ID = empty.Node.Value, Name = "d" }, TimeSpan.FromMinutes(1), output, default);
        if (isLeaving)
        {
            Assert.Equal(
                (ExitCode.Ok, "the member is empty; to remove it, run: quorate member remove d"),
                (await waiting, output.ToString().TrimEnd()));
        }
        else
        {
            Assert.StartsWith(
                "the drain of member d was cancelled", (await Assert.ThrowsAsync<CliException>(() => waiting)).Message,
                StringComparison.Ordinal);
        }
    }
}
