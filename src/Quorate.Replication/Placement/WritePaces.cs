using System.Numerics;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// How much is written to each replica of a node, smoothed over minutes and told as a power of two: plans go by it, and copies are not to follow every breath of the load.
/// </summary>
internal sealed class WritePaces
{
    /// <summary>Most bytes a second that are told: no disk writes more.</summary>
    public const long Most = 1L << 40;

    private const long Least = 4096; // Less is as good as nothing.
    private const long SmoothedOver = 300; // Seconds.
    private const long RecentMilliseconds = 20_000;

    private readonly Dictionary<ShardId, (long Written, long Milliseconds, long Pace, long Told)> _known = [];
    private readonly Dictionary<ShardId, long> _recent = [];

    /// <summary>The rate at the last count. It is not rounded, and follows the load within a minute.</summary>
    public long RecentOf(ShardId shard) => _recent.GetValueOrDefault(shard);

    /// <summary>Takes a count, and tells the pace.</summary>
    /// <param name="shard">Of which shard.</param>
    /// <param name="written">Bytes of entries that its replica has applied since it was opened.</param>
    /// <param name="milliseconds">By a clock that never goes back.</param>
    public long Of(ShardId shard, long written, long milliseconds)
    {
        (long before, long since, long pace, long told) = _known.GetValueOrDefault(shard, (written, milliseconds, 0, 0));
        long passed = milliseconds - since;
        if (passed > 0)
        {
            long now = (long)Int128.Min((Int128)Math.Max(0, written - before) * 1000 / passed, Most); // Less was written than before: it is another replica.
            pace += (long)((Int128)(now - pace) * passed / (passed + (SmoothedOver * 1000)));
            long recent = RecentOf(shard);
            _recent[shard] = recent + (long)((Int128)(now - recent) * passed / (passed + RecentMilliseconds));
        }

        // What stands at the border of two powers does not go to and fro.
        if (4 * pace < 3 * told) { told = 0; }
        if (pace >= Math.Max(3 * told, Least)) { told = 1L << BitOperations.Log2((ulong)pace); }
        _known[shard] = (written, milliseconds, pace, told);
        return told;
    }

    /// <summary>Forgets what is not here any more.</summary>
    public void Keep(IReadOnlySet<ShardId> shards)
    {
        foreach (ShardId gone in _known.Keys.Where(shard => !shards.Contains(shard)).ToArray())
        {
            _known.Remove(gone);
            _recent.Remove(gone);
        }
    }
}
