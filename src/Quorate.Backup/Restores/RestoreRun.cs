using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using Quorate.Core;
using Quorate.Node.Encryption;
using Quorate.Node.Files;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Backup;

/// <summary>Makes the data directory of one member of a new cluster.</summary>
/// <param name="directory">The directory, which has no data yet.</param>
/// <param name="config">The member and its cluster.</param>
/// <param name="skipped">Revisions to skip. If it is above 0, the history is marked as compacted.</param>
/// <param name="stop">Cancels the restore, and leaves a directory on which no server starts.</param>
internal sealed class RestoreRun(string directory, NodeConfig config, long skipped, CancellationToken stop)
{
    /// <summary>The master keys with which the directory is encrypted. Default: null, it is not.</summary>
    public MasterKeys? EncryptionKeys { get; init; }

    /// <summary>The clock of the <see cref="EpochSpacing"/>.</summary>
    public required TimeProvider Clock { get; init; }

    /// <summary>Creates the directory, and returns a line about each keyspace.</summary>
    /// <param name="main">Fills the keyspace default.</param>
    /// <param name="others">Fill others, in the same order on all members.</param>
    public List<string> Make(RestorePlan main, ImmutableArray<(string Name, RestorePlan Plan)> others)
    {
        var spacing = new EpochSpacing(Clock);
        ShardDescriptor first = config.Bootstrap[0];
        ImmutableArray<Keyspace> keyspaces = Number(others, first.Voters);
        var lines = new List<string>();
        ShardSeed initial = new(first, main.Clock, (store, pause) =>
        {
            var import = (KvImport)main.Kind.Dumps.Import(store, main.Revision);
            import.AddLimits(KeyspaceRules.DefaultName, main.Limits);
            foreach ((string name, RestorePlan plan) in others) { import.AddLimits(name, plan.Limits); }
            foreach ((string name, RestorePlan plan) in others.Prepend((KeyspaceRules.DefaultName, main)))
            {
                // Only the plans of one cluster backup have the time at which it began.
                import.AddSeedSteps(plan.SeedStepsAs(name, main.Started != 0 && plan.Started == main.Started));
            }

            long versions = Fill(import, main, keyspaces, pause);
            lines.Add(
                $"Restored {versions} versions as of revision {main.Revision} to {directory}: "
                + $"member {config.Node.Value:x16} of cluster {config.Cluster.Value:x16}.");
        });
        IEnumerable<ShardSeed> seeds = keyspaces.Zip(others).SelectMany(
            pair => pair.Second.Plan.Groups.IsEmpty
                ? [Seed(pair.First, pair.Second.Plan, lines)]
                : SeedGroups(pair.First, pair.Second.Plan, lines),
            static (pair, seed) => WithHistory(seed, pair.Second.Plan));
        var random = new Prng(BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(8)));
        IFileSystem files = new RealFileSystem(Path.GetFullPath(directory));
        files = KeysFile.Open(files, EncryptionKeys)?.WrapFileSystem(files) ?? files;
        seeds = seeds.Concat(
            keyspaces.Zip(others).SelectMany(one => VolumeSeeds.Of(one.First, one.Second.Plan, files)));
        seeds = seeds.Prepend(WithHistory(initial, main)).Select(Stoppable);
        DataDirectorySeed.Create(files, config, seeds, random);
        spacing.WaitAsync(CancellationToken.None).GetAwaiter().GetResult(); // The directory is complete.
        return lines;
    }

    private static ShardSeed WithHistory(ShardSeed seed, RestorePlan plan) => seed with
    {
        BeginsEpoch = !plan.ContinuesHistory,
        EpochBeginsAfter = plan.EpochReached,
        LevelOf = plan.Kind.Dumps.LevelOf,
    };

    private ShardSeed Stoppable(ShardSeed seed) => seed with
    {
        Fill = (store, pause) => seed.Fill(store, () =>
        {
            stop.ThrowIfCancellationRequested();
            pause();
        }),
    };

    // Each group of a keyspace is a shard.
    private static ImmutableArray<Keyspace> Number(ImmutableArray<(string Name, RestorePlan Plan)> others, ImmutableArray<ReplicaLocation> voters)
    {
        KeyspaceList all = KeyspaceList.Empty;
        ImmutableArray<Keyspace>.Builder keyspaces = ImmutableArray.CreateBuilder<Keyspace>();
        foreach ((string name, RestorePlan plan) in others)
        {
            ImmutableArray<KeyspaceGroup> groups = [.. plan.Groups.Select((group, i) => new KeyspaceGroup(new(all.Next.Value + (ulong)i), group.Group.Slots))];
            var keyspace = new Keyspace(name, all.Next, plan.Kind.Id, voters, plan.QuotaBytes)
            {
                Groups = groups,
                AutoSplit = plan.AutoSplit,
            };
            if (!plan.Sites.IsEmpty) { keyspace = WithSites(keyspace, plan); }
            keyspaces.Add(keyspace with { Volumes = VolumeSeeds.Plan(keyspace, plan), Erasure = plan.Erasure });
            all = all.With(keyspaces[^1]);
        }

        return keyspaces.DrainToImmutable();
    }

    // Sites for which the backup has no dump are created empty when the cluster starts.
    private static Keyspace WithSites(Keyspace keyspace, RestorePlan plan)
    {
        return keyspace with
        {
            Groups = [],
            Sites = [.. plan.Sites.Select((region, i) => Site(region, i + 1))],
            SitesVersion = 1,
            Quorums = plan.Newest!.Quorums,
        };

        KeyspaceSite Site(string region, int dump) =>
            new(new(keyspace.Shard.Value + (ulong)dump), region, keyspace.Voters)
            {
                IsAddedLater = dump >= plan.Groups.Length,
                IsCatchingUp = dump >= plan.Groups.Length,
            };
    }

    private ShardSeed Seed(Keyspace keyspace, RestorePlan plan, List<string> lines) => new(new(keyspace.Shard, keyspace.Machine, keyspace.Voters), plan.Clock, (store, pause) =>
    {
        KeyspaceImport import = plan.Kind.Dumps.Chunks is { } layout
            ? VolumeSeeds.Import(keyspace, layout, store)
            : plan.Kind.Dumps.Import(store, plan.Revision);
        string words = plan.Kind == Catalog.KeyValue ? "versions as of revision" : "records as of entry";
        lines.Add(string.Create(CultureInfo.InvariantCulture, $"Restored {Fill(import, plan, [], pause)} {words} {plan.Revision} as the {plan.Kind.Name} keyspace {keyspace.Name}."));
    });

    // Their source is read once: each is filled before the next one is asked for.
    private static IEnumerable<ShardSeed> SeedGroups(Keyspace keyspace, RestorePlan plan, List<string> lines)
    {
        using DumpFile source = plan.OpenGroups();
        long records = 0;
        foreach (ShardId shard in keyspace.AllShards.Take(plan.Groups.Length))
        {
            ShardDescriptor made = new(shard, keyspace.Machine, keyspace.Voters) { Slots = keyspace.SlotsOf(shard) };
            yield return new(made, source.Dump.Header.Clock, (store, pause) =>
            {
                KeyspaceImport import = plan.Kind.Dumps.Import(store, source.Dump.Header.Revision);
                import.AddDump(source.Dump, withState: true, pause);
                import.Finish(source.Dump.Header.Revision, source.Dump.Header.Compacted, pause);
                records += import.Versions;
            });
            source.Dump.NextGroup();
        }

        lines.Add(
            string.Create(
                CultureInfo.InvariantCulture,
                $"Restored {records} records in {plan.Groups.Length} shards as the {plan.Kind.Name} keyspace "
                + $"{keyspace.Name}."));
    }

    private long Fill(KeyspaceImport import, RestorePlan plan, ImmutableArray<Keyspace> keyspaces, Action pause)
    {
        plan.Fill(import, pause);
        if (keyspaces.Length > 0) { ((KvImport)import).AddKeyspaces(keyspaces); }
        long current = checked(plan.Revision + skipped);
        import.Finish(current, skipped > 0 ? current : plan.Compacted, pause);
        return import.Versions;
    }
}
