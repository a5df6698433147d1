namespace Quorate.Core;

// The features of the fifth release. Each constant is the feature level (the cluster's replicated protocol version)
// from which the described behaviour applies.
//
// The host is the replica that runs a state machine. A part is the work of a cross-shard transaction on one shard. A
// draft is a speculative execution of Redis commands outside the log, whose writes are committed afterwards. A standby
// member is a learner in a second region.
public static partial class FeatureLevel
{
    // The cluster.

    /// <summary>
    /// Each command carries the feature level of its proposer, and the levels in a log never decrease.
    /// </summary>
    public const int OrderedLevels = FifthRelease;

    /// <summary>The host proposes log entries that delete a state machine's expired rows.</summary>
    public const int Cleanups = FifthRelease;

    /// <summary>
    /// A log entry records how long the shard's clock was stopped by an outage, and message queues count that duration
    /// as elapsed time.
    /// </summary>
    public const int CountedOutages = FifthRelease;

    /// <summary>A leader tells its state machine which members it can reach.</summary>
    public const int ReachabilityNotices = FifthRelease;

    /// <summary>
    /// The storage engine moves large values to value files, and keeps a prefix of each value in its SST files.
    /// </summary>
    public const int SeparatedLargeValues = FifthRelease;

    /// <summary>
    /// An existing keyspace can be converted to a sharded keyspace, and its shard count can be increased.
    /// </summary>
    public const int KeyspaceGrowth = FifthRelease;

    /// <summary>The placement planner balances the leaders of all shards, and does not move pinned leaders.</summary>
    public const int LeaderBalancing = FifthRelease;

    /// <summary>A member reports how many bytes of obsolete data each of its replicas stores.</summary>
    public const int DeadByteReports = FifthRelease;

    /// <summary>The standby members distribute the shards among themselves.</summary>
    public const int DistributedStandby = FifthRelease;

    /// <summary>A member asks the other members whether a forced recovery has declared it lost.</summary>
    public const int DeclaredLostChecks = FifthRelease;

    /// <summary>A member can ask another member for the data of that member's durability (safety) report.</summary>
    public const int SafetyChecks = FifthRelease;

    /// <summary>Health checks and alarms cover the shards that only other members hold.</summary>
    public const int RemoteHealth = FifthRelease;

    /// <summary>The hash of a keyspace covers all its shards, not only the first shard.</summary>
    public const int KeyspaceHashes = FifthRelease;

    /// <summary>
    /// A port that serves several AWS services forwards a request to a member that has a replica of the target
    /// keyspace.
    /// </summary>
    public const int SharedPorts = FifthRelease;

    /// <summary>
    /// Flow control of client input also applies to a connection that is forwarded to another member.
    /// </summary>
    public const int InputWindows = FifthRelease;

    /// <summary>A seed file can be applied, and the cluster records which of its steps are done.</summary>
    public const int SeedFiles = FifthRelease;

    /// <summary>A test cluster can be reset.</summary>
    public const int Resets = FifthRelease;

    /// <summary>Every member can compare the rows of a backup with the rows of its own replicas.</summary>
    public const int ComparedBackups = FifthRelease;

    /// <summary>A backup schedule can keep hourly and daily backups.</summary>
    public const int BackupPeriods = FifthRelease;

    /// <summary>A backup schedule records whether it may write plaintext backups of encrypted data.</summary>
    public const int PlaintextSchedules = FifthRelease;

    /// <summary>A user of the cluster can have access keys, which are copied to the keyspaces.</summary>
    public const int ClusterAccessKeys = FifthRelease;

    /// <summary>Credentials can expire, and a user's old password can remain valid after a password change.</summary>
    public const int CredentialRotation = FifthRelease;

    /// <summary>A grant can include the privilege <c>add</c>.</summary>
    public const int AddPrivilege = FifthRelease;

    // Transactions.

    /// <summary>
    /// A transaction planner can query any shard of its keyspace, and can complete a part after the commit.
    /// </summary>
    public const int ShardPlanners = FifthRelease;

    /// <summary>
    /// Every member can identify the user who submitted a transaction part, and that user owns the transaction's id.
    /// </summary>
    public const int PartOwners = FifthRelease;

    /// <summary>
    /// A request to plan a transaction carries its trace context, and indicates whether it is relayed.
    /// </summary>
    public const int TracedPlans = FifthRelease;

