using System.Collections.Immutable;
using System.Globalization;
using Quorate.Cli;
using Quorate.Core;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;

namespace Quorate.Backup;

/// <summary>What is read, and how far, to come to a revision.</summary>
/// <param name="Revision">Where to stop.</param>
/// <param name="Compacted">History before this revision is not there; -1: all is.</param>
internal abstract record RestorePlan(long Revision, long Compacted)
{
    // An epoch can begin a little ahead of a right clock, and a manifest has the time of another machine.
    private const long EpochLead = 5000;
    private const long ManifestLead = 60_000;

    /// <summary>Makes the plan; reads everything that it names, so that nothing is made of a damaged source.</summary>
    /// <param name="source">A file or a directory of backups; DIRECTORY@N is one origin in a directory.</param>
    /// <param name="keyspace">The keyspace to fill.</param>
    /// <param name="revision">0: the newest.</param>
    /// <param name="skipHash">See above.</param>
    /// <param name="catalog">The kinds of keyspace.</param>
    /// <param name="keys">Decrypt the files. Default: none.</param>
    /// <exception cref="BackupKeyException">The keys do not fit a file.</exception>
    /// <exception cref="CliException">The source does not have that revision.</exception>
    /// <exception cref="CorruptFileException">A file is damaged.</exception>
    public static RestorePlan Of(
        string source, string keyspace, long revision, bool skipHash, Catalog catalog, BackupKeys? keys = null) =>
        Directory.Exists(source) ? OfDirectory(source, keyspace, origin: null, revision, catalog, keys)
        : OriginIn(source) is var (path, origin) ? OfDirectory(path, keyspace, origin, revision, catalog, keys)
        : OfFile(source, revision, skipHash, catalog, keys);

    /// <summary>Plans the restore of one full dump.</summary>
    /// <param name="name">The dump, for messages.</param>
    /// <param name="found">The result of its verification.</param>
    /// <param name="revision">0: the newest.</param>
    /// <param name="open">Opens it again.</param>
    /// <param name="catalog">The kinds of keyspace.</param>
    /// <exception cref="CliException">The dump does not have that revision.</exception>
    public static RestorePlan OfDump(
        string name, DumpSummary found, long revision, Func<DumpFile> open, Catalog catalog)
    {
        DumpHeader header = found.Header;
        if (header.IsIncrement)
        {
            throw new CliException(
                ExitCode.Precondition,
                $"{name} has only the changes after revision {header.Since}; give the backup directory instead.");
        }

        if (revision == 0) { revision = header.Revision; }
        Demand(name, First(header), header.Revision, revision);
        return new DumpRestorePlan([open], revision, Math.Min(header.Compacted, revision))
        {
            Kind = KindOf(catalog, name, header),
            Groups = found.Groups,
            Access = found.Access,
            Root = found.Root,
            Newest = header,
            Replicas = header.Replicas,
            QuotaBytes = header.QuotaBytes,
            Limits = header.Limits,
            EpochReached = found.Groups.Append(header).Max(static one => one.EpochReached),
        };
    }

    /// <summary>Adds everything to a store, but its revisions.</summary>
    /// <param name="import">Passes over what is later than <see cref="Revision"/>.</param>
    /// <param name="pause">Called after each record.</param>
    public abstract void Fill(KeyspaceImport import, Action pause);

    /// <summary>What the source says of each group, if the keyspace has several; they are filled one after the other from <see cref="OpenGroups"/>.</summary>
    public ImmutableArray<DumpHeader> Groups { get; init; } = [];

    /// <summary>Opens the source of several groups, or of volumes. To be disposed of.</summary>
    public virtual DumpFile OpenGroups() => throw new InvariantException("the source has no groups");

    /// <summary>What the keyspace is. Default: an etcd.</summary>
    public MachineKind Kind { get; init; } = Catalog.KeyValue;

    /// <summary>What the source says about access to the keyspace.</summary>
    public DumpedAccess Access { get; init; }

    /// <inheritdoc cref="DumpSummary.Root"/>
    public ulong Root { get; init; }

    /// <summary>As <see cref="DumpHeader.Clock"/>.</summary>
    public long Clock => Newest?.Clock ?? 0;

    /// <summary>The keyspace's replication factor; 0 for all members, or if the source does not record it.</summary>
    public int Replicas { get; init; }

    /// <summary>The keyspace's quota; 0 for none, or if the source does not record it.</summary>
    public long QuotaBytes { get; init; }

