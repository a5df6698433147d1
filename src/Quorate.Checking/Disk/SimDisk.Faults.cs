using Quorate.Core;

namespace Quorate.Checking.Disk;

/// <summary>A kind of I/O event.</summary>
public enum SimIoKind
{
    /// <summary>An existing file is opened.</summary>
    Open,

    /// <summary>Bytes are read.</summary>
    Read,

    /// <summary>A directory is listed.</summary>
    List,

    /// <summary>A file is created. This kind and all kinds declared after it modify the disk.</summary>
    Create,

    /// <summary>Bytes are written.</summary>
    Write,

    /// <summary>A file is truncated or extended.</summary>
    SetLength,

    /// <summary>A file is synced.</summary>
    Sync,

    /// <summary>A file or directory is renamed.</summary>
    Rename,

    /// <summary>A hard link is created.</summary>
    Link,

    /// <summary>A file is unlinked.</summary>
    Delete,

    /// <summary>A directory is created.</summary>
    CreateDirectory,

    /// <summary>An empty directory is removed.</summary>
    DeleteDirectory,

    /// <summary>A directory is synced.</summary>
    SyncDirectory,
}

/// <summary>An I/O event: one file system call that the simulated disk counts, and that can be made to fail.</summary>
/// <param name="Number">The event's sequence number, from 1.</param>
/// <param name="Kind">The operation.</param>
/// <param name="Path">The file or directory. For a rename, the old path.</param>
/// <param name="Bytes">The size of a read or write, and otherwise 0.</param>
public readonly record struct SimIo(long Number, SimIoKind Kind, string Path, int Bytes)
{
    /// <summary>True if the event modifies the disk, and can therefore affect the state after a crash.</summary>
    public bool IsChange => Kind >= SimIoKind.Create;
}

/// <summary>
/// A simulated power failure. All file system calls then fail until <see cref="SimDisk.Crash()"/> or
/// <see cref="SimDisk.ExitProcess"/> restarts the disk. Production code must never catch this exception.
/// </summary>
public sealed class SimCrashException(string message) : Exception(message);

/// <summary>What a crash did to the pending state, which is everything that was written but not synced.</summary>
/// <param name="KeptSectors">Pending sectors that survived.</param>
/// <param name="LostSectors">Pending sectors that were lost.</param>
/// <param name="TornSectors">Pending sectors that were partially written or filled with garbage.</param>
/// <param name="LostDirectoryChanges">Creations, deletions, renames and links that were undone.</param>
public readonly record struct SimCrashReport(
    int KeptSectors, int LostSectors, int TornSectors, int LostDirectoryChanges);

/// <summary>The probabilities with which unsynced state survives a crash.</summary>
/// <param name="KeepPercent">The probability that a pending 512-byte sector or a pending file length survives.</param>
/// <param name="TearPercent">
/// The probability that a pending sector is partially written or filled with garbage. Sectors that are neither kept nor
/// torn are lost.
/// </param>
/// <param name="KeepDirectoryChangePercent">
/// The probability that a pending create, delete, rename or link survives, along with all earlier changes to the same
/// name. A rename is atomic.
/// </param>
public sealed record SimCrash(int KeepPercent, int TearPercent, int KeepDirectoryChangePercent)
{
    /// <summary>Only synced state survives. This is the default.</summary>
    public static readonly SimCrash LoseUnsynced = new(0, 0, 0);

    /// <summary>Everything survives, as if only the process had been killed.</summary>
    public static readonly SimCrash KeepAll = new(100, 0, 100);

    /// <summary>
    /// The outcome is chosen at random for each sector and each directory change: 40 % of sectors survive, 20 % are
    /// torn, and 50 % of directory changes survive.
    /// </summary>
    public static readonly SimCrash Mixed = new(40, 20, 50);
}

// Fault injection for the simulated disk. Bytes and directory entries (names) are pending until they are synced, and a
// crash may keep or lose them. Each counted file system call is an I/O event, which can be made to fail.
public sealed partial class SimDisk
{
    private bool _isPoweredOff;
    private bool _areFaultsSuspended;

    /// <summary>The number of I/O events so far, including reads.</summary>
    public long Events { get; private set; }

    /// <summary>The number of modifying I/O events so far. Each is a possible crash point.</summary>
    public long Changes { get; private set; }

    /// <summary>
    /// The value of <see cref="Changes"/> at which the power fails, or null. The effect of that event stays pending (if
    /// the event is a sync, it has no effect), and the call throws <see cref="SimCrashException"/>.
    /// </summary>
    public long? CrashAtChange { get; set; }

    /// <summary>The number of the event that fails with <see cref="DiskFault.Failed"/>, or null.</summary>
    public long? FailAtEvent { get; set; }

    /// <summary>
    /// Called before every event, and returns the fault to inject, or null. A failed write stores half of its bytes.
    /// After a failed sync, the file's pending bytes are no longer marked for writeback, although reads still return
    /// them.
    /// </summary>
    public Func<SimIo, DiskFault?>? Fault { get; set; }

