using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Tracks the queries that one <see cref="StandbyGate"/> has sent to other standby members: whether their replicas have
/// applied the transaction steps that its entries depend on. As an <see cref="IOtherShards"/>, it reports every
/// dependency as met and only collects the queries, so that many entries share one round trip.
/// </summary>
internal sealed class RemoteFacts(ShardLoop loop, Replica replica) : IOtherShards
{
    private readonly Dictionary<FactQuestion, (LogIndex NeededBy, bool IsConfirmed)> _known = [];
    private readonly List<FactQuestion> _unsent = [];

    /// <summary>The entry whose queries are being collected.</summary>
    public LogIndex Entry { get; set; }

    /// <summary>True if queries about the shard go to other members, instead of to a local replica.</summary>
    public bool Covers(ShardId shard) => loop.Map.Placements is { DistributesStandby: true } && shard != replica.Shard
        && (loop.View.IsSealing || loop.Peek(shard) is not { Gate.HasData: true });

    public bool IsAsked(FactQuestion question) => _known.ContainsKey(question);

    public bool IsConfirmed(FactQuestion question) => _known.GetValueOrDefault(question).IsConfirmed;

    public void Confirm(FactQuestion question)
    {
        if (_known.TryGetValue(question, out var known)) { _known[question] = (known.NeededBy, true); }
    }

    /// <inheritdoc/>
    public bool Shows(ShardId shard, ShardFact fact)
    {
        if (!Covers(shard)) { return true; }
        var question = new FactQuestion(shard, fact);
        if (!_known.TryGetValue(question, out var known)) { _unsent.Add(question); }
        _known[question] = (LogIndex.Max(known.NeededBy, Entry), known.IsConfirmed);
        return true;
    }

    /// <summary>Sends the collected queries.</summary>
    public void Send()
    {
        if (_unsent.Count > 0) { loop.AskRegion(replica.Shard, [.. _unsent]); }
        _unsent.Clear();
    }

    /// <summary>Drops the queries of applied entries, and resends the unanswered ones.</summary>
    public void Repeat()
    {
        foreach ((FactQuestion question, (LogIndex neededBy, bool isConfirmed)) in _known)
        {
            if (neededBy <= replica.Applied || !replica.Gate.IsOn) { _known.Remove(question); }
            else if (!isConfirmed) { _unsent.Add(question); }
        }

        Send();
    }
}
