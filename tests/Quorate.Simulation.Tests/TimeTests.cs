using Quorate.Checking.Disk;
using Quorate.Core;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>Time that somebody drives: moments, steps between them, and an observer.</summary>
public sealed class TimeTests
{
    // Goal: what is done live and what a list of steps does is the same run, also where a step falls on the moment of an event.
    [Theory]
    [InlineData(1UL)]
    [InlineData(2UL)]
    [InlineData(3UL)]
    public void Steps_give_the_run_in_which_they_were_done(ulong seed)
    {
        Steps steps = new(
        [
            new(2_000_000, static c => c.LeaderOf(ShardId.First)?.Kill()),
            new(2_000_000, static c => c.Network.Cut(0, 1, true)),
            new(3_500_001, static c => c.Network.MendCuts()),
            new(4_000_000, static c => Array.ForEach([.. c.Nodes], static node => node.Crash(SimCrash.LoseUnsynced))),
            new(4_100_000, static c => Array.ForEach([.. c.Nodes], static node => node.Start())),
        ]);
        var end = TimeSpan.FromSeconds(8);
        using var live = SimCluster.Start(seed, new());
        var clients = new RegisterWorkload();
        clients.Start(live, (long)end.TotalMicroseconds);
        foreach (SimStep step in steps.All)
        {
            live.RunTo(step.At);
            live.Do(step.Do);
        }

        live.RunTo((long)end.TotalMicroseconds);

        using var again = SimCluster.Start(seed, new());
        new RegisterWorkload().Start(again, (long)end.TotalMicroseconds);
        steps.Start(again, new Prng(0), long.MaxValue);
        again.RunTo((long)end.TotalMicroseconds);
        Assert.Equal(live.TraceHash, again.TraceHash);
        Assert.True(clients.Acknowledged > 20, $"only {clients.Acknowledged} writes: the run proves too little");

        using var untouched = SimCluster.Start(seed, new());
        new RegisterWorkload().Start(untouched, (long)end.TotalMicroseconds);
        untouched.RunTo((long)end.TotalMicroseconds);
        Assert.NotEqual(live.TraceHash, untouched.TraceHash);
    }

    // Goal: a moment that was reached has not begun.
    [Fact]
    public void Nothing_of_a_moment_has_happened_when_it_is_reached()
    {
        using var cluster = SimCluster.Start(1, new());
        string done = "";
        cluster.After(1_000, () => done += "b");
        cluster.RunTo(1_000);
        Assert.Equal(("", 1_000), (done, cluster.Now));
        cluster.Do(_ => done += "a");
        cluster.RunToNext(() => done.Length > 1, latest: 5_000);
        Assert.Equal(("ab", 1_001), (done, cluster.Now));
        cluster.RunToNext(static () => false, latest: 5_000);
        Assert.Equal(5_000, cluster.Now);
    }

    // Goal: whoever looks changes nothing, whatever happens to links and nodes, and no message is forgotten.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_observer_changes_nothing_and_hears_what_becomes_of_each_message(bool streams)
    {
        var seen = new Seen();
        ulong[] hashes = [.. new[] { null, seen }.Select(observer =>
        {
            using var cluster = SimCluster.Start(5, new() { Streams = streams }, observer: observer);
            cluster.Run(TimeSpan.FromSeconds(20), new RegisterWorkload(), new CrashNodes(), new Partitions(), new LossyNetwork());
            return cluster.TraceHash;
        })];
        Assert.Equal(hashes[0], hashes[1]);
        Assert.True(seen.Arrivals > 500 && seen.Losses > 5, $"{seen.Arrivals} messages arrived, {seen.Losses} were lost: the run proves too little");
        Assert.InRange(seen.Underway.Count, 0, 100);
        Assert.Subset(seen.Kinds, new SortedSet<string> { "AppendEntries", "AppendEntriesReply", "Heartbeat", "RequestVote", "Vote" });
        Assert.Subset(seen.Changes, new SortedSet<string> { "start", "crash", "became-leader" });
    }

    private sealed class Seen : SimObserver
    {
        public HashSet<SimFrame> Underway { get; } = [];

        public SortedSet<string> Kinds { get; } = [];

        public SortedSet<string> Changes { get; } = [];

        public int Arrivals { get; private set; }

        public int Losses { get; private set; }

        public override void Sent(SimFrame frame)
        {
            Assert.True(Underway.Add(frame));
            Kinds.Add(frame.Message.Kind);
            Assert.True(frame.Message.Term > 0 || frame.Message.Kind is not ("AppendEntries" or "Heartbeat"), frame.Message.Text);
        }

        public override void Arrived(SimFrame frame)
        {
            Assert.True(Underway.Remove(frame));
            Arrivals++;
        }

        public override void Lost(SimFrame frame)
        {
            Assert.True(Underway.Remove(frame));
            Losses++;
        }

        public override void Changed(int node, string what, string detail, long now) => Changes.Add(what);
    }
}
