using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>Asks about the keys of a WATCH or an XREAD. After an empty answer, the session asks again.</summary>
/// <remarks>
/// <code>
/// request  database u8 | words | last slot varuint, which members from before splits neither send nor read
/// Watch    the log must first expire or mark a key u8 | the entry of each key's last change varuint
/// Resolve  the words, with an id in place of each $
/// </code>
/// </remarks>
internal sealed class KeysQuery(RedisKeyspace keyspace, QueryCode code, int database, Arguments words, int? lastSlot)
    : BytesQuery((byte)code, ReadLevel.Linearizable)
{
    /// <summary>Decodes a request. Returns null if it is malformed.</summary>
    public static KeysQuery? Decode(RedisKeyspace keyspace, QueryCode code, ReadOnlyMemory<byte> body)
    {
        var from = new ByteReader(body.Span);
        (int database, var words) = (from.U8(), new Arguments());
        if (!words.TryRead(body, ref from)) { return null; }
        return new(keyspace, code, database, words, from.Remaining > 0 ? from.ReadCount(SlotRange.Count) : null);
    }

    /// <inheritdoc/>
    public override ValueTask<QueryResult<ReadOnlyMemory<byte>>> RunAsync(QuerySource source)
    {
        long now = keyspace.UnixMilliseconds;
        var shard = new StructureReader(source.View, source.Read.Clock, now, seed: 0, lastSlot: lastSlot);
        if (shard.IsElsewhere) { return new(Done(default)); }
        bool isLocked = CommandTable.Resolve(words) is { } spec && shard.IsLocked(spec, words);
        var answer = new ByteWriter();
        if (code == QueryCode.Watch) { WriteChanges(shard, isLocked, answer); }
        else if (!isLocked) { StreamReads.Resolve(words, shard, database).Write(answer); }
        return new(Done(answer.WrittenMemory));
    }

    protected override void Write(ByteWriter to)
    {
        to.U8((byte)database);
        words.Write(to);
        if (lastSlot is { } last) { to.VarUInt((ulong)last); }
    }

    private void WriteChanges(StructureReader shard, bool isLocked, ByteWriter to)
    {
        to.U8(0);
        (bool hasMarkers, bool needsMarker) = (keyspace.Node.Level >= FeatureLevel.AtomicRedis, false);
        for (int i = 1; i < words.Count; i++)
        {
            to.VarUInt(shard.ChangeOf(database, words.Memory(i)).Value);
            needsMarker |= hasMarkers && shard.NeedsMarker(database, words.Memory(i));
        }

        to.Patch(0, 1)[0] = shard.NeedsLog || needsMarker || isLocked ? (byte)1 : (byte)0;
    }
}
