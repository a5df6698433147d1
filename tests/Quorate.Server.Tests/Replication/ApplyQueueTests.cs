using Quorate.Core;
using Quorate.Replication;
using Quorate.Simulation;
using Xunit;

namespace Quorate.Server.Tests.Replication;

/// <summary>Each shard is a keyspace here. The simulator's tests cover weights and sharded keyspaces.</summary>
public sealed class ApplyQueueTests : IDisposable
{
    private readonly SimCluster _cluster = SimCluster.Start(1, new() { Nodes = 1, Shards = 3 }); // It never runs.
    private readonly ApplyQueue _queue = new();

    private Replica A => _cluster.Nodes[0].Core!.Peek(new(2))!;

    private Replica B => _cluster.Nodes[0].Core!.Peek(new(3))!;

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void A_replica_waits_only_once()
    {
        foreach (Replica replica in (Replica[])[B, A, B]) { _queue.Add(replica, KeyspaceList.Empty); }
        Assert.Equal("BA", Serve(2));
        Assert.True(_queue.IsEmpty);
    }

    [Fact]
    public void Keyspaces_get_equal_time_and_not_equal_turns() =>
        Assert.Equal("ABBBABBB", Serve(8, costOfA: 300, A, B));

    [Fact]
    public void An_idle_keyspace_saves_up_no_time()
    {
        Serve(50, costOfA: 100, A);
        Assert.Equal("BABABA", Serve(6, costOfA: 100, A, B));
    }

    [Fact]
    public void Trimming_forgets_the_debt_of_an_idle_keyspace_and_keeps_a_waiting_one()
    {
        Serve(1, costOfA: 1_000_000, A);
        _queue.Add(B, KeyspaceList.Empty);
        _queue.Trim();
        Assert.Equal("BA", Serve(2, costOfA: 100, A));
    }

    // The busy replicas have more to apply at every turn.
    private string Serve(int turns, long costOfA = 100, params Replica[] busy)
    {
        char[] served = new char[turns];
        for (int turn = 0; turn < turns; turn++)
        {
            foreach (Replica replica in busy) { _queue.Add(replica, KeyspaceList.Empty); }
            bool isA = _queue.Dequeue() == A;
            _queue.Charge(isA ? costOfA : 100);
            served[turn] = isA ? 'A' : 'B';
        }

        return new(served);
    }
}
