using System.Buffers;
using Quorate.Core;

namespace Quorate.StateMachines;

/// <summary>The first byte of a question to a <see cref="DumpComparer"/>. Dumps.md has the formats.</summary>
public enum CompareStep
{
    /// <summary>Begins a comparison, or begins it again.</summary>
    Begin,

    /// <summary>Asks what is known about segments without reading them.</summary>
    Check,

    /// <summary>Asks for the rows of ranges, except for those that the backup has.</summary>
    Read,

    /// <summary>Ends the comparison. The view is no longer needed.</summary>
    End,
}

/// <summary>The answer to <see cref="CompareStep.Check"/> for one segment.</summary>
public enum SegmentState
{
    /// <summary>It must be read.</summary>
    Unknown,

    /// <summary>It still has its digest, and no chunks.</summary>
    Unchanged,

    /// <summary>It has no rows.</summary>
    Empty,
}

/// <summary>The first byte of an item in the answer to <see cref="CompareStep.Read"/>.</summary>
public enum SegmentItem
{
    /// <summary>The upper bound and the digest of a segment.</summary>
    End,

    /// <summary>A row that the backup lacks.</summary>
    Row,

    /// <summary>Consecutive rows that the backup has.</summary>
    KnownRows,

    /// <summary>The description of a chunk.</summary>
    Chunk,

    /// <summary>The keys have such long common prefixes that no question could name a bound between them.</summary>
    Indivisible,
}

/// <summary>
/// Tells a backup how the dump of a view differs from the rows that it has. It compares contents, so the history of
/// the shard does not matter. One thread at a time, as long as the view lives.
/// </summary>
/// <param name="view">The state.</param>
/// <param name="header">The header of its full dump.</param>
/// <param name="content">Of its kind.</param>
public sealed class DumpComparer(IReadView view, DumpHeader header, DumpContent content)
{
    /// <summary>What a row adds to the weight of its segment, beyond its length.</summary>
    public const int RowWeight = 1024;

    /// <summary>The answer to <see cref="CompareStep.Begin"/> measures a dump only up to this length.</summary>
    public const int MeasuredBytes = 16 * 1024;

    private const int AnswerBytes = 3 * 1024 * 1024;
    private const int MaxBoundBytes = 32 * 1024;
    private const int MaxWeight = 32 * 1024 * 1024;

    private readonly SortedDictionary<byte[], UInt128> _notes =
        new(Comparer<byte[]>.Create(static (a, b) => a.AsSpan().SequenceCompareTo(b)));

    private readonly ByteWriter _note = new();
    private UInt128? _filter;

    /// <summary>Answers one question.</summary>
    /// <exception cref="InvalidDataException">The question is malformed.</exception>
    public void Answer(ReadOnlySpan<byte> question, IBufferWriter<byte> answer)
    {
        var from = new ByteReader(question);
        switch ((CompareStep)from.U8())
        {
            case CompareStep.Begin: Begin(answer); break;
            case CompareStep.Check: Check(ref from, answer); break;
            case CompareStep.Read: Read(ReadRanges(ref from), answer); break;
            case CompareStep.End: End(); break;
            default: throw Malformed();
        }

        if (!from.AtEnd) { throw Malformed(); }
    }

    private static InvalidDataException Malformed() => new("The question of a backup is malformed.");

    private static bool IsBelow(ReadOnlySpan<byte> key, ReadOnlySpan<byte> upper) =>
        upper.IsEmpty || key.SequenceCompareTo(upper) < 0;

