using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Runs commands that only read over views, outside the log. One after the other: who has many keeps it.</summary>
public sealed class StructureReader
{
    private const long LargeBytes = 16 * 1024 * 1024; // A read that holds more takes turns with large writes.

    private const long MostReplyBytes = 256L * 1024 * 1024; // On this node alone.

    private readonly ByteWriter _headRecord = new();
    private readonly Dataset _data;
    private readonly CommandRunner _runner;
    private readonly Arguments _words = new();
    private ReplyWriter? _discarded;
    private StateHead? _head;
    private bool _isBlank; // Nothing was written yet.
    private GroupKind _group;
    private int? _lastSlot;
    private long _scratch; // What the current command has asked for.
    private (int Found, int Missed) _repeated; // Looks of commands whose replies had no room.

    /// <param name="view">As fresh as the client demands.</param>
    /// <param name="clock">What the shard's clock shows, as far as is known.</param>
    /// <param name="unixTime">The agreed time in milliseconds; 0 if no key is to count as expired.</param>
    /// <param name="seed">For choices of chance.</param>
    /// <param name="user">In whose name; null: the node's own, which may do everything.</param>
    /// <param name="isNew">As of <see cref="CommandBatch.Write"/>.</param>
    /// <param name="group">Which group of the keyspace the view is of.</param>
    /// <param name="lastSlot">As <see cref="CommandBatch.LastSlot"/>.</param>
    public StructureReader(IReadView view, long clock, long unixTime, ulong seed, AccessUser? user = null, bool isNew = false, GroupKind group = GroupKind.Only, int? lastSlot = null)
    {
        (_group, _lastSlot) = (group, lastSlot);
        _data = new Dataset(view, HeadOf(view)) { IgnoresLocks = true };
        _data.SetTime(clock, unixTime);
        _runner = new CommandRunner(_data, seed) { MostReplyBytes = MostReplyBytes, User = UserOf(view, user, isNew) };
        _data.Memory.HoldsMuch = TakeScratch;
    }

    /// <summary>Goes on with another view, and never looks at the last one again.</summary>
    public void Reopen(IReadView view, long clock, long unixTime, ulong seed, AccessUser? user = null, bool isNew = false, GroupKind group = GroupKind.Only, int? lastSlot = null)
    {
        (_group, _lastSlot) = (group, lastSlot);
        _repeated = default;
        _data.Reopen(view, HeadOf(view));
        _data.SetTime(clock, unixTime);
        _runner.Renew(seed, UserOf(view, user, isNew));
    }

    /// <summary>
    /// True if the commands have to go through the log, and the replies are not to be used: a key was met that is past its deadline by this clock, and whether it is gone is the log's to
    /// say; or nothing was written to one of several groups yet, so that only the machine knows which keys it has.
    /// A read that has met a lock goes there too, and waits as a write does. So does a poll that finds something.
    /// </summary>
    public bool NeedsLog => _data.NeedsLog || _runner.IsLocked || (_isBlank && _group != GroupKind.Only);

    /// <summary>True if reads must not see a key that a prepared transaction will write. Default: false.</summary>
    public bool IsLinearizable
    {
        get => !_data.IgnoresLocks;
        set => _data.IgnoresLocks = !value;
    }

    /// <inheritdoc cref="Dataset.ConsumerPolls"/>
    public IConsumerPolls? ConsumerPolls
    {
        get => _data.ConsumerPolls;
        set => _data.ConsumerPolls = value;
    }

    /// <inheritdoc cref="Dataset.Budgets"/>
    public RedisBudgets Budgets
    {
        get => _data.Budgets;
        set => _data.Budgets = value;
    }

    /// <inheritdoc cref="Dataset.UsedSlots"/>
    public ulong UsedSlots => _data.UsedSlots;

    /// <summary>True if a transaction across shards has locked any key.</summary>
    public bool HasLocks => _data.Head.HasLocks;

