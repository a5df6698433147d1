using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.StateMachines.Transactions;

/// <summary>The locks that one part needs. Each kind chooses the names of its locks.</summary>
public sealed class LockSet
{
    private static readonly Comparer<byte[]> ByName =
        Comparer<byte[]>.Create(static (one, other) => one.AsSpan().SequenceCompareTo(other));

    private readonly SortedDictionary<byte[], bool> _locks = new(ByName);
    private SortedDictionary<byte[], byte[]>? _notes;

    /// <summary>
    /// True if the locks only keep writers away. They are granted as requested, but held as shared ones.
    /// </summary>
    public bool IsReservation { get; set; }

    /// <summary>True if the driver may renew the locks for as long as a slow command runs.</summary>
    public bool MayBeRenewed { get; set; }

    /// <summary>
    /// True if the locks may be stored as hashes, which block every range of names. It needs
    /// <see cref="FeatureLevel.PackedLocks"/>, and rules out reservations, notes and the lock on the whole shard.
    /// </summary>
    public bool MayBePacked { get; set; }

    /// <summary>The names, each with true if the lock is exclusive.</summary>
    internal IReadOnlyDictionary<byte[], bool> All => _locks;

    /// <summary>Adds a lock. If a name is added several times, the exclusive lock counts.</summary>
    public void Add(ReadOnlySpan<byte> name, bool isExclusive)
    {
        byte[] key = name.ToArray();
        _locks[key] = isExclusive || _locks.GetValueOrDefault(key);
    }

    /// <summary>Adds an exclusive lock with a note, which <see cref="LockTable.NoteOf"/> returns.</summary>
    public void AddWithNote(ReadOnlySpan<byte> name, ReadOnlySpan<byte> note)
    {
        Add(name, isExclusive: true);
        (_notes ??= new(ByName))[name.ToArray()] = note.ToArray();
    }

    /// <summary>The note of a lock; empty if it has none.</summary>
    internal ReadOnlySpan<byte> NoteOf(byte[] name) => _notes?.GetValueOrDefault(name);
}

/// <summary>
/// The rows of a shard's locks. A write conflicts with every lock, and a read only with an exclusive one. Callers skip
/// these lookups while the shard has no locks (<see cref="TransactionBook.HasLocks"/>).
/// </summary>
public static class LockTable
{
    /// <summary>The name of a lock that conflicts as a lock on every other name would.</summary>
    public static ReadOnlySpan<byte> WholeShard => [];

    /// <summary>True if a lock forbids a read or a write of a name.</summary>
    public static bool Blocks(IStoreReader store, ReadOnlySpan<byte> name, bool isWrite)
    {
        if (store.TryGet(TransactionRows.Lock(name), out ReadOnlySpan<byte> row) && (isWrite || row[0] != 0))
        {
            return true;
        }

        if (name.IsEmpty) { return false; }
        ulong? hash = null;
        for (var packed = new PackedLocks(store); packed.MoveNext();)
        {
            if (packed.Blocks(hash ??= PackedLocks.HashOf(name), isWrite)) { return true; }
        }

        return false;
    }

    /// <summary>True if a lock forbids a read or a write of the names in [lower, upper).</summary>
    /// <param name="store">The shard's state.</param>
    /// <param name="lower">The first name.</param>
    /// <param name="upper">Empty for all names from the first one on.</param>
    /// <param name="isWrite">False for a read.</param>
    public static bool Blocks(IStoreReader store, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, bool isWrite) =>
        Blocks(store, lower, upper, isWrite, static _ => true);

    /// <summary>True if a lock forbids a read or a write of those names in [lower, upper) that match.</summary>
    public static bool Blocks(
        IStoreReader store, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, bool isWrite,
        Func<ReadOnlySpan<byte>, bool> matches)
    {
        if (!upper.IsEmpty && lower.SequenceCompareTo(upper) >= 0) { return false; }
        for (var packed = new PackedLocks(store); packed.MoveNext();)
        {
            if (packed.BlocksAny(isWrite)) { return true; }
        }

        using ICursor locks = store.OpenCursor(
            TransactionRows.Lock(lower), upper.IsEmpty ? TransactionRows.AfterLocks : TransactionRows.Lock(upper));
        int prefixBytes = TransactionRows.Lock([]).Length;
        for (bool isValid = locks.SeekFirst(); isValid; isValid = locks.Next())
        {
            if ((isWrite || locks.Value[0] != 0) && matches(locks.Key[prefixBytes..])) { return true; }
        }

        return false;
    }

    /// <summary>Returns the note of a lock. It is empty if the name is not locked, or the lock has none.</summary>
    public static ReadOnlySpan<byte> NoteOf(IStoreReader store, ReadOnlySpan<byte> name)
    {
        if (!store.TryGet(TransactionRows.Lock(name), out ReadOnlySpan<byte> row)) { return []; }
        var reader = new ByteReader(row[1..]);
        ReadHolders(ref reader);
        return row[(1 + reader.Offset)..];
    }

    /// <summary>Returns the first transaction that holds a lock; null if the name is not locked.</summary>
    public static AttemptId? HolderOf(IStoreReader store, ReadOnlySpan<byte> name) =>
        store.TryGet(TransactionRows.Lock(name), out ReadOnlySpan<byte> row) ? HoldersIn(row)[0].Attempt : null;

