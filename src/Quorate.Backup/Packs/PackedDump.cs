using Quorate.Core;
using Quorate.StateMachines;

namespace Quorate.Backup;

/// <summary>
/// Produces from a map and its packs the dump that the members would have sent, and compares the rows of each segment
/// with the digest that its member computed. Readers of dumps are synchronous, so it blocks on the store.
/// </summary>
internal sealed class PackedDump : IDisposable
{
    private readonly RowMapReader _map;
    private readonly PackReader _reader;
    private readonly Dictionary<int, Pack> _packs;
    private readonly Action<long> _progress;
    private readonly CancellationToken _stop;
    private readonly ByteWriter _frame = new();
    private DumpWriter? _shard;
    private int _sent;
    private long _rowBytes;

    private PackedDump(PackedKeyspace keyspace, Action<long> progress, CancellationToken stop)
    {
        (_progress, _stop) = (progress, stop);
        _packs = keyspace.List.Packs.ToDictionary(static pack => pack.Number);
        _map = RowMapReader.OpenAsync(keyspace, stop).GetAwaiter().GetResult();
        _reader = new(keyspace.Store, keyspace.Folder, _map.Key, readsRows: true);
    }

    /// <summary>Opens the dump of a keyspace. The progress is the length of the rows so far.</summary>
    /// <exception cref="CorruptFileException">A file is damaged or missing.</exception>
    public static DumpFile Open(
        IBackupStore store, string id, string name, string? sha256, Action<long> progress, CancellationToken stop)
    {
        var dump = new PackedDump(
            PackedKeyspace.ReadAsync(store, id, name, sha256, stop).GetAwaiter().GetResult(), progress, stop);
        try
        {
            return new(dump, dump.Read, BackupShelf.PathOf(store, BackupShelf.MapOf(id, name)));
        }
        catch
        {
            dump.Dispose();
            throw;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _shard?.Dispose();
        _reader.Dispose();
        _map.Dispose();
    }

    private int Read(Span<byte> buffer)
    {
        while (_sent == _frame.Length)
        {
            _sent = 0;
            _frame.Clear();
            if (_shard?.MoveNext(_frame) == true) { continue; }
            if (_map.Shard == _map.Headers.Count) { return 0; }
            _shard?.Dispose();
            _shard = new(_map.Headers[_map.Shard], new Records(RowsOfShard().GetEnumerator()));
        }

        int count = Math.Min(buffer.Length, _frame.Length - _sent);
        _frame.Written.Slice(_sent, count).CopyTo(buffer);
        _sent += count;
        return count;
    }

    private IEnumerable<(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value)> RowsOfShard()
    {
        var fingerprints = new ByteWriter();
        for (int shard = _map.Shard; _map.Shard == shard; fingerprints.Clear())
        {
            Segment segment = _map.ReadAsync(_stop).GetAwaiter().GetResult();
            foreach (ReadOnlyMemory<byte> rows in PiecesOf(segment))
            {
                for (ReadOnlyMemory<byte> rest = rows; !rest.IsEmpty;)
                {
                    (ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) = (TakeField(ref rest), TakeField(ref rest));
                    RowHash.Write(fingerprints, RowHash.Of(key.Span, value.Span));
                    _rowBytes += key.Length + value.Length;
                    yield return (key, value);
                }
            }

            if (RowHash.Digest(fingerprints.Written) != segment.Digest)
            {
                throw _map.Damaged("the rows in its packs are not those that the cluster had");
            }

            _progress(_rowBytes);
        }

        if (_map.Shard == _map.Headers.Count) { _reader.EndAsync(_stop).GetAwaiter().GetResult(); }
    }

    private IEnumerable<ReadOnlyMemory<byte>> PiecesOf(Segment segment)
    {
        foreach ((int number, int start, int count) in segment.Runs())
        {
            Pack pack = _packs.GetValueOrDefault(number) ?? throw _map.Damaged($"its list lacks pack {number}");
            for (int done = 0; done < count;)
            {
                (ReadOnlyMemory<byte> rows, int read) =
                    _reader.ReadAsync(pack, start + done, count - done, _stop).AsTask().GetAwaiter().GetResult();
                done += read;
                yield return rows;
            }
        }
    }

    private static ReadOnlyMemory<byte> TakeField(ref ReadOnlyMemory<byte> rest)
    {
        var from = new ByteReader(rest.Span);
        int length = from.Bytes().Length;
        ReadOnlyMemory<byte> bytes = rest.Slice(from.Offset - length, length);
        rest = rest[from.Offset..];
        return bytes;
    }

    private sealed class Records(IEnumerator<(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value)> rows)
        : IDumpRecords
    {
        public ReadOnlySpan<byte> Key => rows.Current.Key.Span;

        public ReadOnlySpan<byte> Value => rows.Current.Value.Span;

        public bool MoveNext() => rows.MoveNext();

        public void Dispose() => rows.Dispose();
    }
}
