using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Machine.Items;

/// <summary>Puts, updates or deletes one item.</summary>
/// <param name="Request">The write.</param>
/// <param name="Invocation">Identifies the call, so that a repetition gets the first reply.</param>
public sealed record WriteItem(ItemWrite Request, Invocation? Invocation = null) : TableCommand
{
    internal override CommandCode Code =>
        Request.Action == WriteAction.Delete ? CommandCode.DeleteItem : CommandCode.WriteItem;

    internal static WriteItem Read(ref ByteReader from) =>
        new(ItemWrite.Read(ref from), from.Optional(Invocation.Read));

    internal override void WriteFields(ByteWriter to)
    {
        Request.Write(to);
        to.Optional(Invocation, static (invocation, writer) => invocation.Write(writer));
    }

    internal override void Prefetch(TableState state, IStoreReader store) => state.Items.Prefetch(Request, store);

    internal override TableReply Apply(TableState state)
    {
        if (state.Items.Locate(Request, out TableDefinition table, out byte[] row) is { } refusal) { return refusal; }
        int slot = TableRows.SlotIn(row);

        // A client that sends one id with different requests does not repeat a call.
        if (state.Invocations.Find(slot, Invocation) is { Status: not ReplyStatus.InvocationMismatch } earlier)
        {
            return earlier;
        }

        if (state.Items.IsLocked(row)) { return new(ReplyStatus.Locked); }
        if (state.Outbox.Throttles(table)) { return new(ReplyStatus.Throttled); }
        TableReply reply = state.Items.Commit(state.Items.Plan(table, row, Request));

        // A refusal is kept too. Otherwise a delayed attempt could succeed after the client has seen it.
        state.Invocations.Record(slot, Invocation, reply);
        return reply;
    }
}

/// <summary>Applies writes independently of each other. The reply has a result for each.</summary>
/// <param name="Writes">The writes.</param>
public sealed record WriteBatch(ImmutableArray<ItemWrite> Writes) : TableCommand
{
    /// <summary>The maximum number of writes.</summary>
    public const int MaxWrites = 25;

    // Indexes multiply the size of a batch. The writes beyond this limit are throttled.
    private const long MaxWrittenBytes = 16 * 1024 * 1024;

    internal override CommandCode Code => Writes.All(static write => write.Action == WriteAction.Delete)
        ? CommandCode.DeleteBatch
        : CommandCode.WriteBatch;

    internal static WriteBatch Read(ref ByteReader from) => new(from.List(MaxWrites, ItemWrite.Read));

    internal override void WriteFields(ByteWriter to) => to.List(Writes, static (write, writer) => write.Write(writer));

    internal override void Prefetch(TableState state, IStoreReader store)
    {
        foreach (ItemWrite write in Writes) { state.Items.Prefetch(write, store); }
    }

    internal override TableReply Apply(TableState state) => new(ReplyStatus.Ok)
    {
        Results =
        [
            .. Writes.Select(write =>
                state.WrittenBytes < MaxWrittenBytes ? new WriteItem(write).Apply(state) : new(ReplyStatus.Throttled)),
        ],
    };
}
