using System.Collections.Immutable;
using Quorate.Cli;
using Quorate.Core;
using Quorate.Node;
using Quorate.Node.Encryption;
using Quorate.Node.Files;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Backup;

/// <summary>Supplies a cluster backup from the data directory of a stopped member, which it never changes.</summary>
internal sealed class StoppedMemberSource : IBackupSource
{
    private const long CacheBytes = 32 * 1024 * 1024;

    private readonly StoppedNode _node;
    private readonly IFileSystem _files;
    private readonly DirectoryOwner _owner;
    private readonly Catalog _catalog;
    private readonly Dictionary<string, List<string>> _skipped = [];

    private StoppedMemberSource(StoppedNode node, IFileSystem files, DirectoryOwner owner, Catalog catalog) =>
        (_node, _files, _owner, _catalog) = (node, files, owner, catalog);

    /// <summary>True once <see cref="DescribeAsync"/> has found that no other member could know more.</summary>
    public bool IsOneMoment { get; private set; }

    private bool SkipsDamage { get; init; }

    /// <summary>True if a path is a member's data directory.</summary>
    public static bool IsDataDirectory(string path) => path.Length > 0
        && File.Exists(Path.Combine(path, "identity")) && Directory.Exists(Path.Combine(path, "shards"));

    /// <summary>Writes the content of a data directory as a cluster backup.</summary>
    /// <exception cref="CliException">It is no data directory, has no data, or is in use.</exception>
    public static async Task<BackupManifest> ExportAsync(
        string directory, MasterKeys? masters, IBackupStore store, Catalog catalog, IProgressLine progress,
        bool skipsDamage, CancellationToken stop)
    {
        try
        {
            IFileSystem? files = IsDataDirectory(directory) ? new RealFileSystem(directory) : null;
            if (files is null || NodeCore.OwnerOf(files) is not { HasData: true } owner)
            {
                throw new CliException(
                    ExitCode.Precondition, $"{directory} is not the data directory of a member, or holds no data.");
            }

            using DataDirectoryLock? held = DataDirectoryLock.AcquireShared(directory);
            DataKeys? keys = KeysFile.Read(files, masters);
            files = keys?.WrapFileSystem(files) ?? files;
            Dictionary<ShardId, LogEntry> settlements = [];

            // Committed parts show only after the whole log. A second replay then applies them as one more entry.
            for (bool isFirst = true; ; isFirst = false)
            {
                using var copy = DirectoryCopy.Of(directory, keys);
                using var node = StoppedNode.Open(
                    files, copy.Files, ConfigOf(owner, catalog), static work => new ThreadFiber(work), Show,
                    settlements, skipsDamage);
                if (isFirst && (settlements = StoppedTransactions.Settlements(node)).Count > 0) { continue; }
                var source = new StoppedMemberSource(node, files, owner, catalog) { SkipsDamage = skipsDamage };
                string id = await BackupShelf.NextIdAsync(store, stop);
                return await ClusterBackup.WriteAsync(source, store, id, BackupManifest.Exported, progress, [], stop);
            }
        }
        catch (DataDirectoryInUseException e)
        {
            throw new CliException(
                ExitCode.Precondition,
                $"Nothing was exported, because {e.Message}. Stop the member, or use 'quorate backup --all'.", e);
        }
        catch (WrongDataDirectoryException e)
        {
            throw new CliException(ExitCode.Precondition, $"Nothing was exported: {e.Message}", e);
        }
        catch (CorruptFileException e) when (!skipsDamage)
        {
            throw new CliException(
                ExitCode.Integrity,
                $"Nothing was exported: {e.Message}. "
                + (e.LostData is { } lost
                    ? $"Therefore {lost} cannot be read. {DumpSalvage.Advice("backup export")}."
                    : "If that is a table or a value file, try 'quorate backup export --skip-damaged'."), e);
        }

        void Show(ShardId shard)
        {
            stop.ThrowIfCancellationRequested();
            progress.Show($"Replaying the log of {shard}");
        }
    }

