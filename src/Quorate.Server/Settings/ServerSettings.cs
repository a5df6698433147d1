using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;
using Quorate.StateMachines.Cluster;
using Quorate.Storage.Engine;
using Quorate.Storage.Wal;

namespace Quorate.Settings;

/// <summary>A member of the cluster as all members know it from the start, with one of its URLs.</summary>
/// <param name="Name">Unique in the cluster.</param>
/// <param name="PeerUrl">Where the others reach it; unique in the cluster.</param>
/// <param name="Id">Computed from all its URLs and the token.</param>
internal sealed record InitialMember(string Name, ServerUrl PeerUrl, NodeId Id);

/// <summary>What a server is told when it starts, whichever verb and source it came from. Read once.</summary>
internal sealed record ServerSettings
{
    /// <summary>Name of this member.</summary>
    public string Name { get; init; } = "default"; // As in etcd.

    /// <summary>Directory for everything it stores.</summary>
    public string DataDir { get; init; } = "default.quorate";

    /// <summary>Where clients connect.</summary>
    public ImmutableArray<ServerUrl> ListenClientUrls { get; init; } = [new("http://localhost:2379", "localhost", 2379)];

    /// <summary>What clients are told.</summary>
    public ImmutableArray<ServerUrl> AdvertiseClientUrls { get; init; } = [new("http://localhost:2379", "localhost", 2379)];

    /// <summary>Ports whose reads are of a level.</summary>
    public ImmutableArray<ReadListen> ReadListens { get; init; } = [];

    /// <summary>Ports for single keyspaces.</summary>
    public ImmutableArray<KeyspaceListen> KeyspaceListens { get; init; } = [];

    /// <summary>What clients of such ports are told, where it is something else.</summary>
    public ImmutableArray<KeyspaceListen> KeyspaceAdvertises { get; init; } = [];

    /// <summary>The first of <see cref="KeyspaceListens"/> for each port.</summary>
    public IEnumerable<KeyspaceListen> KeyspacePorts => KeyspaceListens.Where((listen, position) =>
        !listen.IsShared || !KeyspaceListens.Take(position).Any(one => (one.Key, one.Url) == (listen.Key, listen.Url)));

    /// <summary>What is listened on besides client and peer URLs.</summary>
    public IEnumerable<(SettingKey Key, ImmutableArray<ServerUrl> Urls)> OtherUrls =>
    [
        .. Door.OtherUrls,
        (SettingKeys.ReadListen, [.. ReadListens.Select(r => r.Url)]),
        .. KeyspacePorts.GroupBy(k => k.Key, k => k.Url).Select(urls => (urls.Key, urls.ToImmutableArray())),
    ];

    /// <summary>Every address that the server listens on, with the setting that it came from.</summary>
    public IEnumerable<(SettingKey Key, ServerUrl Url)> Listeners =>
    [
        .. ListenClientUrls.Select(static url => (SettingKeys.ListenClientUrls, url)),
        .. ListenPeerUrls.Select(static url => (SettingKeys.ListenPeerUrls, url)),
        .. OtherUrls.SelectMany(static other => other.Urls.Select(url => (other.Key, url))),
    ];

    /// <summary>Where members connect.</summary>
    public ImmutableArray<ServerUrl> ListenPeerUrls { get; init; } = [new("http://localhost:2380", "localhost", 2380)];

    /// <summary>This member's URLs as the others know them.</summary>
    public ImmutableArray<ServerUrl> AdvertisePeerUrls { get; init; } = [new("http://localhost:2380", "localhost", 2380)];

    /// <summary>All members, this one included, ordered as written; one with several URLs is there with each. Empty if <c>--initial-cluster</c> could not be read.</summary>
    public ImmutableArray<InitialMember> InitialCluster { get; init; } = [];

    /// <summary>Part of all ids.</summary>
    public string Token { get; init; } = "quorate-cluster";

    /// <summary><c>new</c> or <c>existing</c>.</summary>
    public string InitialClusterState { get; init; } = "new";

    /// <summary>Where clients reach the cluster that is to take this member in; empty: none is.</summary>
    public ImmutableArray<ServerUrl> Join { get; init; } = [];

    /// <summary>The number of pods that are to be members, if this server is a pod of a StatefulSet; else 0.</summary>
    public int StatefulSetReplicas { get; init; }

    /// <summary>The number of pods before a shrink that has not finished.</summary>
    public int StatefulSetFormerReplicas { get; init; }

