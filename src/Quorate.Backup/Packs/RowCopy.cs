using System.Runtime.InteropServices;
using Quorate.Core;
using Quorate.StateMachines;

namespace Quorate.Backup;

/// <summary>One attempt to store a keyspace as a map, with new packs for the rows that the place lacks.</summary>
/// <param name="source">The shards.</param>
/// <param name="store">The place.</param>
/// <param name="stop">Cancels the copy.</param>
internal sealed class RowCopy(IRowSource source, IBackupStore store, CancellationToken stop)
{
    // Every member accepts a request of twice this length.
    private const int QuestionBytes = 256 * 1024;
    private const int RangesAtOnce = 64;

    private readonly ByteWriter _question = new();
    private readonly ByteWriter _answer = new();
    private readonly ByteWriter _buffer = new();
    private readonly List<PackedRow> _rows = [];

    /// <summary>The weight at which a segment ends. A new one gets half of it, so that it can grow.</summary>
    public int SegmentWeight { get; init; } = 2 * 1024 * 1024;

    /// <summary>Gets the length of the rows that are done.</summary>
    public Action<long>? Report { get; init; }

    /// <summary>The header of each shard, after <see cref="BeginAsync"/>.</summary>
    public List<DumpHeader> Headers { get; } = [];

    /// <summary>The chunks that the rows refer to, after <see cref="WriteAsync"/>.</summary>
    public List<ExternalChunk> Chunks { get; } = [];

    /// <inheritdoc cref="PackSet.HasFoundDamage"/>
    public bool HasFoundDamage { get; private set; }

    /// <inheritdoc cref="PackSet.OutlivesPacks"/>
    public bool OutlivesPacks { get; private set; }

    /// <summary>Reads the headers. Returns false if the keyspace is so small that a dump costs less.</summary>
    public async Task<bool> BeginAsync()
    {
        long bytes = 0;
        for (int shard = 0; shard < source.Shards; shard++)
        {
            Begin(CompareStep.Begin);
            await AskAsync(shard);
            var from = new ByteReader(_answer.Written);
            bytes += from.VarInt();
            Headers.Add(DumpHeader.Read(from.Raw(from.Remaining)) ?? throw Malformed());
        }

        return bytes >= DumpComparer.MeasuredBytes;
    }

    /// <summary>Stores the keyspace, and then releases its views.</summary>
    /// <param name="id">The backup.</param>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="generation">A random number.</param>
    /// <param name="earlier">A backup in this place with the current key; null to copy all rows.</param>
    /// <exception cref="InvalidDataException">The earlier backup is unusable, or a digest does not match.</exception>
    /// <exception cref="NotSupportedException">The keyspace can only be dumped.</exception>
    public async Task<(BackupFile Map, BackupChunks Rows)> WriteAsync(
        string id, string keyspace, ulong generation, PackedKeyspace? earlier)
    {
        var packs = new PackSet(store, id, keyspace, generation);
        await packs.BeginAsync(earlier, stop);
        BackupFile? written = null;
        await store.WriteAsync(BackupShelf.MapOf(id, keyspace), WriteMapAsync, stop);
        await packs.EndAsync(stop);
        (HasFoundDamage, OutlivesPacks) = (packs.HasFoundDamage, packs.OutlivesPacks);
        Begin(CompareStep.End);
        for (int shard = 0; shard < Headers.Count; shard++) { await AskAsync(shard); }
        return (written!, new(packs.Bytes, packs.CopiedBytes) { SharedSince = packs.SharedSince });

        async Task WriteMapAsync(Stream file)
        {
            using var map = new RowMapWriter(file, generation, Headers);
            using var old = new EarlierRows(earlier, packs, SegmentWeight / 8);
            foreach ((int shard, DumpHeader header) in Headers.Index())
            {
                byte[] lower = [];
                do
                {
                    List<EarlierRange> ranges = await old.ReadRangesAsync(header, lower, stop);
                    await CheckAsync(shard, ranges, packs);
                    await foreach (Segment segment in CompareAsync(shard, ranges, old, packs))
                    {
                        await map.AddAsync(segment, stop);
                        await packs.UseAsync(segment, stop);
                        Report?.Invoke(packs.Bytes);
                    }

                    lower = ranges[^1].Upper;
                }
                while (lower.Length > 0);
            }

            await old.EndAsync(stop);
            written = await map.EndAsync(stop);
        }
    }

    private static BackupInterruptedException Malformed() => new("the member sent a malformed answer");

    private void Begin(CompareStep step)
    {
        _question.Clear();
        _question.U8((byte)step);
    }

