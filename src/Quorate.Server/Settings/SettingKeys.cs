using System.Collections.Immutable;
using Quorate.Doors;
using Quorate.Doors.Kinds;

namespace Quorate.Settings;

/// <summary>
/// The table of all server settings, from which the flags, the help and the configuration reference are generated.
/// A new setting needs a key, a place in <see cref="Groups"/>, and a line in <see cref="SettingsBuilder"/>.
/// </summary>
internal static class SettingKeys
{
    public static readonly SettingKey Name = new(
        "name", "name", "default", "The name of this member. It must be unique in the cluster.");

    public static readonly SettingKey DataDir = new(
        "data-dir", "path", "NAME.quorate, or NAME.etcd if only that directory holds a member's data",
        "The directory in which this member stores all its data.")
    {
        EtcdDefault = "NAME.etcd, or NAME.quorate if only that directory holds a member's data",
    };

    public static readonly SettingKey EncryptionKeyFile = new(
        "encryption-key-file", "path", "none",
        "Encrypt the data directory with the master keys in this file: 32 bytes in base64, one on each line. The first "
        + "key is the current one. A directory is encrypted from its creation, or never.");

    public static readonly SettingKey EncryptionKeyCommand = new(
        "encryption-key-command", "command", "none",
        "A program with its arguments that prints the master keys, in place of `--encryption-key-file`. It runs once "
        + "at each start, without a shell.");

    public static readonly SettingKey ConfirmIdentity = new(
        "confirm-identity", "code", "none",
        "Start on a data directory that was refused as a possible clone or outdated copy, or serve although a "
        + "standby member does not answer. The refusal prints the code.");

    public static readonly SettingKey ForceNewCluster = new(
        "force-new-cluster", "bool", "false",
        "Recover from quorum loss at startup, as `quorate recover` does, but without confirmation. The members that do "
        + "not answer are given up for good. The setting takes effect once, and again only after a start without it.");

    public static readonly SettingKey ListenClientUrls = new(
        "listen-client-urls", "addresses", "http://localhost:2379",
        "The addresses that serve the etcd API and the administration commands. Port 0 selects a free port.");

    public static readonly SettingKey AdvertiseClientUrls = new(
        "advertise-client-urls", "addresses",
        "the listen addresses, with this machine's IP address in place of 0.0.0.0",
        "The addresses that this member reports to clients.");

    /// <summary>The flag <c>--NAME-listen</c> of each kind, by the kind's name.</summary>
    public static readonly ImmutableDictionary<string, SettingKey> KindListens =
        DoorTable.Kinds.All.ToImmutableDictionary(
            static kind => kind.Name,
            static kind => new SettingKey(
                $"{kind.Name}-listen", "address", "none",
                $"The address that serves {kind.Title} clients, for example `127.0.0.1:{kind.Schemes[0].UsualPort}`. "
                + $"It serves the keyspace `{kind.Name}`, which the server creates unless you have deleted it."));

    public static readonly SettingKey AwsListen = new(
        "aws-listen", "address", "none",
        "The address that serves S3, SQS, SNS and DynamoDB clients together, for example `127.0.0.1:4566`. It serves "
        + "the keyspaces `s3`, `amqp` and `dynamodb`, which the server creates if they do not exist.");

    public static readonly SettingKey SchemaRegistryListen = new(
        "schema-registry-listen", "address", "none",
        "The address that serves Confluent's schema registry API, for example `127.0.0.1:8081`. It serves the "
        + "keyspace `kafka`, which the server creates unless you have deleted it.");

    /// <summary>The other flags of the kinds.</summary>
    public static readonly ImmutableArray<(KindSetting Setting, SettingKey Key)> OfKinds =
    [
        .. DoorTable.Kinds.All.SelectMany(static kind => kind.Settings)
            .Select(static one => (one, new SettingKey(one.Flag, one.ValueName, one.Default, one.Help))),
    ];

    public static readonly SettingKey KeyspaceListen = new(
        "keyspace-listen", "name=url", "none",
        "An additional listener that serves one keyspace, so that clients need not select it. The scheme sets the "
        + "protocol, for example `team-a=http://localhost:12379` or `cache=redis://localhost:6380`. Repeatable.")
    {
        IsRepeatable = true,
    };

