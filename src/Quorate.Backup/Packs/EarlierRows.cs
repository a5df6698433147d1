using System.Buffers.Binary;
using Quorate.Core;
using Quorate.StateMachines;

namespace Quorate.Backup;

/// <summary>A key range of a shard, with the segments that an earlier backup has for it.</summary>
internal sealed class EarlierRange(byte[] lower, List<Segment> segments)
{
    /// <summary>The first key that the new backup lacks.</summary>
    public byte[] Lower { get; set; } = lower;

    /// <summary>The end of the range; empty for the last one.</summary>
    public byte[] Upper => segments is [.., var last] ? last.Upper : [];

    /// <summary>Several if they are small, and none without an earlier backup.</summary>
    public List<Segment> Segments => segments;

    /// <summary>What the member knows without reading the range.</summary>
    public SegmentState State { get; set; }

    /// <summary>Those of its rows that the new backup may refer to, once they were read.</summary>
    public List<PackedRow>? Known { get; set; }
}

/// <summary>
/// Reads what an earlier backup has of each shard. Any failure to read it is an <see cref="InvalidDataException"/>.
/// </summary>
/// <param name="earlier">The backup; null if there is none.</param>
/// <param name="packs">The packs that the new backup has taken over.</param>
/// <param name="smallWeight">Neighbors below this weight are joined.</param>
internal sealed class EarlierRows(PackedKeyspace? earlier, PackSet packs, int smallWeight) : IDisposable
{
    private const int BatchBytes = 64 * 1024;
    private const int BytesOfSegment = 32;

    private RowMapReader? _map;
    private PackReader? _hashes;

    /// <summary>Returns the next ranges of a shard, as many as one question can name.</summary>
    /// <param name="shard">The shard as it is now.</param>
    /// <param name="lower">The end of the last range; empty to begin the shard.</param>
    /// <param name="stop">Cancels the reads.</param>
    public Task<List<EarlierRange>> ReadRangesAsync(DumpHeader shard, byte[] lower, CancellationToken stop) =>
        earlier is null ? Task.FromResult<List<EarlierRange>>([new([], [])]) : GuardAsync(async () =>
        {
            RowMapReader map = lower.Length == 0 ? await SeekAsync(earlier, shard, stop) : _map!;
            List<EarlierRange> ranges = [];
            (long weight, int bytes) = (smallWeight, 0);
            do
            {
                Segment segment = await map.ReadAsync(stop);
                if (weight >= smallWeight || segment.Weight >= smallWeight)
                {
                    ranges.Add(new(lower, []));
                    weight = 0;
                }

                ranges[^1].Segments.Add(segment);
                (lower, weight) = (segment.Upper, weight + segment.Weight);
                bytes += BytesOfSegment + lower.Length;
            }
            while (lower.Length > 0 && bytes < BatchBytes);
            return ranges;
        });

    /// <summary>Reads the fingerprints of a range, except for those in packs that were not taken over.</summary>
    public Task<List<PackedRow>> ReadKnownAsync(EarlierRange range, CancellationToken stop) => GuardAsync(async () =>
    {
        var known = new List<PackedRow>(range.Segments.Sum(static segment => segment.Rows));
        foreach ((int number, int start, int count) in range.Segments.SelectMany(static segment => segment.Runs()))
        {
            if (packs.Find(number) is not { } pack) { continue; }
            _hashes ??= new(earlier!.Store, packs.Folder, earlier.Store.Keys.Current, readsRows: false);
            for (int row = start; row < start + count;)
            {
                ReadOnlySpan<byte> read = (await _hashes.ReadAsync(pack, row, start + count - row, stop)).Bytes.Span;
                for (; !read.IsEmpty; read = read[RowHash.Bytes..])
                {
                    known.Add(new(number, row++, BinaryPrimitives.ReadUInt128LittleEndian(read)));
                }
            }
        }

        return known;
    });

    /// <summary>Reads the rest of the map, because only its end shows that it is the one of the manifest.</summary>
    public Task EndAsync(CancellationToken stop) => GuardAsync(async () =>
    {
        while (_map is not null && _map.Shard < _map.Headers.Count) { _ = await _map.ReadAsync(stop); }
        return true;
    });

    /// <inheritdoc/>
    public void Dispose()
    {
        _map?.Dispose();
        _hashes?.Dispose();
    }

    private static async Task<T> GuardAsync<T>(Func<Task<T>> read)
    {
        try
        {
            return await read();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new InvalidDataException(e.Message, e);
        }
    }

    // A new shard is compared with the one that had its slots, and a new site with another site. Any choice is correct.
    private async Task<RowMapReader> SeekAsync(PackedKeyspace backup, DumpHeader shard, CancellationToken stop)
    {
        _map ??= await RowMapReader.OpenAsync(backup, stop);
        int same = _map.Headers.FindIndex(one => one.Shard == shard.Shard);
        int place = same >= 0 ? same
            : shard.Group.IsWhole ? Math.Min(shard.Group.Number, _map.Headers.Count - 1)
            : Math.Max(0, _map.Headers.FindLastIndex(one => one.Group.Slots.First <= shard.Group.Slots.First));
        if (_map.Shard > place)
        {
            _map.Dispose();
            _map = await RowMapReader.OpenAsync(backup, stop);
        }

        while (_map.Shard < place) { _ = await _map.ReadAsync(stop); }
        return _map;
    }
}