    /// <summary>Applies wait-die: only a transaction that is older than all holders may wait for them.</summary>
    /// <param name="store">The shard's state.</param>
    /// <param name="wanted">The locks.</param>
    /// <param name="age">The transaction's age.</param>
    /// <param name="own">The transaction's reservation, whose locks do not count; or null.</param>
    /// <returns>Done, or Wait or Conflict with the name of a lock that is in the way.</returns>
    internal static (TransactionStatus Status, byte[]? Name) Check(
        IStoreReader store, LockSet wanted, ulong age, AttemptId? own)
    {
        TransactionStatus status = TransactionStatus.Done;
        byte[]? met = null;
        if (wanted.All.Count > 0 && store.TryGet(TransactionRows.Lock(WholeShard), out ReadOnlySpan<byte> row))
        {
            Meet([], row, wanted.All.Values.Contains(true));
        }

        foreach ((byte[] name, bool isExclusive) in wanted.All)
        {
            if (name.Length == 0)
            {
                using ICursor locks = store.OpenCursor(TransactionRows.Lock(WholeShard), TransactionRows.AfterLocks);
                for (bool isValid = locks.SeekFirst(); isValid; isValid = locks.Next())
                {
                    Meet(name, locks.Value, isExclusive);
                }
            }
            else if (store.TryGet(TransactionRows.Lock(name), out row)) { Meet(name, row, isExclusive); }
        }

        var all = new PackedLocks(store);
        foreach ((byte[] name, bool isExclusive) in wanted.All)
        {
            ulong? hash = null;
            for (PackedLocks packed = all; packed.MoveNext();)
            {
                bool blocks = name.Length == 0
                    ? packed.BlocksAny(isExclusive)
                    : packed.Blocks(hash ??= PackedLocks.HashOf(name), isExclusive);
                if (blocks) { MeetHolder(name, packed.Holder); }
            }
        }

        return (status, met);

        void Meet(byte[] name, ReadOnlySpan<byte> held, bool isExclusive)
        {
            if (status == TransactionStatus.Conflict || (!isExclusive && held[0] == 0)) { return; }
            foreach (LockHolder holder in HoldersIn(held)) { MeetHolder(name, holder); }
        }

        void MeetHolder(byte[] name, LockHolder holder)
        {
            if (status == TransactionStatus.Conflict || holder.Attempt == own) { return; }
            met = name;
            status = holder.Age <= age ? TransactionStatus.Conflict : TransactionStatus.Wait;
        }
    }

    /// <summary>True if a wanted lock shares a name with one that is held, in any mode.</summary>
    internal static bool Overlaps(IStoreReader store, LockSet wanted) => Blocks(store, WholeShard, isWrite: true)
        || wanted.All.Keys.Any(name => name.Length == 0 || Blocks(store, name, isWrite: true));

    /// <summary>Takes locks. Returns the names that have got rows of their own, which are all or none.</summary>
    internal static ImmutableArray<byte[]> Take(IStoreWriter store, LockSet wanted, AttemptId attempt, ulong age)
    {
        if (PackedLocks.TryTake(store, wanted, new(attempt, age))) { return []; }
        foreach ((byte[] name, bool isExclusive) in wanted.All)
        {
            byte[] key = TransactionRows.Lock(name);
            ImmutableArray<LockHolder> others = store.TryGet(key, out ReadOnlySpan<byte> row) ? HoldersIn(row) : [];
            Write(store, key, isExclusive && !wanted.IsReservation, others.Add(new(attempt, age)), wanted.NoteOf(name));
        }

        return [.. wanted.All.Keys];
    }

    internal static void Release(IStoreWriter store, StoredPart part)
    {
        AttemptId attempt = part.Header.Attempt;
        if (part.Locks.Length < part.Header.Locks) { PackedLocks.Release(store, attempt); }
        foreach (byte[] name in part.Locks)
        {
            byte[] key = TransactionRows.Lock(name);
            if (!store.TryGet(key, out ReadOnlySpan<byte> row)) { continue; }
            ImmutableArray<LockHolder> others = HoldersIn(row).RemoveAll(holder => holder.Attempt == attempt);
            if (others.IsEmpty) { store.Delete(key); }
            else { Write(store, key, isExclusive: row[0] != 0, others, note: []); }
        }
    }

    private static ImmutableArray<LockHolder> HoldersIn(ReadOnlySpan<byte> row)
    {
        var reader = new ByteReader(row[1..]);
        return ReadHolders(ref reader);
    }

    private static ImmutableArray<LockHolder> ReadHolders(ref ByteReader reader) =>
        TransactionCodec.List(ref reader, LockHolder.Read);

    private static void Write(
        IStoreWriter store, byte[] key, bool isExclusive, ImmutableArray<LockHolder> holders, ReadOnlySpan<byte> note)
    {
        var row = new ByteWriter(32);
        row.Bool(isExclusive);
        TransactionCodec.List(row, holders, static (holder, to) => holder.Write(to));
        row.Raw(note);
        store.Put(key, row.Written);
    }
}
