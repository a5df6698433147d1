namespace Quorate.Core;

/// <summary>
/// A generation of a shard's history. A restore or a recovery from quorum loss may discard entries whose identifiers
/// (such as revisions or lease ids) clients still hold. The shard then begins a new epoch, in which counters continue
/// above all earlier values. See Epochs.md in Quorate.Replication.
/// </summary>
/// <remarks>
/// The epoch is a row in the shard's store. State machines read it when they are opened, and protocol servers read it
/// from a snapshot.
/// </remarks>
/// <param name="Milliseconds">The Unix time at which the epoch began, or 0 for a shard's first epoch.</param>
public readonly record struct HistoryEpoch(long Milliseconds)
{
    /// <summary>The lowest <see cref="Number"/> of any epoch but the first.</summary>
    public const int MinNumber = 1 << 26;

    private const long OriginSeconds = 1_500_000_000;
    private const long MinMilliseconds = (OriginSeconds + MinNumber) * 1000;
    private const long MaxMilliseconds = (OriginSeconds + int.MaxValue) * 1000;

    /// <summary>
    /// The key of the epoch's row. The row's value is two varuints: <see cref="Milliseconds"/> and <see cref="Clock"/>.
    /// While a new epoch is required but has not begun, the first varuint is 0 and the second is the Unix time after
    /// which the epoch must begin.
    /// </summary>
    public static ReadOnlySpan<byte> Key => [0, (byte)'E'];

    /// <summary>The shard's monotonic clock (<see cref="CommittedCommand.Clock"/>) when the epoch began.</summary>
    public long Clock { get; init; }

    /// <summary>True if no restore or recovery has begun a new epoch in the shard.</summary>
    public bool IsFirst => Milliseconds == 0;

    /// <summary>A 31-bit number that increases with every epoch. It is 0 for the first epoch.</summary>
    public int Number => IsFirst ? 0 : (int)((Milliseconds / 1000) - OriginSeconds);

    /// <summary>
    /// The value from which counters continue: the epoch's start time in microseconds. Counters are assumed to advance
    /// by less than a million per second, so no counter of an earlier epoch has reached this value. The value is below
    /// 2^53, so JavaScript clients represent it exactly.
    /// </summary>
    public long FirstId => Milliseconds * 1000;

    /// <summary>Reads the epoch of a shard.</summary>
    public static HistoryEpoch Read(IStoreReader store) =>
        ReadRecord(store) is ( > 0 and long time, long clock) ? new(time) { Clock = clock } : default;

    /// <summary>
    /// If a new epoch is required, returns the Unix time after which it must begin. Otherwise returns null.
    /// </summary>
    public static long? ReadPending(IStoreReader store) => ReadRecord(store) is (0, long after) ? after : null;

    /// <summary>Records that a new epoch is required, and must begin after the given Unix time.</summary>
    public static void WritePending(IStoreWriter store, long after) => WriteRecord(store, 0, after);

    /// <summary>Returns the next identifier of a counter, which is at least <see cref="FirstId"/>.</summary>
    public long NextId(long last) => Math.Max(last + 1, FirstId);

    /// <summary>
    /// Returns a lower bound on the Unix time that corresponds to a value of the shard's clock, without using a wall
    /// clock. Returns 0 for the first epoch. A tenth of the epoch's age is subtracted, because a monotonic clock may
    /// run fast.
    /// </summary>
    public long MinUnixTimeAt(long clock) => IsFirst ? 0 : Milliseconds + (Math.Max(0, clock - Clock) / 10 * 9);

    /// <summary>Returns the epoch that follows this one.</summary>
    /// <param name="now">The Unix time according to a wall clock, which may be wrong.</param>
    /// <param name="clock">The shard's clock.</param>
    /// <param name="after">
    /// A Unix time after which the new epoch must begin, such as the <see cref="MinUnixTimeAt"/> of the shard that was
    /// backed up.
    /// </param>
    public HistoryEpoch Next(long now, long clock = 0, long after = 0) =>
        new(Math.Clamp(Math.Max(now, Math.Max(MinUnixTimeAt(clock), after) + 1000), MinMilliseconds, MaxMilliseconds))
        {
            Clock = clock,
        };

    /// <summary>Writes the epoch's row.</summary>
    public void Write(IStoreWriter store) => WriteRecord(store, Milliseconds, Clock);

    private static (long, long)? ReadRecord(IStoreReader store)
    {
        if (!store.TryGet(Key, out ReadOnlySpan<byte> value)) { return null; }
        var reader = new ByteReader(value);
        return ((long)reader.VarUInt(), (long)reader.VarUInt());
    }

    private static void WriteRecord(IStoreWriter store, long first, long second)
    {
        var value = new ByteWriter(24);
        value.VarUInt((ulong)first);
        value.VarUInt((ulong)second);
        store.Put(Key, value.Written);
    }
}
