using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>The manifest's entry for a table file.</summary>
/// <param name="Level">The level, from 0 (newest) to 6.</param>
/// <param name="Name">The file name, relative to the engine's directory.</param>
/// <param name="Length">The file size in bytes.</param>
/// <param name="Records">The number of records, including tombstones.</param>
/// <param name="Smallest">The inclusive lower bound.</param>
/// <param name="End">
/// The exclusive upper bound: the last key plus a zero byte, unless a range tombstone extends beyond that key or a
/// shard split has narrowed the table.
/// </param>
public sealed record InspectedTable(
    int Level, string Name, long Length, ulong Records, ReadOnlyMemory<byte> Smallest, ReadOnlyMemory<byte> End);

/// <summary>An edit of the manifest.</summary>
/// <param name="Offset">The offset in the file.</param>
/// <param name="Position">
/// The last Raft entry whose effects the files contain after the edit; null if the edit does not change it.
/// </param>
/// <param name="Removed">The names of the removed tables.</param>
/// <param name="Added">The added tables.</param>
public sealed record InspectedEdit(long Offset, LogPosition? Position, ImmutableArray<string> Removed, ImmutableArray<InspectedTable> Added);

/// <summary>The contents of a manifest.</summary>
/// <param name="Path">The file.</param>
/// <param name="Length">The file size in bytes.</param>
/// <param name="Generation">The generation, which starts at 1 and grows each time the manifest is rewritten.</param>
/// <param name="Edits">All edits that can be read, in order.</param>
/// <param name="IsSealed">
/// True if the manifest has a seal: a record that is written after an fsync, and that proves that the last edit was
/// durable.
/// </param>
/// <param name="TornBytes">The size of an unfinished edit at the end.</param>
/// <param name="Position">The last Raft entry whose effects the files contain.</param>
/// <param name="NextFile">The next unused file number.</param>
/// <param name="Tables">The tables that result from applying the edits that precede the first defect.</param>
/// <param name="Damage">The defects found; empty if the manifest is valid.</param>
public sealed record ManifestReport(
    string Path, long Length, ulong Generation, ImmutableArray<InspectedEdit> Edits, bool IsSealed, long TornBytes,
    LogPosition Position, ulong NextFile, ImmutableArray<InspectedTable> Tables, ImmutableArray<FileDamage> Damage);

/// <summary>Reads a manifest for display, without opening its engine. It reports damage and continues.</summary>
public static class ManifestInspector
{
    /// <summary>Reads the manifest at the given path and describes its contents.</summary>
    /// <exception cref="DiskException">An I/O operation failed. Damage is reported in the result instead.</exception>
    public static ManifestReport Inspect(IFileSystem files, string path)
    {
        byte[] bytes;
        try
        {
            bytes = ManifestContent.ReadFile(files, path);
        }
        catch (CorruptFileException damage)
        {
            return EmptyReport(path, damage.Offset, new(damage.Offset, damage.Defect));
        }

        if (ManifestFormat.CheckHeader(bytes, files.IsEncrypted, out ulong generation) is { } defect)
        {
            return EmptyReport(path, bytes.Length, new(0, defect));
        }

        using IRecordCipher? cipher = files.NewCipher(RecordFile.Manifest);
        var edits = new List<InspectedEdit>();
        var damages = new List<FileDamage>();
        var state = new ManifestState();
        bool isSealed = false;
        for (long offset = ManifestFormat.PageBytes; offset < bytes.Length;)
        {
            ReadOnlySpan<byte> stored = ManifestFormat.PayloadAt(bytes, generation, offset);
            ReadOnlySpan<byte> payload = ManifestFormat.Decrypt(stored, generation, offset, cipher);
            if (!payload.IsEmpty && payload[0] != ManifestFormat.SealType
                && ReadEdit(payload, offset, damages) is { } edit)
            {
                edits.Add(Describe(offset, edit));
                if (damages.Count == 0 && state.Apply(edit) is { } contradiction) { damages.Add(new(offset, contradiction)); }
            }

            isSealed |= !payload.IsEmpty && payload[0] == ManifestFormat.SealType;
            offset += stored.IsEmpty ? ManifestFormat.PageBytes : ManifestFormat.PaddedSize(stored.Length);
        }

        // The engine's own parser distinguishes damage from a torn tail.
        long torn = 0;
        try
        {
            torn = ManifestContent.Parse(bytes, path, cipher).TornBytes;
        }
        catch (CorruptFileException damage)
        {
            if (!damages.Exists(known => known.Offset == damage.Offset)) { damages.Add(new(damage.Offset, damage.Defect)); }
        }

        return new(
            path, bytes.Length, generation, [.. edits], isSealed, torn, state.Position, state.NextFile,
            [.. state.Tables.Select(Describe)], [.. damages]);
    }

    private static ManifestEdit? ReadEdit(ReadOnlySpan<byte> payload, long offset, List<FileDamage> damages)
    {
        var reader = new ByteReader(payload[1..]);
        ManifestEdit? edit = ManifestEdit.TryRead(ref reader, payload[0]);
        if (edit is null) { damages.Add(new(offset, "an edit is malformed")); }
        return edit;
    }

    private static InspectedEdit Describe(long offset, ManifestEdit edit) => new(
        offset, edit.Position, [.. edit.Removed.Select(TableFormat.NameOf)], [.. edit.Added.Select(Describe)]);

    private static InspectedTable Describe((int Level, TableInfo Table) entry) => new(
        entry.Level, entry.Table.Name, entry.Table.Length, entry.Table.Records, entry.Table.Smallest, entry.Table.End);

    private static ManifestReport EmptyReport(string path, long length, FileDamage damage) =>
        new(path, length, 0, [], false, 0, default, 0, [], [damage]);
}
