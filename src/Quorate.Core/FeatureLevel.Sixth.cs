namespace Quorate.Core;

// The rules of the sixth release.
public static partial class FeatureLevel
{
    // Transactions.

    /// <summary>A transaction can have an idempotency key.</summary>
    public const int IdempotencyKeys = SixthRelease;

    /// <summary>A member can read a transaction's part from a shard that only others hold.</summary>
    public const int RemoteShardReads = SixthRelease;

    /// <summary>The locks of a part can be stored as hashes.</summary>
    public const int PackedLocks = SixthRelease;

    // Resets.

    /// <summary>A reset can roll back to a savepoint, and knows which consumers are still connected.</summary>
    public const int Savepoints = SixthRelease;

    /// <summary>After a reset, a queue of the seed has only the seed's bindings.</summary>
    public const int SeededBindings = SixthRelease;

    // Queues and Kafka.

    /// <summary>A consumer of <c>/v1/messages</c> gets a redelivered message alone.</summary>
    public const int LoneRedeliveries = SixthRelease;

    /// <summary>A message that a transaction rejects counts as a dead letter in its new queues.</summary>
    public const int RejectedLetters = SixthRelease;

    /// <summary>A Kafka consumer of <c>/v1/messages</c> can choose its session timeout.</summary>
    public const int ChosenSessions = SixthRelease;

    /// <summary>A Kafka batch does not overtake one that came before its topic existed.</summary>
    public const int EarlyBatches = SixthRelease;

    // Redis.

    /// <summary>A pipeline can end before an empty blocking pop or an expensive read.</summary>
    public const int DecliningBatches = SixthRelease;

    /// <summary>A transaction's part can run across slots as a draft.</summary>
    public const int DraftedParts = SixthRelease;

    /// <summary>A transaction can expect the SHA-256 of a reply.</summary>
    public const int HashConditions = SixthRelease;

    /// <summary>The log records the slot map that clients see.</summary>
    public const int SlotMaps = SixthRelease;

    /// <summary>A function names the hash of its library, whose code does not run again for each call.</summary>
    public const int FunctionState = SixthRelease;

    /// <summary>The script cache evicts within groups of hashes.</summary>
    public const int ScriptGroups = SixthRelease;

    /// <summary>Commands skip rows that they read only to count them toward the limit of a script.</summary>
    public const int FewerRowReads = SixthRelease;

    /// <summary>Large JSON documents are stored in pages, and commands skip what they do not need.</summary>
    public const int JsonPages = SixthRelease;

    /// <summary>A large string has its own row, apart from the head of its key.</summary>
    public const int DetachedValues = SixthRelease;

    /// <summary>A counted B+ tree indexes a large sorted set.</summary>
    public const int ScoreTrees = SixthRelease;

    /// <summary>XADD and XTRIM accept KEEPREF, and name the options that they do not support.</summary>
    public const int TrimOptions = SixthRelease;

    /// <summary>CONFIG has the fixed settings <c>dir</c> and <c>bind</c>.</summary>
    public const int FixedSettings = SixthRelease;

    /// <summary>Redis subscribers and tracking clients stay connected when they move to another member.</summary>
    public const int RedisMovingListeners = SixthRelease;

    /// <summary>A short range of a long Redis list is read by lookups instead of a cursor.</summary>
    public const int ListLookups = SixthRelease;
}
