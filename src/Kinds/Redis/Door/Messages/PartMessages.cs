using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.Redis.Machine;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Door;

/// <summary>
/// Brings the messages of a part of <c>POST /v1/transactions</c> to the first shard before the client is answered. The
/// member need not hold any shard of the keyspace.
/// </summary>
/// <remarks>
/// <code>
/// question  shard | coordinator | last entry of a Prepare that counts | epoch | number of the first shard's cursor
/// answer    entry | is prepared bool | epoch | number of the asked shard's cursor | head bytes | delivery bytes
/// </code>
/// </remarks>
internal static class PartMessages
{
    /// <inheritdoc cref="IShardPlanner.CompleteAsync"/>
    public static async ValueTask<bool> DeliverAsync(CommittedPart part, PlannerShards shards, LockWait wait)
    {
        (ShardId first, ulong preparedBy, ulong goal) = (part.Keyspace.Shard, ulong.MaxValue, ulong.MaxValue);
        while (true)
        {
            (ulong Epoch, ulong Number) cursor = part.Shard == first
                ? default
                : (await AskAsync(first, preparedBy: 0, cursor: default).ConfigureAwait(false)).Cursor;
            State state = await AskAsync(part.Shard, preparedBy, cursor).ConfigureAwait(false);
            preparedBy = Math.Min(preparedBy, state.Entry);
            if (!state.IsPrepared)
            {
                goal = Math.Min(goal, state.Head.Last);
                if (state.Head.DeliveredAt(cursor) >= goal) { return true; }

                // Otherwise the shard's leader relays them.
                if (shards.Holds(first) && OutboxFormat.ParentSlotIn(state.Delivery) is null && wait.HasTime)
                {
                    await shards.ProposeAsync(first, state.Delivery).ConfigureAwait(false);
                    continue;
                }
            }

            if (!await wait.PauseAsync(locked: null).ConfigureAwait(false)) { return false; }
        }

        async ValueTask<State> AskAsync(ShardId shard, ulong preparedBy, (ulong Epoch, ulong Number) cursor)
        {
            var question = new ByteWriter(32);
            ulong[] numbers = [part.Shard.Value, part.Coordinator.Value, preparedBy, cursor.Epoch, cursor.Number];
            foreach (ulong number in numbers) { question.VarUInt(number); }
            ReadOnlyMemory<byte> answer = await shards
                .AskAsync(shard, question.WrittenMemory, isLinearizable: shard == part.Shard).ConfigureAwait(false);
            var from = new ByteReader(answer.Span);
            return new(
                from.VarUInt(), from.Bool(), (from.VarUInt(), from.VarUInt()), OutboxHead.Decode(from.Bytes()),
                from.Bytes().ToArray());
        }
    }

    /// <inheritdoc cref="IShardPlanner.Answer"/>
    public static byte[]? Answer(IReadView view, ReadOnlySpan<byte> question)
    {
        var from = new ByteReader(question);
        (var shard, var coordinator) = (new ShardId(from.VarUInt()), new ShardId(from.VarUInt()));
        (ulong preparedBy, var head) = (from.VarUInt(), OutboxHead.Read(view));
        ulong delivered = head.DeliveredAt((from.VarUInt(), from.VarUInt()));
        if (!from.AtEnd) { return null; }
        bool isPrepared = preparedBy > 0 && PreparedPart.ReadAll(view).Exists(one =>
            one.Coordinator == coordinator && one.PreparedIn.Value <= preparedBy
            && RedisPart.IsPart(one.ReadPayload(view).Span));
        (var answer, var delivery) = (new ByteWriter(), new ByteWriter());
        if (!isPrepared && delivered < head.Last)
        {
            OutboxFormat.WriteDelivery(delivery, view, shard, head, delivered, RedisBudgets.Default.RelayedBytes);
        }

        (ulong epoch, ulong number) = OutboxFormat.ReadCursor(view, shard);
        answer.VarUInt(view.AppliedIndex.Value);
        answer.Bool(isPrepared);
        answer.VarUInt(epoch);
        answer.VarUInt(number);
        answer.Bytes(head.Encode());
        answer.Bytes(delivery.Written);
        return answer.ToArray();
    }

    private sealed record State(
        ulong Entry, bool IsPrepared, (ulong Epoch, ulong Number) Cursor, OutboxHead Head, byte[] Delivery);
}