    public static readonly SettingKey KeyspaceAdvertise = new(
        "keyspace-advertise", "name=address", "the listen address, with the advertised client host in place of 0.0.0.0",
        "The address that Kafka, Redis Cluster and Sentinel clients receive for a keyspace's listener, for example "
        + "`kafka=broker-1:9092`. It corresponds to Kafka's `advertised.listeners`. Repeat it in the order of the "
        + "listeners.")
    {
        IsRepeatable = true,
    };

    public static readonly SettingKey ReadListen = new(
        "read-listen", "level=address", "none",
        "An additional etcd listener with a fixed consistency level, for clients that cannot request one. The "
        + "levels are `linearizable`, `bounded=500ms`, `bounded=1000entries` and `any`, for example "
        + "`bounded=500ms=localhost:12379`. Repeatable.")
    {
        IsRepeatable = true,
    };

    public static readonly SettingKey ListenClientHttpUrls = new(
        "listen-client-http-urls", "addresses", "none",
        "Separate addresses for HTTP/1.1. If they are set, `--listen-client-urls` serves only gRPC.");

    public static readonly SettingKey AllowPlaintext = new(
        "allow-plaintext", "bool", "false",
        "Allow client and peer listeners without TLS on addresses that other machines can reach. Anyone on the "
        + "network path can then read the traffic.")
    {
        EtcdDefault = "true",
    };

    public static readonly SettingKey ListenPeerUrls = new(
        "listen-peer-urls", "addresses", "http://localhost:2380",
        "The addresses on which this member accepts connections from other members.");

    public static readonly SettingKey AdvertisePeerUrls = new(
        "initial-advertise-peer-urls", "addresses",
        "this member's entries in --initial-cluster if it listens there, or else the listen addresses",
        "The addresses at which other members reach this member. They must match its entries in "
        + "`--initial-cluster`.");

    public static readonly SettingKey InitialCluster = new(
        "initial-cluster", "members", "this member alone",
        "The names and peer addresses of all founding members, for example "
        + "`a=http://host1:2380,b=http://host2:2380,c=http://host3:2380`. List a member once for each of its "
        + "addresses.");

    public static readonly SettingKey InitialClusterToken = new(
        "initial-cluster-token", "text", "quorate-cluster",
        "A text that distinguishes clusters with the same peer addresses. It is part of the cluster and member "
        + "IDs.")
    {
        EtcdDefault = "etcd-cluster",
    };

    public static readonly SettingKey InitialClusterState = new(
        "initial-cluster-state", "state", "new",
        "Whether an empty data directory founds a cluster, or joins one to which this member was added.")
    {
        Choices = ["new", "existing"],
    };

    public static readonly SettingKey Join = new(
        "join", "addresses", "none",
        "The client addresses of a running cluster that this member joins if its data directory is empty. It joins "
        + "as a learner and becomes a voter when it has caught up.");

    public const int MaxStatefulSetReplicas = 100;

    public static readonly SettingKey StatefulSetReplicas = new(
        "stateful-set-replicas", "number", "0",
        "The number of members of a cluster that runs as a Kubernetes StatefulSet. A pod with an empty data directory "
        + "then joins the cluster or replaces its former member. It founds the cluster only if all pods are empty. "
        + "0 turns this off.")
    {
        Range = ("0", $"{MaxStatefulSetReplicas}"),
    };

    public static readonly SettingKey StatefulSetFormerReplicas = new(
        "stateful-set-former-replicas", "number", "0",
        "The number of pods before a shrink of the StatefulSet that has not finished. These pods may still be members, "
        + "so an empty pod founds no cluster without them. The Helm chart sets it.")
    {
        Range = ("0", $"{MaxStatefulSetReplicas}"),
    };

    // Below the range a garbage collection looks like a failed leader. Above it a failure goes unnoticed.
    public static readonly SettingKey HeartbeatInterval = new(
        "heartbeat-interval", "duration", "100ms",
        "The time between a leader's heartbeats. A bare number means milliseconds.")
    {
        Range = ("10ms", "10s"),
        BareUnit = TimeSpan.FromMilliseconds(1),
    };

    // The limits are etcd's.
    public static readonly SettingKey ElectionTimeout = new(
        "election-timeout", "duration", "1s",
        "How long a follower waits for the leader before it starts an election. It must be at least five heartbeat "
        + "intervals. A bare number means milliseconds.")
    {
        Range = ("50ms", "50s"),
        BareUnit = TimeSpan.FromMilliseconds(1),
    };

    public static readonly SettingKey Zone = new(
        "zone", "region/rack", "none",
        "The failure domain of this member, with any number of levels. Replicas are spread across zones.");

