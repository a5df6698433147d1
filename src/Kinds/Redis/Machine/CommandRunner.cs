using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Runs commands one after the other over the same data. The log's turn, a view and a script do it alike.</summary>
/// <param name="data">What they read and write.</param>
/// <param name="seed">For choices of chance: of an entry the same on every replica.</param>
/// <param name="scripts">Runs scripts; null where none come.</param>
internal sealed class CommandRunner(Dataset data, ulong seed, ScriptHost? scripts = null)
{
    private const int MostLoggedBytes = 128 * 1024 * 1024;
    internal const string ReplyTooLarge = "ERR the reply is too large: ask for a part of it";
    private const int MostDenials = 128; // As many as ACL LOG keeps.

    private Prng? _random;
    private Call? _call;
    private int _slot = CommandSlot.None; // In a spread keyspace: of the keys of the last command that is no script's. A script has to keep to it.

    /// <summary>What the commands read and write.</summary>
    public Dataset Data => data;

    /// <summary>Random numbers for all commands of this runner.</summary>
    public Prng Random => _random ??= new Prng(seed);

    /// <summary>Begins anew over data that were opened anew.</summary>
    public void Renew(ulong newSeed, AccessUser? user)
    {
        User = user;
        Denials.Clear();
        IsLocked = false;
        seed = newSeed;
        _random = null;
    }

    /// <summary>Instructions that all scripts of this runner may still execute.</summary>
    public long ScriptSteps { get; set; } = 100_000_000;

    /// <summary>True if the rules of <see cref="FeatureLevel.AtomicRedis"/> apply. False over a view.</summary>
    public bool IsAtomic { get; init; }

    /// <summary>The scope that the commands run in; null outside of one.</summary>
    public AtomicScope? Scope { get; set; }

    /// <summary>The bytes of the replies for the client so far. Every replica counts the same number.</summary>
    public long ReplySize { get; private set; }

    /// <summary>The <see cref="ReplyLimit"/> of the commands; null if they have none.</summary>
    public long? ReplyRoom { get; set; }

    /// <summary>The size of the replies that have exceeded <see cref="ReplyRoom"/>, or 0.</summary>
    public long NeededReplyRoom { get; private set; }

    /// <summary>Limits the commands of a transaction across shards; null for all others.</summary>
    public Confinement? Confinement { get; init; }

    /// <summary>True if the last command or transaction has met a lock. It has no reply and no effect.</summary>
    public bool IsLocked { get; set; }

    /// <summary>True if the commands belong to a transaction across shards.</summary>
    public bool IsAcrossSlots => Confinement is not null || data.Draft is not null;

    /// <inheritdoc cref="CommandBatch.MayCrossSlots"/>
    public bool MayCrossSlots { get; init; }

    /// <summary>True if a script has stopped as at a lock, because it needs another slot.</summary>
    public bool CrossesSlots { get; private set; }

    /// <summary>True if a script discards the reply of its current command.</summary>
    public bool IsReplyUnused { get; set; }

    /// <summary>Where the commands stand.</summary>
    public CommandContext Context { get; set; }

    /// <summary>True within a transaction or a script.</summary>
    public bool IsNested => Context != CommandContext.Single;

    /// <summary>The user whose rights count; null if he may do everything.</summary>
    public AccessUser? User { get; set; }

    /// <summary>What the user was refused, and the commands of scripts that the audit log must show.</summary>
    public List<AccessDenial> Denials { get; } = [];

    /// <summary>False if nobody on this node waits for the replies: then none is made that is longer than what is remembered of it.</summary>
    public bool IsAwaited { get; set; } = true;

    /// <summary>True if the quota has admitted the commands only as long as they add no data.</summary>
    public bool IsOverQuota { get; set; }

    /// <summary>True if nothing may take a job, because the client has closed.</summary>
    public bool HasClientLeft { get; set; }

    /// <summary>True once a pop has run, or a script that has written and may have returned stored data.</summary>
    public bool MayHaveTakenJob { get; private set; }