    /// <inheritdoc/>
    public Task<ClusterContents> DescribeAsync(CancellationToken stop)
    {
        ShardMap map = _node.Map;
        List<KeyspaceSettings> keyspaces = [];
        List<string> notes =
            [.. map.Keyspaces.Restoring.Select(static keyspace => ClusterContents.RestoringNote(keyspace.Name))];
        List<StoppedReplica> replicas = [];
        bool isWhole = true;
        foreach (Keyspace keyspace in map.Keyspaces.All.Prepend(Find(KeyspaceRules.DefaultName)))
        {
            // The first shard has the keyspace's users. Without them, the other shards would be restored unprotected.
            if (!Holds(keyspace, keyspace.Shard))
            {
                notes.Add(
                    $"Keyspace {keyspace.Name} is missing: the member has no usable replica of {keyspace.Shard}."
                    + (keyspace.Shard == ShardId.First ? " The cluster's users and lock are missing with it." : ""));
                continue;
            }

            if (keyspace.DataRole.IsRedundant && PartsOf(keyspace).Length == 1)
            {
                notes.Add($"Keyspace {keyspace.Name} is missing: the member has no usable replica of a filled site.");
                continue;
            }

            if (!SkipsDamage && !HasChunks(keyspace, stop))
            {
                if (keyspace.Volumes.All(volume => _node.Find(volume.Shard) is { IsOnlyVoter: true }))
                {
                    throw new CliException(
                        ExitCode.Integrity,
                        $"Nothing was exported: chunks of keyspace {keyspace.Name} are damaged or missing, and no "
                        + $"other member has them. {DumpSalvage.Advice("backup export")}.");
                }

                notes.Add(
                    $"Keyspace {keyspace.Name} is missing: the member has no whole, intact copy of some of its chunks. "
                    + "Export another member, or run 'quorate recover' and then 'quorate backup --all'. If no member "
                    + $"has them, {DumpSalvage.Advice("backup export")}.");
                continue;
            }

            int all = keyspace.RedundantShards.Count();
            if (all > 0 && PartsOf(keyspace).Length - 1 is int sites && sites < all)
            {
                isWhole = false;
                notes.Add(
                    $"Keyspace {keyspace.Name} may lack writes that other sites acknowledged: the member has {sites} "
                    + $"of its {all} sites.");
            }

            foreach ((ShardId shard, SlotRange slots, bool isHeld) in PartsOf(keyspace))
            {
                if (!isHeld)
                {
                    isWhole = false;
                    notes.Add(
                        $"Keyspace {keyspace.Name} lacks the keys of slots {slots.First} to {slots.Last}: the member "
                        + $"has no usable replica of {shard}.");
                    continue;
                }

                if (StoppedTransactions.CountInDoubt(_node, shard) is > 0 and int doubts)
                {
                    isWhole = false;
                    notes.Add(
                        $"Keyspace {keyspace.Name} may lack its part of {doubts} acknowledged "
                        + $"transaction{(doubts == 1 ? "" : "s")} in {shard}: the member does not know the outcome.");
                }

                replicas.Add(_node.Find(shard)!.Value);
                isWhole &= replicas[^1].StoppedAfter is null;
                if (!replicas[^1].WasRemoved) { continue; }
                notes.Add($"Keyspace {keyspace.Name} may be outdated: the member had been removed from {shard}.");
            }

            int copies = map.Placements?.Find(keyspace.PlacedShards.First())?.ReplicationFactor ?? 0;
            keyspaces.Add(new(
                keyspace.Name, _catalog.NameOf(keyspace.Machine), keyspace.Shard.Value, copies, keyspace.QuotaBytes,
                map.Keyspaces.CdcKeyspaces.Contains(keyspace.Name))
            {
                Limits = map.Keyspaces.LimitsOf(keyspace.Name),
            });
        }

        if (keyspaces.Count == 0)
        {
            throw new CliException(ExitCode.Precondition, $"Nothing was exported. {string.Join(' ', notes)}");
        }

        long unconfirmed = replicas.Sum(static replica => (long)replica.UnconfirmedEntries);
        bool hasAllEntries = replicas.All(static replica => replica.IsOnlyVoter);
        IsOneMoment = isWhole && hasAllEntries;
        notes.Add(
            $"This is the state of member {_owner.Node.Value:x16} alone. "
            + (hasAllEntries
                ? "It was the only voter of each shard that it held."
                : "It may lack acknowledged writes, because a quorum of other members could commit without it.")
            + (unconfirmed == 0 ? "" : $" It includes {unconfirmed} of its log entries without proof of commit."));
        using IReadView? records = _node.Find(map.MapShard) is null ? null : _node.OpenView(map.MapShard);
        return Task.FromResult(new ClusterContents(_owner.Cluster.Value, [.. keyspaces])
        {
            Notes = [.. notes],
            SeedSteps = records is null ? null : SeedBook.ReadAll(records),
        });
    }

    /// <inheritdoc/>
    public IChunkSource? Begin(KeyspaceSettings keyspace, int attempt, CancellationToken stop) =>
        _catalog.Find(keyspace.Kind)!.Dumps.Chunks is { } layout ? new StoppedChunkSource(_files, layout) : null;

    /// <inheritdoc/>
    public IEnumerable<string> SkippedIn(KeyspaceSettings keyspace) => _skipped[keyspace.Name];