    public static readonly SettingKey Standby = new(
        "standby", "bool", "false",
        "With `--join`, join as a standby member, which holds only non-voting replicas. The setting has no "
        + "effect once a switch or a recovery has made the member a full member.");

    public static readonly SettingKey Labels = new(
        "labels", "labels", "none",
        "Comma-separated labels of this member, such as `fast,ssd`. A keyspace that is tied to a label is placed on "
        + "the members that have it.");

    public static readonly SettingKey MemberWeight = new(
        "member-weight", "number", "0",
        "The share of replicas that this member holds, relative to the other members. 0 means the size of its disk "
        + "in GiB.")
    {
        Range = ("0", "1099511627776"),
    };

    // With a shorter time, a restart would trigger rebuilds.
    public static readonly SettingKey ReplaceAfter = new(
        "replace-after", "duration", "10m",
        "How long a member may be unreachable before its replicas are rebuilt elsewhere. It applies to keyspaces "
        + "that have a replication factor. 0 disables rebuilding.")
    {
        Range = ("5s", "365d"),
        AllowsZero = true,
    };

    public static readonly SettingKey MoveBytesPerSecond = new(
        "move-bytes-per-second", "size", "32MiB",
        "The maximum rate per second at which this member sends replicas to their new members.")
    {
        Range = ("1MiB", "1TiB"),
    };

    public static readonly SettingKey BackupLocations = new(
        "backup-locations", "locations", "none",
        "The S3 locations, separated by commas, to which this member may write scheduled backups, for example "
        + "`s3://backups/quorate`. A schedule can name one of them or a folder below it.");

    public static readonly SettingKey BackupKeyFile = new(
        "backup-key-file", "path", "none",
        "A file with the keys for scheduled backups: 32 bytes in base64, one key on each line. The first key encrypts, "
        + "and all keys decrypt. The member reads the file when it starts.");

    public static readonly SettingKey BackupKeyCommand = new(
        "backup-key-command", "command", "none",
        "A program, with its arguments, that prints the same text as `--backup-key-file` holds. It runs without a "
        + "shell, for 30 s at most.");

    public static readonly SettingKey AllowUnencryptedSnapshots = new(
        "allow-unencrypted-snapshots", "bool", "false",
        "Let `etcdctl snapshot save` and `redis-cli --rdb` copy data that is encrypted at rest.");

    public static readonly SettingKey AllowReset = new(
        "allow-reset", "bool", "false",
        "Let `quorate reset` delete all data. Set it on all members of a test cluster.");

    public static readonly SettingKey BlockCacheBytes = new(
        "block-cache-bytes", "size", "a quarter of the available memory above 128MiB, between 16MiB and 1GiB",
        "The size of the cache for table blocks.")
    {
        Range = ("1MiB", "1TiB"),
    };

    public static readonly SettingKey KeyCacheBytes = new(
        "key-cache-bytes", "size", "a third of the available memory above 192MiB, between 4MiB and 1GiB",
        "The size of the key metadata cache (16 bytes per key). Writes to cached keys skip a disk read.")
    {
        Range = ("0", "1TiB"),
    };

    // The minimum has room for the largest reply that is built in one piece.
    public static readonly SettingKey RequestMemoryBytes = new(
        "request-memory-bytes", "size", "a quarter of the available memory, between 32MiB and 4GiB",
        "The memory for large requests, replies and unread messages of all clients together. When it is used up, "
        + "large etcd replies are refused, other clients wait, and slow subscribers are disconnected.")
    {
        Range = ("16MiB", "1TiB"),
    };

    // The maximum keeps a typo from exhausting the machine's memory.
    public static readonly SettingKey MemTableBytes = new(
        "mem-table-bytes", "size", "16MiB",
        "The size at which a memtable is flushed to a table on disk. The default is smaller below 384 MiB of memory.")
    {
        Range = ("64KiB", "1GiB"),
    };

    public static readonly SettingKey SnapshotCount = new(
        "snapshot-count", "number", "100000",
        "The number of log entries after which a memtable is flushed even if it is not full.")
    {
        Range = ("1", "2147483647"),
    };

    public static readonly SettingKey WalSegmentBytes = new(
        "wal-segment-bytes", "size", "64MiB",
        "The size of one segment of the write-ahead log (WAL). It must be a multiple of 4KiB. On a disk of less "
        + "than 4GiB, the default shrinks to 1/64 of the disk.")
    {
        Range = ("64KiB", "1GiB"),
    };

