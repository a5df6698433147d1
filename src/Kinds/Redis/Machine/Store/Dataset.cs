using System.Buffers;
using Quorate.Core;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Machine;

/// <summary>
/// The databases as a command sees them: keys that are past their deadline are not there, and what is written keeps counts, agenda and the place of the last change in step.
/// Over a store that can be written to in the log's turn, or over a view.
/// </summary>
/// <param name="store">The store or view.</param>
/// <param name="head">The group's record as of it.</param>
internal sealed partial class Dataset(IStoreReader store, StateHead head)
{
    /// <summary>The cost of looking at a key, including a body that is kept.</summary>
    public const int CostOfLook = 256;

    private readonly IStoreWriter? _writer = store as IStoreWriter;
    private const int MostSpare = 64;
    private const int MinPooledBodyBytes = 32 * 1024;

    private readonly ByteWriter _row = new();
    private readonly ByteWriter _otherRow = new();
    private readonly ByteWriter _record = new();
    private readonly Stack<Entry> _spare = [];
    private UndoLog? _undo;
    private CommandMemory? _memory;
    private SizedWriter? _sized;
    private (MemoryLimit? Limit, long Bytes, EvictionPolicy Policy, long Used) _limitBefore;
    private int _madeBefore;
    private StateHead? _headBefore;
    private bool _wasHeadChanged;
    private IChangeListener? _listener;
    private readonly List<Entry> _used = [];

    /// <summary>The store, for rows of a type's own.</summary>
    public IStoreReader Store => store;

    /// <summary>The same, for a command that changes something.</summary>
    public IStoreWriter Writer => Limit is null ? PlainWriter : _sized?.Store == PlainWriter ? _sized : _sized = new SizedWriter(PlainWriter, Limit);

    private IStoreWriter PlainWriter => _undo ?? _writer ?? throw new InvariantException("a command that only reads has written");

    /// <summary>How much may be held; null: the keyspace is no cache.</summary>
    public MemoryLimit? Limit { get; set; }

    /// <summary>What the current command or transaction holds.</summary>
    public CommandMemory Memory => _memory ??= new CommandMemory(this);

    /// <summary>The last results of PFCOUNT.</summary>
    public RecentEstimates Estimates => field ??= new();

    /// <summary>The sizes of the steps of commands and timers.</summary>
    public RedisBudgets Budgets { get; set; } = RedisBudgets.Default;

    /// <summary>Gets the work of commands; null over a view.</summary>
    public Pacer? Pacer { get; init; }

    /// <summary>The counts of <see cref="MeteredStore"/> so far.</summary>
    public (long Rows, long WrittenBytes) Counts =>
        _writer is MeteredStore meter ? (meter.Rows, meter.WrittenBytes) : default;

    /// <summary>The slots that commands have used, as one bit for each remainder modulo 64.</summary>
    public ulong UsedSlots { get; set; }

    /// <summary>True if this is the log's turn, not a view.</summary>
    public bool CanWrite => _writer is not null;

    /// <summary>The group's record.</summary>
    public StateHead Head => head;

    /// <summary>The database that commands are about.</summary>
    public int Database { get; set; }

    /// <summary>The time to which deadlines refer (<see cref="StateHead.Origin"/>). Of a view: an estimate.</summary>
    public long Clock { get; private set; }

    /// <summary>Milliseconds of the shard's clock.</summary>
    public long ShardClock { get; private set; }

    /// <summary>Unix time in milliseconds: the entry's stamp.</summary>
    public long UnixTime { get; private set; }

    /// <summary>The feature level of the entry that is applied.</summary>
    public int Level { get; set; } = FeatureLevel.Newest;

    /// <summary>The shard's epoch.</summary>
    public HistoryEpoch History { get; init; }

    /// <summary>The number from which the versions of keys count in this epoch.</summary>
    public long FirstVersion => History.Milliseconds * 64;

    // What WATCH compares. Restored keys carry the indexes of another log, which the new log must not repeat.
    private LogIndex Version => new(Index.Value + (ulong)FirstVersion);

    /// <summary>
    /// True if the entry is below <see cref="FeatureLevel.Redis8Replies"/>. A script can store any reply that it sees,
    /// so commands and scripts in such an entry must reply exactly as the release that wrote it did.
    /// </summary>
    public bool IsLegacy => Level < FeatureLevel.Redis8Replies;

