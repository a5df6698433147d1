namespace Quorate.Core;

// The features of the fifth release. Each constant is the feature level (the cluster's replicated protocol version)
// from which the described behaviour applies. The host is the replica that runs a state machine. A part is the work of
// a cross-shard transaction on one shard. A draft is a run of Redis commands outside the log, whose writes are
// committed afterwards. A standby member is a learner in a second region.
public static partial class FeatureLevel
{
    // The cluster.

    /// <summary>Commands carry their proposer's level, and the levels in a log never fall.</summary>
    public const int OrderedLevels = FifthRelease;

    /// <summary>The host proposes log entries that delete a state machine's expired rows.</summary>
    public const int Cleanups = FifthRelease;

    /// <summary>
    /// An entry records how long the shard's clock was stopped by an outage, and queues count that time.
    /// </summary>
    public const int CountedOutages = FifthRelease;

    /// <summary>A leader tells its state machine which members it can reach.</summary>
    public const int ReachNotices = FifthRelease;

    /// <summary>The storage engine moves large values to value files, and keeps a prefix in its SST files.</summary>
    public const int SeparatedLargeValues = FifthRelease;

    /// <summary>An existing keyspace can be converted to a sharded one, and can get more shards.</summary>
    public const int KeyspaceGrowth = FifthRelease;

    /// <summary>The planner balances the leaders of all shards, and respects pinned ones.</summary>
    public const int LeaderBalancing = FifthRelease;

    /// <summary>A member reports the dead bytes of each of its replicas.</summary>
    public const int DeadByteReports = FifthRelease;

    /// <summary>The standby members distribute the shards among themselves.</summary>
    public const int DistributedStandby = FifthRelease;

    /// <summary>A member asks the others whether a forced recovery has declared it lost.</summary>
    public const int GivenUpChecks = FifthRelease;

    /// <summary>A member can ask another one for the data of its durability (safety) report.</summary>
    public const int SafetyChecks = FifthRelease;

    /// <summary>Health checks and alarms cover the shards that only other members hold.</summary>
    public const int RemoteHealth = FifthRelease;

    /// <summary>The hash of a keyspace covers its other shards, and not only the first.</summary>
    public const int KeyspaceHashes = FifthRelease;

    /// <summary>A port that serves several AWS services forwards requests to a member with a replica.</summary>
    public const int SharedPorts = FifthRelease;

    /// <summary>A forwarded connection is subject to the member's flow control of client input.</summary>
    public const int InputWindows = FifthRelease;

    /// <summary>A seed file can be applied, and the cluster records which of its steps are done.</summary>
    public const int SeedFiles = FifthRelease;

    /// <summary>A cluster for tests can be reset.</summary>
    public const int Resets = FifthRelease;

    /// <summary>All members can compare the rows of a backup with their own.</summary>
    public const int ComparedBackups = FifthRelease;

    /// <summary>A backup schedule can keep hourly and daily backups.</summary>
    public const int BackupPeriods = FifthRelease;

    /// <summary>A schedule records that it may write plaintext backups of encrypted data.</summary>
    public const int PlaintextSchedules = FifthRelease;

    /// <summary>A user of the cluster can have access keys, which are copied to the keyspaces.</summary>
    public const int ClusterAccessKeys = FifthRelease;

    /// <summary>Credentials can expire, and a user's old password can outlast a change.</summary>
    public const int CredentialRotation = FifthRelease;

    /// <summary>A grant can have the right <c>add</c>.</summary>
    public const int AddPrivilege = FifthRelease;

    // Transactions.

    /// <summary>
    /// A transaction planner can query any shard of its keyspace, and can complete a part after the commit.
    /// </summary>
    public const int ShardPlanners = FifthRelease;

    /// <summary>The user of a part is known on every member, and owns the transaction's id.</summary>
    public const int PartOwners = FifthRelease;

    /// <summary>A request for a plan carries its trace, and says whether it is relayed.</summary>
    public const int TracedPlans = FifthRelease;