    public static readonly SettingKey MergeSyncTarget = new(
        "wal-fsync-target", "duration", "10ms",
        "The fsync latency of the WAL above which background table merges slow down in favor of requests. Below "
        + "it, they still spread their work over time. With 0, merges never slow down.")
    {
        Range = ("0", "1m"),
        FormerFlag = "merge-sync-target",
    };

    // Below the minimum, even lease renewals would miss their deadlines.
    public static readonly SettingKey SlowedWriteBytes = new(
        "write-throttle-bytes-per-second", "size", "16MiB",
        "The rate per second to which writes are throttled when flushes or table merges fall behind. The rate "
        + "drops further as the backlog grows.")
    {
        Range = ("64KiB", "1TiB"),
        FormerFlag = "slowed-write-bytes",
    };

    public static readonly SettingKey Loops = new(
        "loops", "number", "0",
        "The number of threads that replicate and apply writes. The first serves the cluster and the keyspace default, "
        + "and the others share all other shards. With 0, a member has one loop below four processors, and otherwise "
        + "one more for every two processors, up to nine in all.")
    {
        Range = ("0", "32"),
    };

    public static readonly SettingKey ScrubBytesPerSecond = new(
        "scrub-bytes-per-second", "size", "4MiB",
        "The rate per second at which tables are read and verified in the background. A table is verified again an "
        + "hour after its last check. 0 disables this, but a member still verifies a shard that it suspects.")
    {
        Range = ("0", "1TiB"),
    };

    public static readonly SettingKey CorruptCheckTime = new(
        "corrupt-check-time", "duration", "1d",
        "The interval at which members compare hashes of their state. 0 disables the periodic check.")
    {
        Range = ("1s", "365d"),
        AllowsZero = true,
    };

    public static readonly SettingKey InitialCorruptCheck = new(
        "initial-corrupt-check", "bool", "false", "Also compare the hashes after this member starts.");

    public static readonly SettingKey CompactHashCheck = new(
        "compact-hash-check", "bool", "false", "Also compare the hashes after compactions.");

    public static readonly SettingKey CompactHashCheckTime = new(
        "compact-hash-check-time", "duration", "1m", "The minimum time between two checks of `--compact-hash-check`.")
    {
        Range = ("1s", "365d"),
    };

    public static readonly SettingKey QuotaBackendBytes = new(
        "quota-backend-bytes", "size", "0",
        "The data size at which an etcd keyspace raises the NOSPACE alarm and refuses writes. 0 or a negative "
        + "number means no quota. For keyspaces of other kinds, use `quorate keyspace update --quota-bytes`.");

    public static readonly SettingKey AutoCompactionMode = new(
        "auto-compaction-mode", "mode", "periodic",
        "Whether automatic compaction keeps history by age or by number of revisions.")
    {
        Choices = ["periodic", "revision"],
    };

    public static readonly SettingKey AutoCompactionRetention = new(
        "auto-compaction-retention", "amount", "0",
        "The history that automatic compaction keeps. In `periodic` mode it is a duration, and a bare number means "
        + "hours. In `revision` mode it is a number of revisions. 0 disables automatic compaction.");

    // The maximum is the node's own limit for a command.
    public static readonly SettingKey MaxRequestBytes = new(
        "max-request-bytes", "size", "1536KiB", "The maximum size of a write request.")
    {
        Range = ("1KiB", "16MiB"),
    };

    public static readonly SettingKey MaxTxnOps = new(
        "max-txn-ops", "number", "128",
        "The maximum number of comparisons in a transaction, and of operations in each of its branches.")
    {
        Range = ("1", "10000"),
    };

    public static readonly SettingKey MaxConcurrentStreams = new(
        "max-concurrent-streams", "number", "1000",
        "The maximum number of concurrent requests on one client connection.")
    {
        Range = ("1", "4294967295"),
    };

    // A shorter interval would only flood idle watchers.
    public static readonly SettingKey WatchProgressInterval = new(
        "watch-progress-notify-interval", "duration", "10m",
        "The interval of progress notifications for idle watches that request them.")
    {
        Range = ("100ms", "1d"),
    };

    // Kestrel requires at least a second, here and for the timeout.
    public static readonly SettingKey KeepAliveInterval = new(
        "grpc-keepalive-interval", "duration", "1m",
        "How long a client connection may be idle before the server pings it. 0 disables pings.")
    {
        Range = ("1s", null),
        AllowsZero = true,
    };

