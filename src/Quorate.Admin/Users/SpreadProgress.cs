using Quorate.Core;

namespace Quorate.Admin;

/// <summary>What a pass found out about one keyspace.</summary>
/// <param name="Name">The keyspace.</param>
/// <param name="Shard">Its first shard.</param>
/// <param name="Mark">Its mark before the pass, which may be stale; null if it did not answer.</param>
/// <param name="IsDone">True if it has confirmed the copy of this pass.</param>
/// <param name="Rival">Its mark as read linearizably after another copy has won; otherwise null.</param>
internal sealed record CopyResult(
    string Name, ShardId Shard, AccessVersion? Mark, bool IsDone, AccessVersion? Rival = null);

/// <summary>The result of one pass of <see cref="UserSpreader"/>.</summary>
/// <param name="Copies">A result for each keyspace; none if the pass could not copy.</param>
/// <param name="IsLocked">True if the copies have the lock.</param>
/// <param name="Obstacles">What to report as late even if every keyspace has its copy.</param>
internal sealed record SpreadPass(IReadOnlyList<CopyResult> Copies, bool IsLocked, IReadOnlyList<string> Obstacles);

/// <summary>Tracks which keyspaces have one change, over the passes that began after it. Not thread-safe.</summary>
internal sealed class SpreadProgress
{
    private readonly Dictionary<ShardId, ulong> _firstRivals = [];
    private readonly Dictionary<ShardId, ulong> _seen = [];
    private readonly HashSet<ShardId> _done = [];
    private bool _isLocked;
    private int _fewest = int.MaxValue;

    /// <summary>The names of the keyspaces that are not known to have the change, as of the last pass.</summary>
    public IReadOnlyList<string> Late { get; private set; } = [];

    /// <summary>Adds the result of a pass. Returns true if the change has come closer to completion.</summary>
    public bool Add(SpreadPass pass)
    {
        if (pass.IsLocked != _isLocked && pass.Copies.Count > 0)
        {
            _isLocked = pass.IsLocked;
            _done.Clear();
        }

        bool hasProgressed = false;
        List<string> late = [];
        foreach (CopyResult copy in pass.Copies)
        {
            if (copy.IsDone || IsOvertaken(copy)) { _done.Add(copy.Shard); }
            if (_done.Contains(copy.Shard)) { continue; }
            late.Add(copy.Name);
            hasProgressed |= copy.Rival is { } rival && _firstRivals.TryAdd(copy.Shard, rival.Sequence);
            if (copy.Mark is not { } mark) { continue; }

            // A keyspace that accepts other copies has a quorum, so it is worth another pass.
            bool wasSeen = _seen.TryGetValue(copy.Shard, out ulong seen);
            hasProgressed |= wasSeen && mark.Sequence > seen;
            _seen[copy.Shard] = Math.Max(seen, mark.Sequence);
        }

        late.Sort(StringComparer.Ordinal);
        Late = late.Count > 0 ? late : pass.Obstacles;
        hasProgressed |= Late.Count < _fewest && _fewest != int.MaxValue;
        _fewest = Math.Min(_fewest, Late.Count);
        return hasProgressed;
    }

    // The copy that follows the first rival may predate the change. The one after that cannot, because its sender read
    // the newer mark, and only then the source.
    private bool IsOvertaken(CopyResult copy) =>
        (copy.Rival ?? copy.Mark) is { } mark && mark.IsLocked == _isLocked
        && _firstRivals.TryGetValue(copy.Shard, out ulong first) && mark.Sequence >= first + 2;
}
