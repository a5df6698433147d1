using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// The value files (blob files) that a set of tables points into, and the live bytes of each file. A value is live if a
/// table points to it, and dead otherwise. Instances are immutable.
/// </summary>
internal sealed class LiveValues
{
    public static readonly LiveValues None = new([]);

    private readonly ImmutableArray<(ValueFile File, long Live)> _files; // Sorted by number. Live is positive.

    private LiveValues(ImmutableArray<(ValueFile File, long Live)> files)
    {
        _files = files;
        foreach ((ValueFile file, long live) in files)
        {
            Bytes += file.ValuesEnd;
            HashBytes += file.Length - file.ValuesEnd;
            DeadBytes += DeadBytesOf(file, live);
        }
    }

    public IEnumerable<ValueFile> Files => _files.Select(static entry => entry.File);

    // The files that contain at least one dead value.
    public IEnumerable<(ValueFile File, long Live)> FilesWithGarbage =>
        _files.Where(static entry => DeadBytesOf(entry.File, entry.Live) > 0);

    // The total size of the files, excluding the value hashes that are stored at the end of each file.
    public long Bytes { get; }

    public long HashBytes { get; }

    // The bytes that no table points to.
    public long DeadBytes { get; }

    // Closes all files. Each file is reopened by its next read. Returns true if any file was open.
    public bool CloseHandles()
    {
        bool wereOpen = false;
        foreach ((ValueFile file, long _) in _files) { wereOpen |= file.CloseHandle(); }
        return wereOpen;
    }

    // Returns the sorted numbers of the files to garbage collect, and their dead bytes. Returns no files unless the
    // dead bytes reach both minDead and 1/divisor of all bytes. Files are picked in descending order of their fraction
    // of dead bytes, while that fraction is at least 1/divisor and the picked live bytes stay within maxLive. The first
    // file may exceed maxLive, and if no file is excluded, it may also have a lower fraction.
    public (ImmutableArray<ulong> Files, long Dead) PickFilesWithMostGarbage(
        int divisor, long minDead, long maxLive, ImmutableSortedSet<ulong> excluded)
    {
        if (DeadBytes < Math.Max(minDead, Bytes / divisor)) { return ([], 0); }
        var files = new List<ulong>();
        long dead = 0;
        var sorted =
            _files.OrderByDescending(static entry => 1000 * DeadBytesOf(entry.File, entry.Live) / entry.File.ValuesEnd);
        foreach ((ValueFile file, long live) in sorted)
        {
            if (excluded.Contains(file.Number)) { continue; }
            maxLive -= live;
            bool isSparse = DeadBytesOf(file, live) >= file.ValuesEnd / divisor;
            if (files.Count > 0 ? maxLive < 0 || !isSparse : !excluded.IsEmpty && !isSparse) { break; }
            files.Add(file.Number);
            dead += DeadBytesOf(file, live);
        }

        return ([.. files.Order()], dead);
    }

    // Returns the files of this set that the given later set no longer contains.
    public IEnumerable<ValueFile> FilesMissingFrom(LiveValues next)
    {
        int at = 0;
        foreach ((ValueFile file, long _) in _files)
        {
            while (at < next._files.Length && next._files[at].File.Number < file.Number) { at++; }
            if (at == next._files.Length || next._files[at].File.Number != file.Number) { yield return file; }
        }
    }

    // Returns the state after tables were removed and added.
    public LiveValues With(IEnumerable<TableFile> removed, IEnumerable<TableFile> added)
    {
        var changes = new SortedDictionary<ulong, (ValueFile File, long Live)>();
        foreach (TableFile table in removed) { AddChanges(table, -1); }
        foreach (TableFile table in added) { AddChanges(table, 1); }
        if (changes.Count == 0) { return this; }

        // There may be thousands of files, and most are unchanged.
        ImmutableArray<(ValueFile, long)>.Builder files = ImmutableArray.CreateBuilder<(ValueFile, long)>(_files.Length + changes.Count);
        int at = 0;
        foreach ((ulong number, (ValueFile file, long change)) in changes)
        {
            while (at < _files.Length && _files[at].File.Number < number) { files.Add(_files[at++]); }
            long live = change;
            if (at < _files.Length && _files[at].File.Number == number) { live += _files[at++].Live; }
            Invariant.Holds(live >= 0, $"value file {number} has {live} live bytes");
            if (live > 0) { files.Add((file, live)); }
        }

        files.AddRange(_files.AsSpan()[at..]);
        return new(files.ToImmutable());

        void AddChanges(TableFile table, int sign)
        {
            for (int i = 0; i < table.ReferencedValueFiles.Length; i++)
            {
                ValueFile file = table.ReferencedValueFiles[i];
                changes[file.Number] = (file, changes.GetValueOrDefault(file.Number).Live + (sign * table.Properties.Values[i].Bytes));
            }
        }
    }

    private static long DeadBytesOf(ValueFile file, long live) => file.ValuesEnd - ValueFormat.HeaderBytes - live;
}