    public static readonly SettingKey KeepAliveTimeout = new(
        "grpc-keepalive-timeout", "duration", "20s",
        "How long the server waits for the reply to a ping before it closes the connection.")
    {
        Range = ("1s", null),
    };

    public static readonly SettingKey Seed = new(
        "seed", "path", "none",
        "Apply this seed file before the member reports ready. The cluster applies each entry once, so a restart "
        + "overwrites nothing, and brings back nothing that was deleted.");

    public static readonly SettingKey InitialRootPasswordFile = new(
        "initial-root-password-file", "path", "none",
        "Serve no client until the cluster is locked. If it has never been locked, the member locks it, and without "
        + "authentication first creates the user `root` with the password in this file. `--join` logs in with it "
        + "unless `QUORATE_USER` is set.");

    public static readonly SettingKey AuthToken = new(
        "auth-token", "type", "simple",
        "The type of token that etcd clients receive when they log in: `simple`, or JSON Web Tokens with "
        + "`jwt,sign-method=METHOD,pub-key=PATH,priv-key=PATH,ttl=10m`.");

    public static readonly SettingKey AuthTokenTtl = new(
        "auth-token-ttl", "duration", "5m",
        "How long a simple token stays valid after its last use. A bare number means seconds.")
    {
        Range = ("1s", "365d"),
        BareUnit = TimeSpan.FromSeconds(1),
    };

    public static readonly SettingKey BcryptCost = new(
        "bcrypt-cost", "number", "10", "The cost of password hashes (PBKDF2). Each increment doubles the work.")
    {
        Range = ("4", "20"),
    };

    public static readonly SettingKey ProtectMemberList = new(
        "protect-member-list", "bool", "false",
        "When authentication is enabled, return the member list only to authenticated users. Some clients request "
        + "the list before they log in.");

    public static readonly SettingKey Cors = new(
        "cors", "origins", "all origins",
        "The origins from which browsers may call the JSON gateway (CORS). `*` allows all origins.");

    public static readonly SettingKey HostWhitelist = new(
        "host-whitelist", "names", "all names",
        "The host names that unencrypted HTTP requests may use for this server. `*` allows all names, `*.DOMAIN` "
        + "those below a domain, and `<local>` IP addresses and names without a dot.");

    public static readonly SettingKey CertFile = new(
        "cert-file", "path", "none",
        "The server certificate for client listeners with TLS, in PEM, followed by any intermediate certificates.");

    public static readonly SettingKey KeyFile = new(
        "key-file", "path", "none", "The unencrypted private key of `--cert-file`, in PEM.");

    public static readonly SettingKey TrustedCaFile = new(
        "trusted-ca-file", "path", "none",
        "The certificate authorities (CAs) for client certificates, in PEM. If it is set, every client must "
        + "present a certificate (mutual TLS).");

    public static readonly SettingKey ClientCertAuth = new(
        "client-cert-auth", "bool", "false",
        "Authenticate clients by certificates from `--trusted-ca-file`. The common name (CN) is the user name.");

    public static readonly SettingKey ClientCrlFile = new(
        "client-crl-file", "path", "none",
        "The certificate revocation list (CRL) for client certificates, in PEM or DER.");

    public static readonly SettingKey ClientCertAllowedHostname = new(
        "client-cert-allowed-hostname", "names", "all names",
        "Accept only client certificates that are valid for one of these host names.");

    public static readonly SettingKey AutoTls = new(
        "auto-tls", "bool", "false", "Generate a self-signed certificate for client listeners, in the data directory.");

    public static readonly SettingKey PeerCertFile = new(
        "peer-cert-file", "path", "none",
        "The certificate for incoming and outgoing connections between members, in PEM.");

    public static readonly SettingKey PeerKeyFile = new(
        "peer-key-file", "path", "none", "The private key of `--peer-cert-file`.");

    public static readonly SettingKey PeerClientCertFile = new(
        "peer-client-cert-file", "path", "the value of --peer-cert-file",
        "A separate certificate for outgoing connections to other members.");

    public static readonly SettingKey PeerClientKeyFile = new(
        "peer-client-key-file", "path", "none", "The private key of `--peer-client-cert-file`.");

    public static readonly SettingKey PeerTrustedCaFile = new(
        "peer-trusted-ca-file", "path", "none",
        "The certificate authorities (CAs) for the certificates of other members, in PEM.");

