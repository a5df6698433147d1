namespace Quorate.Kafka.Door.Fetching;

/// <summary>Bounds the partitions that the fetch sessions of a keyspace keep on this node. Thread-safe.</summary>
internal sealed class FetchSessionLimit
{
    /// <summary>The maximum for all sessions together.</summary>
    public const int MaxPartitions = 50_000;

    private readonly Lock _lock = new();
    private int _partitions;

    /// <summary>Changes the number that one session holds. Returns false, and changes nothing, without room.</summary>
    public bool TryHold(ref int held, int wanted)
    {
        lock (_lock)
        {
            if (held < 0 || _partitions - held + wanted > MaxPartitions) { return false; }
            _partitions += wanted - held;
            held = wanted;
            return true;
        }
    }

    /// <summary>Releases what a closed connection holds. A fetch that is still running cannot take it again.</summary>
    public void Close(ref int held)
    {
        lock (_lock)
        {
            _partitions -= Math.Max(0, held);
            held = -1;
        }
    }
}