    /// <summary>
    /// A barrier that drains a shard's locks can be renewed, and a renewed key reservation keeps its age.
    /// </summary>
    public const int RenewedDrains = FifthRelease;

    /// <summary>Members report their transaction rates and their contended keys.</summary>
    public const int TransactionReports = FifthRelease;

    /// <summary>Members serve <c>/v1/messages</c>.</summary>
    public const int MessageApi = FifthRelease;

    // Queues.

    /// <summary>Queue keyspaces have SNS topics.</summary>
    public const int SnsTopics = FifthRelease;

    /// <summary>An administrator can set policies, which apply to the queues that match them.</summary>
    public const int QueuePolicies = FifthRelease;

    /// <summary>A new queue follows the rules of its type, such as those of a quorum queue.</summary>
    public const int TypedQueues = FifthRelease;

    /// <summary>The management API can close connections and reject messages.</summary>
    public const int QueueOperatorCalls = FifthRelease;

    /// <summary>Queues count their rates, and record the times of messages and connections.</summary>
    public const int QueueStatistics = FifthRelease;

    /// <summary>A member's lease on its AMQP connections has a length of its own, and can be suspended.</summary>
    public const int SuspendedLeases = FifthRelease;

    /// <summary>Queues distinguish a connection that ends with its member from one that its client closes.</summary>
    public const int Interruptions = FifthRelease;

    /// <summary>An AMQP connection can follow its keyspace to another member.</summary>
    public const int ConnectionMoves = FifthRelease;

    /// <summary>Each step of the queue machine has budgets, and makes progress within them.</summary>
    public const int QueueBudgets = FifthRelease;

    /// <summary>Each queue, exchange and connection has its own queue of timers.</summary>
    public const int TimerLines = FifthRelease;

    /// <summary>A queue finishes its overdue work, such as returns and purges, before later commands.</summary>
    public const int QueueCatchUp = FifthRelease;

    /// <summary>
    /// Dead letters that cannot be forwarded at once wait in the order in which they were dead-lettered.
    /// </summary>
    public const int DeadLetterLines = FifthRelease;

    /// <summary>A channel's window grows for a queue that cannot hold a burst.</summary>
    public const int ChannelBursts = FifthRelease;

    /// <summary>An exchange counts its delayed messages.</summary>
    public const int ExchangeDelays = FifthRelease;

    /// <summary>A full keyspace admits the declarations and redrives that workers need to drain it.</summary>
    public const int QueueDraining = FifthRelease;

    /// <summary>A grant in one virtual host does not cover another whose name has the same prefix.</summary>
    public const int HostGrants = FifthRelease;

    /// <summary>Permissions also limit what routes, headers and timers do with a message.</summary>
    public const int IndirectRights = FifthRelease;

    /// <summary>A publish in a transaction can have a group, a deduplication id and a delay.</summary>
    public const int PublishTerms = FifthRelease;

    /// <summary>Unbinding, conditional deletes, header matching and the trace exchange follow RabbitMQ.</summary>
    public const int RabbitMqDetails = FifthRelease;

    /// <summary>Redrive policies keep their ARNs; late receipts and shortened retention work as in SQS.</summary>
    public const int SqsDetails = FifthRelease;

    // DynamoDB.

    /// <summary>A keyspace over its quota deletes its retired streams early.</summary>
    public const int StreamQuotas = FifthRelease;

    /// <summary>The id of a stream's shard contains a date.</summary>
    public const int DatedStreams = FifthRelease;

    /// <summary>A stream has one record for an item that several sites expire.</summary>
    public const int SingleExpiries = FifthRelease;

    /// <summary>A transaction can have a condition on a whole item.</summary>
    public const int ItemConditions = FifthRelease;

    // Kafka.

    /// <summary>A Kafka keyspace has a schema registry.</summary>
    public const int SchemaRegistry = FifthRelease;