    /// <inheritdoc/>
    public async Task DumpAsync(KeyspaceSettings keyspace, int attempt, Stream to, CancellationToken stop)
    {
        Keyspace found = Find(keyspace.Name);
        MachineKind kind = _catalog.Find(found.Machine)!;
        ImmutableArray<Part> parts = PartsOf(found);
        var frame = new ByteWriter(128 * 1024);
        List<string> skipped = _skipped[keyspace.Name] = [];
        foreach ((int number, Part part) in parts.Index())
        {
            using IReadView? view = part.IsHeld ? _node.OpenView(part.Shard) : null;
            DumpHeader header = new DumpHeader(_owner.Cluster.Value, 0, 1, 1, $"quorate {BuildInfo.Version}")
            {
                Machine = kind.Id,
                Shard = part.Shard,
                Clock = view is null || kind.Id == Catalog.KeyValue.Id ? 0 : ShardClock.Read(view),
                Group = part.Slots == default ? default : new(number, parts.Length, part.Slots),
            }.WithSettings(keyspace.Replicas, keyspace.QuotaBytes, found.Erasure).WithSites(found);
            header = header.WithLimits(keyspace.Limits ?? KeyspaceLimits.None).WithAutoSplit(found.AutoSplit);
            header = header.WithLabel(_node.Map.Placements?.LabelOf(found));
            if (view is not null) { header = header.WithEpoch(ShardClock.ReadEpochTime(view)); }
            if (part.Shard != ShardId.First) { header = header.Named(keyspace.Name); }
            KvRefusal refusal = view is null ? KvRefusal.None : kind.Dumps.Describe(view, ref header);
            Invariant.Holds(refusal == KvRefusal.None, $"a full dump was refused: {refusal}");
            DumpSalvage? salvage = view is null || !SkipsDamage ? null : DumpSalvage.Of(
                view, header, kind.Dumps,
                kind.Dumps.Chunks is { } layout ? new StoppedChunkSource(_files, layout).TryRead : null);
            using DumpWriter writer = view is null ? new(header) : new(view, header, kind, salvage);
            for (; writer.MoveNext(frame); frame.Clear()) { await to.WriteAsync(frame.WrittenMemory, stop); }
            skipped.AddRange(salvage?.ListLosses() ?? []);
            if (part.IsHeld && _node.Find(part.Shard)?.StoppedAfter is { } last)
            {
                skipped.Add($"the writes to {part.Shard} after log entry {last.Value}, which need damaged data");
            }
        }
    }

    /// <summary>The settings with which the replicas of a stopped member are opened.</summary>
    public static NodeConfig ConfigOf(DirectoryOwner owner, Catalog catalog) => new()
    {
        Cluster = owner.Cluster,
        Node = owner.Node,
        Bootstrap = [],
        Machines = (shard, id) => catalog.Create(id, shard),
        ClusterMachine = Catalog.Cluster.Id,
        BlockCacheBytes = CacheBytes,
    };

    private Keyspace Find(string name) =>
        _node.Map.Keyspaces.Find(name) ?? new(name, ShardId.First, Catalog.KeyValue.Id, [], QuotaBytes: 0);

    private bool Holds(Keyspace keyspace, ShardId shard)
    {
        if (_node.Find(shard) is null) { return false; }
        using IReadView view = _node.OpenView(shard);
        return !RestoreState.IsIncomplete(keyspace, shard, view);
    }

    private bool HasChunks(Keyspace keyspace, CancellationToken stop)
    {
        if (_catalog.Find(keyspace.Machine)?.Dumps is not { Chunks: { } layout } content) { return true; }
        using IReadView view = _node.OpenView(keyspace.Shard);
        var header = new DumpHeader(_owner.Cluster.Value, 0, 1, 1, Program: "");
        using var records = new DumpedRecords(view, header, content, lower: default, upper: default, salvage: null);
        return new StoppedChunkSource(_files, layout).HasAll(records, stop);
    }

    // During a split, the map and the replicas may be at different steps. Each replica's own record of its slots
    // decides, because only that matches its data.
    private ImmutableArray<Part> PartsOf(Keyspace keyspace)
    {
        if (keyspace.DataRole.IsRedundant)
        {
            return
            [
                .. keyspace.AllShards
                    .Where(shard => !keyspace.RoleOf(shard).IsCatchingUp && Holds(keyspace, shard))
                    .Select(static shard => new Part(shard, SlotRange.Part(0, 1), IsHeld: true)),
            ];
        }

        List<Part> held = [];
        foreach (ShardId shard in keyspace.AllShards.Where(shard => Holds(keyspace, shard)))
        {
            using IReadView view = _node.OpenView(shard);
            SlotRange slots = _catalog.Find(keyspace.Machine)!.Slots?.SlotsOf(view) ?? keyspace.InitialSlotsOf(shard);
            if (slots == default) { return [new(keyspace.Shard, default, IsHeld: true)]; }
            held.Add(new(shard, slots, IsHeld: true));
        }

        ImmutableArray<Part>.Builder parts = ImmutableArray.CreateBuilder<Part>();
        for (int slot = 0; slot < SlotRange.Count; slot = parts[^1].Slots.Last + 1)
        {
            Part? next = held.Where(part => part.Slots.First >= slot).MinBy(static part => part.Slots.First);
            KeyspaceGroup group = keyspace.AfterSplit() is { DataRole.HasSlots: true } split
                ? split.GroupOf(slot)
                : new(keyspace.Shard, SlotRange.Part(0, 1));
            int last = Math.Min(group.Slots.Last, (next?.Slots.First ?? SlotRange.Count) - 1);
            parts.Add(next?.Slots.First == slot ? next : new(group.Shard, new(slot, last), IsHeld: false));
        }

        return parts.DrainToImmutable();
    }

    private sealed record Part(ShardId Shard, SlotRange Slots, bool IsHeld);
}
