using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.Node;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Returns a shard's <see cref="KeyspaceFigures"/>, or nothing if the shard has other slots.</summary>
/// <remarks>
/// From <see cref="FeatureLevel.RedisCountsWithSlots"/> on, the request has the last slot as a varuint.
/// </remarks>
internal sealed class CountQuery(RedisKeyspace keyspace, int? lastSlot)
    : BytesQuery((byte)QueryCode.Count, consistency: null)
{
    /// <summary>Decodes a request.</summary>
    public static CountQuery Decode(RedisKeyspace keyspace, ReadOnlySpan<byte> body) =>
        new(keyspace, body.IsEmpty ? null : new ByteReader(body).ReadCount(SlotRange.Count));

    /// <inheritdoc/>
    public override async ValueTask<QueryResult<ReadOnlyMemory<byte>>> RunAsync(QuerySource source)
    {
        ReadResult read = await SettledViews.OpenAsync(keyspace, source.Shard).ConfigureAwait(false);
        using IReadView? view = read.View;
        if (view is null) { return new(read.Outcome, default); }
        var shard = new StructureReader(view, read.Clock, keyspace.UnixMilliseconds, seed: 0, lastSlot: lastSlot);
        if (shard.IsElsewhere) { return Done(default); }
        (var figures, var answer) = (new KeyspaceFigures(), new ByteWriter());
        figures.Add(shard);
        figures.Write(answer);
        return Done(answer.WrittenMemory);
    }

    protected override void Write(ByteWriter to)
    {
        if (lastSlot is { } last && keyspace.Node.Level >= FeatureLevel.RedisCountsWithSlots)
        {
            to.VarUInt((ulong)last);
        }
    }
}