    public static readonly SettingKey PeerClientCertAuth = new(
        "peer-client-cert-auth", "bool", "false",
        "Require a certificate from `--peer-trusted-ca-file` on incoming peer connections.");

    public static readonly SettingKey PeerCrlFile = new(
        "peer-crl-file", "path", "none", "The certificate revocation list (CRL) for peer certificates, in PEM or DER.");

    public static readonly SettingKey PeerCertAllowedCn = new(
        "peer-cert-allowed-cn", "names", "all names",
        "Accept only peer certificates that have one of these common names.");

    public static readonly SettingKey PeerCertAllowedHostname = new(
        "peer-cert-allowed-hostname", "names", "all names",
        "Accept only peer certificates that are valid for one of these host names.");

    public static readonly SettingKey PeerAutoTls = new(
        "peer-auto-tls", "bool", "false",
        "Encrypt connections between members with self-signed certificates. Members do not verify these "
        + "certificates.");

    public static readonly SettingKey SelfSignedCertValidity = new(
        "self-signed-cert-validity", "years", "1",
        "The validity in years of the certificates of `--auto-tls` and `--peer-auto-tls`.")
    {
        Range = ("1", "100"),
    };

    public static readonly SettingKey TlsMinVersion = new(
        "tls-min-version", "version", "TLS1.2", "The minimum TLS version.")
    {
        Choices = ["TLS1.2", "TLS1.3"],
    };

    public static readonly SettingKey TlsMaxVersion = new(
        "tls-max-version", "version", "the newest version", "The maximum TLS version.")
    {
        Choices = ["TLS1.2", "TLS1.3"],
    };

    public static readonly SettingKey CipherSuites = new(
        "cipher-suites", "names", "ECDHE with AES-GCM or ChaCha20",
        "The cipher suites for TLS 1.2. The suites of TLS 1.3 are not configurable.");

    public static readonly SettingKey ListenAdminUrls = new(
        "listen-admin-urls", "addresses", "none",
        "The addresses of the web console, for example `localhost:2378`. Without an address the console is "
        + "disabled.");

    public static readonly SettingKey AdminActions = new(
        "admin-actions", "bool", "false",
        "Allow changes from the console, such as editing data, moving leaders, compacting and clearing alarms. "
        + "Without it the console is read-only.");

    public static readonly SettingKey ListenMetricsUrls = new(
        "listen-metrics-urls", "addresses", "none",
        "Additional addresses that serve only `/metrics` and the health checks, for example `localhost:2381`.");

    public static readonly SettingKey Metrics = new(
        "metrics", "level", "basic", "The level of detail of the metrics. `extensive` adds etcd's gRPC histograms.")
    {
        Choices = ["basic", "extensive"],
    };

    public static readonly SettingKey LogLevel = new(
        "log-level", "level", "info",
        "The minimum level of log messages, in any letter case. The .NET names `Trace`, `Information`, `Warning` "
        + "and `Critical` are also accepted.")
    {
        Choices = ["debug", "info", "warn", "error", "dpanic", "panic", "fatal"],
    };

    public static readonly SettingKey LogOutputs = new(
        "log-outputs", "targets", "default",
        "The destinations of the log: `stderr`, `stdout` or file paths. `default` means `stderr`.");

    public static readonly SettingKey LogFormat = new(
        "log-format", "format", "text",
        "The format of the log. `text` writes key=value pairs, and the other two are etcd's formats.")
    {
        Choices = ["text", "json", "console"],
        EtcdDefault = "json",
    };

    public static readonly SettingKey AuditLog = new(
        "audit-log", "target", "none",
        "The destination of the audit log: a file path, `stdout` or `stderr`. The log has one JSON line for each "
        + "login, refusal and administrative change.");

    public static readonly SettingKey AuditData = new(
        "audit-data", "names", "none",
        "The keyspaces whose reads and writes the audit log also records. `*` stands for all keyspaces.");

    public static readonly SettingKey EnableTraces = new(
        "enable-distributed-tracing", "bool", "false, unless OTEL_EXPORTER_OTLP_ENDPOINT is set",
        "Record OpenTelemetry traces of the requests that clients trace, and of a sample of the others.");

    public static readonly SettingKey TraceAddress = new(
        "distributed-tracing-address", "address", "localhost:4317",
        "The trace collector: `host:port` for OTLP/gRPC, or a URL such as `http://host:4318` for OTLP/HTTP. With "
        + "`none`, only the console shows traces.");

