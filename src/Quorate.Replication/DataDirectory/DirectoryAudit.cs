using Quorate.Core;
using Quorate.Storage.Engine;
using Quorate.Storage.Wal;

namespace Quorate.Replication;

/// <summary>A file or directory in a data directory that is damaged, missing or unreadable.</summary>
/// <param name="Message">Names the file and its defect.</param>
/// <param name="IsInStore">
/// True if the damage affects only the stored state of one replica, which can be rebuilt from other replicas.
/// </param>
public sealed record DirectoryDamage(string Message, bool IsInStore);

/// <summary>
/// Checks the data directory of a stopped node for damage that would prevent or degrade its startup. The audit uses the
/// same readers as startup, continues after each finding, and changes nothing. The audit reads the whole WAL into
/// memory, as startup does.
/// </summary>
/// <param name="files">The data directory.</param>
/// <param name="shouldStop">Called between short steps once the log is read. Returns true to end the audit.</param>
public sealed class DirectoryAudit(IFileSystem files, Func<bool> shouldStop)
{
    private readonly List<DirectoryDamage> _damage = [];
    private readonly List<(ShardDescriptor Shard, ReplicaId Self)> _replicas = [];
    private readonly SortedSet<string> _messages = new(StringComparer.Ordinal);

    /// <summary>The findings of <see cref="Run"/>.</summary>
    public IReadOnlyList<DirectoryDamage> Damage => _damage;

    /// <summary>The replicas that <see cref="Run"/> has found.</summary>
    public IReadOnlyList<(ShardDescriptor Shard, ReplicaId Self)> Replicas => _replicas;

    /// <summary>True if the directory has files of a node.</summary>
    public static bool HasData(IFileSystem files) =>
        files.Exists(NodeIdentity.FileName) || files.Exists(NodeCore.WalDirectory) || files.Exists(ReplicaStore.Root);

    /// <summary>
    /// Checks the files that startup reads, and then the content of all tables. Returns false if the audit was stopped
    /// early.
    /// </summary>
    public bool Run()
    {
        RunCheck(isInStore: false, () => _ = NodeIdentity.Read(files) ?? throw Missing(NodeIdentity.FileName));
        RunCheck(isInStore: false, () => _ = new PeerDirectories(files));
        RunCheck(isInStore: false, () => LostMembersFile.Read(files));
        var released = new SortedDictionary<ShardId, LogIndex>();
        RunCheck(isInStore: false, () => ReadLog(released));
        RunCheck(isInStore: false, () =>
        {
            foreach (ShardId shard in ReplicaStore.List(files)) { released.TryAdd(shard, LogIndex.Zero); }
        });

        List<string> engines = [];
        foreach ((ShardId shard, LogIndex index) in released)
        {
            if (shouldStop()) { return false; }
            RunCheck(isInStore: false, () => engines.AddRange(CheckShard(shard, index)));
        }

        return engines.TrueForAll(engine => CheckTables(engine, readsContent: false))
            && engines.TrueForAll(engine => CheckTables(engine, readsContent: true));
    }

    private static CorruptFileException Missing(string path) => new(path, 0, "the file is missing");

    private void ReadLog(SortedDictionary<ShardId, LogIndex> released)
    {
        ReplicaStore.CheckHasLog(files, NodeCore.WalDirectory);
        if (!files.Exists(NodeCore.WalDirectory)) { return; }
        foreach (RecoveredShard shard in WriteAheadLog.Read(files, NodeCore.WalDirectory).Shards)
        {
            released[shard.Shard] = shard.Released.Index;
        }
    }

    // Checks the files of one shard. Returns the directories of the storage engines that the node would open at
    // startup.
    private List<string> CheckShard(ShardId shard, LogIndex released)
    {
        string directory = ReplicaStore.DirectoryOf(shard);
        if (!files.Exists(ReplicaStore.DescriptorOf(shard))) { throw Missing(ReplicaStore.DescriptorOf(shard)); }
        RunCheck(isInStore: false, () => _replicas.Add(ReplicaStore.ReadDescriptor(files, shard)));
        RepairMark? mark = RepairMark.Read(files, directory);
        if (mark is not null) { Add($"{directory} was found damaged earlier and is not rebuilt yet", isInStore: true); }

        List<string> engines = [];
        LogIndex flushed = LogIndex.Zero;
        bool isIntact = mark is null;
        foreach (int number in ReplicaStore.Generations(files.List(directory)).Where(
            generation => generation > (mark?.LastDamagedGeneration ?? 0)))
        {
            string engineDirectory = ReplicaStore.Generation(directory, number);
            isIntact &= RunCheck(isInStore: true, () =>
            {
                flushed = LogIndex.Max(flushed, StorageEngine.ReadFlushedPosition(files, engineDirectory).Index);
                engines.Add(engineDirectory);
            });
        }

        if (isIntact && flushed < released)
        {
            Add($"{directory} is damaged: its files end at entry {flushed}, and the log begins after {released}", true);
        }

        return engines;
    }

    private bool CheckTables(string engineDirectory, bool readsContent)
    {
        bool isComplete = true;
        RunCheck(isInStore: true, () => isComplete = EngineAudit.Check(
            files, engineDirectory, readsContent, damage => Add(damage.Message, damage is CorruptFileException),
            shouldStop));
        return isComplete;
    }

    private bool RunCheck(bool isInStore, Action check)
    {
        try
        {
            check();
            return true;
        }
        catch (IOException e)
        {
            Add(e.Message, isInStore && e is CorruptFileException);
            return false;
        }
    }

    private void Add(string message, bool isInStore)
    {
        if (_messages.Add(message)) { _damage.Add(new(message, isInStore)); }
    }
}
