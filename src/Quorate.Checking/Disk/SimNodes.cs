using Quorate.Core;

namespace Quorate.Checking.Disk;

/// <summary>A file or directory of the simulated disk, independent of its names.</summary>
internal abstract class Inode
{
    /// <summary>
    /// Makes a deep copy. <paramref name="copies"/> maps each inode that is already copied to its copy, so that hard
    /// links are preserved.
    /// </summary>
    public abstract Inode Copy(Dictionary<Inode, Inode> copies);
}

/// <summary>A directory's entries in two versions, current and durable.</summary>
internal sealed class SimDirectoryNode : Inode
{
    public SortedDictionary<string, Inode> Current { get; private set; } = new(StringComparer.Ordinal);

    public SortedDictionary<string, Inode> Durable { get; } = new(StringComparer.Ordinal);

    public void RevertToDurable() => Current = new(Durable, StringComparer.Ordinal);

    public override Inode Copy(Dictionary<Inode, Inode> copies)
    {
        if (copies.TryGetValue(this, out Inode? existing)) { return existing; }
        var copy = new SimDirectoryNode();
        copies.Add(this, copy);
        foreach ((string name, Inode node) in Current) { copy.Current.Add(name, node.Copy(copies)); }
        foreach ((string name, Inode node) in Durable) { copy.Durable.Add(name, node.Copy(copies)); }
        return copy;
    }
}

/// <summary>
/// A change to directory entries. <see cref="From"/> is null for a create or a link, <see cref="To"/> is null for a
/// delete, and both are set for a rename.
/// </summary>
internal sealed record DirectoryChange(SimDirectoryNode? From, string FromName, SimDirectoryNode? To, string ToName, Inode Node)
{
    /// <summary>
    /// Makes the chosen changes durable, in order, along with the earlier changes to the same names. A journaling file
    /// system never persists the creation of a new "b" without the earlier rename of the old "b".
    /// </summary>
    public static void Commit(List<DirectoryChange> pending, Func<DirectoryChange, bool> shouldCommit)
    {
        var names = new HashSet<(SimDirectoryNode, string)>();
        bool[] kept = new bool[pending.Count];
        for (int i = pending.Count - 1; i >= 0; i--)
        {
            DirectoryChange change = pending[i];
            kept[i] = shouldCommit(change)
                || (change.From is not null && names.Contains((change.From, change.FromName)))
                || (change.To is not null && names.Contains((change.To, change.ToName)));
            if (!kept[i]) { continue; }
            if (change.From is not null) { names.Add((change.From, change.FromName)); }
            if (change.To is not null) { names.Add((change.To, change.ToName)); }
        }

        for (int i = 0; i < kept.Length; i++)
        {
            if (kept[i]) { pending[i].ApplyTo(static directory => directory.Durable); }
        }

        int next = 0;
        pending.RemoveAll(_ => kept[next++]);
    }

    public void ApplyTo(Func<SimDirectoryNode, SortedDictionary<string, Inode>> names)
    {
        if (From is not null) { names(From).Remove(FromName); }
        if (To is not null) { names(To)[ToName] = Node; }
    }

    public DirectoryChange Copy(Dictionary<Inode, Inode> copies) => new(
        (SimDirectoryNode?)From?.Copy(copies), FromName, (SimDirectoryNode?)To?.Copy(copies), ToName, Node.Copy(copies));
}

/// <summary>An open file of a <see cref="SimDisk"/>.</summary>
internal sealed class SimFile(SimDisk disk, SimFileNode node, string path, bool writable) : IFile
{
    private readonly int _incarnation = disk.Incarnation;
    private bool _closed;

    public string Path => path;

    public bool Writable => writable;

    public SimFileNode Node => node;

    public long Length
    {
        get
        {
            ThrowIfInvalid();
            return disk.Length(this);
        }
    }

    public int Read(long offset, Span<byte> buffer)
    {
        ThrowIfInvalid();
        return disk.Read(this, offset, buffer);
    }

    public void DropPageCache(long offset, long length)
    {
        ThrowIfInvalid();
        disk.DropPageCache(this, offset, length);
    }

    public void Write(long offset, ReadOnlySpan<byte> bytes)
    {
        ThrowIfInvalid();
        disk.Write(this, offset, bytes);
    }

    public void SetLength(long length)
    {
        ThrowIfInvalid();
        disk.SetLength(this, length);
    }

    public void Sync()
    {
        ThrowIfInvalid();
        disk.Sync(this);
    }

    public void Dispose()
    {
        if (_closed) { return; }
        _closed = true;
        disk.OnClosed(this);
    }

    private void ThrowIfInvalid()
    {
        ObjectDisposedException.ThrowIf(_closed, this);
        disk.FailIfStale(_incarnation);
    }
}