    /// <summary>False while an upgraded shard still counts the time of its keys by its own clock.</summary>
    public bool ExpiresByDate => !_isBlank && _data.Head.Origin is not null;

    /// <summary>True if the user may read all keys with a command.</summary>
    public bool MayReadAll(Arguments words) => _runner.User?.MayReadAll(CommandTable.Resolve(words)!, words) ?? true;

    /// <summary>True if a command would have to wait for a lock.</summary>
    public bool IsLocked(CommandSpec spec, Arguments words) =>
        _data.Head.HasLocks && KeyLocks.Blocks(_data.Store, spec, words);

    /// <summary>The slots of which a group has the keys, by its own state; null: nothing was written to it yet.</summary>
    public static SlotRange? SlotsOf(IStoreReader group) => StateHead.Read(group)?.Slots;

    /// <summary>True if the group has other slots than it was believed to have: nothing is answered here.</summary>
    public bool IsElsewhere =>
        _lastSlot is { } last ? !_isBlank && last != _data.Head.Slots.Last : _data.Head.WasConverted;

    /// <summary>Keys that were looked for in this view: found, and not.</summary>
    public (int Found, int Missed) Looks => (_data.Found - _repeated.Found, _data.Missed - _repeated.Missed);

    /// <summary>Provides the memory for the replies of a batch. Null: they may have 256 MiB.</summary>
    public IReplyRoom? Room { get; set; }

    /// <summary>The room that the next command of the last batch needs and did not get; 0 if none is missing.</summary>
    public int MissingBytes { get; private set; }

    /// <summary>True if the last batch has stopped because its next command lacks memory.</summary>
    public bool LacksRoom => MissingBytes > 0 || MissingScratch > 0;

    /// <summary>The scratch memory that the same command needs; 0 if it needs none.</summary>
    public long MissingScratch { get; private set; }

    /// <summary>True if the client may do nothing (<see cref="CommandBatch.IsNobody"/>).</summary>
    public bool IsNobody => _runner.User == AccessUser.Nobody;

    /// <summary>True while databases that were flushed still take room.</summary>
    public bool IsFlushing => _data.Head.Emptied.Count > 0;

    /// <summary>What the user was refused, for ACL LOG.</summary>
    public IReadOnlyList<AccessDenial> Denials => _runner.Denials;

    /// <summary>Grows with each change of a user; 0 if nobody has said anything about them.</summary>
    public ulong UsersVersion => _data.Head.UsersVersion;

    /// <summary>A user; null if there is none of that name.</summary>
    public AccessUser? FindUser(string name) => AccessBook.Find(_data.Store, _data.Head, name);

    /// <summary>The state, for what is asked of it beside commands.</summary>
    public IStoreReader Store => _data.Store;

    /// <summary>Keys of a database, those with a deadline among them.</summary>
    public (long Keys, long Expiring) CountOf(int database) => (_data.Head[database].Keys, _data.Head[database].Expiring);

    /// <summary>Some keys of chance, for who chooses what has to go.</summary>
    public List<EvictionCandidate> Sample(int count, bool needsEnd) => Eviction.Sample(_data, _runner.Random, count, needsEnd);

    /// <summary>Scripts that EVALSHA knows.</summary>
    public int Scripts => ScriptBook.Count(_data.Store);

    /// <summary>True if EVALSHA knows a script.</summary>
    public bool HasScript(ReadOnlySpan<byte> script) => ScriptBook.Find(_data, ScriptBook.HashOf(script)) is not null;

    /// <summary>False if a script or a function says of itself that it only reads.</summary>
    public bool MayWrite(CommandSpec spec, Arguments words) => ScriptHeader.MayWrite(_data, spec.Name, words);

