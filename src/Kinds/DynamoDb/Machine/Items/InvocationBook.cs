using System.Buffers.Binary;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Machine.Items;

/// <summary>Keeps replies for repeated calls: expiry varuint | hash of the request u64 | reply.</summary>
/// <remarks>Compactions drop the rows that have expired by the head's clock, so they need no deletion.</remarks>
internal sealed class InvocationBook(TableState state)
{
    private const long KeptMilliseconds = 10 * 60 * 1000;
    private const long HeadClockStepMilliseconds = 10_000;
    private const int MaxReplyBytes = 16 * 1024;

    private readonly ByteWriter _value = new();

    /// <summary>Advances the head's clock after the last write.</summary>
    public Cleanup Cleanup => field ??= new(KeptMilliseconds, Expire);

    // No row was written more than a step after the head's clock.
    private long LastExpiry => state.Head.Clock + HeadClockStepMilliseconds + KeptMilliseconds;

    public static bool HasExpired(ReadOnlySpan<byte> value, TableHead head) =>
        new ByteReader(value).VarUInt() < (ulong)head.Clock;

    public static bool IsWellFormed(ReadOnlySpan<byte> value) => Fields.TryWhole(value, Read, out _);

    /// <summary>True if an id has a row, which may have expired.</summary>
    public static bool Has(IStoreReader view, int slot, Invocation invocation) =>
        view.TryGet(Row(slot, invocation), out _);

    public void Open() => Cleanup.Reset(state.Head.Revision > TableDefinition.BuiltInId ? LastExpiry : null);

    /// <summary>Returns the reply to an earlier attempt, InvocationMismatch, or null if the id is new.</summary>
    public TableReply? Find(int slot, Invocation? invocation)
    {
        if (invocation is null || !state.Store.TryGet(Row(slot, invocation), out ReadOnlySpan<byte> value))
        {
            return null;
        }

        (long expiry, ulong request, TableReply reply) = Fields.Whole(value, Read);
        if (expiry < Now) { return null; }
        return request == invocation.Request ? reply with { IsRepeated = true } : new(ReplyStatus.InvocationMismatch);
    }

    public void Record(int slot, Invocation? invocation, TableReply reply)
    {
        if (Now - state.Head.Clock >= HeadClockStepMilliseconds) { state.Head = state.Head with { Clock = Now }; }
        if (invocation is null) { return; }
        Cleanup.RecordExpiry(LastExpiry);
        _value.Natural(Now + KeptMilliseconds);
        _value.U64(invocation.Request);
        int start = _value.Length;
        reply.Write(_value);
        if (_value.Length - start > MaxReplyBytes)
        {
            _value.Truncate(start);
            new TableReply(ReplyStatus.ReplyLost).Write(_value);
        }

        state.Store.Put(Row(slot, invocation), _value.Written);
        _value.Clear(MaxReplyBytes);
    }

    /// <summary>Forgets all calls at once, by moving the head's clock past their expiry.</summary>
    public void ExpireAll() =>
        state.Head = state.Head with { Clock = Now + KeptMilliseconds + 1, Removals = state.Head.Removals + 1 };

    // A row that a compaction may have dropped must count as expired on every replica, also after a restore.
    private long Now => Math.Max(state.Clock, state.Head.Clock);

    private byte[] Expire(ReadOnlySpan<byte> position, long clock, IStoreWriter store)
    {
        if (clock < LastExpiry) { Cleanup.RecordExpiry(LastExpiry); }
        else { state.Head = state.Head with { Clock = clock, Removals = state.Head.Removals + 1 }; }
        return [];
    }

    private static (long Expiry, ulong Request, TableReply Reply) Read(ref ByteReader from) =>
        (from.Natural(long.MaxValue), from.U64(), TableReply.Read(ref from));

    private static byte[] Row(int slot, Invocation invocation)
    {
        Span<byte> id = stackalloc byte[16];
        BinaryPrimitives.WriteUInt128BigEndian(id, invocation.Id);
        return TableRows.InSlot(slot, RowKind.Invocation, owner: 0, id);
    }
}