    /// <summary>
    /// Suspends event counting and fault injection until the result is disposed, so that a checker can read the disk.
    /// Calls must not nest.
    /// </summary>
    public IDisposable SuspendFaults() => new FaultSuspension(this);

    /// <summary>The number of events that failed because of an injected fault or the quota.</summary>
    public int InjectedFailures { get; private set; }

    /// <summary>The maximum total size of all files. Writes beyond it fail with <see cref="DiskFault.Full"/>.</summary>
    public long QuotaBytes { get; set; } = long.MaxValue;

    /// <summary>Returns the total size of all files. A file with several hard links counts once.</summary>
    public long UsedBytes()
    {
        lock (_lock)
        {
            long used = 0;
            Visit(_root, [], file => used += file.Length);
            return used;
        }
    }

    /// <summary>
    /// If true, the disk acknowledges syncs without performing them. Call <see cref="WriteBack"/> to make data durable.
    /// </summary>
    public bool IgnoresSyncs { get; set; }

    /// <summary>Makes all writes so far durable. The call does not count as an I/O event.</summary>
    public void WriteBack()
    {
        lock (_lock)
        {
            DirectoryChange.Commit(_pendingNames, static _ => true);
            Visit(_root, [], static file => file.Sync());
        }
    }

    /// <summary>
    /// Simulates a power failure and restart. All unsynced state is lost, and open handles become invalid.
    /// </summary>
    public void Crash() => Crash(new Prng(0), SimCrash.LoseUnsynced);

    /// <summary>
    /// Simulates a process exit without a reboot. Open handles become invalid, and pending state stays pending.
    /// </summary>
    public void ExitProcess()
    {
        lock (_lock)
        {
            Incarnation++;
            _openFiles.Clear();
            _isPoweredOff = false;
            CrashAtChange = null;
            FailAtEvent = null;
        }
    }

    /// <summary>
    /// Stops injecting faults: clears <see cref="Fault"/>, <see cref="FailAtEvent"/>, <see cref="CrashAtChange"/> and
    /// the quota. Lost or corrupt data is not repaired.
    /// </summary>
    public void ClearFaults()
    {
        lock (_lock)
        {
            Fault = null;
            FailAtEvent = null;
            CrashAtChange = null;
            QuotaBytes = long.MaxValue;
        }
    }

    /// <summary>
    /// Simulates a power failure and restart. Open handles become invalid, and <see cref="CrashAtChange"/> and
    /// <see cref="FailAtEvent"/> are cleared.
    /// </summary>
    /// <param name="random">Chooses the outcome for each pending sector and directory change.</param>
    /// <param name="outcome">The survival probabilities, or null for <see cref="SimCrash.LoseUnsynced"/>.</param>
    public SimCrashReport Crash(Prng random, SimCrash? outcome = null)
    {
        lock (_lock)
        {
            outcome ??= SimCrash.LoseUnsynced;
            DirectoryChange.Commit(_pendingNames, _ => ChancePercent(random, outcome.KeepDirectoryChangePercent));
            var report = new SimCrashReport { LostDirectoryChanges = _pendingNames.Count };
            _pendingNames.Clear();
            Visit(_root, [], file => report = file.Crash(random, outcome, report), directory => directory.RevertToDurable());
            ExitProcess();
            return report;
        }
    }

    /// <summary>
    /// Copies the disk with its pending state, but without faults or open handles. Tests use it to try several crashes
    /// from one state.
    /// </summary>
    public SimDisk Clone()
    {
        lock (_lock)
        {
            var copies = new Dictionary<Inode, Inode>();
            var copy = new SimDisk((SimDirectoryNode)_root.Copy(copies));
            copy._pendingNames.AddRange(_pendingNames.Select(change => change.Copy(copies)));
            return copy;
        }
    }

    /// <summary>Returns a file's contents as a reader sees them. The call does not count as an I/O event.</summary>
    public byte[] ReadAll(string path)
    {
        lock (_lock)
        {
            SimFileNode file = FileAt(path);
            byte[] bytes = new byte[file.Length];
            file.Read(0, bytes);
            return bytes;
        }
    }

    /// <summary>
    /// Creates or replaces a durable file, and creates its parent directories. The call does not count as an I/O event.
    /// </summary>
    public void Put(string path, ReadOnlySpan<byte> bytes)
    {
        lock (_lock)
        {
            var file = new SimFileNode();
            file.Write(0, bytes);
            file.Sync();
            SimDirectoryNode directory = _root;
            string[] parts = SplitPath(path);
            foreach (string part in parts[..^1])
            {
                if (!directory.Current.TryGetValue(part, out Inode? next)) { directory.Current[part] = next = new SimDirectoryNode(); }
                directory.Durable[part] = next;
                directory = (SimDirectoryNode)next;
            }

            directory.Current[parts[^1]] = file;
            directory.Durable[parts[^1]] = file;
        }
    }

    /// <summary>
    /// Simulates bit rot: flips one bit in both the durable and the pending state. The call does not count as an I/O
    /// event.
    /// </summary>
    /// <param name="path">The file.</param>
    /// <param name="bit">
    /// The bit offset: 8 times the byte offset, plus the bit's index (0 is least significant).
    /// </param>
    public void FlipBit(string path, long bit)
    {
        lock (_lock) { FileAt(path).FlipBit(bit); }
    }

