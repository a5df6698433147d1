using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>The last record that was decoded for one shard. Its users must not change it. Thread-safe.</summary>
public sealed class HeadCache
{
    private Decoded? _last;

    /// <summary>Returns the record that a view of the shard has; null if it has none.</summary>
    internal StateHead? Read(IStoreReader view)
    {
        if (!view.TryGet(StoreRows.Head, out ReadOnlySpan<byte> record)) { return null; }
        Decoded? last = _last;
        if (last is null || !record.SequenceEqual(last.Record))
        {
            _last = last = new(record.ToArray(), StateHead.Read(record));
        }

        return last.Head;
    }

    private sealed record Decoded(byte[] Record, StateHead Head);
}