    private Task AskAsync(int shard)
    {
        stop.ThrowIfCancellationRequested();
        _answer.Clear();
        return source.AskAsync(shard, _question.WrittenMemory, _answer, stop);
    }

    // Only a segment whose packs all stay can be taken over as it is.
    private async Task CheckAsync(int shard, List<EarlierRange> ranges, PackSet packs)
    {
        List<EarlierRange> asked = ranges.FindAll(
            range => range.Segments is [var only] && only.Uses.All(use => packs.Find(use.Pack) is not null));
        if (asked.Count == 0) { return; }
        Begin(CompareStep.Check);
        foreach (EarlierRange range in asked)
        {
            _question.Bytes(range.Lower);
            _question.Bytes(range.Upper);
            RowHash.Write(_question, range.Segments[0].Digest);
        }

        await AskAsync(shard);
        if (_answer.Length != asked.Count
            || _answer.Written.ContainsAnyExceptInRange((byte)0, (byte)SegmentState.Empty))
        {
            throw Malformed();
        }

        for (int i = 0; i < asked.Count; i++) { asked[i].State = (SegmentState)_answer.Written[i]; }
    }

    // An answer may end after any segment. The next question continues there.
    private async IAsyncEnumerable<Segment> CompareAsync(
        int shard, List<EarlierRange> ranges, EarlierRows old, PackSet packs)
    {
        int at = _answer.Length;
        for (int next = 0; next < ranges.Count;)
        {
            EarlierRange range = ranges[next];
            if (range.State == SegmentState.Unknown && at == _answer.Length)
            {
                await AskForRowsAsync(shard, ranges.Skip(next), old);
                at = 0;
            }

            Segment segment = range.State switch
            {
                SegmentState.Unchanged => range.Segments[0],
                SegmentState.Empty => Segment.Of(range.Upper, [], _buffer),
                _ => ReadSegment(ref at, range.Known!, packs),
            };
            range.Lower = segment.Upper;
            if (segment.Upper.AsSpan().SequenceEqual(range.Upper)) { ranges[next++].Known = null; }
            yield return segment;
        }
    }

    private async Task AskForRowsAsync(int shard, IEnumerable<EarlierRange> ranges, EarlierRows old)
    {
        Begin(CompareStep.Read);
        foreach (EarlierRange range in ranges.Where(static one => one.State == SegmentState.Unknown).Take(RangesAtOnce))
        {
            range.Known ??= await old.ReadKnownAsync(range, stop);
            bool mayGrow = range.Segments is [var first, ..] && first.Weight < SegmentWeight / 8 * 7;
            _question.Bytes(range.Lower);
            _question.Bytes(range.Upper);
            _question.VarUInt((ulong)(mayGrow ? SegmentWeight : SegmentWeight / 2));
            _question.VarUInt((ulong)range.Known.Count);
            foreach (PackedRow row in range.Known) { _question.U64(unchecked((ulong)row.Fingerprint)); }
            if (_question.Length >= QuestionBytes) { break; }
        }

        await AskAsync(shard);
    }

    // The digest proves that the stored rows and the new ones together are those of the view.
    private Segment ReadSegment(ref int at, List<PackedRow> known, PackSet packs)
    {
        _rows.Clear();
        var from = new ByteReader(_answer.Written[at..]);
        for (SegmentItem item; (item = (SegmentItem)from.U8()) != SegmentItem.End;)
        {
            switch (item)
            {
                case SegmentItem.Row:
                    _rows.Add(packs.Add(from.Bytes(), from.Bytes()));
                    break;
                case SegmentItem.KnownRows:
                    int start = from.ReadCount(known.Count);
                    _rows.AddRange(CollectionsMarshal.AsSpan(known).Slice(start, from.ReadCount(known.Count - start)));
                    break;
                case SegmentItem.Chunk:
                    Chunks.Add(ExternalChunk.Decode(from.Bytes()) ?? throw Malformed());
                    break;
                case SegmentItem.Indivisible:
                    throw new NotSupportedException("many of its keys have their first 32 KiB in common");
                default:
                    throw Malformed();
            }
        }

        Segment segment = Segment.Of(from.Bytes().ToArray(), CollectionsMarshal.AsSpan(_rows), _buffer);
        UInt128 digest = RowHash.Read(ref from);
        at += from.Failed ? throw Malformed() : from.Offset;
        return segment.Digest == digest
            ? segment
            : throw new InvalidDataException("the rows do not match the digest that the member has computed");
    }
}