    /// <summary>
    /// A barrier that waits for a shard's locks to be released can be renewed, and renewing a key reservation does not
    /// reset the reservation's age.
    /// </summary>
    public const int RenewedDrains = FifthRelease;

    /// <summary>Members report their transaction rates and their contended keys.</summary>
    public const int TransactionReports = FifthRelease;

    /// <summary>Members serve <c>/v1/messages</c>.</summary>
    public const int MessageApi = FifthRelease;

    // Queues.

    /// <summary>Queue keyspaces have SNS topics.</summary>
    public const int SnsTopics = FifthRelease;

    /// <summary>An administrator can define queue policies, each of which applies to all matching queues.</summary>
    public const int QueuePolicies = FifthRelease;

    /// <summary>A new queue follows the rules of its type, such as those of a quorum queue.</summary>
    public const int TypedQueues = FifthRelease;

    /// <summary>The management API can close connections and reject messages.</summary>
    public const int QueueOperatorCalls = FifthRelease;

    /// <summary>Queues count their rates, and record the times of messages and connections.</summary>
    public const int QueueStatistics = FifthRelease;

    /// <summary>
    /// The lease that a member holds on its AMQP connections specifies its own duration, and can be suspended.
    /// </summary>
    public const int SuspendedLeases = FifthRelease;

    /// <summary>
    /// Queues distinguish a connection that ends because its member stops from a connection that its client closes.
    /// </summary>
    public const int Interruptions = FifthRelease;

    /// <summary>An AMQP connection can migrate to another member when its keyspace moves there.</summary>
    public const int ConnectionMoves = FifthRelease;

    /// <summary>
    /// Each step of the queue state machine has work limits, and always makes progress within those limits.
    /// </summary>
    public const int QueueBudgets = FifthRelease;

    /// <summary>Each message queue, exchange and connection has its own timer queue.</summary>
    public const int TimerLines = FifthRelease;

    /// <summary>
    /// A queue finishes its overdue work, such as requeuing and purging messages, before it executes later commands.
    /// </summary>
    public const int QueueCatchUp = FifthRelease;

    /// <summary>
    /// Dead-lettered messages that cannot be forwarded immediately wait in the order in which they were dead-lettered.
    /// </summary>
    public const int OrderedDeadLetters = FifthRelease;

    /// <summary>
    /// A channel's delivery window is enlarged if the channel consumes from a queue that is too small to buffer a burst
    /// of messages.
    /// </summary>
    public const int ChannelBursts = FifthRelease;

    /// <summary>An exchange counts its delayed messages.</summary>
    public const int ExchangeDelays = FifthRelease;

    /// <summary>
    /// A keyspace that has reached its quota still accepts the declarations and redrives that consumers need to drain
    /// its queues.
    /// </summary>
    public const int QueueDraining = FifthRelease;

    /// <summary>
    /// A grant for one virtual host does not cover another virtual host whose name has the same prefix.
    /// </summary>
    public const int VirtualHostGrants = FifthRelease;

    /// <summary>Permissions also apply when a message is moved indirectly, by a route, a header or a timer.</summary>
    public const int IndirectRights = FifthRelease;

    /// <summary>
    /// A message that a transaction publishes can have a message group, a deduplication id and a delay.
    /// </summary>
    public const int TransactionPublishOptions = FifthRelease;

    /// <summary>Unbinding, conditional deletes, header matching and the trace exchange behave as in RabbitMQ.</summary>
    public const int RabbitMqDetails = FifthRelease;

    /// <summary>
    /// Redrive policies keep their ARNs. Receipt handles that are used late, and a reduction of the retention period,
    /// behave as in SQS.
    /// </summary>
    public const int SqsDetails = FifthRelease;

    // DynamoDB.

    /// <summary>A keyspace that exceeds its quota deletes its disabled streams before their retention ends.</summary>
    public const int StreamQuotas = FifthRelease;

    /// <summary>The id of a stream's shard contains a date.</summary>
    public const int DatedStreams = FifthRelease;

    /// <summary>
    /// If several sites expire the same item, the table's stream contains only one record of the expiry.
    /// </summary>
    public const int DeduplicatedExpiries = FifthRelease;

    /// <summary>A transaction can have a condition on a whole item.</summary>
    public const int ItemConditions = FifthRelease;

    // Kafka.

    /// <summary>A Kafka keyspace has a schema registry.</summary>
    public const int SchemaRegistry = FifthRelease;