    /// <summary>The keyspace's limits and weight.</summary>
    public KeyspaceLimits Limits { get; init; } = KeyspaceLimits.None;

    /// <summary>The erasure code of the keyspace's volumes.</summary>
    public ErasureScheme Erasure => Newest?.Erasure ?? default;

    /// <inheritdoc cref="DumpHeader.Label"/>
    public string Label => Newest?.Label ?? "";

    /// <inheritdoc cref="DumpHeader.AutoSplit"/>
    public SplitPolicy AutoSplit => Groups.IsEmpty || !Sites.IsEmpty ? default : Newest!.AutoSplit;

    /// <inheritdoc cref="DumpHeader.Sites"/>
    public ImmutableArray<string> Sites => Newest?.Sites ?? [];

    /// <summary>False if clients may hold identifiers that the source gave out after this state.</summary>
    public virtual bool ContinuesHistory => false;

    /// <summary>The latest <see cref="DumpHeader.EpochReached"/> in the source.</summary>
    public long EpochReached { get; init; }

    /// <summary>The Unix time at which a cluster backup began; 0 for other sources.</summary>
    public long Started { get; init; }

    /// <summary>A clock that shows an earlier Unix time contradicts the source.</summary>
    public long NotBefore => Math.Max(0, Math.Max(EpochReached - EpochLead, Started - ManifestLead));

    /// <summary>True if the source records that the keyspace had a change topic.</summary>
    public bool Changes { get; init; }

    /// <inheritdoc cref="BackupManifest.SeedSteps"/>
    public byte[]? SeedSteps { get; init; }

    /// <summary>Returns the ids for the <see cref="SeedBook"/> of the cluster that gets this keyspace.</summary>
    /// <param name="name">The keyspace's name in that cluster.</param>
    /// <param name="withCluster">True if the keyspace default of the same cluster backup is restored too.</param>
    public byte[] SeedStepsAs(string name, bool withCluster) =>
        Newest is null || SeedSteps is [] ? []
        : name == KeyspaceRules.DefaultName
            ? SeedSteps ?? SeedBook.UnrecordedMark(withCluster ? SeedBook.WholeCluster : name)
        : withCluster ? []
        : SeedBook.UnrecordedMark(name);

    /// <summary>The cluster whose incremental backups go on where the source is; null: none's.</summary>
    public ulong? Continued { get; init; }

    /// <summary>The header of the newest dump that is used; null if the source is no dump.</summary>
    public DumpHeader? Newest { get; init; }

    /// <summary>True if the source is a directory that also has backups of another origin.</summary>
    public bool IsOneOfSeveral { get; init; }

    /// <summary>What the operator must know of it; null: nothing.</summary>
    public virtual string? Advice => null;

    /// <summary>Refuses a revision that a source does not have.</summary>
    /// <exception cref="CliException">It does not.</exception>
    protected static void Demand(string source, long first, long last, long revision)
    {
        if (revision >= first && revision <= last) { return; }
        string has = first == last ? $"only revision {last}" : $"revisions {first} to {last}";
        throw new CliException(ExitCode.Precondition, $"{source} has {has}, and not {revision}.");
    }

    private static RestorePlan OfFile(string path, long revision, bool skipHash, Catalog catalog, BackupKeys? keys)
    {
        if (File.Exists(path) && DumpFile.KeyIdOf(path) is null && EtcdSnapshotFile.Claims(path))
        {
            keys?.AdmitPlaintext(path);
            return EtcdRestorePlan.Of(path, revision, skipHash);
        }

        using DumpFile file = Open();
        return OfDump(path, file.ReadToEnd(catalog), revision, Open, catalog);

        DumpFile Open() => PackedKeyspace.OpenFile(path, skipHash, keys);
    }

    private static (string Directory, int Origin)? OriginIn(string source) =>
        !File.Exists(source) && source.LastIndexOf('@') is > 0 and int at && Directory.Exists(source[..at])
        && int.TryParse(source.AsSpan(at + 1), NumberStyles.None, CultureInfo.InvariantCulture, out int origin)
            ? (source[..at], origin)
            : null;

