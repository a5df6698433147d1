using System.Text;
using Quorate.Core;

namespace Quorate.Backup;

/// <summary>A keyspace that a backup stores as a map and packs. See Packs.md.</summary>
/// <param name="Store">The place.</param>
/// <param name="Id">The backup.</param>
/// <param name="Name">The keyspace.</param>
/// <param name="Sha256">That of its map; null if no manifest was read.</param>
/// <param name="List">Its packs.</param>
internal sealed record PackedKeyspace(IBackupStore Store, string Id, string Name, string? Sha256, PackList List)
{
    /// <summary>The folder of its packs.</summary>
    public string Folder => List.FolderOf(Id, Name);

    /// <summary>Reads its list.</summary>
    /// <exception cref="CorruptFileException">The list is damaged or missing.</exception>
    public static async Task<PackedKeyspace> ReadAsync(
        IBackupStore store, string id, string name, string? sha256, CancellationToken stop) =>
        new(store, id, name, sha256, await PackList.ReadAsync(store, PackList.NameOf(id, name), stop));

    /// <summary>Returns the map that an incremental backup has in place of this dump, or else the same path.</summary>
    public static string Locate(string path) =>
        Path.GetExtension(path) == ".dump" && !File.Exists(path)
        && Path.ChangeExtension(path, BackupShelf.MapSuffix) is var map && File.Exists(map)
            ? map
            : path;

    /// <summary>Opens a snapshot, or a map in the folder of its backup, which thus serves as a snapshot too.</summary>
    /// <inheritdoc cref="DumpFile.Open(string, bool, BackupKeys)"/>
    public static DumpFile OpenFile(string path, bool skipHash = false, BackupKeys? keys = null)
    {
        path = Locate(path);
        if (!File.Exists(path) || !IsMap(path, keys ?? BackupKeys.None)) { return DumpFile.Open(path, skipHash, keys); }
        string full = File.ResolveLinkTarget(Path.GetFullPath(path), returnFinalTarget: true)?.FullName ?? path;
        DirectoryInfo folder = new FileInfo(full).Directory!;
        if (Path.GetFileNameWithoutExtension(full).Split('-', 2) is not ["keyspace", var name]
            || !File.Exists(Path.ChangeExtension(full, PackList.Suffix)))
        {
            throw new CorruptFileException(
                path, 0,
                "its rows are in other files of its cluster backup; use it under its own name in that backup's "
                + "folder, or take backups with --full");
        }

        var store = new EncryptedBackupStore(
            new DirectoryBackupStore((folder.Parent ?? folder).FullName), keys ?? BackupKeys.None);
        return PackedDump.Open(store, folder.Name, name, sha256: null, static _ => { }, CancellationToken.None);
    }

    private static bool IsMap(string path, BackupKeys keys)
    {
        using FileStream file = File.OpenRead(path);
        byte[] start = BackupReader.ReadStart(file);
        using var content = new BackupReader(file, start, keys.KeyFor(start, path), context: "", path);
        byte[] first = new byte[FrameWriter.PrefixBytes + RowMapWriter.Label.Length];
        return content.ReadAtLeast(first, first.Length, throwOnEndOfStream: false) == first.Length
            && Ascii.Equals(first.AsSpan(FrameWriter.PrefixBytes), RowMapWriter.Label);
    }
}
