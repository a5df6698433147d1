using Quorate.Core;

namespace Quorate.Storage.Engine;

// Opens an engine: creates a new engine, recovers an engine from its own files, or installs another replica's
// checkpoint.
public sealed partial class StorageEngine
{
    /// <summary>Opens or creates the engine in a directory. Deletes files that are not in its manifest.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The directory, which the engine uses exclusively while it is open.</param>
    /// <param name="options">Valid options. They may differ from the options with which the files were written.</param>
    /// <param name="keys">The state machine's description of its keys.</param>
    /// <param name="cache">The node's shared block cache, or null to use a small private cache.</param>
    /// <exception cref="CorruptFileException">
    /// The manifest or one of its files is damaged or missing. Nothing was changed.
    /// </exception>
    /// <exception cref="DiskException">An I/O operation failed.</exception>
    public static StorageEngine Open(
        IFileSystem files, string directory, EngineOptions options, EngineKeys keys, BlockCache? cache = null)
    {
        Invariant.Holds(!options.Problems().Any(), $"{string.Join(' ', options.Problems())}");
        var context = new EngineContext(files, directory, options, keys, cache ?? new(PrivateCacheBytes));
        EngineFiles.CreateDirectory(files, directory);
        IReadOnlyList<string> names = files.List(directory);
        var opened = new List<TableFile>();
        using var values = new ValueFiles(files, directory);
        var manifest = new ManifestWriter(files, directory, options.ManifestBytes);
        try
        {
            ManifestContent? content = ReadManifest(files, directory, names);
            ManifestState state = content?.State ?? new();
            TableSet tables = OpenTables(context, state, opened, values);
            tables.AnalyzeForCompaction(options);

            // Without a seal (the marker that is written after an edit's fsync), the last edit may exist only in the
            // page cache: after a failed fsync, Linux still returns the edit's bytes, and no later fsync writes them
            // (Rebello et al., ATC 2020). An unsealed manifest is therefore rewritten.
            if (content is { IsSealed: true }) { manifest.Resume(content); }
            else
            {
                manifest.SetBaseGeneration(content?.Generation ?? 0);
                ManifestEdit snapshot = state.ToEdit();
                try { manifest.Append(snapshot, () => snapshot); }
                catch (DiskException full) when (full.Fault == DiskFault.Full && content is not null)
                {
                    // The next edit rewrites the manifest. Until then, the manifest on disk must describe the state
                    // that was just read.
                    if (!IsManifestDurable(files, directory, content)) { throw; }
                }
            }

            // Files may be deleted only now that the manifest is durable.
            DeleteOrphanFiles(files, directory, names, [.. state.Tables.Select(static entry => entry.Table.Name), .. values.All.Select(static file => file.Name)]);
            return new StorageEngine(context, manifest, state, tables);
        }
        catch
        {
            foreach (TableFile table in opened) { table.Close(); }
            throw;
        }
    }

    /// <summary>
    /// Returns the log position at which the engine would open, and changes nothing. <see cref="Open"/> deletes the
    /// files that the manifest does not list, and a manifest that has lost its tail lists too few files. A caller that
    /// knows how far the engine must have flushed should therefore check this position before it calls
    /// <see cref="Open"/>.
    /// </summary>
    /// <exception cref="CorruptFileException">The manifest is damaged or missing.</exception>
    /// <exception cref="DiskException">An I/O operation failed.</exception>
    public static LogPosition ReadFlushedPosition(IFileSystem files, string directory) =>
        ReadManifest(files, directory, files.List(directory))?.State.Position ?? LogPosition.Zero;

    /// <summary>
    /// Turns a directory of received and synced checkpoint files into an engine that can be opened. It verifies every
    /// block of every file.
    /// </summary>
    /// <exception cref="CorruptFileException">
    /// The files are damaged or do not match the manifest. No engine was created.
    /// </exception>
    /// <exception cref="DiskException">An I/O operation failed.</exception>
    public static void InstallCheckpoint(IFileSystem files, string directory, ReadOnlySpan<byte> manifest)
    {
        string path = EngineFiles.PathOf(directory, EngineFiles.Manifest);
        ManifestContent content = ManifestContent.Parse(manifest, path, cipher: null);
        if (content.TornBytes > 0) { throw new CorruptFileException(path, content.End, "the checkpoint's manifest has a torn end"); }
        var cache = new BlockCache(0);
        using var values = new ValueFiles(files, directory);
        foreach ((int _, TableInfo info) in content.State.Tables)
        {
            TableFile table = TableFile.Open(files, directory, info, cache, values);
            try { TableVerifier.Verify(table); }
            finally { table.Close(); }
        }

        long checkedBytes = 0;
        foreach (ValueFile file in values.All) { file.VerifyPart([], long.MaxValue, ref checkedBytes); }

        EngineFiles.CreateDirectory(files, directory);
        ManifestWriter.WriteInitial(files, directory, content.Generation, content.State.ToEdit());
    }

    // Called after a rewrite of the manifest failed on a full disk. Returns true if the manifest on disk has the state
    // that was read. A manifest with a later generation also has that state, because the rewrite then failed only after
    // the new manifest had been renamed into place.
    private static bool IsManifestDurable(IFileSystem files, string directory, ManifestContent expected)
    {
        string path = EngineFiles.PathOf(directory, EngineFiles.Manifest);
        DiskContent.SyncAndEvict(files, path);
        files.SyncDirectory(directory);
        ManifestContent durable = ManifestContent.Read(files, path);
        return durable.Generation > expected.Generation || durable.End == expected.End;
    }

    // Returns null if the engine does not exist yet.
    private static ManifestContent? ReadManifest(IFileSystem files, string directory, IReadOnlyList<string> names)
    {
        string path = EngineFiles.PathOf(directory, EngineFiles.Manifest);
        if (names.Contains(EngineFiles.Manifest)) { return ManifestContent.Read(files, path); }

        // An engine writes its manifest before its first data file.
        return names.Any(EngineFiles.IsDataFileName) ? throw new CorruptFileException(path, 0, "it is missing, but there are table files") : null;
    }

    private static TableSet OpenTables(EngineContext context, ManifestState state, List<TableFile> opened, ValueFiles values)
    {
        List<TableFile>[] levels = [.. Enumerable.Range(0, TableSet.LevelCount).Select(_ => new List<TableFile>())];
        foreach ((int level, TableInfo info) in state.Tables)
        {
            TableFile table = context.OpenTable(info, values);
            opened.Add(table);
            levels[level].Add(table);
        }

        var tables = TableSet.Of(levels);
        foreach (TableFile table in opened) { table.Release(); }
        return tables;
    }

    private static void DeleteOrphanFiles(IFileSystem files, string directory, IReadOnlyList<string> names, IEnumerable<string> known)
    {
        var kept = new SortedSet<string>(known, StringComparer.Ordinal);
        foreach (string name in names)
        {
            bool isEngineFile = EngineFiles.IsDataFileName(name) || name == EngineFiles.NewManifest;
            if (isEngineFile && !kept.Contains(name) && files.Exists(EngineFiles.PathOf(directory, name)))
            {
                files.Delete(EngineFiles.PathOf(directory, name));
            }
        }
    }
}