    /// <summary>Runs commands that only read, one after the other, until there is much to be sent.</summary>
    /// <param name="batch">The commands. If some are left, those that are done are taken out.</param>
    /// <param name="specs">Their lines in the table.</param>
    /// <param name="database">The connection's.</param>
    /// <param name="reply">Gets the replies.</param>
    /// <param name="enough">Bytes of replies after which the others wait.</param>
    /// <param name="isDone">True if none is left.</param>
    /// <returns>The connection's database after them.</returns>
    public int Run(CommandBatch batch, ReadOnlySpan<CommandSpec> specs, int database, ReplyWriter reply, int enough, out bool isDone)
    {
        _data.Database = database;
        (isDone, MissingBytes, MissingScratch) = (false, 0, 0);
        if (IsElsewhere || NeedsLog) { return database; }
        ReadOnlyMemory<byte> commands = batch.Commands;
        if (batch.Count > 1) { Prefetch(commands, specs); }
        var reader = new ByteReader(commands.Span);
        (int count, int done) = (0, 0);
        while (reader.Remaining > 0 && reply.Bytes.Length < enough)
        {
            int begin = reply.Bytes.Length;
            bool isWhole = _words.TryRead(commands, ref reader);
            Invariant.Holds(isWhole, $"a batch of {batch.Count} commands cannot be read");
            if (!TryRun(specs[count], reply) || NeedsLog)
            {
                reply.Bytes.Truncate(begin);
                break;
            }

            (count, done) = (count + 1, reader.Offset);
        }

        _words.Clear(default); // An idle connection must not keep a large batch alive.
        isDone = count == batch.Count;
        if (!isDone) { batch.Skip(count, done); }
        return _data.Database;
    }

    /// <summary>True if one of the polls among these commands needs the log, as of this view.</summary>
    public bool FindsWork(CommandBatch batch, ReadOnlySpan<CommandSpec> specs, int database)
    {
        _data.Database = database;
        _discarded ??= new ReplyWriter(new ByteWriter(16));
        var reader = new ByteReader(batch.Commands.Span);
        for (int i = 0; !NeedsLog && i < specs.Length && _words.TryRead(batch.Commands, ref reader); i++)
        {
            if (specs[i].IsPoll) { _runner.Run(_words, specs[i], _discarded); }
            _discarded.Bytes.Clear(maxRetainedBytes: 1024);
        }

        _words.Clear(default);
        _data.ReleaseKeys();
        return NeedsLog;
    }

    // A reply that has no room is only measured. The command runs again once the memory for it is taken.
    private bool TryRun(CommandSpec spec, ReplyWriter reply)
    {
        int begin = reply.Bytes.Length;
        bool mayGrow = Room is not null && begin <= Room.MaxMovedBytes;
        while (true)
        {
            (long before, (int Found, int Missed) looks) = (_runner.ReplySize, Looks);
            _runner.MostReplyBytes = Room?.Bytes ?? MostReplyBytes;
            if (!TryRunOnce(spec, reply, mayGrow, out long scratch))
            {
                reply.Bytes.Truncate(begin);
                reply.Allow(long.MaxValue);
                MissingScratch = scratch;
                return false;
            }

            if (spec.IsPoll) { Uncount(looks); } // Redis counts hits and misses of reads only.
            long size = _runner.ReplySize - before + ReplyWriter.MostHeadBytes;
            if (Room is null || begin + size <= Room.Bytes || NeedsLog) { return true; }
            if (size > Room.MaxReplyBytes)
            {
                reply.Replace(
                    begin,
                    $"ERR the reply is too large: the limit is {Room.MaxReplyBytes} bytes (--request-memory-bytes, " +
                    "up to 256 MiB); ask for a part of it");
                return true;
            }

            reply.Bytes.Truncate(begin);
            Uncount(looks);
            if (mayGrow && Room.TryGrow(begin + size) && (scratch == 0 || Room.TryTakeScratch(scratch))) { continue; }
            (MissingBytes, MissingScratch) = ((int)size, scratch);
            return false;
        }
    }

