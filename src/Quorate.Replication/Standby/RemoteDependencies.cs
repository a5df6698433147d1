using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Tracks the queries that one <see cref="StandbyGate"/> has sent to other standby members. A query asks whether their
/// replicas have applied a transaction step that one of the gate's entries depends on. As an
/// <see cref="IStandbyShards"/>, this class reports every dependency as met and only collects the queries, so that many
/// entries share one round trip.
/// </summary>
internal sealed class RemoteDependencies(ShardLoop loop, Replica replica) : IStandbyShards
{
    private readonly Dictionary<DependencyQuery, (LogIndex NeededBy, bool IsConfirmed)> _queries = [];
    private readonly List<DependencyQuery> _unsent = [];

    /// <summary>The entry whose queries are being collected.</summary>
    public LogIndex Entry { get; set; }

    /// <summary>True if queries about the shard go to other members, instead of to a local replica.</summary>
    public bool IsRemote(ShardId shard) => loop.Map.Placements is { DistributesStandby: true } && shard != replica.Shard
        && (loop.View.IsSealing || loop.Peek(shard) is not { Gate.HasData: true });

    public bool IsTracked(DependencyQuery query) => _queries.ContainsKey(query);

    public bool IsConfirmed(DependencyQuery query) => _queries.GetValueOrDefault(query).IsConfirmed;

    public void Confirm(DependencyQuery query)
    {
        if (_queries.TryGetValue(query, out var state)) { _queries[query] = (state.NeededBy, true); }
    }

    /// <inheritdoc/>
    public bool IsSatisfied(ShardId shard, ShardDependency dependency)
    {
        if (!IsRemote(shard)) { return true; }
        var query = new DependencyQuery(shard, dependency);
        if (!_queries.TryGetValue(query, out var state)) { _unsent.Add(query); }
        _queries[query] = (LogIndex.Max(state.NeededBy, Entry), state.IsConfirmed);
        return true;
    }

    /// <summary>Sends the collected queries.</summary>
    public void Send()
    {
        if (_unsent.Count > 0) { loop.QueryStandbyMembers(replica.Shard, [.. _unsent]); }
        _unsent.Clear();
    }

    /// <summary>Drops the queries of applied entries, and resends the unconfirmed queries.</summary>
    public void Resend()
    {
        foreach ((DependencyQuery query, (LogIndex neededBy, bool isConfirmed)) in _queries)
        {
            if (neededBy <= replica.Applied || !replica.Gate.IsEnabled) { _queries.Remove(query); }
            else if (!isConfirmed) { _unsent.Add(query); }
        }

        Send();
    }
}
