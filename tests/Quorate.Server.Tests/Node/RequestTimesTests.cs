using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Node.Loop;
using Quorate.Replication;
using Xunit;

namespace Quorate.Server.Tests.Node;

public sealed class RequestTimesTests
{
    private static readonly TimeSpan SlowSync = RequestTimes.SlowThreshold + TimeSpan.FromMilliseconds(20);

    // Goal: whoever looks at a slow write sees that it was the disk.
    [Fact]
    public void A_write_to_a_slow_disk_says_so()
    {
        using var nodes = new Nodes(1);
        FailingFiles? files = null;
        NodeRuntime node = nodes.Start(1, surroundings: new NodeEnvironment { Files = path => files = new FailingFiles(new global::Quorate.Node.Files.RealFileSystem(path)) });
        nodes.Set(1, "a", "1");
        files!.SyncsTakeAtLeast = SlowSync;
        RequestTimes? times = null;
        Eventually.True(
            () =>
            {
                times = Nodes.Propose(node, "a 2").Times!;
                Assert.True(times.Sync >= RequestTimes.SlowThreshold, times.ToString());
                return times.Sync > times.Queue + times.Log + times.Majority + times.Apply; // Not so if a thread stood still for longer.
            },
            "a write that waits for nothing but the disk");
        Eventually.True(() => node.StatusOf(Nodes.Shard)!.LastIndex == times!.Entry, "its entry to be told as the last");
    }

    // Goal: and where there is no leader, that it waited for one.
    [Fact]
    public void A_write_without_a_leader_says_so()
    {
        using var nodes = new Nodes(3);
        NodeRuntime node = nodes.Start(1, static options => options with { Node = options.Node with { RequestTicks = 15 } });
        Eventually.True(
            () =>
            {
                ProposeResult result = Nodes.Propose(node, "a 1");
                Assert.Equal(RequestOutcome.NoLeader, result.Outcome);
                Assert.Equal(TimeSpan.Zero, result.Times!.Sync + result.Times.Majority + result.Times.Apply);
                // After a pause the ticks that it missed pass quickly.
                return result.Times.Log >= RequestTimes.SlowThreshold;
            },
            "a write that waited");
    }

    [Fact]
    public void Entries_have_the_stamps_of_the_turns_in_which_they_got_on()
    {
        var times = new EntryTimes();
        times.RecordProgress(10, new(3), new(1), new(1));
        times.RecordProgress(20, new(4), new(3), new(2));
        times.RecordProgress(30, new(4), new(4), new(4));
        Assert.Equal((10, 20, 30), Of(times, 3));
        Assert.Equal((20, 30, 30), Of(times, 4));
        Assert.Equal((0, 0, 0), Of(times, 5));
        Assert.Equal((0, 0, 0), Of(times, 0));

        times.RecordProgress(40, new(2), new(2), new(4)); // Two entries were cut off,
        times.RecordProgress(50, new(4), new(4), new(4)); // and others came in their place.
        Assert.Equal((50, 50), (Of(times, 4).Logged, Of(times, 4).Synced));
    }

    [Fact]
    public void What_waits_is_remembered_up_to_a_bound_and_a_snapshot_costs_nothing()
    {
        var times = new EntryTimes();
        for (int i = 1; i <= EntryTimes.MaxInFlight; i++) { times.RecordProgress(i, new((ulong)i), new(0), new(0)); }
        Assert.Equal((1, 0, 0), Of(times, 1));
        times.RecordProgress(5000, new(EntryTimes.MaxInFlight + 1), new(0), new(0));
        Assert.Equal((0, 0, 0), Of(times, 1));
        times.RecordProgress(6000, new(ulong.MaxValue / 2), new(ulong.MaxValue / 2), new(ulong.MaxValue / 2));
        Assert.Equal((6000, 6000, 6000), Of(times, ulong.MaxValue / 2));
    }

    // Goal: who traces asks a moment later, when many others are done.
    [Fact]
    public void Once_it_is_asked_a_group_remembers_what_is_done()
    {
        var times = new EntryTimes();
        times.GrowForQueries();
        for (int i = 1; i <= EntryTimes.QueriedCapacity; i++)
        {
            times.RecordProgress(i, new((ulong)i), new((ulong)i), new((ulong)i));
            times.Applied(i + 5, new((ulong)i));
        }

        Assert.Equal((1, 1, 1, 6), (times.StampsOf(new(1)).Appended, times.StampsOf(new(1)).Synced, times.StampsOf(new(1)).Committed, times.StampsOf(new(1)).Applied));
        times.Applied(9000, new(ulong.MaxValue)); // A snapshot: nothing of it was ever logged here.
        Assert.Equal(EntryTimes.QueriedCapacity + 5, times.StampsOf(new(EntryTimes.QueriedCapacity)).Applied);
    }

    [Fact]
    public async Task Quick_requests_have_their_times_if_somebody_traces()
    {
        using var nodes = new Nodes(1);
        NodeRuntime node = nodes.Start(1);
        nodes.Set(1, "a", "1");
        node.TimesAllRequests = true;
        RequestTimes times = Nodes.Propose(node, "a 2").Times!;
        Assert.True(times.Entry > LogIndex.Zero && times.Sync > TimeSpan.Zero, times.ToString());
        EntryTimestamps moments = (await node.EntryTimestampsAsync([(Nodes.Shard, times.Entry)]))[0];
        Assert.Equal((times.Appended, times.Synced, times.Committed, times.Done), (moments.Appended, moments.Synced, moments.Committed, moments.Applied));
    }

    private static (long Logged, long Synced, long Agreed) Of(EntryTimes times, ulong entry)
    {
        EntryTimes.Stamps stamps = times.StampsOf(new(entry));
        return (stamps.Appended, stamps.Synced, stamps.Committed);
    }
}