    private static DumpRestorePlan OfDirectory(
        string path, string keyspace, int? origin, long revision, Catalog catalog, BackupKeys? keys)
    {
        BackupDirectory directory = BackupDirectory.Read(path, keys);
        ImmutableArray<BackupEntry> entries = directory.Entries;
        if (entries.IsEmpty) { throw new CliException(ExitCode.Precondition, $"{path} has no backups."); }
        entries = BackupOrigin.Choose(path, entries, keyspace, origin, catalog);
        if (revision == 0) { revision = entries[^1].Header.Revision; }

        // The newest chain that reaches the revision.
        for (int first = entries.Length - 1; first >= 0; first--)
        {
            if (entries[first].Header.IsIncrement) { continue; }
            int last = first;
            while (last + 1 < entries.Length && entries[last + 1].Header is { IsIncrement: true } next && (entries[last].Header.Revision < revision || next.Revision == revision))
            {
                last++; // Users and leases change without a revision: of several backups of one, the last has them as they are.
            }

            if (!Has(entries[first].Header, entries[last].Header.Revision, revision)) { continue; }
            ImmutableArray<BackupEntry> chain = entries[first..(last + 1)];
            DumpSummary found = default;
            foreach (BackupEntry entry in chain) { found = directory.Verify(entry, catalog); }
            ImmutableArray<DumpHeader> groups = found.Groups;
            var plan = new DumpRestorePlan(
                [.. chain.Select(entry => (Func<DumpFile>)(() => DumpFile.Open(directory.PathOf(entry), keys: keys)))],
                revision,
                chain.Select(entry => entry.Header.Compacted).Where(compacted => compacted <= revision).Max());
            return plan with
            {
                Continued = entries[^1].Header.Cluster,
                Kind = KindOf(catalog, path, entries[last].Header),
                Groups = groups,
                Access = found.Access,
                Root = found.Root,
                Newest = entries[last].Header,
                Replicas = entries[last].Header.Replicas,
                QuotaBytes = entries[last].Header.QuotaBytes,
                Limits = entries[last].Header.Limits,
                EpochReached = entries.Select(static one => one.Header).Concat(groups).Max(one => one.EpochReached),
                IsOneOfSeveral = entries.Length < directory.Entries.Length,
                Superseded = entries.Skip(last + 1).Any(static one => !one.Header.IsIncrement) ? entries[last] : null,
            };
        }

        throw new CliException(
            ExitCode.Precondition,
            $"no backup in {path} has revision {revision}; 'quorate backup list {path}' lists the available "
            + "revisions.");
    }

    private static MachineKind KindOf(Catalog catalog, string path, DumpHeader header) => catalog.Find(header.Machine)
        ?? throw new CliException(
            ExitCode.Precondition,
            $"{path} has a keyspace of kind {header.Machine}, which this version does not support; use a newer "
            + "version.");

    private static bool Has(DumpHeader first, long last, long revision) => revision >= First(first) && revision <= last;

    private static long First(DumpHeader header) => Math.Max(1, header.Compacted);
}

/// <summary>From dumps of Quorate.</summary>
/// <param name="Files">Open a full dump and the increments that follow it. Each has been verified.</param>
/// <param name="Revision">Where to stop.</param>
/// <param name="Compacted">History before this revision is not there; -1: all is.</param>
internal sealed record DumpRestorePlan(ImmutableArray<Func<DumpFile>> Files, long Revision, long Compacted)
    : RestorePlan(Revision, Compacted)
{
    /// <summary>The backup that has the revision, if a full backup follows it in its directory.</summary>
    public BackupEntry? Superseded { get; init; }

    /// <inheritdoc/>
    public override string? Advice => Superseded is not { } entry ? null : string.Create(
        CultureInfo.InvariantCulture,
        $"Warning: Revision {Revision} is from {entry.Name}, taken {entry.Taken:u}, and a newer full backup follows "
        + $"it. If the cluster was created again in between, this is the data of the earlier cluster.");

    /// <inheritdoc/>
    public override void Fill(KeyspaceImport import, Action pause)
    {
        for (int i = 0; i < Files.Length; i++)
        {
            using DumpFile file = Files[i]();
            import.AddDump(file.Dump, withState: i == Files.Length - 1, pause);
        }
    }

    /// <inheritdoc/>
    public override DumpFile OpenGroups() => Files[^1](); // Of such a keyspace each dump has everything.
}

/// <summary>Of nothing: a keyspace as it is when it was just made.</summary>
internal sealed record EmptyRestorePlan() : RestorePlan(Revision: 1, Compacted: -1)
{
    /// <inheritdoc/>
    public override bool ContinuesHistory => true;

    /// <inheritdoc/>
    public override void Fill(KeyspaceImport import, Action pause)
    {
    }
}
