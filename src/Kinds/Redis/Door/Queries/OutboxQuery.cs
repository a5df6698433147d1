using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Shards;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>The next messages of a shard's outbox.</summary>
/// <param name="Head">The state of the outbox.</param>
/// <param name="Last">The last message that the first shard has after the command.</param>
/// <param name="Command">The command for the first shard. It is empty if no message waits.</param>
/// <param name="Slots">The number of slots that the shard has.</param>
internal readonly record struct OutboxPage(OutboxHead Head, ulong Last, ReadOnlyMemory<byte> Command, int Slots);

/// <summary>Reads the messages that follow a cursor in a shard's outbox.</summary>
internal sealed class OutboxQuery(RedisKeyspace keyspace, (ulong Epoch, ulong Number) cursor)
    : ShardQuery<OutboxPage>((byte)QueryCode.Outbox, ReadLevel.Linearizable)
{
    /// <inheritdoc/>
    public override int MinLevel => FeatureLevel.OrderedPubSub;

    /// <summary>Decodes a request. Returns null if it is malformed.</summary>
    public static OutboxQuery? Decode(RedisKeyspace keyspace, ReadOnlySpan<byte> body)
    {
        var from = new ByteReader(body);
        var query = new OutboxQuery(keyspace, (from.VarUInt(), from.VarUInt()));
        return from.AtEnd ? query : null;
    }

    /// <inheritdoc/>
    public override async ValueTask<QueryResult<OutboxPage>> RunAsync(QuerySource source)
    {
        if (keyspace.Scheduler.HasThreads) { await default(PoolThread); }
        var head = OutboxHead.Read(source.View);
        ulong last = head.DeliveredAt(cursor);
        var command = new ByteWriter();
        if (last < head.Last)
        {
            int maxBytes = keyspace.Budgets.RelayedBytes;
            last = OutboxFormat.WriteDelivery(command, source.View, source.Shard, head, last, maxBytes);
        }

        SlotRange slots = StructureReader.SlotsOf(source.View) ?? keyspace.Sharded?.SlotsOf(source.Shard) ?? default;
        return Done(new(head, last, command.WrittenMemory, slots.Last - slots.First + 1));
    }

    protected override void Write(ByteWriter to)
    {
        to.VarUInt(cursor.Epoch);
        to.VarUInt(cursor.Number);
    }

    protected override void WriteAnswer(OutboxPage answer, ByteWriter to)
    {
        to.Bytes(answer.Head.Encode());
        to.VarUInt(answer.Last);
        to.Bytes(answer.Command.Span);
        to.VarUInt((ulong)answer.Slots);
    }

    protected override OutboxPage ReadAnswer(ref ByteReader from) =>
        new(OutboxHead.Decode(from.Bytes()), from.VarUInt(), from.Bytes().ToArray(), from.ReadCount(KeySlot.Count));
}