    /// <summary>
    /// Flips one bit in the page cache only. Reads return the flipped bit until <see cref="IFile.DropPageCache"/> drops
    /// its range.
    /// </summary>
    /// <param name="path">The file.</param>
    /// <param name="bit">The bit offset, as in <see cref="FlipBit"/>.</param>
    public void FlipCachedBit(string path, long bit)
    {
        lock (_lock) { FileAt(path).FlipInCache(bit); }
    }

    /// <summary>Erases all files and directories. Open handles become invalid.</summary>
    public void Erase()
    {
        lock (_lock)
        {
            _pendingNames.Clear();
            _root.Current.Clear();
            _root.Durable.Clear();
            _openFiles.Clear();
            Incarnation++;
        }
    }

    /// <summary>Replaces the contents of this disk with a copy of another disk. Open handles become invalid.</summary>
    public void Restore(SimDisk image)
    {
        SimDirectoryNode copy = image.Clone()._root;
        lock (_lock)
        {
            Erase();
            foreach ((string name, Inode node) in copy.Current) { _root.Current.Add(name, node); }
            foreach ((string name, Inode node) in copy.Durable) { _root.Durable.Add(name, node); }
        }
    }

    /// <summary>Increases whenever open handles become invalid: on a crash, a process exit or an erase.</summary>
    internal int Incarnation { get; private set; }

    internal static bool ChancePercent(Prng random, int percent) => percent switch
    {
        <= 0 => false,
        >= 100 => true,
        _ => random.Chance(percent, 100),
    };

    internal void FailIfStale(int incarnation)
    {
        if (incarnation != Incarnation) { throw new SimCrashException("this handle was opened before the crash"); }
    }

    /// <summary>
    /// Returns the paths of all files, depth first, with each directory's names in ordinal order. The call does not
    /// count as an I/O event.
    /// </summary>
    public IReadOnlyList<string> Files()
    {
        lock (_lock)
        {
            var paths = new List<string>();
            Walk("", _root);
            return paths;

            void Walk(string prefix, SimDirectoryNode directory)
            {
                foreach ((string name, Inode node) in directory.Current)
                {
                    if (node is SimDirectoryNode child) { Walk($"{prefix}{name}/", child); }
                    else { paths.Add(prefix + name); }
                }
            }
        }
    }

    private static void Visit(
        Inode node, HashSet<Inode> seen, Action<SimFileNode> onFile, Action<SimDirectoryNode>? onDirectory = null)
    {
        if (!seen.Add(node)) { return; }
        if (node is SimFileNode file)
        {
            onFile(file);
            return;
        }

        var directory = (SimDirectoryNode)node;
        onDirectory?.Invoke(directory);
        foreach (Inode child in directory.Current.Values) { Visit(child, seen, onFile, onDirectory); }
    }

    private SimFileNode FileAt(string path) =>
        Find(path) as SimFileNode ?? throw DiskError(DiskFault.NotFound, "open", path);

    private void FailIfPoweredOff()
    {
        if (_isPoweredOff) { throw new SimCrashException("the power is out"); }
    }

    // Counts the event and throws any injected fault. Returns true if the power fails during this event. The caller
    // then updates the pending state and calls CrashIf.
    private bool BeginIo(SimIoKind kind, string operation, string path, int bytes)
    {
        FailIfPoweredOff();
        if (_areFaultsSuspended) { return false; }
        Events++;
        var io = new SimIo(Events, kind, path, bytes);
        if (io.IsChange) { Changes++; }
        MaybeFailWithSharingViolation(kind, operation, path);
        DiskFault? fault = FailAtEvent == Events ? DiskFault.Failed : Fault?.Invoke(io);
        return fault is { } injected
            ? throw InjectFailure(injected, operation, path)
            : io.IsChange && Changes == CrashAtChange;
    }

    private DiskException InjectFailure(DiskFault fault, string operation, string path)
    {
        InjectedFailures++;
        return DiskError(fault, operation, path);
    }

    private void CrashIf(bool crash)
    {
        if (!crash) { return; }
        _isPoweredOff = true;
        throw new SimCrashException($"power cut in change {Changes}");
    }

    private sealed class FaultSuspension : IDisposable
    {
        private readonly SimDisk _disk;

        public FaultSuspension(SimDisk disk)
        {
            _disk = disk;
            disk._areFaultsSuspended = true;
        }

        public void Dispose() => _disk._areFaultsSuspended = false;
    }

    private void RequireSpace(SimFile file, long offset, ReadOnlySpan<byte> bytes)
    {
        if (QuotaBytes == long.MaxValue) { return; }
        long growth = Math.Max(0, offset + bytes.Length - file.Node.Length);
        long freeBytes = QuotaBytes - UsedBytes();
        if (growth <= freeBytes) { return; }
        long fits = Math.Clamp(bytes.Length - growth + freeBytes, 0, bytes.Length);
        file.Node.Write(offset, bytes[..(int)fits]);
        throw InjectFailure(DiskFault.Full, "write", file.Path);
    }
}