    /// <summary>True if the entry may use the options of <see cref="FeatureLevel.Redis8Commands"/>.</summary>
    public bool HasRedis8 => Level >= FeatureLevel.Redis8Commands;

    /// <summary>The entry that is applied.</summary>
    public LogIndex Index { get; set; }

    /// <summary>
    /// True if a view cannot answer the command. Either a poll has found something to change, or a key is past its
    /// deadline by the estimate. Only the log decides that it has expired, so that it never returns for another client.
    /// </summary>
    public bool NeedsLog { get; set; }

    /// <summary>The polls of stream consumers that the log has not seen; null except over a member's views.</summary>
    public IConsumerPolls? ConsumerPolls { get; set; }

    /// <summary>True for a read that is not linearizable, and for a part whose locks have been checked.</summary>
    public bool IgnoresLocks { get; set; }

    /// <summary>True if commands must look for the locks of transactions across shards.</summary>
    public bool ChecksLocks => head.HasLocks && !IgnoresLocks;

    /// <summary>True if a transaction has locked every key.</summary>
    public bool IsWholeShardLocked => head.HasLocks && LockTable.Blocks(store, LockTable.WholeShard, isWrite: true);

    /// <summary>Keys that were looked for and are there.</summary>
    public int Found { get; private set; }

    /// <summary>Keys that were looked for in vain.</summary>
    public int Missed { get; private set; }

    /// <summary>Bytes that commands have looked at or written so far, about: a measure of their work that is the same on every replica.</summary>
    public long Cost { get; set; }

    /// <summary>Strings without an end that were written lately, so that they need not be looked up to be written again; null: none is known. It changes no answer.</summary>
    public KeyCache? Cache { get; set; }

    /// <summary>Hears what changes; null if nobody wants to know.</summary>
    public IChangeListener? Listener { get; set; }

    /// <summary>Keeps what changes; null if that is not told.</summary>
    public ChangeJournal? Journal { get; set; }

    /// <summary>The markers of absent keys that clients watch; null over a view.</summary>
    public WatchBook? Watches { get; init; }

    /// <summary>The draft whose commands run here. Each key then belongs to one of the draft's shards.</summary>
    public Draft? Draft { get; init; }

    /// <summary>Hears at once that keys of a sharded keyspace are deleted, even if that is undone later.</summary>
    public IChangeListener? Deletions { get; init; }

    /// <summary>True since the group's record was changed.</summary>
    public bool IsHeadChanged { get; set; }

    /// <summary>Sets the time of the next commands. A reader that needs no time passes zeros.</summary>
    public void SetTime(long shardClock, long unixTime)
    {
        (ShardClock, UnixTime) = (shardClock, unixTime);
        Clock = head.Origin is not { } origin ? shardClock : unixTime == 0 ? 0 : Math.Max(0, unixTime - origin);
    }

    /// <summary>Makes <see cref="Clock"/> that of one shard of a draft. Older shards have their own origins.</summary>
    public StateHead UseClockOf(StateHead shard)
    {
        Clock = Math.Max(0, UnixTime - shard.Origin!.Value);
        return shard;
    }

    /// <summary>The records of the shards whose keys a command about a whole database covers.</summary>
    public IReadOnlyList<StateHead> AllShards()
    {
        UsedSlots = ulong.MaxValue;
        return Draft?.ReadAll() ?? [head];
    }

    /// <summary>Stores the changes of the current command, if somebody wants them.</summary>
    public void WriteJournal(IStoreWriter to) =>
        Journal?.Write(to, Index, ShardClock, UnixTime, mayGoBack: head.Origin is not null);

    /// <summary>A time of <see cref="Clock"/> as Unix time, as people and other servers read it.</summary>
    public long ToUnixTime(long time) => Math.Max(0, UnixTime - Math.Max(0, Clock - time));

    /// <summary>A Unix time that is past, by <see cref="Clock"/>. One that makes no sense is now.</summary>
    public long ToClock(long unixTime) => unixTime < 0 || unixTime > UnixTime ? Clock : Clock - (UnixTime - unixTime);

    /// <summary>True if a transaction's lock forbids a read or a write of a key.</summary>
    public bool IsLocked(ReadOnlySpan<byte> key, bool isWrite) => head.HasLocks && KeyLocks.Blocks(store, key, isWrite);

