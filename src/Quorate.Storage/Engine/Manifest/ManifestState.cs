using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// The result of applying the edits of a manifest. The next file number and the position never decrease, and every
/// table's number is below the next file number.
/// </summary>
internal sealed class ManifestState
{
    private readonly SortedDictionary<ulong, (int Level, TableInfo Table)> _tables = [];

    public ulong NextFile { get; private set; } = 1;

    public LogPosition Position { get; private set; }

    public IEnumerable<(int Level, TableInfo Table)> Tables => _tables.Values;

    // Applies the edit. Returns null on success, or else a description of how the edit contradicts the state.
    public string? Apply(ManifestEdit edit)
    {
        if (edit.NextFile < NextFile) { return $"file numbers go back from {NextFile} to {edit.NextFile}"; }
        if (edit.Position is { } position)
        {
            if (position.Index < Position.Index) { return $"the position goes back from {Position} to {position}"; }
            Position = position;
        }

        NextFile = edit.NextFile;
        foreach (ulong number in edit.Removed)
        {
            if (!_tables.Remove(number)) { return $"file {number:x16} is removed but not there"; }
        }

        foreach ((int level, TableInfo table) in edit.Added)
        {
            if (table.Number >= NextFile) { return $"file {table.Number:x16} is not below the next number, {NextFile:x16}"; }
            if (!_tables.TryAdd(table.Number, (level, table))) { return $"file {table.Number:x16} is added twice"; }
        }

        return null;
    }

    // Returns a description of the defect if a table's key range is empty, or if two tables overlap in a level other
    // than 0. Otherwise returns null.
    public string? CheckLevels()
    {
        for (int level = 1; level < TableSet.LevelCount; level++)
        {
            TableInfo[] sorted = [.. _tables.Values.Where(entry => entry.Level == level).Select(entry => entry.Table)];
            Array.Sort(sorted, static (a, b) => a.Smallest.AsSpan().SequenceCompareTo(b.Smallest));
            for (int i = 1; i < sorted.Length; i++)
            {
                if (sorted[i - 1].End.AsSpan().SequenceCompareTo(sorted[i].Smallest) > 0)
                {
                    return $"files {sorted[i - 1].Name} and {sorted[i].Name} of level {level} overlap";
                }
            }
        }

        foreach ((int _, TableInfo table) in _tables.Values)
        {
            if (table.Smallest.AsSpan().SequenceCompareTo(table.End) >= 0) { return $"file {table.Name} ends before it begins"; }
        }

        return null;
    }

    // Returns a single edit that describes the whole state.
    public ManifestEdit ToEdit() => new(NextFile, Position, [], [.. _tables.Values]);
}

/// <summary>A parsed manifest.</summary>
/// <param name="State">The state after all edits.</param>
/// <param name="Generation">The generation in the header.</param>
/// <param name="End">The offset for the next edit.</param>
/// <param name="TornBytes">The size of an unfinished edit at that offset, or 0.</param>
/// <param name="IsSealed">
/// True if a seal follows the last edit. A seal is an empty record that is written after the edit's fsync, so it proves
/// that the edit is durable.
/// </param>
internal sealed record ManifestContent(ManifestState State, ulong Generation, long End, long TornBytes, bool IsSealed)
{
    private const int MaxBytes = 1024 * 1024 * 1024; // Far above the size at which a manifest is rewritten.

    /// <exception cref="CorruptFileException">The file is damaged or unreadable.</exception>
    public static ManifestContent Read(IFileSystem files, string path)
    {
        using IRecordCipher? cipher = files.NewCipher(RecordFile.Manifest);
        return Parse(ReadFile(files, path), path, cipher);
    }

    public static byte[] ReadFile(IFileSystem files, string path)
    {
        using IFile file = files.Open(path, OpenMode.Read);
        long length = file.Length;
        if (length > MaxBytes)
        {
            throw new CorruptFileException(path, 0, $"{length} bytes is too large for a manifest");
        }

        byte[] bytes = new byte[length];
        int count = EngineFiles.Read(file, 0, bytes, "the manifest");
        return count == bytes.Length ? bytes : throw new CorruptFileException(path, length, "it ends early");
    }

    /// <exception cref="CorruptFileException">The file has a defect other than an unfinished last edit.</exception>
    public static ManifestContent Parse(ReadOnlySpan<byte> file, string path, IRecordCipher? cipher)
    {
        if (ManifestFormat.CheckHeader(file, cipher is not null, out ulong generation) is { } defect)
        {
            throw new CorruptFileException(path, 0, defect);
        }

        var state = new ManifestState();
        long end = ManifestFormat.PageBytes;
        long lastEditOffset = end;
        bool wasSealed = false;
        while (end < file.Length)
        {
            ReadOnlySpan<byte> stored = ManifestFormat.PayloadAt(file, generation, end);
            if (stored.IsEmpty) { break; }

            // A torn write cannot have a valid checksum and an invalid authentication tag.
            ReadOnlySpan<byte> payload = ManifestFormat.Decrypt(stored, generation, end, cipher);
            if (payload.IsEmpty) { throw new CorruptFileException(path, end, "a record fails authentication"); }
            if (payload[0] == ManifestFormat.SealType)
            {
                wasSealed = true;
                break;
            }

            var reader = new ByteReader(payload[1..]);
            ManifestEdit? edit = ManifestEdit.TryRead(ref reader, payload[0]);
            if (edit is null) { throw new CorruptFileException(path, end, "an edit is malformed"); }
            if (state.Apply(edit) is { } contradiction) { throw new CorruptFileException(path, end, contradiction); }
            lastEditOffset = end;
            end += ManifestFormat.PaddedSize(stored.Length);
        }

        // A manifest is renamed into place only after its first edit is durable, so that edit cannot be torn.
        if (end == ManifestFormat.PageBytes) { throw new CorruptFileException(path, end, "the first edit does not read back as written"); }
        if (state.CheckLevels() is { } overlap) { throw new CorruptFileException(path, lastEditOffset, overlap); }

        // An edit is written only after its predecessors are durable, so a valid record after a defect proves
        // corruption. Fragments of an edit whose write failed on a full disk may follow a seal, but those fragments
        // never form a valid record.
        for (long at = end + ManifestFormat.PageBytes; at < file.Length; at += ManifestFormat.PageBytes)
        {
            if (!ManifestFormat.PayloadAt(file, generation, at).IsEmpty)
            {
                throw new CorruptFileException(path, end, $"an edit does not read back as written; a whole one follows at {at}");
            }
        }

        return new ManifestContent(state, generation, end, wasSealed ? 0 : Math.Max(0, file.Length - end), wasSealed);
    }
}
