using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// How much is written to each shard, as its holders have told. Who was restarted has forgotten it, and would look as if it had nothing to do: so for ten minutes a lower pace
/// changes nothing.
/// </summary>
internal sealed class ReportedWriteRates
{
    private const long KeptFor = 600_000; // Milliseconds: twice what WritePaces smooths over.

    private readonly Dictionary<ShardId, (long Pace, long Until)> _told = [];

    /// <summary>What a member tells, with the paces that it may have forgotten.</summary>
    /// <param name="load">As told.</param>
    /// <param name="milliseconds">By a clock that never goes back.</param>
    public NodeLoad Kept(NodeLoad load, long milliseconds) => load with { Shards = [.. load.Shards.Select(held => held with { WritePace = Kept(held, milliseconds) })] };

    /// <summary>Forgets what nobody has told for so long: the shard may be gone.</summary>
    public void Forget(long milliseconds)
    {
        foreach (ShardId old in _told.Where(told => told.Value.Until <= milliseconds).Select(static told => told.Key).ToArray()) { _told.Remove(old); }
    }

    private long Kept(HeldShard held, long milliseconds)
    {
        (long pace, long until) = _told.GetValueOrDefault(held.Shard);
        if (held.WritePace < pace && milliseconds < until) { return pace; }
        if (held.WritePace > 0) { _told[held.Shard] = (held.WritePace, milliseconds + KeptFor); }
        return held.WritePace;
    }
}
