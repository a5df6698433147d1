using Quorate.Core;

namespace Quorate.Backup;

/// <summary>The packs of a keyspace in a running backup: those that it takes over, and those that it writes.</summary>
/// <param name="store">The place.</param>
/// <param name="id">The backup.</param>
/// <param name="keyspace">The keyspace.</param>
/// <param name="generation">A random number for the names of new packs.</param>
internal sealed class PackSet(IBackupStore store, string id, string keyspace, ulong generation)
{
    private const long MinPackBytes = 256 * 1024;
    private const long MaxPackBytes = 12 * 1024 * 1024; // With its last segment, a pack still takes one request.
    private const long VerifiedBytes = 32 * 1024 * 1024;

    // Rules that act on the age of files reach a backup at most this much too early. It also bounds how long new
    // backups have the bytes of a deleted row.
    private static readonly TimeSpan MaxSharedAge = TimeSpan.FromDays(7);

    private readonly Dictionary<int, Pack> _packs = [];
    private readonly Dictionary<int, long> _used = [];
    private readonly FrameWriter _rows = new();
    private readonly FrameWriter _hashes = new();
    private PackList _list = new(generation, IsPooled: !store.CanLink(id), []);
    private Pack _next = new(generation, 0, 0);
    private int _nextRows;
    private long _nextBytes;
    private long _earlierBytes;

    /// <summary>The folder of the packs.</summary>
    public string Folder => _list.FolderOf(id, keyspace);

    /// <summary>The length of the rows that the backup uses.</summary>
    public long Bytes { get; private set; }

    /// <summary>The length of the rows in new packs.</summary>
    public long CopiedBytes { get; private set; }

    /// <summary>True if a pack of the earlier backup was missing or damaged.</summary>
    public bool HasFoundDamage { get; private set; }

    /// <summary>True if no pack was taken over, because the store would not keep it as long as this backup.</summary>
    public bool OutlivesPacks { get; private set; }

    /// <summary>The date of the oldest pack that was taken over and used; null if there is none.</summary>
    public DateTime? SharedSince { get; private set; }

    /// <summary>Returns a pack that the backup may use, or null.</summary>
    public Pack? Find(int number) => _packs.GetValueOrDefault(number);

    /// <summary>Protects the packs of this backup from pruning, and takes over those of an earlier one.</summary>
    public async Task BeginAsync(PackedKeyspace? earlier, CancellationToken stop)
    {
        if (earlier is { List: { Packs: [.., var last] } before })
        {
            _list = _list with { Packs = [.. PackRetirement.Keep(before.Packs)], Verified = before.Verified };
            _next = _next with { Number = last.Number + 1 };
            _earlierBytes = before.Packs.Sum(static pack => pack.LiveBytes);
        }

        string list = PackList.NameOf(id, keyspace);
        await _list.WriteAsync(store, list, stop);
        if (earlier is null || _list.Packs.IsEmpty || (_list.IsPooled && !earlier.List.IsPooled)) { return; }
        HashSet<string> condemned = _list.IsPooled ? await ChunkPruning.ReadCondemnedAsync(store, stop) : [];
        if (!_list.IsPooled) { store.Link(_list.Packs.SelectMany(pack => NamesOf(pack, earlier.Folder)), Folder); }
        Dictionary<string, StoredFile> files = await ListAsync(stop);
        DateTime now = (await store.ListAsync(id, stop).FirstOrDefaultAsync(file => file.Name == list, stop)).Modified;

        // The turn goes from new packs to old ones, so that it ends however many are added.
        (int turn, long budget) = (_list.Verified, store.ChecksItsFiles ? 0 : VerifiedBytes);
        foreach (Pack pack in _list.Packs.Reverse().OrderBy(pack => pack.Number >= turn))
        {
            if (NamesOf(pack, Folder).Any(condemned.Contains)) { continue; }
            if (now - DateOf(pack, files) > MaxSharedAge) { continue; }
            bool isDue = budget > 0;
            if (isDue) { (_list, budget) = (_list with { Verified = pack.Number }, budget - pack.Bytes); }
            if (StampOf(pack, files) is { } stamp
                && ((stamp == pack.Stamp && !isDue) || await IsIntactAsync(pack, stop)))
            {
                _packs[pack.Number] = pack with { Stamp = stamp };
            }
            else { HasFoundDamage = true; }
        }

        if (_packs.Count == 0) { return; }
        OutlivesPacks = !await store.LastsAsLongAsync($"{Folder}/{_packs[_packs.Keys.Min()].RowFile}", list, stop);
        if (OutlivesPacks) { _packs.Clear(); }
    }

