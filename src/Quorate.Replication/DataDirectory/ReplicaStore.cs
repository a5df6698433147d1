using System.Collections.Immutable;
using System.Globalization;
using Quorate.Core;
using Quorate.Storage.Engine;
using Quorate.Storage.Wal;

namespace Quorate.Replication;

/// <summary>
/// The directory of one shard. It contains the file "descriptor", and the storage engine's files in a subdirectory
/// "gen-N", which is called a generation. A received snapshot becomes the next generation through one atomic rename.
/// Until the old generation is deleted, both generations are complete, and the generation with the higher flushed index
/// is used.
/// </summary>
internal static class ReplicaStore
{
    private const string GenerationPrefix = "gen-";
    private const string IncomingPrefix = "incoming-";
    private const string DeletedPrefix = "deleted-";
    private const string QuarantinePrefix = "quarantine-";
    private const string DescriptorFile = "descriptor";
    private const byte VersionWithSlots = 2; // Version 1 of the descriptor has no slots.

    public const string Root = "shards";

    public static string DirectoryOf(ShardId shard) => $"{Root}/{shard.Value.ToString(CultureInfo.InvariantCulture)}";

    public static string DescriptorOf(ShardId shard) => $"{DirectoryOf(shard)}/{DescriptorFile}";

    public static string Generation(string directory, int number) =>
        $"{directory}/{GenerationPrefix}{number.ToString("D6", CultureInfo.InvariantCulture)}";

    /// <summary>The temporary directory of a snapshot that will become the generation with this number.</summary>
    public static string Incoming(string directory, int number) =>
        $"{directory}/{IncomingPrefix}{number.ToString("D6", CultureInfo.InvariantCulture)}";