    /// <summary>True if any database still stores an expired key of this name, or an expired field of it.</summary>
    public bool IsDueAnywhere(ReadOnlyMemory<byte> key)
    {
        for (int database = 0; database < StateHead.Databases; database++)
        {
            if (head[database].Keys == 0) { continue; }
            Begin();
            if (IsDue(Find(database, key))) { return true; }
        }

        return false;
    }

    /// <summary>Goes on over another view.</summary>
    public void Reopen(IStoreReader view, StateHead headThen)
    {
        (store, head, NeedsLog) = (view, headThen, false);
        (Found, Missed, UsedSlots) = (0, 0, 0);
        _memory?.ForgetLimit();
        Begin();
    }

    /// <summary>From here on all can be undone, and nobody hears of it yet.</summary>
    /// <param name="isScope">False for an attempt, which no limit applies to.</param>
    public void BeginUndo(bool isScope)
    {
        store = _undo = new UndoLog(_writer!, head, isScope && Memory.IsBounded ? Memory : null)
        {
            KeepsRows = Draft is null,
            MaxCopiedBytes = Budgets.UndoCopiedBytes,
        };
        (_headBefore ??= head.Clone()).Restore(head);
        (_wasHeadChanged, _listener, _madeBefore) = (IsHeadChanged, Listener, Journal?.Made ?? 0);
        _limitBefore = Limit is { } limit ? (limit, limit.Bytes, limit.Policy, limit.Used) : default;
        Listener = Listener is null || Draft is not null ? Listener : new HeldChanges(Listener);
    }

    /// <summary>Ends it.</summary>
    /// <param name="isKept">False: nothing has happened.</param>
    public void EndUndo(bool isKept)
    {
        UndoLog undo = _undo!;
        (_undo, store) = (null, _writer!);
        var held = Listener as HeldChanges;
        Listener = _listener;
        if (isKept)
        {
            undo.Keep();
            held?.Release();
            return;
        }

        undo.Undo();
        Journal?.Undo(_madeBefore);
        Cache?.Clear();
        Memory.ForgetLimit();
        head.Restore(_headBefore!);
        IsHeadChanged = _wasHeadChanged;
        Limit = _limitBefore.Limit; // A transaction may have set it.
        if (Limit is null) { return; }
        (Limit.Bytes, Limit.Policy) = (_limitBefore.Bytes, _limitBefore.Policy);
        Limit.Add(_limitBefore.Used - Limit.Used);
    }

    /// <summary>The log of changes since <see cref="BeginUndo"/>; null if nothing can be undone.</summary>
    public UndoLog? Undo => _undo;

    /// <summary>A script says something to others, which waits until it is done. Counted whoever listens, alike on every member.</summary>
    public void NoteHeld(long bytes) => _undo?.NoteHeld(bytes);

    /// <summary>Forgets the entries of the last command.</summary>
    public void Begin()
    {
        foreach (Entry entry in _used)
        {
            entry.ReturnBuffers();
            if (_spare.Count < MostSpare) { _spare.Push(entry); }
        }

        _used.Clear();
    }

    /// <summary>Lets a view free a large value that was copied. No value of the store may be in use.</summary>
    public void ReleaseValue(int length)
    {
        if (length > DetachedValue.MaxRewrittenBytes) { (store as IReadView)?.ReleaseValues(); }
    }

    /// <summary>Ends a command of the log. A key is a slice of the log entry, and would keep all of it alive.</summary>
    public void ReleaseKeys()
    {
        Begin();
        foreach (Entry entry in _spare)
        {
            if (!entry.ReleaseKey()) { break; } // The entries below it were not used since the last call.
        }
    }

    /// <summary>Looks a key up in the current database.</summary>
    /// <param name="key">Unchanged until the command is done.</param>
    public Entry Open(ReadOnlyMemory<byte> key) => Open(Database, key);

    /// <summary>Looks a key up.</summary>
    public Entry Open(int database, ReadOnlyMemory<byte> key)
    {
        Entry entry = Find(database, key);
        if (entry.IsThere) { Found++; }
        else { Missed++; }
        bool isDue = IsDue(entry.Head.Deadline);
        if (!isDue && !(IsDue(entry.Head.FieldDeadline) && HashFields.HasNewlyDue(this, entry))) { return entry; }
        if (CanWrite)
        {
            if (ChecksLocks && IsLocked(key.Span, isWrite: true)) { throw new KeyLockedException(); }
            if (isDue) { EndDue(entry, int.MaxValue); }
            else { HashFields.Expire(this, entry); }
        }
        else
        {
            NeedsLog = true;
            entry.Clear();
        }

        return entry;
    }

