using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>
/// Versions the replicated behaviour, like etcd's cluster version. Each log entry records the level that all members
/// supported when the entry was created. Every replica applies the entry by the rules of that level, unless a command
/// itself shows that all members support a higher one. Members of two releases can therefore run in one cluster, and a
/// new feature is enabled only when all members support it.
/// </summary>
public static partial class FeatureLevel
{
    /// <summary>The level of the first release. Members of that release do not report a level.</summary>
    public const int First = 0;

    /// <summary>The cost of applying one command is limited.</summary>
    public const int ApplyLimits = 1;

    /// <summary>
    /// The host (the replica that runs a state machine) runs consistency checks for every type of state machine. Below
    /// this level, the checks are commands of the state machine itself.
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

    /// <summary>
    /// The placement map assigns replicas and their ids, so a node can lose its replica of a shard and later receive a
    /// new replica of the same shard.
    /// </summary>
    public const int Placements = 7;

    /// <summary>A keyspace can be sharded.</summary>
    public const int ShardedKeyspaces = 8;

    /// <summary>
    /// A shard can have fewer replicas than there are members, and the cluster moves replicas between members.
    /// </summary>
    public const int Copies = 9;

    /// <summary>The limit on keyspaces is 10,000 instead of 1,000.</summary>
    public const int ManyKeyspaces = 10;

    /// <summary>A shard of a sharded keyspace can be split.</summary>
    public const int Splits = 10;

    /// <summary>A member can ask another member whether a client is an administrator of a keyspace.</summary>
    public const int AdministratorChecks = 11;

    /// <summary>Redis commands and scripts reply, and format numbers, as Redis 8 does.</summary>
    public const int Redis8Replies = 11;

    /// <summary>
    /// Redis transactions and scripts are rolled back if they exceed any limit, and WATCH covers keys that do not
    /// exist.
    /// </summary>
    public const int AtomicRedis = 11;

    /// <summary>Large Redis strings are stored in chunks, and may grow to 512 MiB.</summary>
    public const int ChunkedStrings = 12;

    /// <summary>The size limit of a command, such as a Redis transaction, is 32 MiB instead of 16 MiB.</summary>
    public const int LargeCommands = 12;

    /// <summary>
    /// The members that serve a Redis keyspace register their subscriptions in the keyspace's log, and query each other
    /// for their connected clients.
    /// </summary>
    public const int ClusterWideRedisClients = 11;

    /// <summary>
    /// The cluster records the deletion of a keyspace that servers would otherwise create automatically.
    /// </summary>
    public const int DeletedKeyspaces = 11;

    /// <summary>
    /// The host enforces the quota of a keyspace, and members can report quota rejections to each other.
    /// </summary>
    public const int HostQuotas = 12;

    /// <summary>
    /// Produced Kafka batches carry a summary of their records. Group and transaction commands require the same
    /// permissions as in Kafka, deletions respect pending offsets, and a static group member that rejoins can change
    /// its group's protocol.
    /// </summary>
    public const int KafkaValidation = 11;

    /// <summary>A member forwards commands with ordering information, and the leader preserves their order.</summary>
    public const int OrderedForwarding = 11;

    /// <summary>The cost of applying a Redis command is bounded, and long commands run in steps.</summary>
    public const int BoundedRedis = 12;

    /// <summary>A keyspace can be restored into a running cluster.</summary>
    public const int LiveRestore = 13;

    /// <summary>The cluster takes backups on a schedule.</summary>
    public const int BackupSchedule = 13;

    /// <summary>
    /// Users can have permissions in every keyspace, and the cluster can be locked, which rejects anonymous clients.
    /// </summary>
    public const int ClusterUsers = 13;

    /// <summary>
    /// Keyspaces may be of the kind s3, and may have volumes (shards that store large values as files).
    /// </summary>
    public const int ObjectKeyspaces = 14;

    /// <summary>
    /// A transaction can span shards and keyspaces, and a barrier can block new transactions on a shard.
    /// </summary>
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

    /// <summary>Kafka keyspaces support the requests of Kafka 4, such as its consumer group protocol.</summary>
    public const int Kafka4 = 17;

    /// <summary>
    /// User-visible timestamps are derived from a quorum's clocks, and absolute expiry times follow that time.
    /// </summary>
    public const int AgreedTime = 18;

    /// <summary>
    /// A restore or a recovery starts a new epoch, so that identifiers are not reused with another meaning.
    /// </summary>
    public const int HistoryEpochs = 18;

    /// <summary>
    /// A write to a keyspace with sites never undoes an earlier write that a quorum of the sites has acknowledged.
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

    /// <summary>DynamoDB tables store the settings that they accept, and retain their disabled streams.</summary>
    public const int TableSettings = 19;

    /// <summary>Redis scripts may call every command that Redis 8 allows in scripts.</summary>
    public const int ScriptCommands = 19;

    /// <summary>Polling, expiry and background tasks read and write only the rows that they change.</summary>
    public const int ProportionalWork = 19;

    /// <summary>A transaction can append to any partitions of a sharded Kafka keyspace.</summary>
    public const int TransactionPartitions = 19;

    /// <summary>Keyspaces may be of the kind amqp, which holds message queues.</summary>
    public const int QueueKeyspaces = 20;

    /// <summary>A bucket can report its changes to a queue or a Kafka topic.</summary>
    public const int BucketNotifications = 20;

    /// <summary>The Redis settings <c>maxclients</c> and <c>timeout</c> take effect.</summary>
    public const int RedisClientLimits = 20;

    /// <summary>A keyspace can have limits on connections, requests and bytes, and a scheduling weight.</summary>
    public const int KeyspaceLimits = 20;

    /// <summary>Members can have labels, and a keyspace can be restricted to the members with a given label.</summary>
    public const int Labels = 20;

    /// <summary>
    /// Cross-slot Redis commands are replicated as their effects, and can reserve keys or lock whole shards.
    /// </summary>
    public const int CrossSlotEffects = 21;

    /// <summary>A sharded keyspace can split its shards automatically.</summary>
    public const int AutomaticSplits = 21;

    /// <summary>A grant can match an exact name, and can permit reading, writing and managing separately.</summary>
    public const int NarrowGrants = 22;

    /// <summary>A backup schedule can be limited to the members that have a backup key.</summary>
    public const int EncryptedSchedules = 23;

    /// <summary>A learner can be a standby member, which holds only non-voting replicas.</summary>
    public const int StandbyMembers = 24;

    /// <summary>
    /// Once all members encrypt their data at rest, the cluster requires encryption of new members too, and supports
    /// server-side encryption (SSE) requests.
    /// </summary>
    public const int RequiredEncryption = 25;

    /// <summary>The level of all features of the fifth release, which FeatureLevel.Fifth.cs lists.</summary>
    public const int FifthRelease = 26;

    /// <summary>The level of all features of the sixth release, which FeatureLevel.Sixth.cs lists.</summary>
    public const int SixthRelease = 27;

    /// <summary>The level of this build.</summary>
    public const int Newest = SixthRelease;

    /// <summary>
    /// The level of each published release, oldest first. No cluster runs at a level between two of these levels. All
    /// features of the next release share one level, which is the last published level plus one.
    /// </summary>
    public static ImmutableArray<int> Released { get; } = [First, 10, 17, 25, 26];

    /// <summary>
    /// Returns the lowest level that an entry may have if the previous entry, or a proposer of one of the entry's
    /// commands, has the given level. Releases before the fifth do not keep levels in order, so their levels impose no
    /// lower bound.
    /// </summary>
    public static int FloorOf(int level) => level >= OrderedLevels ? level : First;
}