    public static readonly SettingKey TraceServiceName = new(
        "distributed-tracing-service-name", "name", "quorate", "The service name in traces.")
    {
        EtcdDefault = "etcd",
    };

    public static readonly SettingKey TraceInstanceId = new(
        "distributed-tracing-instance-id", "id", "the member's name", "The service instance ID in traces.");

    public static readonly SettingKey TraceSamplingRate = new(
        "distributed-tracing-sampling-rate", "number", "0",
        "The number of traced requests per million that clients do not trace.")
    {
        Range = ("0", "1000000"),
    };

    /// <summary>Comes only from OpenTelemetry's variable, because other users can read a process's flags.</summary>
    public static readonly SettingKey TraceHeaders = new("distributed-tracing-headers", "headers", "none", "");

    /// <summary>All settings, in the order of the help and the reference.</summary>
    public static readonly SettingGroup[] Groups =
    [
        new("Member", Name, DataDir, Seed, ConfirmIdentity, ForceNewCluster),
        new(
            "Client listeners",
            [
                ListenClientUrls, AdvertiseClientUrls,
                .. DoorTable.Kinds.All.Select(static kind => KindListens[kind.Name]), AwsListen, SchemaRegistryListen,
                KeyspaceListen, KeyspaceAdvertise,
                .. OfKinds.Select(static one => one.Key), ReadListen, ListenClientHttpUrls, AllowPlaintext,
            ]),
        new(
            "Cluster",
            ListenPeerUrls, AdvertisePeerUrls, InitialCluster, InitialClusterToken, InitialClusterState, Join,
            StatefulSetReplicas, StatefulSetFormerReplicas, HeartbeatInterval, ElectionTimeout),
        new("Replica placement", Zone, Standby, Labels, MemberWeight, ReplaceAfter, MoveBytesPerSecond),
        new("Backups", BackupLocations, BackupKeyFile, BackupKeyCommand, AllowUnencryptedSnapshots),
        new("Tests", AllowReset),
        new("Processors", Loops),
        new("Memory", BlockCacheBytes, KeyCacheBytes, RequestMemoryBytes, MemTableBytes),
        new("Storage", SnapshotCount, WalSegmentBytes, MergeSyncTarget, SlowedWriteBytes),
        new(
            "Corruption checks",
            ScrubBytesPerSecond, CorruptCheckTime, InitialCorruptCheck, CompactHashCheck, CompactHashCheckTime),
        new(
            "etcd API",
            QuotaBackendBytes, AutoCompactionMode, AutoCompactionRetention, MaxRequestBytes, MaxTxnOps,
            MaxConcurrentStreams, WatchProgressInterval, KeepAliveInterval, KeepAliveTimeout),
        new(
            "Authentication and browser access",
            InitialRootPasswordFile, AuthToken, AuthTokenTtl, BcryptCost, ProtectMemberList, Cors, HostWhitelist),
        new(
            "Client TLS",
            CertFile, KeyFile, TrustedCaFile, ClientCertAuth, ClientCrlFile, ClientCertAllowedHostname, AutoTls),
        new(
            "Peer TLS",
            PeerCertFile, PeerKeyFile, PeerClientCertFile, PeerClientKeyFile, PeerTrustedCaFile, PeerClientCertAuth,
            PeerCrlFile, PeerCertAllowedCn, PeerCertAllowedHostname, PeerAutoTls),
        new("TLS options", SelfSignedCertValidity, TlsMinVersion, TlsMaxVersion, CipherSuites),
        new("Encryption at rest", EncryptionKeyFile, EncryptionKeyCommand),
        new("Console and metrics", ListenAdminUrls, AdminActions, ListenMetricsUrls, Metrics),
        new("Logging", LogLevel, LogOutputs, LogFormat, AuditLog, AuditData),
        new("Tracing", EnableTraces, TraceAddress, TraceServiceName, TraceInstanceId, TraceSamplingRate),
    ];

    /// <summary>The settings of all groups.</summary>
    public static readonly SettingKey[] All = [.. Groups.SelectMany(static group => group.Keys)];

    /// <summary>Finds the setting whose current or former name matches. Returns null if there is none.</summary>
    public static SettingKey? Find(Func<SettingKey, bool> matches) =>
        Array.Find(All, key => key.Spellings.Any(matches));
}