    /// <summary>True since a command that writes was done, and its reply had no room: no error may say so, since it would be taken for a refusal.</summary>
    public bool HasCut { get; private set; }

    /// <summary>Hears of the commands of scripts; null: nobody.</summary>
    public IChangeListener? Monitor { get; init; }

    /// <summary>True since a script has read keys.</summary>
    public bool HasRead { get; set; }

    /// <summary>Up to which length the replies may grow.</summary>
    public long MostReplyBytes { get; set; } = MostLoggedBytes;

    /// <summary>The limit of a page that a scan collects before it replies. Only a reader of a view sets one.</summary>
    public long MaxPageBytes { get; set; } = long.MaxValue;

    /// <summary>Runs scripts.</summary>
    public ScriptHost Scripts => scripts ?? throw new InvariantException("a script has come where none can run");

    /// <summary>Runs a command and writes its reply, or why it is refused.</summary>
    public void Run(Arguments words, ReplyWriter reply)
    {
        if (CommandTable.Find(words, reply, data.Level) is { } spec) { Run(words, spec, reply); }
    }

    /// <summary>False if the keyspace is a cache that is full, and nothing in it may go.</summary>
    public bool HasRoom() => Scope?.HasRoom() ??
        (data.Limit is not { IsExceeded: true } limit || !data.CanWrite || Eviction.TryMakeRoom(data, limit, Random));

    /// <summary>Returns what <see cref="Restore"/> needs.</summary>
    public Mark Save() => new(
        _random?.Clone(), ScriptSteps, ReplySize, Denials.Count, HasCut, HasRead, _slot, data.Cost, data.Database);

    /// <summary>Forgets the commands since <see cref="Save"/>. The caller has undone their changes.</summary>
    public void Restore(in Mark mark)
    {
        (_random, ScriptSteps, ReplySize, int denials, HasCut, HasRead, _slot, data.Cost, data.Database) = mark;
        Denials.RemoveRange(denials, Denials.Count - denials);
        Scope = null;
    }

    /// <summary>Drops the undone commands from a place of <see cref="Denials"/> on. The refusals stay.</summary>
    public void ForgetUndone(int from)
    {
        for (int i = Denials.Count - 1; i >= from; i--)
        {
            if (Denials[i].Reason == AccessReason.None) { Denials.RemoveAt(i); }
        }
    }

    /// <summary>True if the command begins a scope of its own.</summary>
    public bool HasOwnScope(Arguments words, CommandSpec spec) => IsAtomic && Scope is null
        && (words.Count >= spec.ScopeFromWords
            || (ReplyRoom is not null && !spec.IsReadOnly && ReplyLimit.Concerns(spec, words)));

    /// <summary>Stops as at a lock if the replies exceed <see cref="ReplyRoom"/>.</summary>
    public void CheckReplyRoom()
    {
        if (!(ReplySize > ReplyRoom)) { return; }
        NeededReplyRoom = ReplySize;
        throw new KeyLockedException();
    }

    /// <summary>Has the door run a draft, if the first shard may have a script that no split has passed on.</summary>
    public void SeekScriptInFirstShard()
    {
        if (!MayCrossSlots || data.Head is not { WasConverted: true, Slots.First: > 0 }) { return; }
        CrossesSlots = true;
        throw new KeyLockedException();
    }

    /// <summary>Notes a pop or such a script. If the client has left, it ends the scope without any effect.</summary>
    public void TakeJob()
    {
        if (HasClientLeft) { throw new LimitReachedException(CommandBatch.LeftError); }
        MayHaveTakenJob = true;
    }