    /// <summary>A topic records the hash function with which its producers assign keys to partitions.</summary>
    public const int KeyHashes = FifthRelease;

    /// <summary>A committed offset records who committed it.</summary>
    public const int OffsetWriters = FifthRelease;

    /// <summary>A committed offset that a transaction relies on does not expire.</summary>
    public const int RetainedOffsets = FifthRelease;

    /// <summary>A non-transactional offset commit supersedes the offsets that a transaction staged earlier.</summary>
    public const int SupersededOffsets = FifthRelease;

    /// <summary>A transaction can count an attempt to process a consumer group's next record.</summary>
    public const int RecordAttempts = FifthRelease;

    /// <summary>Records that a transaction holds are reported, and are not deleted.</summary>
    public const int HeldRecords = FifthRelease;

    /// <summary>A partition accepts a limited number of tombstones even after the quota is reached.</summary>
    public const int QuotaTombstones = FifthRelease;

    /// <summary>A producer can continue after some of its batches were lost in a restore or a recovery.</summary>
    public const int SequenceGaps = FifthRelease;

    // Redis.

    /// <summary>
    /// All Pub/Sub messages of a sharded keyspace pass through its first shard, which gives them a total order.
    /// </summary>
    public const int OrderedPubSub = FifthRelease;

    /// <summary>Commands that list or count keys omit the keys that the user may not read.</summary>
    public const int HiddenKeys = FifthRelease;

    /// <summary>In a transaction, the scripts of a read-only user have a lower limit on execution steps.</summary>
    public const int ReaderScripts = FifthRelease;

    /// <summary>Scripts can run after the quota is reached, but are rolled back if they add data.</summary>
    public const int QuotaScripts = FifthRelease;

    /// <summary>The state machine rejects the pop commands of a client that has disconnected.</summary>
    public const int AbandonedPops = FifthRelease;

    /// <summary>A batch can limit the size of its replies.</summary>
    public const int ReplyLimits = FifthRelease;

    /// <summary>A batch can contain transactions that watch no key.</summary>
    public const int BatchedMulti = FifthRelease;

    /// <summary>A cross-slot command can reserve its keys exclusively.</summary>
    public const int ExclusiveReservations = FifthRelease;

    /// <summary>A cross-slot flush can delete all rows of a shard in one operation.</summary>
    public const int ShardFlushes = FifthRelease;

    /// <summary>A large value is copied between slots in chunks.</summary>
    public const int StagedCopies = FifthRelease;

    /// <summary>The setting <c>maxclients</c> can exceed its default.</summary>
    public const int ManyClients = FifthRelease;

    // S3.

    /// <summary>A notification rule can have one of the keyspace's own users as its author.</summary>
    public const int EventAuthors = FifthRelease;

    /// <summary>
    /// A recovery counts lost S3 object chunks, and reconciles each volume (a shard that stores chunks) with the most
    /// up-to-date object index.
    /// </summary>
    public const int VolumeRecovery = FifthRelease;

    /// <summary>A standby member keeps its object index and its object chunks consistent with each other.</summary>
    public const int StandbyChunks = FifthRelease;

    /// <summary>A member reports whether commands were dropped from its Redis MONITOR stream.</summary>
    public const int RedisMonitorGaps = FifthRelease;

    /// <summary>
    /// A request for a Redis shard's statistics specifies the last slot that the shard is expected to own.
    /// </summary>
    public const int RedisCountsWithSlots = FifthRelease;

    /// <summary>A forwarded Redis script carries its client's address for the audit log.</summary>
    public const int RedisScriptAddresses = FifthRelease;

    /// <summary>A member can forward cross-slot Redis commands to the leader of the first shard.</summary>
    public const int RedisForwardedDrafts = FifthRelease;

    /// <summary>The scripts of a read-only Redis user run as drafts, outside the log.</summary>
    public const int RedisReaderDrafts = FifthRelease;

    /// <summary>
    /// EXEC on a Redis Cluster port can run as a draft, either for a read-only user or after the keyspace was converted
    /// to a sharded keyspace. So can a command across slots, such as MSET.
    /// </summary>
    public const int RedisClusterPortDrafts = FifthRelease;

    /// <summary>
    /// A Redis PUBLISH in an HTTP transaction runs on the shard that handles the keyspace's other Pub/Sub messages.
    /// </summary>
    public const int RedisPublishInParts = FifthRelease;
}