    /// <summary>The file with the password of root, if the cluster is to be locked from its start.</summary>
    public string InitialRootPasswordFile { get; init; } = "";

    /// <summary>The seed file that is applied before the member is ready; empty for none.</summary>
    public string Seed { get; init; } = "";

    /// <summary>The file with the master keys of the data directory; empty: none.</summary>
    public string EncryptionKeyFile { get; init; } = "";

    /// <summary>The command that prints those keys; empty: none.</summary>
    public string EncryptionKeyCommand { get; init; } = "";

    /// <summary>True if the data directory is encrypted. Otherwise the server does not start with a key.</summary>
    public bool EncryptsAtRest => EncryptionKeyFile.Length > 0 || EncryptionKeyCommand.Length > 0;

    /// <summary>The code by which the operator overrules one doubt about the data directory; empty: none.</summary>
    public string ConfirmIdentity { get; init; } = "";

    /// <summary>True if the server is to give up the members that do not answer at its start.</summary>
    public bool ForceNewCluster { get; init; }

    /// <summary>Where this member stands.</summary>
    public string Zone { get; init; } = "";

    /// <summary>True if it joins as a standby member.</summary>
    public bool Standby { get; init; }

    /// <summary>The labels of this member.</summary>
    public MemberLabels Labels { get; init; }

    /// <summary>How much it is to hold; 0: by its disk.</summary>
    public long MemberWeight { get; init; }

