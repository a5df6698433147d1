using System.Globalization;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The file "damaged" in a shard's directory, which marks generations (numbered directories of the storage engine) as
/// corrupt. The file exists from the time when those generations are quarantined until the rebuilt replica holds every
/// entry that it may have acknowledged.
/// </summary>
/// <param name="LastDamagedGeneration">The last generation that must not be used.</param>
/// <param name="VoteFloor">
/// The last entry that the replica held. The replica votes for no candidate whose log ends before this entry.
/// </param>
internal sealed record RepairMark(int LastDamagedGeneration, LogPosition VoteFloor)
{
    private const string FileName = "damaged";
    private const string Format = "quorate-damaged 2";

    /// <summary>Reads the marker; null if there is no marker.</summary>
    /// <exception cref="CorruptFileException">The file is corrupt.</exception>
    public static RepairMark? Read(IFileSystem files, string directory)
    {
        string path = $"{directory}/{FileName}";
        if (!files.Exists(path)) { return null; }
        string[] lines = ChecksummedTextFile.Read(files, path);
        return lines is [Format, _, _, _, _] && int.TryParse(lines[1], NumberStyles.None, CultureInfo.InvariantCulture, out int lastDamaged) &&
            ulong.TryParse(lines[2], NumberStyles.None, CultureInfo.InvariantCulture, out ulong index) &&
            ulong.TryParse(lines[3], NumberStyles.None, CultureInfo.InvariantCulture, out ulong term)
            ? new(lastDamaged, new(new(index), new(term)))
            : throw new CorruptFileException(path, 0, "its content is not a valid repair marker");
    }

    /// <summary>Writes the marker durably.</summary>
    public void Write(IFileSystem files, string directory, string reason)
    {
        string ascii = new([.. reason.Select(static c => char.IsBetween(c, ' ', '~') ? c : '?')]);
        string[] numbers = [.. new[] { (ulong)LastDamagedGeneration, VoteFloor.Index.Value, VoteFloor.Term.Value }.Select(static number => number.ToString(CultureInfo.InvariantCulture))];
        ChecksummedTextFile.Write(files, $"{directory}/{FileName}", [Format, .. numbers, ascii]);
        files.SyncDirectory(directory);
    }

    /// <summary>Deletes the marker durably.</summary>
    public static void Delete(IFileSystem files, string directory)
    {
        string path = $"{directory}/{FileName}";
        // A delayed job of an earlier replica of the shard may already have deleted the file.
        if (files.Exists(path)) { files.Delete(path); }
        files.SyncDirectory(directory);
    }
}
