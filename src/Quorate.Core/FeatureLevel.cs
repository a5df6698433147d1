using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>
/// Versions the replicated behaviour, like etcd's cluster version. Each entry records the level that all members
/// supported when it was created, and every replica always applies it by the rules of that level. Members of two
/// releases can therefore run in one cluster, and a new feature starts only when all members support it.
/// </summary>
public static partial class FeatureLevel
{
    /// <summary>The first release, which reports no level.</summary>
    public const int First = 0;

    /// <summary>The cost of applying one command is limited.</summary>
    public const int ApplyLimits = 1;

    /// <summary>
    /// The host (the replica that runs a state machine) runs consistency checks for every type of state machine. Below
    /// this level, the machine's own commands run them.
    /// </summary>
    public const int HostChecks = 2;

    /// <summary>Keyspaces may be of the kind redis.</summary>
    public const int RedisKeyspaces = 3;

    /// <summary>Keyspaces may be of the kind kafka.</summary>
    public const int KafkaKeyspaces = 4;

    /// <summary>A keyspace's changes can be published as a Kafka topic (change data capture).</summary>
    public const int ChangeTopics = 5;

    /// <summary>A dedicated Raft group stores the members and keyspaces.</summary>
    public const int ClusterGroup = 6;

    /// <summary>The placement map assigns replicas and their ids, so a replica can leave a node and return.</summary>
    public const int Placements = 7;

    /// <summary>A keyspace can be sharded.</summary>
    public const int ShardedKeyspaces = 8;

    /// <summary>A shard can have fewer replicas than there are members, and the cluster moves them.</summary>
    public const int Copies = 9;

    /// <summary>The limit on keyspaces is 10,000 instead of 1,000.</summary>
    public const int ManyKeyspaces = 10;

    /// <summary>A shard of a sharded keyspace can be split.</summary>
    public const int Splits = 10;

    /// <summary>A member can ask another one whether a client administers a keyspace.</summary>
    public const int AdministratorChecks = 11;

    /// <summary>Redis commands and scripts reply, and format numbers, as Redis 8 does.</summary>
    public const int Redis8Replies = 11;

    /// <summary>Redis transactions and scripts are undone at every limit, and WATCH covers absent keys.</summary>
    public const int AtomicRedis = 11;

    /// <summary>Large Redis strings are stored in chunks, and may grow to 512 MiB.</summary>
    public const int ChunkedStrings = 12;

    /// <summary>Every member can propose a command of 32 MiB instead of 16 MiB, such as a Redis transaction.</summary>
    public const int LargeCommands = 12;

    /// <summary>
    /// The members of a Redis keyspace register their subscriptions in its log and ask each other about their clients.
    /// </summary>
    public const int OneRedis = 11;

    /// <summary>The deletion of a keyspace that servers create by themselves is recorded.</summary>
    public const int DeletedKeyspaces = 11;

    /// <summary>The host enforces the quota of a keyspace, and members report that refusal to each other.</summary>
    public const int HostQuotas = 12;

    /// <summary>
    /// Produced batches carry a summary of their records. Group and transaction commands need the rights that Kafka
    /// asks for, deletions respect pending offsets, and a returning static member can change its group's protocol.
    /// </summary>
    public const int KafkaValidation = 11;

    /// <summary>A member forwards commands together with their order, which the leader keeps.</summary>
    public const int OrderedForwarding = 11;

    /// <summary>The cost of applying a Redis command is bounded, and long commands run in steps.</summary>
    public const int BoundedRedis = 12;

    /// <summary>A keyspace can be restored into a running cluster.</summary>
    public const int LiveRestore = 13;

    /// <summary>The cluster takes backups on a schedule.</summary>
    public const int BackupSchedule = 13;

    /// <summary>Users can have rights in every keyspace, and the cluster can be locked.</summary>
    public const int ClusterUsers = 13;

    /// <summary>
    /// Keyspaces may be of the kind s3, and may have volumes (shards that store large values as files).
    /// </summary>
    public const int ObjectKeyspaces = 14;

    /// <summary>A transaction can span shards and keyspaces, and a barrier can block new ones on a shard.</summary>
    public const int Transactions = 15;

    /// <summary>A Kafka keyspace can distribute its partitions over several shards.</summary>
    public const int ShardedKafka = 15;

    /// <summary>Keyspaces may be of the kind dynamodb.</summary>
    public const int TableKeyspaces = 16;