    private static List<AskedRange> ReadRanges(ref ByteReader from)
    {
        List<AskedRange> ranges = [];
        while (from.Remaining > 0)
        {
            var range = new AskedRange(
                from.Bytes().ToArray(), from.Bytes().ToArray(), from.ReadCount(MaxWeight),
                new ulong[from.ReadCount(from.Remaining / sizeof(ulong))]);
            for (int i = 0; i < range.Known.Length; i++) { range.Known[i] = from.U64(); }
            bool overlaps = ranges is [.., var last] && IsBelow(range.Lower, last.Upper);
            if (from.Failed || overlaps || range.Weight == 0 || !IsBelow(range.Lower, range.Upper))
            {
                throw Malformed();
            }

            ranges.Add(range);
        }

        return ranges;
    }

    private void Begin(IBufferWriter<byte> answer)
    {
        _notes.Clear();
        long bytes = 0;
        using var rows = new DumpedRecords(view, header, content, lower: default, upper: default);
        while (bytes < MeasuredBytes && rows.MoveNext()) { bytes += rows.Key.Length + rows.Head.Length; }
        var to = new ByteWriter();
        to.VarInt(bytes);
        header.Write(to);
        answer.Write(to.Written);
    }

    private void Check(ref ByteReader from, IBufferWriter<byte> answer)
    {
        while (from.Remaining > 0)
        {
            ReadOnlySpan<byte> lower = from.Bytes();
            ReadOnlySpan<byte> upper = from.Bytes();
            UInt128 note = NoteOf(upper, RowHash.Read(ref from));
            bool isUnchanged = view.FindRangeDigest(lower, upper) == note;
            _notes[lower.ToArray()] = isUnchanged ? note : 0;
            if (isUnchanged)
            {
                answer.Write([(byte)SegmentState.Unchanged]);
                continue;
            }

            using ICursor rows = view.OpenCursor(lower, upper);
            answer.Write([(byte)(rows.SeekFirst() ? SegmentState.Unknown : SegmentState.Empty)]);
        }
    }

    // Adjacent ranges share one cursor, which reads ahead.
    private void Read(List<AskedRange> ranges, IBufferWriter<byte> answer)
    {
        var segments = new SegmentWriter(answer, content.Chunks);
        for (int next = 0; next < ranges.Count;)
        {
            int last = next;
            while (last + 1 < ranges.Count && ranges[last].Upper.SequenceEqual(ranges[last + 1].Lower)) { last++; }
            using var rows = new DumpedRecords(view, header, content, ranges[next].Lower, ranges[last].Upper);
            segments.Advance(rows);
            while (next <= last)
            {
                AskedRange range = ranges[next];
                if (segments.Write(rows, range) is not var (upper, digest, isStable)) { return; }
                _notes[range.Lower] = isStable ? NoteOf(upper, digest) : 0;
                if (segments.Bytes >= AnswerBytes) { return; }
                if (upper == range.Upper) { next++; }
                else { ranges[next] = range with { Lower = upper }; }
            }
        }
    }

    private void End()
    {
        _notes.TryAdd([], UInt128.Zero);
        view.CacheRangeDigests([.. _notes.Select(static one => (one.Key, one.Value))]);
    }

    // The store ends a range at the next note, so a note must not match if that is not the end of its segment.
    private UInt128 NoteOf(ReadOnlySpan<byte> upper, UInt128 digest)
    {
        if (_filter is null)
        {
            var state = new ByteWriter();
            content.DescribeFilter(view, header, state);
            _filter = RowHash.Digest(state.Written);
        }

        _note.Clear();
        RowHash.Write(_note, _filter.Value);
        RowHash.Write(_note, digest);
        _note.Raw(upper);
        return RowHash.Digest(_note.Written);
    }

    // A segment ends when it has the weight. Known are the low bits of the fingerprints that the backup has.
    private sealed record AskedRange(byte[] Lower, byte[] Upper, int Weight, ulong[] Known);

    // Writes the segments of one answer.
    private sealed class SegmentWriter(IBufferWriter<byte> answer, IChunkLayout? layout)
    {
        private readonly ByteWriter _items = new();
        private readonly ByteWriter _fingerprints = new();
        private readonly ByteWriter _lastKey = new();
        private bool _hasRow;
        private bool _hasPassedDependent; // In the last move, which may have crossed the bounds of several segments.
        private int _runStart; // The known rows that no item has named yet.
        private int _runEnd;