    /// <summary>Runs a command whose line is known.</summary>
    public void Run(Arguments words, CommandSpec spec, ReplyWriter reply)
    {
        if (Context == CommandContext.Single) { data.Memory.Clear(); }
        if (spec.Handler is null && Context != CommandContext.Script)
        {
            reply.Error($"ERR '{spec.Name}' is answered by the connection, not here");
            return;
        }

        if (User?.Judge(spec, words, data.Level) is { } denial)
        {
            denial = denial with { Context = Context };
            if (Denials.Count < MostDenials) { Denials.Add(denial); }
            reply.Error(denial.Error);
            return;
        }

        if (data.Draft is { } draft)
        {
            Confinement?.Check(spec, words);
            draft.Lookahead.Run(this, words, spec, reply);
            return;
        }

        if (data.Head.IsSharded && SlotObjection(words, spec) is { } objection)
        {
            reply.Error(objection);
            return;
        }

        Confinement?.Check(spec, words);
        if (data.ChecksLocks || MayCrossSlots || ReplyRoom is not null) { RunAmongLocks(words, spec, reply); }
        else { RunAdmitted(words, spec, reply); }
    }

    /// <summary>Runs a command of a draft that its user may run.</summary>
    public void RunInDraft(Arguments words, CommandSpec spec, ReplyWriter reply)
    {
        // A command that lacks rows makes fewer random choices, which must not change those of the next.
        (seed, _random) = (new Prng(~seed).Next(), null);
        int begin = reply.Bytes.Length;
        data.Draft!.Begin(spec, words, this);
        RunAdmitted(words, spec, reply);
        if (reply.Bytes.Written[begin] != (byte)'-') { data.Draft.End(spec, words); }
    }

    private void RunAmongLocks(Arguments words, CommandSpec spec, ReplyWriter reply)
    {
        if (data.ChecksLocks && KeyLocks.Blocks(data.Store, spec, words))
        {
            IsLocked = IsNested ? throw new KeyLockedException() : true;
            return;
        }

        if (IsNested)
        {
            RunAdmitted(words, spec, reply);
            return;
        }

        // A script may meet a lock on a key that it has not declared, and a read may find a locked key expired.
        int begin = reply.Bytes.Length;
        try
        {
            bool onlyReads = spec.IsReadOnly && !HasOwnScope(words, spec);
            RunAdmitted(words, spec, reply);
            if (onlyReads) { CheckReplyRoom(); }
        }
        catch (KeyLockedException)
        {
            Scope?.Abort();
            reply.Bytes.Truncate(begin);
            reply.Allow(long.MaxValue);
            IsLocked = true;
        }
    }

    // The journal of changes stores a copy of each value that is written again.
    private bool AddsData(CommandSpec spec) =>
        CommandBatch.Grows(spec) || spec.Name is "script|load" or "rename" or "renamenx"
        || (data.Journal is not null && CommandBatch.Rewrites(spec));

    private void RunAdmitted(Arguments words, CommandSpec spec, ReplyWriter reply)
    {
        if (spec.IsPoll && HasClientLeft && Scope is null)
        {
            reply.Error(CommandBatch.LeftError);
            return;
        }

        if (spec.IsPoll && Context != CommandContext.Script) { TakeJob(); }
        if (IsOverQuota && AddsData(spec))
        {
            if (Scope is not null) { throw new LimitReachedException(Errors.OverQuota); }
            reply.Error(Errors.OverQuota);
            return;
        }

        if ((spec.Flags & CommandFlags.DenyOom) != 0 && !HasRoom())
        {
            reply.Error(Errors.OutOfMemory);
            return;
        }

        reply.IsLegacy = data.IsLegacy;
        if (HasOwnScope(words, spec)) { ExecuteInScope(words, spec, reply); }
        else { Execute(words, spec, reply); }
    }

    private void ExecuteInScope(Arguments words, CommandSpec spec, ReplyWriter reply)
    {
        int begin = reply.Bytes.Length;
        var scope = new AtomicScope(this, isFull: !HasRoom());
        try
        {
            Execute(words, spec, reply);
        }
        catch (LimitReachedException limit)
        {
            scope.Abort();
            reply.Replace(begin, $"{limit.Message}; nothing of it has happened");
            return;
        }

        scope.Commit();
    }