    /// <summary>Returns the shards that have a directory with a descriptor, ordered by ID.</summary>
    public static IEnumerable<ShardId> List(IFileSystem files) =>
        !files.Exists(Root)
            ? []
            : files.List(Root)
                .Where(name => ulong.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out _))
                .Select(name => new ShardId(ulong.Parse(name, CultureInfo.InvariantCulture)))
                .Where(shard => files.Exists($"{DirectoryOf(shard)}/{DescriptorFile}"))
                .Order();

    /// <summary>Creates the shard's directory and descriptor. Both are durable when this method returns.</summary>
    public static void Create(IFileSystem files, ShardDescriptor descriptor, ReplicaId self)
    {
        string directory = DirectoryOf(descriptor.Shard);
        files.CreateDirectory(directory);
        var writer = new ByteWriter();
        writer.U32(0);
        writer.U8(descriptor.Slots == default ? (byte)1 : VersionWithSlots);
        writer.U64(descriptor.Shard.Value);
        writer.U64(self.Value);
        writer.VarUInt((ulong)descriptor.Machine);
        writer.VarUInt((ulong)descriptor.Voters.Length);
        foreach (ReplicaLocation voter in descriptor.Voters)
        {
            writer.U64(voter.Replica.Value);
            writer.U64(voter.Node.Value);
        }

        if (descriptor.Slots != default)
        {
            writer.U16((ushort)descriptor.Slots.First);
            writer.U16((ushort)descriptor.Slots.Last);
        }

        System.Buffers.Binary.BinaryPrimitives.WriteUInt32LittleEndian(
            writer.Patch(0, 4), Crc32C.Compute(writer.Written[4..]));

        string path = $"{directory}/{DescriptorFile}";
        string temporary = path + ".tmp";
        if (files.Exists(temporary)) { files.Delete(temporary); }
        using (IFile file = files.Open(temporary, OpenMode.Create))
        {
            file.Write(0, writer.Written);
            file.Sync();
        }

        files.Rename(temporary, path);
        files.SyncDirectory(directory);
        files.SyncDirectory(Root);
        files.SyncDirectory("");
    }

    public static (ShardDescriptor Descriptor, ReplicaId Self) ReadDescriptor(IFileSystem files, ShardId shard)
    {
        string path = $"{DirectoryOf(shard)}/{DescriptorFile}";
        using IFile file = files.Open(path, OpenMode.Read);
        byte[] bytes = new byte[Math.Min(file.Length, 1024 * 1024)];
        int count = file.Read(0, bytes);
        var reader = new ByteReader(bytes.AsSpan(0, count));
        uint crc = reader.U32();
        if (reader.Failed || crc != Crc32C.Compute(bytes.AsSpan(4, count - 4)))
        {
            throw new CorruptFileException(path, 0, "the checksum does not match");
        }

        byte version = reader.U8();
        if (version is not (1 or VersionWithSlots)) { throw new CorruptFileException(path, 4, $"format {version}; this build reads 1 and {VersionWithSlots}"); }
        var id = new ShardId(reader.U64());
        var self = new ReplicaId(reader.U64());
        int machine = reader.ReadCount(int.MaxValue);
        int voters = reader.ReadCount(reader.Remaining / 16);
        ImmutableArray<ReplicaLocation>.Builder locations = ImmutableArray.CreateBuilder<ReplicaLocation>(voters);
        for (int i = 0; i < voters; i++) { locations.Add(new(new(reader.U64()), new(reader.U64()))); }
        SlotRange slots = version == VersionWithSlots ? new(reader.U16(), reader.U16()) : default;
        if (!reader.AtEnd || id != shard)
        {
            throw new CorruptFileException(path, 4, "the content is malformed or belongs to another shard");
        }

        return (new(id, machine, locations.ToImmutable()) { Slots = slots }, self);
    }

    /// <summary>
    /// Deletes an engine's files. The directory is first renamed durably, because a partly deleted engine would look
    /// corrupt after a crash.
    /// </summary>
    public static void DeleteGeneration(IFileSystem files, string directory, int number)
    {
        string name = Generation(directory, number);
        string deleted = $"{directory}/{DeletedPrefix}{number.ToString("D6", CultureInfo.InvariantCulture)}";
        files.DeleteDirectory(deleted);
        if (!files.Exists(name)) { return; }
        files.Rename(name, deleted);
        files.SyncDirectory(directory);
        files.DeleteDirectory(deleted);
    }

    /// <summary>
    /// Deletes a shard's directory, which is first renamed durably. Before the call, two facts must be durable: that
    /// the replica has been removed permanently, and that the WAL has dropped the replica's records.
    /// </summary>
    public static void DeleteShard(IFileSystem files, ShardId shard)
    {
        string deleted = $"{Root}/{DeletedPrefix}{shard.Value.ToString(CultureInfo.InvariantCulture)}";
        if (files.Exists(DirectoryOf(shard)))
        {
            files.DeleteDirectory(deleted);
            files.Rename(DirectoryOf(shard), deleted);
            files.SyncDirectory(Root);
        }

        files.DeleteDirectory(deleted);
    }

    /// <summary>
    /// Deletes the directories that a crash has left behind: those of partly deleted shards, and those of new shards
    /// that have no descriptor yet.
    /// </summary>
    public static void DeleteLeftovers(IFileSystem files)
    {
        foreach (string name in files.List(Root))
        {
            bool isDeleted = name.StartsWith(DeletedPrefix, StringComparison.Ordinal);
            bool isIncomplete = ulong.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out _) && !files.Exists($"{Root}/{name}/{DescriptorFile}");
            if (isDeleted || isIncomplete) { files.DeleteDirectory($"{Root}/{name}"); }
        }
    }

    /// <summary>Checks that the WAL exists if there are shards. Changes no files.</summary>
    /// <exception cref="CorruptFileException">There are shards, but no log.</exception>
    public static void CheckHasLog(IFileSystem files, string logDirectory)
    {
        // The WAL is durable before the first shard is created, and always keeps at least one segment. Without the WAL,
        // this node would not know its votes or the entries that it has acknowledged.
        if (List(files).Any() && (!files.Exists(logDirectory) || !WriteAheadLog.Exists(files, logDirectory)))
        {
            throw new CorruptFileException(logDirectory, 0, "the log is missing, but there are shards");
        }
    }

    /// <summary>Checks that every shard with records in the WAL has a descriptor.</summary>
    /// <exception cref="CorruptFileException">A descriptor is missing.</exception>
    public static void CheckDescriptorsExist(IFileSystem files, WalRecovery log)
    {
        foreach (RecoveredShard shard in log.Shards)
        {
            string path = $"{DirectoryOf(shard.Shard)}/{DescriptorFile}";
            if (!files.Exists(path)) { throw new CorruptFileException(path, 0, $"it is missing, but the log has entries of {shard.Shard}"); }
        }
    }

    /// <summary>
    /// Durably renames corrupt generations, so that they are no longer used, but an operator can inspect them.
    /// </summary>
    public static void Quarantine(IFileSystem files, string directory, int through)
    {
        foreach (int number in Generations(files.List(directory)).Where(number => number <= through))
        {
            string quarantined = $"{directory}/{QuarantinePrefix}{number.ToString("D6", CultureInfo.InvariantCulture)}";
            files.DeleteDirectory(quarantined);
            files.Rename(Generation(directory, number), quarantined);
        }

        files.SyncDirectory(directory);
    }

    /// <summary>Deletes the quarantined generations.</summary>
    public static void DeleteQuarantine(IFileSystem files, string directory)
    {
        foreach (string name in files.List(directory))
        {
            if (name.StartsWith(QuarantinePrefix, StringComparison.Ordinal)) { files.DeleteDirectory($"{directory}/{name}"); }
        }
    }

    /// <summary>The highest number of a generation; 0 if there is none.</summary>
    public static int LastGeneration(IFileSystem files, string directory) => Generations(files.List(directory)).LastOrDefault();

    /// <summary>
    /// Opens the generation with the highest flushed index, and deletes the obsolete generations and temporary
    /// directories that a crash has left behind.
    /// </summary>
    /// <param name="files">The file system of the data directory.</param>
    /// <param name="directory">The shard's directory.</param>
    /// <param name="options">The engine's options.</param>
    /// <param name="keys">The state machine's description of its keys.</param>
    /// <param name="cache">The node's block cache.</param>
    /// <param name="released">The index up to which the WAL has dropped entries, because they were flushed.</param>
    /// <param name="first">The number of the generation to create if no usable generation exists.</param>
    /// <param name="lastDamaged">The generations up to this number are ignored.</param>
    /// <exception cref="CorruptFileException">
    /// The files are corrupt, or end before <paramref name="released"/>. Nothing was deleted.
    /// </exception>
    public static (StorageEngine Engine, int Generation) OpenEngine(
        IFileSystem files, string directory, EngineOptions options, EngineKeys keys, BlockCache cache,
        LogIndex released, int first = 1, int lastDamaged = 0)
    {
        IReadOnlyList<string> names = files.List(directory);
        List<int> generations = Generations(names).FindAll(number => number > lastDamaged);
        LogIndex flushed = LogIndex.Zero;
        foreach (int number in generations)
        {
            flushed =
                LogIndex.Max(flushed, StorageEngine.ReadFlushedPosition(files, Generation(directory, number)).Index);
        }

        if (flushed < released)
        {
            throw new CorruptFileException(directory, 0, $"the files end at entry {flushed}, the log begins after entry {released}");
        }

        foreach (string name in names)
        {
            if (name.StartsWith(IncomingPrefix, StringComparison.Ordinal) || name.StartsWith(DeletedPrefix, StringComparison.Ordinal))
            {
                files.DeleteDirectory($"{directory}/{name}");
            }
        }

        if (generations.Count == 0)
        {
            string created = Generation(directory, first);
            files.CreateDirectory(created);
            files.SyncDirectory(directory);
            return (StorageEngine.Open(files, created, options, keys, cache), first);
        }

        return OpenMostAdvanced(files, directory, options, keys, cache, generations);
    }

    /// <summary>The numbers of the generations among the names in a shard's directory, in order.</summary>
    public static List<int> Generations(IEnumerable<string> names)
    {
        var generations = new List<int>();
        foreach (string name in names)
        {
            if (name.StartsWith(GenerationPrefix, StringComparison.Ordinal) &&
                int.TryParse(name.AsSpan(GenerationPrefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out int number))
            {
                generations.Add(number);
            }
        }

        generations.Sort();
        return generations;
    }

    // Opens the generation with the highest flushed index, and deletes all other generations.
    private static (StorageEngine Engine, int Generation) OpenMostAdvanced(
        IFileSystem files, string directory, EngineOptions options, EngineKeys keys, BlockCache cache, List<int> generations)
    {
        (StorageEngine Engine, int Generation)? best = null;
        foreach (int number in generations)
        {
            StorageEngine engine = StorageEngine.Open(files, Generation(directory, number), options, keys, cache);
            if (best is { } other)
            {
                bool isAhead = engine.Flushed.Index > other.Engine.Flushed.Index;
                (StorageEngine obsolete, int obsoleteNumber) = isAhead ? other : (engine, number);
                obsolete.Dispose();
                DeleteGeneration(files, directory, obsoleteNumber);
                if (!isAhead) { continue; }
            }

            best = (engine, number);
        }

        return best!.Value;
    }
}