    /// <summary>Adds a row to the current pack.</summary>
    public PackedRow Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (_nextRows == 0)
        {
            _rows.Begin(_next.RowFile);
            _hashes.Begin(_next.HashFile);
        }

        // A large row has its own frame, which a reader does not load before it needs the row.
        if (value.Length > FrameWriter.FrameBytes) { _rows.EndFrame(); }
        UInt128 fingerprint = RowHash.Of(key, value);
        _rows.Frame.Bytes(key);
        _rows.Frame.Bytes(value);
        _rows.EndItem();
        RowHash.Write(_hashes.Frame, fingerprint);
        _hashes.EndItem();
        _nextBytes += key.Length + value.Length;
        return new(_next.Number, _nextRows++, fingerprint);
    }

    /// <summary>Counts the rows of a segment as used, and stores the current pack if it is full.</summary>
    public Task UseAsync(Segment segment, CancellationToken stop)
    {
        foreach ((int pack, long bytes) in segment.Uses)
        {
            _used[pack] = _used.GetValueOrDefault(pack) + bytes;
            Bytes += bytes;
        }

        // A pack is a small part of its keyspace, so that its retirement costs little.
        long limit = Math.Clamp(Math.Max(_earlierBytes, Bytes) / 48, MinPackBytes, MaxPackBytes);
        return _rows.Pending.Length + _hashes.Pending.Length >= limit ? FlushAsync(stop) : Task.CompletedTask;
    }

    /// <summary>Stores the last pack, and the list of those that are used.</summary>
    public async Task EndAsync(CancellationToken stop)
    {
        if (_nextRows > 0) { await FlushAsync(stop); }
        Dictionary<string, StoredFile> files = await ListAsync(stop);
        _list = _list with { Packs = [.. _used.Keys.Order().Select(number => Describe(_packs[number]))] };
        await _list.WriteAsync(store, PackList.NameOf(id, keyspace), stop);
        SharedSince = _list.Packs.Where(pack => pack.Generation != generation).Min(pack => DateOf(pack, files));
        if (_list.IsPooled) { return; }
        foreach (string unused in files.Keys.Except(_list.Packs.SelectMany(pack => NamesOf(pack, Folder))))
        {
            await store.DeleteAsync(unused, stop);
        }

        // Both halves of a split shard may use the same row.
        Pack Describe(Pack pack) => StampOf(pack, files) is { } stamp
            ? pack with
            {
                LiveBytes = Math.Min(pack.Bytes, _used[pack.Number]),
                Stamp = pack.Generation == generation ? stamp : pack.Stamp,
            }
            : throw new CorruptFileException(BackupShelf.PathOf(store, $"{Folder}/{pack.RowFile}"), 0, "it is missing");
    }

    private static IEnumerable<string> NamesOf(Pack pack, string folder) =>
        pack.Files.Select(file => $"{folder}/{file}");

    private async Task<Dictionary<string, StoredFile>> ListAsync(CancellationToken stop)
    {
        Dictionary<string, StoredFile> files = [];
        await foreach (StoredFile file in store.ListAsync(Folder, stop)) { files[file.Name] = file; }
        return files;
    }

    // Null if its files are missing.
    private DateTime? DateOf(Pack pack, Dictionary<string, StoredFile> files) =>
        NamesOf(pack, Folder).Where(files.ContainsKey).Min(name => (DateTime?)files[name].Modified);

    // Null if a file is missing.
    private ulong? StampOf(Pack pack, Dictionary<string, StoredFile> files)
    {
        var facts = new ByteWriter(32);
        foreach (string name in NamesOf(pack, Folder))
        {
            if (!files.TryGetValue(name, out StoredFile file)) { return null; }
            facts.VarInt(file.Bytes);
            facts.VarInt(file.Modified.Ticks);
        }

        return RowHash.OfValue(facts.Written);
    }

    private async Task<bool> IsIntactAsync(Pack pack, CancellationToken stop)
    {
        try
        {
            foreach (string file in pack.Files)
            {
                await PackReader.VerifyAsync(store, Folder, file, store.Keys.Current, stop);
            }

            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private async Task FlushAsync(CancellationToken stop)
    {
        _rows.End();
        _hashes.End();
        await store.WriteAsync($"{Folder}/{_next.RowFile}", to => _rows.FlushAsync(to, stop), stop);
        await store.WriteAsync($"{Folder}/{_next.HashFile}", to => _hashes.FlushAsync(to, stop), stop);
        _packs[_next.Number] = _next with { Bytes = _nextBytes };
        CopiedBytes += _nextBytes;
        (_next, _nextRows, _nextBytes) = (_next with { Number = checked(_next.Number + 1) }, 0, 0);
    }
}
