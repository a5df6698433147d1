namespace Quorate.Core;

// The features of the sixth release. Each constant is the feature level (the cluster's replicated protocol version)
// from which the described behaviour applies. A part is the work of a cross-shard transaction on one shard. A draft is
// a speculative execution of Redis commands outside the log, whose writes are committed afterwards.
public static partial class FeatureLevel
{
    // Transactions.

    /// <summary>A transaction can have an idempotency key.</summary>
    public const int IdempotencyKeys = SixthRelease;

    /// <summary>A member can read a transaction's part from a shard of which it has no replica.</summary>
    public const int RemoteShardReads = SixthRelease;

    /// <summary>The locks of a part can be stored as hashes.</summary>
    public const int PackedLocks = SixthRelease;

    // DynamoDB and S3.

    /// <summary>The keys of a global index can have several attributes.</summary>
    public const int CompositeKeys = SixthRelease;

    /// <summary>A bucket stores its region.</summary>
    public const int BucketRegions = SixthRelease;

    /// <summary>Deleting a key that does not exist is an event, and fails if it has a condition.</summary>
    public const int MissingKeyDeletes = SixthRelease;

    /// <summary>An object from a multipart upload that names no checksum has CRC64NVME.</summary>
    public const int DefaultChecksums = SixthRelease;

    /// <summary>An object can have an archive class, and is then read only after a restore.</summary>
    public const int ArchivedObjects = SixthRelease;

    /// <summary>Lifecycle rules change the storage class of objects.</summary>
    public const int LifecycleTransitions = SixthRelease;

    /// <summary>An upload remembers whether its key had an object when it began.</summary>
    public const int UploadConflicts = SixthRelease;

    /// <summary>A bucket remembers that its encryption was configured.</summary>
    public const int ConfiguredEncryption = SixthRelease;

    /// <summary>The event of an object carries the X-Ray trace header of its request.</summary>
    public const int EventTraces = SixthRelease;

    /// <summary>A shard iterator begins with the ARN of its stream, as at Amazon.</summary>
    public const int AmazonIterators = SixthRelease;

    // The console.

    /// <summary>A member's report has its dead letters, and the reads, retries and refusals of transactions.</summary>
    public const int ConsoleDetails = SixthRelease;

    // Resets.

    /// <summary>A reset can roll back to a savepoint, and knows which consumers are still connected.</summary>
    public const int Savepoints = SixthRelease;

    /// <summary>After a reset, a queue of the seed has only the seed's bindings.</summary>
    public const int SeededBindings = SixthRelease;

    // Queues and Kafka.

    /// <summary>A consumer of <c>/v1/messages</c> receives each redelivered message in a separate batch.</summary>
    public const int UnbatchedRedeliveries = SixthRelease;

    /// <summary>
    /// A message that a transaction rejects counts as dead-lettered in the queues to which it is forwarded.
    /// </summary>
    public const int RejectionDeadLetters = SixthRelease;

    /// <summary>Receipts, FIFO groups, purges and dead letters of SQS follow Amazon's rules more closely.</summary>
    public const int AmazonQueueRules = SixthRelease;

    /// <summary>A topic remembers that an SNS client has created it, and then checks the region of its ARN.</summary>
    public const int RegionalTopics = SixthRelease;

    /// <summary>A Kafka consumer of <c>/v1/messages</c> can choose its session timeout.</summary>
    public const int CustomSessionTimeouts = SixthRelease;

    /// <summary>
    /// A Kafka batch is not appended ahead of an earlier batch that arrived before the topic existed.
    /// </summary>
    public const int EarlyBatches = SixthRelease;

    /// <summary>A new schema has an outline and one numbering of its messages, and an import takes more.</summary>
    public const int SchemaOutlines = SixthRelease;

    /// <summary>A schema version from release 5 records how its producers number Protobuf messages.</summary>
    public const int SchemaNumberings = SixthRelease;

    /// <summary>The registry has more settings, and those of a subject outlive its soft deletion.</summary>
    public const int RegistrySettings = SixthRelease;

    // Redis.

    /// <summary>
    /// The state machine can stop executing a pipeline before a blocking pop that finds no element, or before an
    /// expensive read.
    /// </summary>
    public const int PartialPipelines = SixthRelease;

    /// <summary>A transaction part that spans several slots can run as a draft.</summary>
    public const int DraftedParts = SixthRelease;

    /// <summary>A cache evicts for each key that a draft has written, and locked keys do not make it full.</summary>
    public const int DraftEvictions = SixthRelease;

    /// <summary>A transaction's part follows the rules of the level at its trial.</summary>
    public const int PartLevels = SixthRelease;

    /// <summary>A transaction can have a condition on the SHA-256 hash of a reply.</summary>
    public const int HashConditions = SixthRelease;

    /// <summary>The log records the slot map that clients see.</summary>
    public const int SlotMaps = SixthRelease;

    /// <summary>
    /// The record of a function stores the hash of its library, and the library's code is not executed again for each
    /// call.
    /// </summary>
    public const int FunctionState = SixthRelease;

    /// <summary>The script cache groups scripts by hash prefix, and evicts scripts within each group.</summary>
    public const int ScriptGroups = SixthRelease;

    /// <summary>Commands no longer read rows whose only effect was to count toward a script's work limit.</summary>
    public const int FewerRowReads = SixthRelease;

    /// <summary>Large JSON documents are stored in pages, and commands read only the pages that they need.</summary>
    public const int JsonPages = SixthRelease;

    /// <summary>JSON.SET refuses the option FPHA, which has never had an effect.</summary>
    public const int JsonFloatRefusal = SixthRelease;

    /// <summary>A large string has its own row, separate from its key's metadata.</summary>
    public const int DetachedValues = SixthRelease;

    /// <summary>A counted B+ tree indexes a large sorted set.</summary>
    public const int ScoreTrees = SixthRelease;

    /// <summary>ZINTER and ZUNION aggregate signed zeros, and infinities with the weight 0, as Redis does.</summary>
    public const int RedisAggregates = SixthRelease;

    /// <summary>XADD and XTRIM accept KEEPREF, and their error replies name any unsupported option.</summary>
    public const int TrimOptions = SixthRelease;

    /// <summary>CONFIG has the read-only settings <c>dir</c> and <c>bind</c>.</summary>
    public const int FixedSettings = SixthRelease;

    /// <summary>Redis subscribers and tracking clients stay connected when they move to another member.</summary>
    public const int RedisMovingListeners = SixthRelease;

    /// <summary>A short range of a long Redis list is read by lookups instead of a cursor.</summary>
    public const int ListLookups = SixthRelease;

    /// <summary>A shard with only learners left gets a voter on a drained member, if no other member votes.</summary>
    public const int DrainedLastVoters = SixthRelease;

    /// <summary>A placement map that is created after a recovery skips the replica ids of a lost map.</summary>
    public const int RecreatedMaps = SixthRelease;

    /// <summary>A recovery can drop a replica from the map if that replica has applied its removal.</summary>
    public const int DroppedRemovals = SixthRelease;

    /// <summary>The cursor of a Redis shard's messages keeps its place in two epochs.</summary>
    public const int OutboxEpochs = SixthRelease;
}