    /// <summary>A key of the current database will be looked up after a few others.</summary>
    public void Prefetch(ReadOnlySpan<byte> key)
    {
        ulong hash = StoreRows.HashOf(key, head.Secret);
        StoreRows.Key(_row, head.StoredSlotOf(key, Database, hash), head[Database].Number, hash, key);
        store.Prefetch(_row.Written);
    }

    /// <summary>Writes a key's record. A collection without elements is removed, unless it is a stream.</summary>
    /// <param name="entry">With its new head.</param>
    /// <param name="body">What is behind the head. Unless it is detached, it may be memory of the store.</param>
    /// <param name="maxInlineBytes">A longer string becomes a <see cref="DetachedValue"/>.</param>
    public void Save(Entry entry, ReadOnlySpan<byte> body, int maxInlineBytes = DetachedValue.MaxInlineBytes)
    {
        if (entry.Head.IsCollection && entry.Head.Type != KeyType.Stream && entry.Head.Count == 0)
        {
            Delete(entry);
            return;
        }

        if (body.Length > StringValue.MaxWholeBytes && !entry.Head.IsCollection && Level >= FeatureLevel.ChunkedStrings)
        {
            new ChunkBuffer(body).Save(this, entry, body.Length);
            return;
        }

        if (DetachedValue.IsDue(this, entry, body.Length, maxInlineBytes))
        {
            DetachedValue.Write(this, entry, body);
            body = default;
        }

        KeyHead old = entry.Stored;
        entry.Head = entry.Head with { Changed = Version };
        _record.Clear();
        entry.Head.Write(_record);
        int offset = _record.Length;
        byte[]? own = body.Length > MinPooledBodyBytes && body.Length <= StringValue.MaxWholeBytes
            ? _record.SwapBuffer(ArrayPool<byte>.Shared.Rent(offset + body.Length))
            : null;
        _record.Raw(body);
        KeyOf(entry);
        Writer.Put(_row.Written, _record.Written);
        Cost += _record.Length;
        if (entry.Head == new KeyHead { Type = KeyType.String, Changed = Version }) { Cache?.Set(_row.Written, (long)Version.Value, version: 1, lease: 0); }
        else { Cache?.Forget(_row.Written); }
        if (old.Rows != 0 && old.Rows != entry.Head.Rows) { DeleteRows(old); }
        Plan(entry, old, entry.Head);
        Count(entry, old, entry.Head);
        entry.IsThere = true;
        entry.Stored = entry.Head;
        entry.KeepBody(_record.Written[offset..]);
        _record.Clear();
        if (own is not null) { ArrayPool<byte>.Shared.Return(_record.SwapBuffer(own)); }
        _record.Clear(maxRetainedBytes: 64 * 1024);
        if (old.Type == KeyType.None) { Watches?.NoteCreated(this, entry); }
        if (old.Type == KeyType.None && Listener is { WantsNewKeys: true })
        {
            Listener.Changed(entry.Database, entry.Key, EventKind.New, "new"u8);
        }
    }

    /// <summary>Writes a head alone: a deadline, a count.</summary>
    public void Save(Entry entry) => SaveAgain(entry, entry);

    /// <summary>Removes a key with all that it holds, however much that is.</summary>
    /// <returns>True if it was there.</returns>
    public bool Delete(Entry entry)
    {
        KeyHead old = entry.Stored;
        if (old.Type == KeyType.None)
        {
            entry.Clear();
            return false;
        }

        if (old.Rows != 0) { DeleteRows(old); }
        Forget(entry, old);
        return true;
    }

    /// <summary>Gives a key's content another name, in place of what that held. Nothing is copied but the record itself.</summary>
    public void Move(Entry from, Entry to)
    {
        Delete(to);
        KeyHead old = from.Stored;
        to.Head = from.Head;
        SaveAgain(from, to);
        Forget(from, old);
        if (head.IsConverting && old.Rows != 0) { SlotMover.NoteMisplaced(this, to); }
    }

    /// <summary>Tells who listens that something has happened to a key.</summary>
    /// <param name="kind">As notify-keyspace-events has it.</param>
    /// <param name="name">The event's name.</param>
    /// <param name="entry">The key.</param>
    public void Notify(EventKind kind, ReadOnlySpan<byte> name, Entry entry)
    {
        if (Draft is not null)
        {
            Draft.RecordEvent(entry, kind, name);
            return;
        }

        if (Listener is { } listener && (kind is EventKind.Expired or EventKind.Evicted || listener.IsListening)) { listener.Changed(entry.Database, entry.Key, kind, name); }
        Keep(entry.Database, name, entry);
    }

