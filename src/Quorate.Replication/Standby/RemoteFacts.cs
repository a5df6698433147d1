using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The questions of one <see cref="StandbyGate"/> to other members. As an <see cref="IOtherShards"/>, it only collects
/// the questions of entries, so that many entries share one round trip.
/// </summary>
internal sealed class RemoteFacts(ShardLoop loop, Replica replica) : IOtherShards
{
    private readonly Dictionary<FactQuestion, (LogIndex NeededBy, bool IsConfirmed)> _known = [];
    private readonly List<FactQuestion> _unsent = [];

    /// <summary>The entry whose questions are being collected.</summary>
    public LogIndex Entry { get; set; }

    /// <summary>True if other members are asked about the shard.</summary>
    public bool Covers(ShardId shard) => loop.Map.Placements is { SpreadsStandby: true } && shard != replica.Shard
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

    /// <summary>Sends the collected questions.</summary>
    public void Send()
    {
        if (_unsent.Count > 0) { loop.AskRegion(replica.Shard, [.. _unsent]); }
        _unsent.Clear();
    }

    /// <summary>Forgets the questions of applied entries, and repeats the open ones.</summary>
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
