using Quorate.Core;

namespace Quorate.Kafka.Machine.Shards;

/// <summary>How far a shard of a sharded keyspace is in the <see cref="TopicLog"/>.</summary>
/// <param name="Sequence">The last change that the first shard has made, or that another shard has applied.</param>
/// <param name="IsStale">True from a restore until <see cref="ResyncShards"/> has reached this shard.</param>
public readonly record struct TopicSync(ulong Sequence, bool IsStale)
{
    /// <summary>Reads it from a shard.</summary>
    public static TopicSync Read(IStoreReader shard)
    {
        if (!shard.TryGet(StreamRows.TopicSync, out ReadOnlySpan<byte> value)) { return default; }
        var reader = new ByteReader(value);
        return new(reader.VarUInt(), reader.Bool());
    }

    /// <summary>Marks a restored shard, because the shards of a backup may be from different moments.</summary>
    internal static void CompleteRestore(IStoreWriter store)
    {
        if (!store.TryGet(StreamRows.TopicSync, out _)) { return; }
        store.Put(StreamRows.TopicSync, new TopicSync(0, IsStale: true).Encode());
        store.Delete(StreamRows.Recovery);
        store.DeleteRange(StreamRows.TopicChange(0), StreamRows.TopicChange(ulong.MaxValue));
    }

    /// <summary>Returns the value of its row.</summary>
    internal byte[] Encode()
    {
        var value = new ByteWriter(16);
        value.VarUInt(Sequence);
        value.Bool(IsStale);
        return value.ToArray();
    }
}