    private void Execute(Arguments words, CommandSpec spec, ReplyWriter reply)
    {
        data.Begin();
        if ((spec.Flags & CommandFlags.Write) != 0) { Scope?.NoteWrite(); }
        int begin = reply.Bytes.Length;

        // The replies of a transaction share the limit. Size decides, so the writer must not overflow before that does.
        long room = MostReplyBytes - (Context == CommandContext.Transaction ? ReplySize : 0);
        CommandMemory memory = data.Memory;
        bool isMemoryShort = data.CanWrite && memory.IsBounded && memory.ReplyRoom < room;
        if (isMemoryShort) { room = memory.ReplyRoom; }
        long end = IsAtomic ? begin + room + ReplyWriter.MostHeadBytes : MostReplyBytes;
        reply.Allow(IsAwaited ? end : begin + CommittedCommand.ShortReplyBytes);
        long working = memory.Working;
        try
        {
            CommandHandler handler = spec.Handler ?? spec.ScriptHandler!;
            handler(CallOf(words, spec, reply));
        }
        catch (CommandLimitException limit) when (Scope is null)
        {
            reply.Replace(begin, limit.Message);
        }

        if (Context == CommandContext.Script && spec.HasAny(CommandTraits.ReplacesDatabases)
            && reply.Bytes.Written[begin..] is not [(byte)'-', ..])
        {
            // A script must not be able to hide it behind many refusals.
            var note = new AccessDenial(AccessReason.None, spec.Name, data.Database, Context);
            if (Denials.Count < MostDenials || !Denials.Contains(note)) { Denials.Add(note); }
        }

        memory.Working = working;
        long size = reply.Size;
        if (Context != CommandContext.Script) { ReplySize += size; }
        if (Scope is not null && size > room)
        {
            throw isMemoryShort ? memory.Exceeded() : new LimitReachedException(ReplyTooLarge);
        }

        HasCut |= reply.IsOverfull && !(spec.IsReadOnly && IsAwaited);
        if (reply.IsOverfull) { reply.Replace(begin, isMemoryShort ? memory.Exceeded().Message : ReplyTooLarge); }
        else { reply.Allow(long.MaxValue); }
        if (Context == CommandContext.Transaction) { memory.Hold(CommandMemory.ReplyCopies * size); }
    }

    // A call is immutable, so consecutive commands of one type can share it.
    private Call CallOf(Arguments words, CommandSpec spec, ReplyWriter reply)
    {
        if (_call is { } last && last.Spec == spec && last.Words == words && last.Reply == reply) { return last; }
        return _call = new Call(data, reply) { Words = words, Spec = spec, Runner = this };
    }

    // Only the first shard knows all subscriptions.
    private bool NeedsSubscribers(CommandSpec spec) => !IsReplyUnused && spec is { Group: "pubsub", Keys.IsEmpty: true }
        && data.Head.Slots.First > 0 && data.Level >= FeatureLevel.OrderedPubSub;

    // A door may have an old idea of who has which keys. Here, in the log's turn, there is but one.
    private string? SlotObjection(Arguments words, CommandSpec spec)
    {
        int slot = CommandSlot.Of(spec, words);
        bool isAboutAll = slot == CommandSlot.None && IsNested && spec.Spread != SpreadForm.Whole;
        if (MayCrossSlots && Context == CommandContext.Script
            && (isAboutAll || NeedsSubscribers(spec)
                || (slot != CommandSlot.None && (slot != _slot || slot == CommandSlot.Several))))
        {
            CrossesSlots = true;
            throw new KeyLockedException();
        }

        if (isAboutAll) { return CommandSlot.AboutAll(spec); }
        if (Context == CommandContext.Script)
        {
            return slot == CommandSlot.None || slot == _slot ? null : throw new LimitReachedException($"CROSSSLOT {Errors.ScriptCrossed}");
        }

        _slot = slot;
        return slot == CommandSlot.Several ? CommandSlot.Crossed : slot == CommandSlot.None || data.Head.Slots.Contains(slot) ? null : CommandSlot.Elsewhere;
    }

    /// <summary>The state of a runner between two commands.</summary>
    internal readonly record struct Mark(
        Prng? Random, long ScriptSteps, long ReplySize, int Denials, bool HasCut, bool HasRead, int Slot, long Cost,
        int Database);
}
