using Quorate.Doors.Safety;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Placements;
using Xunit;

namespace Quorate.Cli.Tests.Safety;

public sealed class SafetyWaitTests
{
    [Theory]
    [InlineData(false, "critical", "1 chunk cannot be read", true)]
    [InlineData(false, "degraded", "copies are missing", false)]
    [InlineData(true, "degraded", "copies are missing", true)]
    [InlineData(true, "critical", ChunkSafety.Lost, false)]
    public void A_command_fails_while_objects_may_need_the_old_disks(
        bool isSwitch, string level, string text, bool fails)
    {
        var finding = new ClusterFinding { Check = "chunks", Level = level, Text = text };
        var status = new PlacementStatusResponse { Safety = new() { Findings = { finding } } };
        SafetyWait wait = isSwitch ? SafetyWait.ForBothRegions : SafetyWait.ForRepairs;
        using var output = new StringWriter();
        Exception? failure = Record.Exception(() => wait.Conclude(status, "It is done", output));
        Assert.Equal(fails ? typeof(CliException) : null, failure?.GetType());
        Assert.Contains(text, output.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_command_fails_if_its_rebuild_may_have_lost_chunks()
    {
        var finding = new ClusterFinding { Check = "chunks", Level = "critical", Text = ChunkSafety.Lost };
        var lost = new PlacementStatusResponse { Safety = new() { Findings = { finding } } };
        var whole = new PlacementStatusResponse { Safety = new() };
        Assert.Throws<CliException>(() => SafetyWait.ForRepairs.Conclude(lost, "It is done", TextWriter.Null, whole));
        Assert.Throws<CliException>(() => SafetyWait.ForRedundancy.Conclude(lost, "It is done", TextWriter.Null, lost));
    }
}
