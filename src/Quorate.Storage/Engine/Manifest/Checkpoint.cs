using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// A consistent set of files that stays on disk, despite compactions, until the thread that owns the engine disposes
/// the checkpoint.
/// </summary>
public abstract class EngineCheckpoint : IDisposable
{
    /// <summary>The last Raft entry whose effects the files contain.</summary>
    public abstract LogPosition Position { get; }

    /// <summary>Names (relative to the engine's directory) and lengths of the files.</summary>
    public abstract ImmutableArray<(string Name, long Length)> Files { get; }

    /// <summary>
    /// The encoded manifest, which <see cref="StorageEngine.InstallCheckpoint"/> needs in addition to the files.
    /// </summary>
    public abstract ReadOnlyMemory<byte> Manifest { get; }

    /// <summary>
    /// Creates an independent engine in a directory by hard-linking the checkpoint's files, or by copying them where
    /// hard links are not possible. May be called on any thread until the checkpoint is disposed.
    /// </summary>
    /// <param name="directory">
    /// A new or empty directory next to the engine's directory. When this method returns, the directory contains a
    /// durable engine. After a crash, the directory contains an engine only if it has a manifest.
    /// </param>
    /// <param name="lower">The inclusive lower bound of the keys that the new engine sees.</param>
    /// <param name="upper">The exclusive upper bound; empty for none.</param>
    /// <param name="at">
    /// The log position of the new engine; null for <see cref="Position"/>. No key within the bounds may have been
    /// written after that position.
    /// </param>
    /// <remarks>
    /// A shard split calls this method once for each half of the shard. A file that has keys of both halves stays
    /// shared until compactions rewrite it, which happens at the latest after
    /// <see cref="StorageEngine.RequestFullCompaction"/>. Keys with the same Bloom filter prefix must be in the same
    /// half.
    /// </remarks>
    /// <exception cref="DiskException">An I/O operation failed. The new directory is unusable.</exception>
    public abstract void LinkTo(string directory, ReadOnlySpan<byte> lower = default, ReadOnlySpan<byte> upper = default, LogPosition? at = null);

    /// <inheritdoc/>
    public abstract void Dispose();
}

/// <summary>A checkpoint of an engine's flushed state.</summary>
internal sealed class Checkpoint : EngineCheckpoint
{
    private const int CopyBytes = 1024 * 1024; // The size of the copy buffer.

    private readonly EngineContext _context;
    private readonly ManifestEdit _snapshotEdit;
    private readonly byte[] _manifest;
    private TableSet? _tables;

    public Checkpoint(EngineContext context, TableSet tables, ulong nextFile, LogPosition position)
    {
        tables.Acquire();
        _context = context;
        _tables = tables;
        Position = position;
        Files = [.. tables.Levels.SelectMany(static level => level).Concat<EngineFile>(tables.Values.Files).Select(static file => (file.Name, file.Length))];
        _snapshotEdit = ManifestJob.SnapshotEdit(tables, nextFile, position);
        var buffer = new ByteWriter();

        // The manifest is not encrypted, because the receiving replica has different encryption keys.
        ManifestWriter.EncodeSnapshot(buffer, generation: 1, _snapshotEdit, cipher: null);
        _manifest = buffer.ToArray();
    }

    public override LogPosition Position { get; }

    public override ImmutableArray<(string Name, long Length)> Files { get; }

    public override ReadOnlyMemory<byte> Manifest => _manifest;

    public override void LinkTo(string directory, ReadOnlySpan<byte> lower = default, ReadOnlySpan<byte> upper = default, LogPosition? at = null)
    {
        ObjectDisposedException.ThrowIf(_tables is null, this);
        var tables = new List<(int Level, TableInfo Table)>();
        var names = new SortedSet<string>(StringComparer.Ordinal);
        for (int level = 0; level < TableSet.LevelCount; level++)
        {
            foreach (TableFile table in _tables.Levels[level])
            {
                if (table.Info.ClipTo(lower, upper) is not { } clipped) { continue; }
                tables.Add((level, clipped));
                names.Add(table.Name);
                names.UnionWith(table.ReferencedValueFiles.Select(static file => file.Name));
            }
        }

        EngineFiles.CreateDirectory(_context.Files, directory);
        foreach (string name in names) { LinkOrCopy(EngineFiles.PathOf(_context.Directory, name), EngineFiles.PathOf(directory, name)); }

        // The files must be durable before a manifest lists them.
        _context.Files.SyncDirectory(directory);
        ManifestWriter.WriteInitial(_context.Files, directory, generation: 0, _snapshotEdit with { Added = tables, Position = at ?? Position });
    }

    public override void Dispose()
    {
        TableSet? tables = _tables;
        _tables = null;
        tables?.Release();
    }

    private void LinkOrCopy(string from, string to)
    {
        try
        {
            _context.Files.HardLink(from, to);
        }
        catch (DiskException error) when (error.Fault == DiskFault.CannotLink)
        {
            Copy(from, to);
        }
    }

    private void Copy(string from, string to)
    {
        using IFile source = _context.Files.Open(from, OpenMode.Read);
        using IFile copy = _context.Files.Open(to, OpenMode.Create);
        byte[] buffer = ByteArrays.Allocate((int)Math.Min(CopyBytes, source.Length));
        for (long at = 0; at < source.Length;)
        {
            int count = source.Read(at, buffer);
            if (count == 0) { throw new CorruptFileException(from, at, "it ends early"); }
            copy.Write(at, buffer.AsSpan(0, count));
            at += count;
        }

        copy.Sync();
    }
}