    /// <summary>Keeps what has happened to a key, or to a database as a whole, if somebody wants that.</summary>
    public void Keep(int database, ReadOnlySpan<byte> name, Entry? entry = null)
    {
        long bytes = Journal?.Add(database, name, entry) ?? 0;
        Cost += bytes;
        _undo?.NoteEvent(bytes + (entry?.Key.Length ?? 0));
    }

    /// <summary>Removes all keys of a database; clients see none at once, and the space comes back in pieces.</summary>
    public void Flush(int database)
    {
        if (Draft is not null)
        {
            foreach (StateHead shard in AllShards()) { shard.Empty(database); }
            return;
        }

        Deletions?.DeletedAny(Index);
        UsedSlots = ulong.MaxValue;
        if (head[database].Keys > 0) { Keep(database, "flushdb"u8); }
        bool isAll = _undo is null; // A script's flush can be undone: the keys go later.
        isAll &= !head.HasOutcomes; // They lie between the keys, and must stay.
        for (int i = 0; i < StateHead.Databases; i++) { isAll &= i == database || head[i].Keys == 0; }
        if (isAll)
        {
            StoreRows.Slot(_row, Slots.First); // Others may lie there that a new group is still to get.
            StoreRows.Slot(_otherRow, Slots.Last + 1);
            PlainWriter.DeleteRange(_row.Written, _otherRow.Written);
            Limit?.Add(-Limit.Used);
            Cache?.Clear();
            head.Emptied.Clear();
            head[database] = new StateHead.Database { Number = head[database].Number };
        }
        else
        {
            head.Empty(database);
            NextDeadline = 0;
        }

        IsHeadChanged = true;
    }

    // Which of the databases that clients can choose has a number; -1: none any more.
    private int IndexOf(uint number)
    {
        for (int i = 0; i < StateHead.Databases; i++)
        {
            if (head[i].Number == number) { return i; }
        }

        return -1;
    }

    // Ends the key, or those of its fields that are due: about so many, others may be left.
    private int EndDue(Entry entry, int most)
    {
        if (!IsDue(entry.Head.Deadline)) { return IsDue(entry.Head.FieldDeadline) ? HashFields.EndDue(this, entry, most) : 0; }
        Delete(entry);
        Notify(EventKind.Expired, "expired"u8, entry);
        return 1;
    }

    /// <summary>True if there is a deadline, and it has passed.</summary>
    public bool IsDue(long deadline) => deadline != 0 && deadline <= Clock;

    /// <summary>True if a key or one of its fields is past its deadline.</summary>
    public bool IsDue(Entry entry) => IsDue(entry.Head.Deadline) || IsDue(entry.Head.FieldDeadline);

    /// <summary>Looks a key up as it is stored, even if it or some of its fields have expired.</summary>
    public Entry Find(int database, ReadOnlyMemory<byte> key)
    {
        Entry entry = _spare.Count > 0 ? _spare.Pop() : new Entry(this);
        _used.Add(entry);
        int slot = head.SlotOf(key.Span);
        UsedSlots |= 1UL << (slot % 64);
        StateHead shard = Draft is null ? head : UseClockOf(Draft.ShardOf(slot).Head);
        ulong hash = StoreRows.HashOf(key.Span, shard.Secret);
        if (shard.IsConverting) { slot = shard.StoredSlotOf(key.Span, database, hash); }
        entry.Begin(shard, database, key, slot, hash);
        KeyOf(entry);
        Cost += CostOfLook;
        if (Cache is { } cache && cache.TryGet(_row.Written, out long changed, out _)) { entry.SetPlain(new LogIndex((ulong)changed)); }
        else if (store.TryGetHead(_row.Written, out ValueHead record))
        {
            // Commands of other types than strings expect a short body to outlive their writes.
            entry.Set(record);
            bool needsBody = !record.IsWhole && entry.Head.IsCollection && record.Length <= 2 * Entry.MostKept;
            if (needsBody && store.TryGet(_row.Written, out ReadOnlySpan<byte> whole)) { entry.Set(new(whole)); }
        }

        Draft?.NoteKey(entry);
        return entry;
    }