    private void Uncount((int Found, int Missed) before) =>
        _repeated = (_data.Found - before.Found, _data.Missed - before.Missed);

    // Returns false if the command needs scratch memory that is not free.
    private bool TryRunOnce(CommandSpec spec, ReplyWriter reply, bool mayGrow, out long scratch)
    {
        (_scratch, reply.Room) = (0, mayGrow ? Room : null);
        try
        {
            _runner.Run(_words, spec, reply);
            return true;
        }
        catch (NoScratchException)
        {
            return false;
        }
        finally
        {
            (scratch, reply.Room) = (_scratch, null);
            Room?.ReturnScratch();
        }
    }

    // The command's need is unknown until it ends, so it takes all that it may use.
    private void TakeScratch()
    {
        if (Room is null) { return; }
        if (_scratch == 0)
        {
            _scratch = _data.Memory.Limit;
            if (!Room.TryTakeScratch(_scratch)) { throw new NoScratchException(); }
        }

        if (_data.Memory.Used > LargeBytes && !Room.TryTakeTurn()) { throw new NoScratchException(); }
    }

    // All keys of a pipeline at once: in a large store each is several misses of the processor's cache, which need not wait for each other.
    private void Prefetch(ReadOnlyMemory<byte> commands, ReadOnlySpan<CommandSpec> specs)
    {
        var reader = new ByteReader(commands.Span);
        for (int i = 0; i < specs.Length && _words.TryRead(commands, ref reader); i++)
        {
            if (specs[i].FirstKey is > 0 and int key && key < _words.Count) { _data.Prefetch(_words[key]); }
        }
    }

    /// <summary>The databases as of the view.</summary>
    internal Dataset Data => _data;

    /// <summary>Runs a command that only reads.</summary>
    public void Run(int database, Arguments words, ReplyWriter reply)
    {
        _data.Database = database;
        _runner.Run(words, reply);
    }

    /// <summary>
    /// Refuses commands that would reply with, or collect, more than this many bytes. For a reader that has no
    /// <see cref="Room"/> and runs single commands.
    /// </summary>
    public void LimitReplies(int maxBytes)
    {
        (_runner.MostReplyBytes, _runner.MaxPageBytes) = (maxBytes, maxBytes);
        _data.Memory.HoldsMuch = () =>
        {
            if (_data.Memory.Used > maxBytes) { throw new CommandLimitException(CommandRunner.ReplyTooLarge); }
        };
    }

    /// <summary>Returns true if WATCH must go through the log first, to mark that a key is absent.</summary>
    public bool NeedsMarker(int database, ReadOnlyMemory<byte> key)
    {
        _data.Begin();
        return WatchBook.NeedsMarker(_data.Store, _data.Open(database, key));
    }

    /// <summary>Returns the version of a key for WATCH, or none if the key is absent and has no marker.</summary>
    public LogIndex ChangeOf(int database, ReadOnlyMemory<byte> key)
    {
        _data.Begin();
        return new LogIndex(WatchBook.VersionOf(_data.Store, _data.Open(database, key)));
    }

    // Null: he may do everything.
    private AccessUser? UserOf(IReadView view, AccessUser? user, bool isNew)
    {
        if (user is null) { return null; }
        if (_group != GroupKind.Other) { user = AccessBook.Renew(view, _data.Head, user, user.Name, user.Made, isNew); }
        return user.IsUnlimited ? null : user;
    }

    // It changes only with new keys, and is long: mostly it is the one that is known.
    private StateHead HeadOf(IReadView view)
    {
        _isBlank = !view.TryGet(StoreRows.Head, out ReadOnlySpan<byte> record);
        if (_isBlank) { return StateHead.New(0); }
        if (_head is null || !record.SequenceEqual(_headRecord.Written))
        {
            _headRecord.Clear();
            _headRecord.Raw(record);
            _head = StateHead.Read(view)!;
        }

        return _head;
    }

    private sealed class NoScratchException : Exception;
}