        public long Bytes { get; private set; }

        public void Advance(DumpedRecords rows)
        {
            long before = rows.DependentRows;
            _hasRow = rows.MoveNext();
            _hasPassedDependent = rows.DependentRows != before;
        }

        // Writes the first segment of a range. A stable one changes only by writes to it. Null: it is indivisible.
        public (byte[] Upper, UInt128 Digest, bool IsStable)? Write(DumpedRecords rows, AskedRange range)
        {
            (byte[] upper, bool isStable) = (range.Upper, !_hasPassedDependent);
            (_runStart, _runEnd) = (0, 0);
            _fingerprints.Clear();
            for (long weight = 0; _hasRow && IsBelow(rows.Key, upper);)
            {
                ReadOnlySpan<byte> key = rows.Key;
                if (weight >= range.Weight && key.CommonPrefixLength(_lastKey.Written) is < MaxBoundBytes and int same)
                {
                    upper = key[..(same + 1)].ToArray();
                    break;
                }

                if (weight >= MaxWeight)
                {
                    _items.U8((byte)SegmentItem.Indivisible);
                    Send(default);
                    return null;
                }

                weight += RowWeight + WriteRow(rows, range.Known);
                if (weight >= range.Weight)
                {
                    _lastKey.Clear();
                    _lastKey.Raw(key[..Math.Min(key.Length, MaxBoundBytes)]);
                }

                bool hasChunks = WriteChunks(rows);
                Advance(rows);
                isStable &= !hasChunks && !_hasPassedDependent;
            }

            UInt128 digest = RowHash.Digest(_fingerprints.Written);
            EndRun();
            _items.U8((byte)SegmentItem.End);
            _items.Bytes(upper);
            RowHash.Write(_items, digest);
            Send(default);
            return (upper, digest, isStable);
        }

        // Returns the length of the row. Only a row that the backup lacks is read from its value file.
        private long WriteRow(DumpedRecords rows, ulong[] known)
        {
            UInt128 fingerprint = RowHash.Of(rows.Key, rows.Head.Length, rows.ValueHash);
            RowHash.Write(_fingerprints, fingerprint);
            int skipped = known.AsSpan(_runEnd).IndexOf(unchecked((ulong)fingerprint));
            if (skipped != 0) { EndRun(); }
            if (skipped >= 0) { (_runStart, _runEnd) = (_runStart + skipped, _runEnd + skipped + 1); }
            else
            {
                ReadOnlySpan<byte> value = rows.Value;
                _items.U8((byte)SegmentItem.Row);
                _items.Bytes(rows.Key);
                _items.VarUInt((ulong)value.Length);
                Send(value);
            }

            return RowHash.LengthOf(fingerprint);
        }

        private bool WriteChunks(DumpedRecords rows)
        {
            if (layout?.MayHaveChunks(rows.Key) != true) { return false; }
            foreach (ExternalChunk chunk in layout.ChunksOf(rows.Key, rows.Value))
            {
                _items.U8((byte)SegmentItem.Chunk);
                _items.Bytes(chunk.Encode());
            }

            return true;
        }

        private void EndRun()
        {
            if (_runEnd == _runStart) { return; }
            _items.U8((byte)SegmentItem.KnownRows);
            _items.VarUInt((ulong)_runStart);
            _items.VarUInt((ulong)(_runEnd - _runStart));
            _runStart = _runEnd;
        }

        private void Send(ReadOnlySpan<byte> value)
        {
            answer.Write(_items.Written);
            if (answer is ByteWriter buffer) { buffer.Raw(value); } // It grows once for a large value.
            else { answer.Write(value); }
            Bytes += _items.Length + value.Length;
            _items.Clear();
        }
    }
}
