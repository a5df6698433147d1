using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>One collection's copy into <see cref="StagedRows"/>. The door carries its messages.</summary>
/// <remarks>
/// <code>
/// question  rows varuint | bytes of a page varuint | bytes of the largest row varuint | first row, the rest
/// page      SourceStatus u8 | is the last bool | (row bytes | value bytes) to the end
/// </code>
/// </remarks>
public sealed class StagedCopy
{
    private readonly int _leaseMilliseconds;
    private readonly ulong _token;
    private readonly ulong _sourceNextRows;
    private byte[]? _next; // The first row that is not staged yet; null if all are.
    private byte[]? _afterPiece;
    private ulong _pieces;

    internal StagedCopy(CopySource source, Entry from, Entry to, ulong token, int leaseMilliseconds)
    {
        (Source, Key, _token, _leaseMilliseconds) = (source, to.Key.ToArray(), token, leaseMilliseconds);
        (_next, _sourceNextRows) = (FirstRowOf(source.Rows), from.Shard.NextRows);
    }

    /// <summary>The slot from which it reads.</summary>
    public int SourceSlot => StateHead.SlotOfRows(Source.Rows);

    /// <summary>The slot to which it writes.</summary>
    public int TargetSlot => KeySlot.Of(Key);

    /// <summary>True once the target shard has begun the collection.</summary>
    public bool HasBegun => Rows != 0;

    /// <summary>True once the target shard has all pieces.</summary>
    public bool IsComplete => _next is null;

    /// <summary>True if its source has changed, or its lease has ended.</summary>
    public bool IsVoid { get; internal set; }

    internal CopySource Source { get; }

    internal byte[] Key { get; }

    internal ulong Rows { get; private set; }

    internal ReadOnlyMemory<byte> Proof => StagedRows.Proof(_token, _pieces).WrittenMemory;

    /// <summary>Answers a <see cref="Question"/> from a view of the source shard.</summary>
    public static ReadOnlyMemory<byte> ReadPage(ReadOnlySpan<byte> question, IReadView view)
    {
        var reader = new ByteReader(question);
        ulong rows = reader.VarUInt();
        (long left, int maxRowBytes) = (reader.ReadCount(int.MaxValue), reader.ReadCount(int.MaxValue));
        bool hasSlot = !reader.Failed && StateHead.Read(view)?.Slots.Contains(StateHead.SlotOfRows(rows)) == true;
        var page = new ByteWriter();
        page.U8((byte)(hasSlot ? SourceStatus.Done : SourceStatus.Moved));
        page.Bool(false);
        if (!hasSlot) { return page.WrittenMemory; }
        using ICursor cursor = view.OpenCursor(question[reader.Offset..], StagedRows.LeaseRow(rows));
        for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next())
        {
            if (left <= 0 || CostOf(cursor) > maxRowBytes) { return page.WrittenMemory; }
            left -= CostOf(cursor);
            page.Bytes(cursor.Key);
            page.Bytes(cursor.Value);
        }

        page.Patch(1, 1)[0] = 1;
        return page.WrittenMemory;
    }

    /// <summary>True if a page is empty because its first row is too large.</summary>
    public static bool LacksRoom(ReadOnlySpan<byte> page) => page is [(byte)SourceStatus.Done, 0];

    /// <summary>Returns the command that begins the collection.</summary>
    public ReadOnlyMemory<byte> Begin() =>
        StagedRows.Command(_leaseMilliseconds, Key, _token, rows: 0, _sourceNextRows).WrittenMemory;

    /// <summary>Returns the command that gives it up. That has no effect if a transaction commits it.</summary>
    public ReadOnlyMemory<byte> Discard() => StagedRows.Command(lease: 0, Key, _token, Rows, number: 0).WrittenMemory;

    /// <summary>Asks for the next page. The limits must stay the same, because a piece may be sent again.</summary>
    public ReadOnlyMemory<byte> Question(int pageBytes, long maxRowBytes)
    {
        var question = new ByteWriter();
        question.VarUInt(Source.Rows);
        question.VarUInt((ulong)pageBytes);
        question.VarUInt((ulong)maxRowBytes);
        question.Raw(_next);
        return question.WrittenMemory;
    }

    /// <summary>Returns the command that stores a page.</summary>
    public ReadOnlyMemory<byte> PieceOf(ReadOnlySpan<byte> page)
    {
        ByteWriter command = StagedRows.Command(_leaseMilliseconds, Key, _token, Rows, _pieces);
        command.GetMemory(page.Length);
        var reader = new ByteReader(page[1..]);
        bool isLast = reader.Bool();
        ReadOnlySpan<byte> row = default;
        while (reader.Remaining > 0)
        {
            row = reader.Bytes();
            command.Bytes(Source.Translation.KeyOf(row, Rows)[(StoreRows.ElementPrefixBytes - 1)..]);
            command.Bytes(Source.Translation.ValueOf(row, reader.Bytes()));
        }

        _afterPiece = isLast ? null : DeferredDeletes.After(row);
        return command.WrittenMemory;
    }

    /// <summary>Takes the reply to the command of <see cref="Begin"/> or <see cref="PieceOf"/>.</summary>
    public SourceStatus Take(ReadOnlySpan<byte> reply)
    {
        var reader = new ByteReader(reply);
        var status = (SourceStatus)reader.U8();
        IsVoid |= status == SourceStatus.Changed;
        if (status != SourceStatus.Done) { return status; }
        if (HasBegun) { (_next, _pieces) = (_afterPiece, _pieces + 1); }
        else { Rows = reader.VarUInt(); }
        return status;
    }

    /// <summary>Returns where the rows with a collection's data begin.</summary>
    internal static byte[] FirstRowOf(ulong rows)
    {
        var row = new ByteWriter(16);
        StoreRows.Elements(row, rows, MemoryLimit.SizeKind + 1);
        return row.ToArray();
    }

    /// <summary>Returns what the row under a cursor counts towards a piece.</summary>
    internal static long CostOf(ICursor row) => row.Key.Length + row.Value.Length + StagedCopies.RowOverhead;
}

/// <summary>What a <see cref="StagedCopy"/> copies. It is valid for every draft that finds the same.</summary>
/// <param name="Rows">The collection.</param>
/// <param name="Stamp">Its key's stamp; null if only a reservation shows that it is unchanged.</param>
/// <param name="Translation">How its rows change.</param>
internal sealed record CopySource(ulong Rows, ulong? Stamp, RowTranslation Translation);
