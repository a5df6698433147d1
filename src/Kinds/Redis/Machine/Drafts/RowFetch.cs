using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Reads rows from a view, for the <see cref="RemoteRows"/> of a member that lacks the shard.</summary>
/// <remarks>
/// <code>
/// question  last slot varuint | bytes of the answer varuint | bytes of a page varuint | wishes to the end
/// answer    status u8 | entry varuint | the shard's record bytes | ranges to the end
/// range     lower bytes | upper bytes | n x (row bytes | value bytes): all rows in [lower, upper)
/// </code>
/// A full answer leaves out the remaining wishes, and the next run repeats them.
/// </remarks>
public sealed class RowFetch
{
    /// <summary>The size from which an answer is full.</summary>
    internal const int MaxAnswerBytes = 4 * 1024 * 1024;

    private const int EndPageBytes = 1024; // At each end of a collection, where queues are used.

    private readonly IReadView _view;
    private readonly ByteWriter _answer = new();
    private readonly ByteWriter _rows = new();

    private RowFetch(IReadView view) => _view = view;

    /// <summary>What a wish asks for. The numbers are sent between members.</summary>
    internal enum Wish : byte
    {
        /// <summary>A key's record, and the ends of its collection: database u8 | key bytes.</summary>
        Key = 1,

        /// <summary>The same: row bytes.</summary>
        Record = 2,

        /// <summary>The first page of a range: lower bytes | upper bytes.</summary>
        Forward = 3,

        /// <summary>The last page of a range, likewise.</summary>
        Backward = 4,

        /// <summary>Nothing, unless a key has changed: database u8 | key bytes | stamp varuint.</summary>
        Unchanged = 5,
    }

    /// <summary>Answers a question.</summary>
    public static ReadOnlyMemory<byte> Answer(ReadOnlySpan<byte> question, IReadView view)
    {
        var fetch = new RowFetch(view);
        SourceStatus status = fetch.Run(question);
        return status == SourceStatus.Done ? fetch._answer.WrittenMemory : new[] { (byte)status };
    }

    /// <summary>The key before which all rows of a collection lie.</summary>
    internal static byte[] EndOf(ulong rows) => StartOf(rows + 1);

    /// <summary>The key at which the rows of a collection begin.</summary>
    internal static byte[] StartOf(ulong rows)
    {
        var row = new ByteWriter(16);
        StoreRows.Elements(row, rows, 0);
        return row.ToArray();
    }

    private SourceStatus Run(ReadOnlySpan<byte> question)
    {
        var reader = new ByteReader(question);
        (int lastSlot, int full, int page) =
            (reader.ReadCount(SlotRange.Count), reader.ReadCount(MaxAnswerBytes), reader.ReadCount(MaxAnswerBytes));
        SourceStatus status = ShardSource.ReadHead(_view, lastSlot, out StateHead head, out ReadOnlySpan<byte> record);
        if (status != SourceStatus.Done) { return status; }
        _answer.U8((byte)status);
        _answer.VarUInt(_view.AppliedIndex.Value);
        _answer.Bytes(record);
        full += _answer.Length;
        (var data, var row) = (new Dataset(_view, head), new ByteWriter());
        while (reader.Remaining > 0 && !reader.Failed && _answer.Length < full)
        {
            switch ((Wish)reader.U8())
            {
                case Wish.Key:
                    uint database = head[reader.ReadCount(StateHead.Databases - 1)].Number;
                    ReadOnlySpan<byte> key = reader.Bytes();
                    StoreRows.Key(row, KeySlot.Of(key), database, StoreRows.HashOf(key, head.Secret), key);
                    AddRecord(row.Written);
                    break;
                case Wish.Record:
                    AddRecord(reader.Bytes());
                    break;
                case Wish.Unchanged:
                    data.Begin();
                    Entry entry = data.Find(reader.ReadCount(StateHead.Databases - 1), reader.Bytes().ToArray());
                    if (PartKey.StampOf(entry) != reader.VarUInt()) { return SourceStatus.Changed; }
                    break;
                case var wish:
                    AddPage(reader.Bytes(), reader.Bytes(), wish == Wish.Backward, page);
                    break;
            }
        }

        return SourceStatus.Done;
    }

    private void AddRecord(ReadOnlySpan<byte> row)
    {
        bool exists = _view.TryGet(row, out ReadOnlySpan<byte> record);
        _rows.Clear();
        if (exists) { AddRow(row, record); }
        AddRange(row, DeferredDeletes.After(row), exists ? 1 : 0);
        if (!exists || KeyHead.Read(record, out _) is not { Rows: not 0 } head) { return; }
        (byte[] lower, byte[] upper) = (StartOf(head.Rows), EndOf(head.Rows));
        if (!AddPage(lower, upper, isBackward: false, EndPageBytes))
        {
            AddPage(lower, upper, isBackward: true, EndPageBytes);
        }
    }

    // Returns true if the page has the whole range.
    private bool AddPage(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, bool isBackward, int bytes)
    {
        _rows.Clear();
        int count = 0;
        using ICursor cursor = _view.OpenCursor(lower, upper);
        bool hasMore = isBackward ? cursor.SeekLast() : cursor.SeekFirst();
        for (; hasMore && (count == 0 || _rows.Length < bytes); count++)
        {
            AddRow(cursor.Key, cursor.Value);
            hasMore = isBackward ? cursor.Previous() : cursor.Next();
        }

        AddRange(
            hasMore && isBackward ? DeferredDeletes.After(cursor.Key) : lower,
            hasMore && !isBackward ? cursor.Key : upper, count);
        return !hasMore;
    }

    private void AddRow(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        _rows.Bytes(key);
        _rows.Bytes(value);
    }

    private void AddRange(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, int count)
    {
        _answer.Bytes(lower);
        _answer.Bytes(upper);
        _answer.VarUInt((ulong)count);
        _answer.Raw(_rows.Written);
    }
}