    /// <summary>Silence after which a member's copies are made anew elsewhere; zero: never.</summary>
    public TimeSpan ReplaceAfter { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>Bytes a second of copies that are sent to where they are to be.</summary>
    public long MoveBytesPerSecond { get; init; } = 32L * 1024 * 1024;

    /// <summary>The S3 locations to which this member may write scheduled backups.</summary>
    public ImmutableArray<string> BackupLocations { get; init; } = [];

    /// <summary>The file with the keys for scheduled backups; empty if there is none.</summary>
    public string BackupKeyFile { get; init; } = "";

    /// <summary>The command that prints those keys; empty if there is none.</summary>
    public string BackupKeyCommand { get; init; } = "";

    /// <summary>True if tools that cannot encrypt may download snapshots of data that is encrypted at rest.</summary>
    public bool AllowUnencryptedSnapshots { get; init; }

    /// <summary>True if the cluster is for tests, so that a reset may delete all its data.</summary>
    public bool AllowReset { get; init; }

    /// <summary>Milliseconds between heartbeats.</summary>
    public int HeartbeatMilliseconds { get; init; } = 100; // etcd's default.

    /// <summary>Milliseconds of silence before an election.</summary>
    public int ElectionMilliseconds { get; init; } = 1000; // etcd's default.

    /// <summary>Time after which an idle watch that asked for it is told so.</summary>
    public TimeSpan WatchProgressInterval { get; init; } = TimeSpan.FromMinutes(10); // etcd's default.

    /// <summary>Bytes of data at which writes are refused; 0 or less: never.</summary>
    public long QuotaBackendBytes { get; init; } // etcd's 2 GiB protects its memory; data need not fit into ours.

    /// <summary>Entries between flushes at most.</summary>
    public int SnapshotCount { get; init; } = 100_000; // etcd 3.5's default.

    /// <summary>Time from one comparison of all members to the next; zero: never.</summary>
    public TimeSpan CorruptCheckTime { get; init; } = TimeSpan.FromHours(24); // Off in etcd. Here a difference is mended, and the reading is slow on purpose.

    /// <summary>Whether they are compared once this member has started.</summary>
    public bool InitialCorruptCheck { get; init; }

    /// <summary>Whether they are compared after compactions.</summary>
    public bool CompactHashCheck { get; init; }

    /// <summary>Then, the least time between two comparisons.</summary>
    public TimeSpan CompactHashCheckTime { get; init; } = TimeSpan.FromMinutes(1); // etcd's default.

    /// <summary>Sizes of tables.</summary>
    public EngineOptions Engine { get; init; } =
        new() { MemTableBytes = MemTableShare(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes) };

    /// <summary>Bytes of tables' blocks kept in memory, for all keyspaces.</summary>
    public long BlockCacheBytes { get; init; } = BlockCacheShare(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes);

    /// <summary>Bytes of memory for the age of keys, for all keyspaces.</summary>
    public long KeyCacheBytes { get; init; } = KeyCacheShare(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes);

    /// <summary>Bytes that large replies and large requests of all clients together may take.</summary>
    public long RequestMemoryBytes { get; init; } = RequestMemoryShare(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes);

    /// <summary>Bytes of tables a second that are read in the background; 0: none.</summary>
    public long ScrubBytesPerSecond { get; init; } = 4 * 1024 * 1024; // A few percent of a slow disk; 100 GB in seven hours.

    /// <summary>The number of loops; 0 lets it follow the processors.</summary>
    public int Loops { get; init; }

    /// <summary>Bytes a second that are written when flushes or merges fall behind.</summary>
    public long SlowedWriteBytes { get; init; } = 16L * 1024 * 1024;

    /// <summary>Time a sync of the log may take before merges give way; 0: never.</summary>
    public TimeSpan MergeSyncTarget { get; init; } = TimeSpan.FromMilliseconds(10);

    /// <summary>Sizes of the log.</summary>
    public WalOptions Wal { get; init; } = new();

    /// <summary>Listening beyond this machine without encryption is wanted.</summary>
    public bool AllowPlaintext { get; init; }

    /// <summary>Certificates towards clients.</summary>
    public TlsSettings ClientTls { get; init; } = new();

    /// <summary>Certificates between members.</summary>
    public TlsSettings PeerTls { get; init; } = new();

    /// <summary>Years that self-made certificates are good for.</summary>
    public int SelfSignedYears { get; init; } = 1; // As in etcd.

    /// <summary><c>TLS1.2</c> or <c>TLS1.3</c>.</summary>
    public string TlsMinVersion { get; init; } = "TLS1.2"; // As in etcd.

    /// <summary>The same, or empty: the newest.</summary>
    public string TlsMaxVersion { get; init; } = "";

    /// <summary>IANA's names. Empty: the platform's choice.</summary>
    public ImmutableArray<string> CipherSuites { get; init; } = [];

    /// <summary>What the client door allows and how it is watched.</summary>
    public DoorSettings Door { get; init; } = new();

    /// <summary>Which requests are traced, and where traces go.</summary>
    public TraceSettings Traces { get; init; } = new();

    /// <summary>Every path that was given.</summary>
    public ImmutableArray<(SettingKey Key, string Path)> Paths { get; init; } = [];

    /// <summary>How the operator wrote each setting that was given: <c>QUORATE_NAME</c>, or <c>a.json line 3, name</c>.</summary>
    public ImmutableSortedDictionary<string, string> WrittenAs { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>The effective value of each setting as text, by flag. It is empty for a setting without one.</summary>
    public ImmutableDictionary<string, string> Values { get; init; } = ImmutableDictionary<string, string>.Empty;

    /// <summary>Warnings about the way in which addresses were written.</summary>
    public ImmutableArray<string> AddressWarnings { get; init; } = [];

    /// <summary>This member's peer URLs, and those of all others.</summary>
    public ImmutableArray<ServerUrl> PeerUrls => [.. ListenPeerUrls, .. InitialCluster.Select(m => m.PeerUrl)];

    /// <summary>True if some link is to be encrypted.</summary>
    public bool UsesPeerTls => PeerUrls.Any(u => u.IsTls);

    /// <summary>The cluster, as every member computes it.</summary>
    public ClusterId Cluster => ClusterIdentity.ClusterIdOf(InitialCluster.Select(m => m.Id).Distinct());

    /// <summary>The URLs of each member, one group a member.</summary>
    public IEnumerable<IGrouping<NodeId, InitialMember>> Members => InitialCluster.GroupBy(m => m.Id);

    /// <summary>This member in the cluster. Only once <see cref="Problems"/> is empty.</summary>
    public InitialMember Self => InitialCluster.First(m => m.Name == Name);

    /// <summary>Ticks of 10 ms, or of a tenth of the heartbeat if that is less than 100 ms, so that timeouts differ between members.</summary>
    public int TickMilliseconds => Math.Clamp(HeartbeatMilliseconds / 10, 1, 10);

    /// <summary>Raft's timers in ticks.</summary>
    public RaftOptions Raft => new()
    {
        HeartbeatTicks = Math.Max(1, HeartbeatMilliseconds / TickMilliseconds),
        ElectionTicks = Math.Max(1, ElectionMilliseconds / TickMilliseconds),
    };

    /// <summary>Says what is wrong with these settings, in the operator's words. Looks at nothing but the settings.</summary>
    public IEnumerable<string> Problems()
    {
        if (Name.Length == 0 || Name.AsSpan().IndexOfAny("=, \t") >= 0)
        {
            yield return $"{Written(SettingKeys.Name)} is '{Name}', which is not a valid member name. "
                + "Use a name that is not empty and contains no '=', comma or space.";
        }

        if (DataDir.Length == 0) { yield return $"{Written(SettingKeys.DataDir)} is empty. Specify a directory."; }
        foreach (string problem in AddressRules.Problems(this)) { yield return problem; }
        foreach (string problem in ClusterRules.Problems(this)) { yield return problem; }
        foreach (string problem in ValueProblems()) { yield return problem; }
        foreach (string problem in TlsRules.Problems(this)) { yield return problem; }
        foreach (string problem in DoorRules.Problems(this)) { yield return problem; }
        foreach (string problem in TraceSettings.Problems(this)) { yield return problem; }
    }

    /// <summary>What the operator should know and may want so.</summary>
    public IEnumerable<string> Warnings() =>
    [
        .. AddressWarnings, .. AddressRules.Warnings(this), .. TlsRules.Warnings(this), .. IdleSettings.Warnings(this),
    ];

    /// <summary>How the operator knows this setting.</summary>
    public string Written(SettingKey key) => WrittenAs.GetValueOrDefault(key.Flag, "--" + key.Flag);

    // The rules that a range in the table cannot express.
    private IEnumerable<string> ValueProblems()
    {
        // The factor is etcd's.
        if (ElectionMilliseconds < 5 * HeartbeatMilliseconds)
        {
            yield return $"{Written(SettingKeys.ElectionTimeout)} is {ElectionMilliseconds}ms, which is less than five "
                + $"times {Written(SettingKeys.HeartbeatInterval)} ({HeartbeatMilliseconds}ms). "
                + $"Use at least {5 * HeartbeatMilliseconds}ms, or shorten the heartbeat interval.";
        }

        if (Zone.Length > MemberTraits.MaxZoneBytes
            || Zone.Any(static c => !char.IsAsciiLetterOrDigit(c) && c is not ('.' or '-' or '_' or '/'))
            || (Zone.Length > 0 && Zone.Split('/').Contains("")))
        {
            yield return $"{Written(SettingKeys.Zone)} is '{Zone}', which is not a valid zone. Use a path such as "
                + $"eu-1/rack-2, with at most {MemberTraits.MaxZoneBytes} letters, digits, '.', '-', '_' and '/'.";
        }

        if (Labels.All.Length > MemberLabels.MaxCount)
        {
            yield return $"{Written(SettingKeys.Labels)} has {Labels.All.Length} labels. Give at most "
                + $"{MemberLabels.MaxCount}.";
        }

        if (!BackupLocations.All(static text => S3Folder.TryParse(text, out _)))
        {
            yield return $"Each location in {Written(SettingKeys.BackupLocations)} {S3Folder.Form}.";
        }

        if (Wal.SegmentBytes % 4096 is > 0 and var excess)
        {
            yield return $"{Written(SettingKeys.WalSegmentBytes)} is {Wal.SegmentBytes} bytes, which is not a multiple "
                + $"of 4096. Use {SizeText.Format(Wal.SegmentBytes - excess)}, for example.";
        }
    }

    /// <summary>
    /// The cache's default of the bytes of memory that are there for this process: those of the machine, or three quarters of its control
    /// group's limit. Our own choice: the rest is for memtables, requests, and the system's cache of files.
    /// </summary>
    internal static long BlockCacheShare(long memory) => Math.Clamp((memory - (128L << 20)) / 4, 1L << 24, 1L << 30);

    /// <summary>The same for the age of keys. The first 192 MiB are for what a small server needs in any case.</summary>
    internal static long KeyCacheShare(long memory) => Math.Clamp((memory - (192L << 20)) / 3, 1L << 22, 1L << 30);

    /// <summary>The size of a memtable. The heap holds the log entries of up to six of them.</summary>
    internal static int MemTableShare(long memory) => (int)Math.Clamp(memory / 24, 1 << 20, 1 << 24);

    /// <summary>The same for answers to clients.</summary>
    internal static long RequestMemoryShare(long memory) => Math.Clamp(memory / 4, 1L << 25, 1L << 32);
}