    /// <summary>A topic records the hash by which its producers place keys.</summary>
    public const int KeyHashes = FifthRelease;

    /// <summary>A committed offset records its writer.</summary>
    public const int OffsetWriters = FifthRelease;

    /// <summary>A committed offset that a transaction relies on does not expire.</summary>
    public const int RetainedOffsets = FifthRelease;

    /// <summary>A plain commit wins over the offsets that a transaction has staged before it.</summary>
    public const int SupersededOffsets = FifthRelease;

    /// <summary>A transaction can count an attempt at a group's next record.</summary>
    public const int RecordAttempts = FifthRelease;

    /// <summary>Records that a transaction holds are reported, and are not deleted.</summary>
    public const int HeldRecords = FifthRelease;

    /// <summary>A partition accepts tombstones at the quota, up to a limit.</summary>
    public const int QuotaTombstones = FifthRelease;

    /// <summary>A producer can continue after a restore or a recovery has lost its batches.</summary>
    public const int SequenceGaps = FifthRelease;

    // Redis.

    /// <summary>The messages of a sharded keyspace pass through its first shard, in one order.</summary>
    public const int OrderedPubSub = FifthRelease;

    /// <summary>Commands that list or count keys leave out those that the user may not read.</summary>
    public const int HiddenKeys = FifthRelease;

    /// <summary>In a transaction, the scripts of a user who may only read get fewer steps.</summary>
    public const int ReaderScripts = FifthRelease;

    /// <summary>Scripts run at the quota, and are undone if they add data.</summary>
    public const int QuotaScripts = FifthRelease;

    /// <summary>The state machine rejects the pops of a client that has disconnected.</summary>
    public const int AbandonedPops = FifthRelease;

    /// <summary>A batch can limit the size of its replies.</summary>
    public const int ReplyLimits = FifthRelease;

    /// <summary>A batch can contain transactions that watch no key.</summary>
    public const int BatchedMulti = FifthRelease;

    /// <summary>A command across slots can reserve its keys exclusively.</summary>
    public const int ExclusiveReservations = FifthRelease;

    /// <summary>A flush across slots can delete all rows of a shard at once.</summary>
    public const int ShardFlushes = FifthRelease;

    /// <summary>A large value is copied across slots in pieces.</summary>
    public const int StagedCopies = FifthRelease;

    /// <summary>The setting <c>maxclients</c> can exceed its default.</summary>
    public const int ManyClients = FifthRelease;

    // S3.

    /// <summary>A notification rule can have one of the keyspace's own users as its author.</summary>
    public const int EventAuthors = FifthRelease;

    /// <summary>A recovery counts lost chunks, and reconciles each volume with the most up-to-date index.</summary>
    public const int VolumeRecovery = FifthRelease;

    /// <summary>A standby member keeps its index and its chunks consistent with each other.</summary>
    public const int StandbyChunks = FifthRelease;

    /// <summary>A member reports whether its feed for a Redis MONITOR had a gap.</summary>
    public const int RedisMonitorGaps = FifthRelease;

    /// <summary>A request for a Redis shard's statistics names the last slot that the shard must have.</summary>
    public const int RedisCountsWithSlots = FifthRelease;

    /// <summary>A forwarded Redis script carries its client's address for the audit log.</summary>
    public const int RedisScriptAddresses = FifthRelease;

    /// <summary>A member can forward Redis commands across slots to the leader of the first shard.</summary>
    public const int RedisForwardedDrafts = FifthRelease;

    /// <summary>The scripts of a Redis user who only reads run as drafts, outside the log.</summary>
    public const int RedisReaderDrafts = FifthRelease;

    /// <summary>EXEC at a Redis cluster port can run as a draft: for a reader, or after a conversion.</summary>
    public const int RedisClusterPortDrafts = FifthRelease;

    /// <summary>A Redis PUBLISH in an HTTP transaction runs in the shard of its other messages.</summary>
    public const int RedisPublishInParts = FifthRelease;
}
