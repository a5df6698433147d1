using Quorate.Core;
using Quorate.Node.Encryption;

namespace Quorate.Backup;

/// <summary>
/// Reads either the rows or the fingerprints of packs. A map names the rows of a generation in the order in which they
/// were written, except where a shard was split, so one open file for each generation is enough.
/// </summary>
/// <param name="store">The place.</param>
/// <param name="folder">The folder of the packs.</param>
/// <param name="key">The key of the backup; null if it is not encrypted.</param>
/// <param name="readsRows">False for the fingerprints.</param>
internal sealed class PackReader(IBackupStore store, string folder, MasterKey? key, bool readsRows) : IDisposable
{
    private readonly Dictionary<ulong, Position> _open = [];
    private readonly HashSet<int> _verified = [];

    /// <summary>Opens one file of a pack, which must have this key.</summary>
    public static async Task<FrameReader> OpenAsync(
        IBackupStore store, string folder, string name, MasterKey? key, CancellationToken stop)
    {
        FrameReader file = await FrameReader.OpenAsync(store, $"{folder}/{name}", label: name, sha256: null, stop);
        if (file.Key?.Id == key?.Id) { return file; }
        file.Dispose();
        throw file.Damaged("it is not encrypted with the key of its backup");
    }

    /// <summary>Verifies the checksums of one file of a pack.</summary>
    public static async Task VerifyAsync(
        IBackupStore store, string folder, string name, MasterKey? key, CancellationToken stop)
    {
        using FrameReader file = await OpenAsync(store, folder, name, key, stop);
        await file.ReadToEndAsync(stop);
    }

    /// <summary>Returns the bytes of 1 to <paramref name="max"/> items. They are valid until the next call.</summary>
    public async ValueTask<(ReadOnlyMemory<byte> Bytes, int Count)> ReadAsync(
        Pack pack, int start, int max, CancellationToken stop)
    {
        if (!_open.TryGetValue(pack.Generation, out Position? at) || at.Pack != pack.Number || at.Row > start)
        {
            if (at is not null) { await CloseAsync(at, stop); }
            FrameReader file = await OpenAsync(store, folder, readsRows ? pack.RowFile : pack.HashFile, key, stop);
            _open[pack.Generation] = at = new(pack.Number, file);
        }

        while (true)
        {
            if (at.Rest.IsEmpty) { at.Rest = await at.File.ReadAsync(stop); }
            if (at.Row == start) { return Take(at, max); }
            _ = Take(at, start - at.Row);
        }
    }

    /// <summary>Verifies the rest of the open files.</summary>
    public async Task EndAsync(CancellationToken stop)
    {
        foreach (Position at in _open.Values) { await CloseAsync(at, stop); }
        _open.Clear();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (Position at in _open.Values) { at.File.Dispose(); }
    }

    private (ReadOnlyMemory<byte> Bytes, int Count) Take(Position at, int max)
    {
        var from = new ByteReader(at.Rest.Span);
        int count = readsRows ? 0 : Math.Min(max, from.Remaining / RowHash.Bytes);
        _ = from.Raw(count * RowHash.Bytes);
        for (; readsRows && count < max && from.Remaining > 0; count++)
        {
            _ = from.Bytes();
            _ = from.Bytes();
        }

        if (from.Failed || count == 0) { throw at.File.Damaged($"it lacks row {at.Row + count}"); }
        ReadOnlyMemory<byte> taken = at.Rest[..from.Offset];
        (at.Rest, at.Row) = (from.AtEnd ? default : at.Rest[from.Offset..], at.Row + count);
        return (taken, count);
    }

    private async Task CloseAsync(Position at, CancellationToken stop)
    {
        if (readsRows && _verified.Add(at.Pack)) { await at.File.ReadToEndAsync(stop); }
        at.File.Dispose();
    }

    private sealed record Position(int Pack, FrameReader File)
    {
        public int Row { get; set; }

        public ReadOnlyMemory<byte> Rest { get; set; }
    }
}