    /// <summary>
    /// A keyspace may have sites: shards that each store all its data and accept writes independently.
    /// </summary>
    public const int AvailableKeyspaces = 16;

    /// <summary>Redis keyspaces have the commands of Redis 7.4 and 8, JSON documents and Bloom filters.</summary>
    public const int Redis8Commands = 17;

    /// <summary>Kafka keyspaces have what the requests of Kafka 4 need, such as its consumer group protocol.</summary>
    public const int Kafka4 = 17;

    /// <summary>
    /// Times that users see come from the clocks of a quorum, and absolute expiry times follow that wall-clock time.
    /// </summary>
    public const int AgreedTime = 18;

    /// <summary>
    /// A restore or a recovery starts a new epoch, so that identifiers are not reused with another meaning.
    /// </summary>
    public const int HistoryEpochs = 18;

    /// <summary>
    /// A write to a keyspace with sites never undoes one that a quorum of its sites has acknowledged.
    /// </summary>
    public const int SiteQuorums = 18;

    /// <summary>
    /// A transaction's id is stored in a location that does not depend on the state of its keyspaces.
    /// </summary>
    public const int StableTransactionIds = 18;

    /// <summary>
    /// Backups, including scheduled ones, are point-in-time and contain all acknowledged transactions.
    /// </summary>
    public const int ConsistentBackups = 18;

    /// <summary>Buckets and objects have the settings that common tools send, and a bucket can be public.</summary>
    public const int BucketSettings = 19;

    /// <summary>Tables keep the settings that they accept, and their disabled streams.</summary>
    public const int TableSettings = 19;

    /// <summary>Redis scripts may call the commands that Redis 8 allows them.</summary>
    public const int ScriptCommands = 19;

    /// <summary>Polls, expiry and background work write and read only what they change.</summary>
    public const int ProportionalWork = 19;

    /// <summary>A transaction can append to any partitions of a sharded Kafka keyspace.</summary>
    public const int TransactionPartitions = 19;

    /// <summary>Keyspaces may be of the kind amqp, which holds message queues.</summary>
    public const int QueueKeyspaces = 20;

    /// <summary>A bucket can report its changes to a queue or a Kafka topic.</summary>
    public const int BucketNotifications = 20;

    /// <summary>The Redis settings <c>maxclients</c> and <c>timeout</c> take effect.</summary>
    public const int RedisClientLimits = 20;

    /// <summary>A keyspace can have limits of connections, requests and bytes, and a weight.</summary>
    public const int KeyspaceLimits = 20;

    /// <summary>Members can have labels, and a keyspace can be tied to a label.</summary>
    public const int Labels = 20;

    /// <summary>Redis commands across slots commit their effects, and can reserve keys or lock whole shards.</summary>
    public const int CrossSlotEffects = 21;

    /// <summary>A sharded keyspace can split its shards by itself.</summary>
    public const int AutomaticSplits = 21;

    /// <summary>A grant can have an exact name, and can separate reading, writing and managing.</summary>
    public const int NarrowGrants = 22;

    /// <summary>A backup schedule can be limited to the members that have a backup key.</summary>
    public const int EncryptedSchedules = 23;

    /// <summary>A learner can be a standby member, which holds only non-voting replicas.</summary>
    public const int StandbyMembers = 24;

    /// <summary>A cluster whose members all encrypt at rest requires that of new ones, and serves SSE.</summary>
    public const int RequiredEncryption = 25;

    /// <summary>All rules of the fifth release share this level. FeatureLevel.Fifth.cs names them.</summary>
    public const int FifthRelease = 26;

    /// <summary>All rules of the sixth release share this level. FeatureLevel.Sixth.cs names them.</summary>
    public const int SixthRelease = 27;

    /// <summary>The level of this build.</summary>
    public const int Newest = SixthRelease;

    /// <summary>
    /// The level of each release, oldest first. No cluster runs at a level between them. All rules of the next release
    /// share the level after the last one.
    /// </summary>
    public static ImmutableArray<int> Released { get; } = [First, 10, 17, 25, 26];

    /// <summary>
    /// The lowest level that an entry may have if its predecessor or one of its proposers has this level. Releases
    /// before the fifth keep no such order, so their levels impose none.
    /// </summary>
    public static int FloorOf(int level) => level >= OrderedLevels ? level : First;
}