    private void KeyOf(Entry entry) =>
        StoreRows.Key(_row, entry.Slot, entry.Shard[entry.Database].Number, entry.Hash, entry.Key);

    /// <summary>What is behind a key's head, from the store. Valid until that is written to.</summary>
    public ReadOnlySpan<byte> ReadBody(Entry entry)
    {
        KeyOf(entry);
        bool isThere = store.TryGet(_row.Written, out ReadOnlySpan<byte> record);
        Invariant.Holds(isThere, $"a key of {entry.Key.Length} bytes was there a moment ago");
        KeyHead.Read(record, out int offset);
        ReadOnlySpan<byte> body = record[offset..];
        if (body.Length > Entry.MostKept) { Cost += body.Length; } // Others were counted with the look at the key, whether they had to be read again or not.
        return body;
    }

    /// <summary>Returns the length of a body without reading it from a value file.</summary>
    public int ReadBodyLength(Entry entry)
    {
        if (Level < FeatureLevel.FewerRowReads) { return ReadBody(entry).Length; } // Older entries count its bytes.
        KeyOf(entry);
        bool isThere = store.TryGetHead(_row.Written, out ValueHead record);
        Invariant.Holds(isThere, $"a key of {entry.Key.Length} bytes was there a moment ago");
        KeyHead.Read(record.Bytes, out int offset);
        return record.Length - offset;
    }

    /// <summary>Returns the prefix of a key's rows of one kind. It is valid until the dataset is used again.</summary>
    public ReadOnlySpan<byte> ElementsRow(ulong rows, byte kind)
    {
        StoreRows.Elements(_otherRow, rows, kind);
        return _otherRow.Written;
    }

    // A large body moves to rows of its own. It is copied for that, because a write invalidates the store's memory.
    private void SaveAgain(Entry from, Entry to)
    {
        const int MaxBytes = DetachedValue.MaxRewrittenBytes;
        ReadOnlySpan<byte> body = from.Body;
        if (DetachedValue.IsDue(this, to, body.Length, MaxBytes)) { Save(to, ByteArrays.Copy(body), MaxBytes); }
        else if (to.Head is { Type: KeyType.Json, Rows: 0 } && JsonPages.AreDue(this, to, body.Length))
        {
            JsonPages.Store(this, to, ByteArrays.Copy(body));
        }
        else { Save(to, body); }
    }

    private void DeleteRows(in KeyHead old)
    {
        if (!old.IsDetached || _undo is not null || Draft is not null)
        {
            DeleteRows(old.Rows);
            return;
        }

        Limit?.NoteGone(Store, old.Rows);
        DetachedValue.Delete(this, PlainWriter, old.Rows);
    }

    private void Forget(Entry entry, in KeyHead old)
    {
        KeyOf(entry);
        Writer.Delete(_row.Written);
        Cache?.Forget(_row.Written);
        Deletions?.Deleted(entry.Hash, Index);
        Plan(entry, old, default);
        Count(entry, old, default);
        entry.Clear();
    }

    /// <summary>Deletes all rows of a collection that no key has any more.</summary>
    public void DeleteRows(ulong rows)
    {
        Limit?.NoteGone(Store, rows);
        StoreRows.Elements(_otherRow, rows, 0);
        byte[] from = _otherRow.ToArray();
        StoreRows.Elements(_otherRow, rows + 1, 0);
        if (_undo is not null) { _undo.DeleteLater(from, _otherRow.ToArray()); } // Nobody asks for that number again.
        else { PlainWriter.DeleteRange(from, _otherRow.Written); }
    }

    private void Count(Entry entry, in KeyHead old, in KeyHead now)
    {
        int keys = (now.Type != KeyType.None ? 1 : 0) - (old.Type != KeyType.None ? 1 : 0);
        int expiring = (now.Deadline != 0 ? 1 : 0) - (old.Deadline != 0 ? 1 : 0);
        if (keys == 0 && expiring == 0) { return; }
        ref StateHead.Database database = ref entry.Shard[entry.Database];
        database.Keys += keys;
        database.Expiring += expiring;
        IsHeadChanged = true;
        if (head.SplitAt == 0 || entry.Slot < head.SplitAt) { return; }
        KeyOf(entry);
        if (_row.Written.SequenceCompareTo(head.CountedTo) >= 0) { return; } // It is counted when its turn comes.
        database.KeysAbove += keys;
        database.ExpiringAbove += expiring;
    }
}
