using System.IO.Compression;
using System.Security.Cryptography;
using Quorate.Core;
using Quorate.Node.Encryption;
using Quorate.StateMachines;

namespace Quorate.Backup;

/// <summary>Writes the map of a keyspace: the headers of its shards, and then the segments of each.</summary>
internal sealed class RowMapWriter : IDisposable
{
    /// <summary>Begins every map.</summary>
    public const string Label = "quorate row map 1";

    private const int Quality = 2;
    private const int Window = 18;

    private readonly Stream _to;
    private readonly FrameWriter _file = new();
    private readonly ByteWriter _items = new();
    private readonly IncrementalHash _sha = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private long _length;

    /// <param name="to">The file.</param>
    /// <param name="generation">Ties the map to its <see cref="PackList"/>.</param>
    /// <param name="headers">The header of each shard's dump.</param>
    public RowMapWriter(Stream to, ulong generation, IReadOnlyList<DumpHeader> headers)
    {
        _to = to;
        _file.Begin(Label);
        _items.U64(generation);
        _items.VarUInt((ulong)headers.Count);
        foreach (DumpHeader header in headers)
        {
            var bytes = new ByteWriter();
            header.Write(bytes);
            _items.Bytes(bytes.Written);
        }
    }

    /// <summary>Appends a segment.</summary>
    public async Task AddAsync(Segment segment, CancellationToken stop)
    {
        if (_items.Length >= FrameWriter.FrameBytes) { await FlushAsync(isLast: false, stop); }
        segment.Write(_items);
    }

    /// <summary>Ends the file.</summary>
    public async Task<BackupFile> EndAsync(CancellationToken stop)
    {
        await FlushAsync(isLast: true, stop);
        return new(_length, Convert.ToHexStringLower(_sha.GetHashAndReset()));
    }

    /// <inheritdoc/>
    public void Dispose() => _sha.Dispose();

    private Task FlushAsync(bool isLast, CancellationToken stop)
    {
        _file.Frame.VarUInt((ulong)_items.Length);
        Span<byte> room = _file.Frame.GetSpan(BrotliEncoder.GetMaxCompressedLength(_items.Length));
        bool fits = BrotliEncoder.TryCompress(_items.Written, room, out int length, Quality, Window);
        Invariant.Holds(fits, $"{_items.Length} bytes of a map could not be compressed");
        _file.Frame.Advance(length);
        _file.EndFrame();
        if (isLast) { _file.End(); }
        _items.Clear();
        _sha.AppendData(_file.Pending);
        _length += _file.Pending.Length;
        return _file.FlushAsync(_to, stop);
    }
}

/// <summary>Reads a map from its start. Any damage is a <see cref="CorruptFileException"/>.</summary>
internal sealed class RowMapReader : IDisposable
{
    private const int MaxItemBytes = 32 * 1024 * 1024;

    private readonly FrameReader _file;
    private readonly ByteWriter _items = new();
    private int _at;

    private RowMapReader(FrameReader file) => _file = file;

    /// <summary>The header of each shard's dump.</summary>
    public List<DumpHeader> Headers { get; } = [];

    /// <summary>The shard that the next segment belongs to.</summary>
    public int Shard { get; private set; }

    /// <inheritdoc cref="FrameReader.Key"/>
    public MasterKey? Key => _file.Key;

    /// <summary>Opens the map of a keyspace, and reads the headers.</summary>
    public static async Task<RowMapReader> OpenAsync(PackedKeyspace keyspace, CancellationToken stop)
    {
        var map = new RowMapReader(await FrameReader.OpenAsync(
            keyspace.Store, BackupShelf.MapOf(keyspace.Id, keyspace.Name), RowMapWriter.Label, keyspace.Sha256, stop));
        try
        {
            await map.FillAsync(stop);
            map.ReadHeaders(keyspace.List.Generation);
            return map;
        }
        catch
        {
            map.Dispose();
            throw;
        }
    }

    /// <summary>Returns the next segment. Before it returns the last one, it verifies the whole file.</summary>
    public async Task<Segment> ReadAsync(CancellationToken stop)
    {
        if (_at == _items.Length) { await FillAsync(stop); }
        var from = new ByteReader(_items.Written[_at..]);
        Segment segment = Segment.Read(ref from);
        _at += from.Failed ? throw Damaged("a segment is malformed") : from.Offset;
        if (segment.Upper.Length == 0 && ++Shard == Headers.Count) { await _file.ReadToEndAsync(stop); }
        return segment;
    }

    /// <inheritdoc cref="FrameReader.Damaged"/>
    public CorruptFileException Damaged(string defect) => _file.Damaged(defect);

    /// <inheritdoc/>
    public void Dispose() => _file.Dispose();

    private void ReadHeaders(ulong generation)
    {
        var from = new ByteReader(_items.Written);
        if (from.U64() != generation) { throw Damaged("it does not belong to the list of packs beside it"); }
        for (int left = from.ReadCount(from.Remaining); left > 0 || Headers.Count == 0; left--)
        {
            Headers.Add(DumpHeader.Read(from.Bytes()) ?? throw Damaged("a header is malformed"));
        }

        _at = from.Offset;
    }

    private async Task FillAsync(CancellationToken stop)
    {
        var from = new ByteReader((await _file.ReadAsync(stop)).Span);
        _at = 0;
        _items.Clear();
        Span<byte> items = _items.Reserve(from.ReadCount(MaxItemBytes));
        if (!BrotliDecoder.TryDecompress(from.Raw(from.Remaining), items, out int length) || length != items.Length)
        {
            throw Damaged("a frame is malformed or missing");
        }
    }
}
