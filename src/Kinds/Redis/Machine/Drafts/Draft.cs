using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Machine;

/// <summary>How the run of a <see cref="Draft"/> has ended.</summary>
public enum DraftStatus
{
    /// <summary>The jobs have their replies.</summary>
    Done,

    /// <summary>The door must fetch what the <see cref="ShardSources"/> want, and run another draft.</summary>
    Incomplete,

    /// <summary>The commands need a larger allowance.</summary>
    TooLarge,

    /// <summary>A command has reached another limit.</summary>
    Refused,
}

/// <summary>
/// Runs commands whose keys lie in several slots, on the client's member. The ordinary command code reads the rows of
/// the shards, and its writes become the effects that a transaction commits. An instance runs once. Drafts.md describes
/// the design.
/// </summary>
public sealed class Draft : IChangeListener
{
    /// <summary>The error for commands that exceed the largest allowance.</summary>
    public const string TooLarge =
        "ERR the command needs too much memory to run across slots; give its keys one hash tag, or use fewer";

    /// <summary>How many times its allowance a command may hold while it runs, such as in Lua's memory.</summary>
    private const int WorkingFactor = 8;

    private const int EventOverhead = 80;
    private const long MaxEffectBytes = 20 * 1024 * 1024; // More than the largest command.

    private readonly ShardSources _sources;
    private readonly DraftOptions _options;
    private readonly Dataset _data;
    private readonly List<DraftShard> _shards = [];
    private DraftJob? _job;
    private byte[] _eventName = [];
    private long _bytes;
    private int _listedKeys;
    private bool _awaitsCount;

    /// <summary>Creates a draft.</summary>
    /// <param name="sources">The shards, as far as the door has read them.</param>
    /// <param name="options">What it runs with.</param>
    public Draft(ShardSources sources, DraftOptions options)
    {
        options = options.Copies?.BeginDraft(options) ?? options;
        (_sources, _options, _bytes) = (sources, options, sources.Bytes);
        sources.BeginRun(this);
        var store = new DraftStore(this, options.Seed);
        Lookahead = new(sources, store);
        _data = new Dataset(store, StateHead.ForDraft(options.Seed, sources.Keyspace.Groups[^1].Slots.Last))
        {
            Draft = this,
            Listener = this,
            Level = options.Level,
            ConsumerPolls = options.ConsumerPolls,
        };
        _data.SetTime(shardClock: 0, options.UnixTime);
    }

    /// <summary>Why the commands were refused.</summary>
    public string Error { get; private set; } = "";

    /// <summary>True if a transaction must commit the run. Otherwise it is enough that its reads still hold.</summary>
    public bool MustCommit => _shards.Exists(static shard => shard.Part.Effects.Count + shard.Part.Watched.Count > 0);

    /// <summary>True if the stamps of its keys do not show every change that matters to the run.</summary>
    public bool NeedsReservation => _shards.Exists(static shard => shard.Part.NeedsReservation);

    /// <summary>The shards that the run has read through views of this member.</summary>
    public IEnumerable<ShardId> LocalShards =>
        _shards.Where(static shard => shard.Source.Remote is null).Select(static shard => shard.Source.Group.Shard);

    /// <inheritdoc cref="Dataset.UsedSlots"/>
    public ulong UsedSlots => _data.UsedSlots;

    /// <summary>True if the run has messages for the first shard.</summary>
    public bool Publishes { get; private set; }

    /// <inheritdoc/>
    bool IChangeListener.IsListening => true;

    /// <summary>Runs its commands.</summary>
    internal Lookahead Lookahead { get; }

    /// <inheritdoc/>
    bool IChangeListener.WantsNewKeys => _options.Events.Has(EventKind.New);

    /// <summary>The shards on which the run depends, or which it changes.</summary>
    internal IEnumerable<DraftShard> Used => _shards.Where(static shard => shard.IsUsed);

    /// <summary>False for the commands that change settings or concern users.</summary>
    public static bool Takes(CommandSpec spec) =>
        !spec.HasAny(CommandTraits.ChangesSettings) && !spec.Name.StartsWith("acl|", StringComparison.Ordinal);

    /// <summary>Runs the jobs, one after the other.</summary>
    /// <param name="jobs">The jobs.</param>
    /// <param name="scripts">The interpreter; null if no command concerns scripts.</param>
    public DraftStatus Run(IReadOnlyList<DraftJob> jobs, DraftScripts? scripts)
    {
        DraftStatus status = DraftStatus.Done;
        try
        {
            Take(0);
            Invariant.Holds(jobs.Count == 1 || !jobs.Any(BulkWrite.Takes), $"{jobs.Count} jobs share a bulk write");
            var random = new Prng(_options.Seed);
            foreach (DraftJob job in jobs) { Run(job, random, scripts?.For(_data)); }
            CheckSize();
        }
        catch (RowsMissingException)
        {
            return DraftStatus.Incomplete;
        }
        catch (LimitReachedException limit)
        {
            Error = limit.Message;
            status = limit is CommandLimitException || Error == CommandRunner.ReplyTooLarge
                ? DraftStatus.TooLarge
                : DraftStatus.Refused;
        }
        catch (InvariantException broken) when (_sources.HasRemote)
        {
            // Rows of different moments may not fit together. The check of the reads then fails, and the door retries.
            Error = $"ERR the rows of another member do not fit together: {broken.Message}";
            status = DraftStatus.Refused;
        }

        return _sources.HasWishes && _sources.Bytes <= _options.Allowance ? DraftStatus.Incomplete : status;
    }

    /// <summary>Returns the parts of the transaction that commits the run.</summary>
    public List<DraftPart> Parts() =>
    [
        .. Used.Select(static shard =>
        {
            EffectPart part = shard.Part;
            bool needsReservation = part.NeedsReservation;
            return new DraftPart(shard.Source.Group.Shard, part.Encode(), needsReservation, part.Effects.Count);
        }),
    ];

    /// <summary>Takes the results of the parts, which complete the reply of a <see cref="BulkWrite"/>.</summary>
    /// <returns>False if it needs them and they are lost.</returns>
    public bool TryComplete(ImmutableArray<PartResult> results)
    {
        if (!_awaitsCount) { return true; }
        if (results.IsEmpty) { return false; }
        _job!.Reply.Integer(results.Sum(static one => BulkWrite.CountIn(one.Bytes.Span)));
        return true;
    }

    /// <summary>Returns what must be confirmed by a later view of each shard, if the run is not committed.</summary>
    public List<ReadCheck> Checks()
    {
        var checks = new List<ReadCheck>(_shards.Count);
        foreach (DraftShard shard in _shards)
        {
            if (shard.Part.UsesShard || shard.Part.Keys.Count > 0) { checks.Add(new(shard)); }
        }

        if (checks is [{ IsOneView: true }]) { checks.Clear(); }
        return checks;
    }

    /// <inheritdoc/>
    void IChangeListener.Changed(int database, ReadOnlySpan<byte> key, EventKind kind, ReadOnlySpan<byte> name) =>
        _options.Events.Publish(this, database, key, kind, name); // Only new keys bypass RecordEvent.

    /// <inheritdoc/>
    void IChangeListener.Published(ReadOnlySpan<byte> channel, ReadOnlySpan<byte> message, bool isSharded)
    {
        Take(channel.Length + message.Length + DraftShard.KeyOverhead);
        bool isOfSlot = isSharded && _options.Level < FeatureLevel.OrderedPubSub;
        DraftShard shard = ShardOf(isOfSlot ? KeySlot.Of(channel) : 0);
        Publishes |= !isOfSlot;
        shard.Part.Effects.Add(new(EffectKind.Publish)
        {
            Number = isSharded ? 1UL : 0,
            Key = channel.ToArray(),
            Value = ByteArrays.Copy(message),
        });
    }

    // Each shard runs the commands that report the next three, and then reports them itself.

    /// <inheritdoc/>
    void IChangeListener.Flushed(int database)
    {
    }

    /// <inheritdoc/>
    void IChangeListener.Renewed()
    {
    }

    /// <inheritdoc/>
    void IChangeListener.Configured()
    {
    }

    /// <summary>True for a command that each shard must run itself.</summary>
    internal static bool ChangesEveryShard(CommandSpec spec) =>
        spec.Spread is SpreadForm.Same or SpreadForm.Never && spec.Keys.IsEmpty && Takes(spec);

    /// <summary>Counts bytes against the allowance.</summary>
    internal void Take(long bytes)
    {
        if ((_bytes += bytes) > _options.Allowance) { throw new CommandLimitException(TooLarge); }
    }

    /// <summary>Returns the shard that has a slot.</summary>
    internal DraftShard ShardOf(int slot)
    {
        ShardSource source = _sources.Of(slot);
        if (source.Drafted is { } known) { return known; }
        if (!source.IsOpen && !_sources.TryFetch()) { throw new RowsMissingException(); }
        _shards.Add(source.Drafted = new(source));
        return source.Drafted;
    }

    /// <summary>Returns the record of a slot's shard, for a command that reads all its keys.</summary>
    internal StateHead ReadWhole(int slot)
    {
        _job!.Slot = CommandSlot.Several;
        DraftShard shard = ShardOf(slot);
        shard.Part.Needs |= PartNeeds.ReadsShard;
        return shard.Head;
    }

    /// <summary>Returns the records of all shards, for a command that reads or changes all keys.</summary>
    internal List<StateHead> ReadAll() => [.. AllShards().Select(shard => ReadWhole(shard.Head.Slots.First))];

    /// <summary>Notes a key that a command has looked up.</summary>
    internal void NoteKey(Entry entry)
    {
        _job!.Slot = CommandSlot.Join(_job.Slot, entry.Slot);
        DraftShard shard = ShardOf(entry.Slot);
        if (_listedKeys == _job.Budgets.ListedKeys) { shard.Part.Needs |= PartNeeds.ReadsShard; }
        if (!shard.TryAdd(entry, _data.IsDue(entry))) { return; }
        _listedKeys++;
        Take(entry.Key.Length + DraftShard.KeyOverhead);
    }

    /// <summary>Returns the store that has a row. Rows that belong to no slot come from the first shard.</summary>
    internal IStoreReader StoreOf(ReadOnlySpan<byte> row)
    {
        if (!row.StartsWith(StoreRows.Lower))
        {
            _sources.Of(0).HasUncheckedReads = true; // A stale view then voids the run.
            return ShardOf(0).Source.Rows;
        }

        DraftShard shard = ShardOf(StoreRows.SlotIn(row));
        if (StoreRows.RowsIn(row) is not { } rows) { return shard.Source.Rows; }
        if (StateHead.IsDrafted(rows)) { return EmptyStore.Instance; }
        PartKey? owner = shard.OwnerOf(rows);
        if (owner is { IsStream: true } && StoreRows.KindIn(row) != StreamLog.Kind) { owner.HasReadGroups = true; }
        shard.Source.Remote?.Owner = owner;
        return shard.Source.Rows;
    }

    /// <summary>Records that a row is written, or deleted if the value is null.</summary>
    /// <returns>The effect that a later write of the row cancels, or null.</returns>
    internal Effect? RecordRow(byte[] row, byte[]? value, Row? before)
    {
        if (!row.AsSpan().StartsWith(StoreRows.Lower)) { return null; }
        DraftShard shard = ShardOf(StoreRows.SlotIn(row));
        shard.SetOrigin(_job!.Origin);
        if (StoreRows.RowsIn(row) is not { } rows) { return shard.AddRecord(row, value, before); }
        if (!StateHead.IsDrafted(rows)) { shard.NoteWrite(shard.OwnerOf(rows)); }
        else if (value is null) { return null; }
        else { shard.Part.Needs |= PartNeeds.Space; }
        var effect = new Effect(value is null ? EffectKind.Delete : EffectKind.Put) { Key = row, Value = value };
        shard.Part.Effects.Add(effect);
        return effect;
    }

    /// <summary>Records a keyspace event. The shard reports new keys itself, when it stores their records.</summary>
    internal void RecordEvent(Entry entry, EventKind kind, ReadOnlySpan<byte> name)
    {
        if (kind == EventKind.Miss) { return; }
        DraftShard shard = ShardOf(entry.Slot);
        Take(EventOverhead + (shard.Part.UsesShard ? entry.Key.Length : 0));
        if (!name.SequenceEqual(_eventName)) { _eventName = name.ToArray(); }
        shard.SetOrigin(_job!.Origin);
        shard.AddEvent(entry, kind, _eventName, isPublished: _options.Events.Kinds != EventKind.None);
        _options.Events.Publish(this, entry.Database, entry.Key, kind, name);
    }

    /// <summary>Ends a command of a run that has lacked a row, and may therefore have read anything.</summary>
    internal void StopIfVoid()
    {
        if (_sources.Misses > 0) { throw new RowsMissingException(); }
    }

    /// <inheritdoc cref="StagedCopies.TryCopy"/>
    internal bool TryCopyLarge(Entry from, Entry to) => _options.Copies?.TryCopy(this, _data, from, to) == true;

    /// <summary>Records that a range of rows is deleted.</summary>
    internal void RecordRange(byte[] lower, byte[] upper)
    {
        if (StoreRows.RowsIn(lower) is not { } rows || StateHead.IsDrafted(rows)) { return; }
        DraftShard shard = ShardOf(StoreRows.SlotIn(lower));
        shard.NoteWrite(shard.OwnerOf(rows));
        shard.Part.Effects.Add(StoreRows.RowsIn(upper) == rows
            ? new(EffectKind.DeleteRange) { Key = lower, Value = upper }
            : new(EffectKind.Drop) { Number = rows });
    }

    /// <summary>Prepares a command that is about to run, also within a script.</summary>
    internal void Begin(CommandSpec spec, Arguments words, CommandRunner runner)
    {
        if (!Takes(spec)) { throw new LimitReachedException(CommandSlot.AboutAll(spec)); }
        if (_job!.ScriptReads is { } reads && spec.IsReadOnly && runner.Context == CommandContext.Script)
        {
            foreach ((int place, _) in CommandKeys.Of(spec, words))
            {
                string key = Encoding.Latin1.GetString(words[place]);
                if (reads.Add(key)) { Take((2 * key.Length) + DraftShard.KeyOverhead); }
            }
        }

        if (runner.Context == CommandContext.Script)
        {
            if (spec.Group == "pubsub" && !runner.IsReplyUnused) { _job.Slot = CommandSlot.Several; }
            if (_job.ScriptCalls is { } calls)
            {
                Take(words.Length + DraftShard.KeyOverhead);
                calls.Add((_data.Database, words.Clone()));
            }
        }

        if (spec.HasAny(CommandTraits.Scripting) || spec.Keys.IsEmpty || (spec.IsReadOnly && spec.MayCrossSlots))
        {
            return;
        }

        // As in Redis, a script that has written goes on at maxmemory.
        bool isRefusable = runner.Context != CommandContext.Script || !runner.Scope!.HasWritten;
        PartNeeds needs = (spec.Flags & CommandFlags.DenyOom) == 0 ? PartNeeds.None
            : PartNeeds.Space | (isRefusable ? PartNeeds.Memory : PartNeeds.None);
        foreach ((int place, KeyPlaces keys) in CommandKeys.Of(spec, words))
        {
            DraftShard shard = ShardOf(KeySlot.Of(words[place]));
            if (keys.IsWritten) { shard.Part.Needs |= needs; }
            _data.UseClockOf(shard.Head); // A command may compute a deadline before it looks up its key.
        }
    }

    /// <summary>Has every shard repeat a command that has succeeded, if it concerns them all.</summary>
    internal void End(CommandSpec spec, Arguments words)
    {
        if (!ChangesEveryShard(spec)) { return; }
        var encoded = new ByteWriter();
        words.Write(encoded);
        PartNeeds needs = spec.Name == "script|load" ? PartNeeds.Space
            : (spec.Flags & CommandFlags.DenyOom) == 0 ? PartNeeds.WritesShard
            : PartNeeds.WritesShard | PartNeeds.Space | PartNeeds.Memory;
        foreach (DraftShard shard in AllShards())
        {
            Take(encoded.Length);
            shard.Part.Needs |= needs;
            shard.Part.Effects.Add(
                new(EffectKind.Command) { Database = _data.Database, Value = encoded.WrittenMemory });
        }
    }

    private List<DraftShard> AllShards()
    {
        KeyspaceGroup[] groups = [.. _sources.Keyspace.Groups];
        foreach (KeyspaceGroup group in groups) { _sources.Of(group.Slots.First); } // The door reads them in parallel.
        return [.. groups.Select(group => ShardOf(group.Slots.First))];
    }

    private void Run(DraftJob job, Prng random, ScriptHost? scripts)
    {
        (_job, _data.Database, _data.Budgets) = (job, job.Database, job.Budgets);
        long before = _bytes;
        job.Clear();
        if (BulkWrite.Takes(job))
        {
            job.Slot = CommandSlot.Several;
            _awaitsCount = BulkWrite.Divide(this, job);
        }
        else if (job.Part is not null)
        {
            _data.Memory.OverrideLimit(Math.Min(WorkingFactor * _options.Allowance, _options.MemoryLimit));
            job.PartStatus =
                RedisPartRunner.RunInDraft(job, _data, random.Next(), scripts, _options.Allowance - _bytes);
            Take(job.Reply.Bytes.Length);
        }
        else if (job.Watched is null)
        {
            RunPipeline(job, random, scripts);
        }
        else
        {
            foreach (PartStep.Watched key in job.Watched) { ShardOf(KeySlot.Of(key.Key.Span)).Part.Watched.Add(key); }
            RunInScope(job, [.. job.Commands], isTransaction: true, random.Next(), scripts);
        }

        job.DatabaseAfter = _data.Database;
        if (!job.TryHold(_bytes - before)) { throw new CommandLimitException(TooLarge); }
    }

    private void RunPipeline(DraftJob job, Prng random, ScriptHost? scripts)
    {
        for (ReadOnlySpan<Arguments> left = [.. job.Commands]; !left.IsEmpty;)
        {
            int count = 1;
            if (PipelinedTransaction.Begins(left[0]))
            {
                while (!PipelinedTransaction.Ends(left[count])) { count++; }
                PipelinedTransaction.WriteQueued(job.Reply, count - 1);
                RunInScope(job, left[1..count++], isTransaction: true, random.Next(), scripts);
            }
            else
            {
                // A script needs a scope of its own, which knows whether it has written.
                bool isScript = scripts is not null && IsScript(left[0]);
                while (!isScript && count < left.Length && !PipelinedTransaction.Begins(left[count])
                    && (scripts is null || !IsScript(left[count])))
                {
                    count++;
                }

                RunInScope(job, left[..count], isTransaction: false, random.Next(), scripts);
            }

            left = left[count..];
        }

        static bool IsScript(Arguments words) => CommandTable.Resolve(words)!.HasAny(CommandTraits.Scripting);
    }

    // A limit voids the whole draft, so the scope is never aborted.
    private void RunInScope(
        DraftJob job, ReadOnlySpan<Arguments> commands, bool isTransaction, ulong seed, ScriptHost? scripts)
    {
        var runner = new CommandRunner(_data, seed, scripts)
        {
            Context = isTransaction ? CommandContext.Transaction : CommandContext.Single,
            IsAtomic = true,
            User = job.User.IsUnlimited ? null : job.User,
        };
        var scope = new AtomicScope(runner, isFull: false);
        if (isTransaction)
        {
            job.Reply.Array(commands.Length);
            RunAtomically(job, runner, commands);
        }
        else
        {
            foreach (Arguments words in commands) { RunAtomically(job, runner, [words]); }
        }

        scope.Commit();
        job.MayHaveTakenJob |= runner.MayHaveTakenJob;
        job.HasScriptRead |= runner.HasRead;
        job.Denials.AddRange(runner.Denials);
    }

    private void RunAtomically(DraftJob job, CommandRunner runner, ReadOnlySpan<Arguments> commands)
    {
        CommandSpec? only = commands is [var one] ? CommandTable.Resolve(one) : null;
        long working = WorkingFactor * _options.Allowance;
        bool holdsOnlyReply = only?.Spread == SpreadForm.Join; // A view does not count a reply against the setting.
        _data.Memory.OverrideLimit(holdsOnlyReply ? working : Math.Min(working, _options.MemoryLimit));
        runner.MostReplyBytes = _options.Allowance - _bytes;
        (int found, int missed, long replied) = (_data.Found, _data.Missed, runner.ReplySize);
        foreach (Arguments words in commands) { runner.Run(words, job.Reply); }
        Take(runner.ReplySize - replied);
        if (only is { IsReadOnly: true })
        {
            job.Looks = (job.Looks.Found + _data.Found - found, job.Looks.Missed + _data.Missed - missed);
        }
    }

    private void CheckSize()
    {
        if (_bytes <= MaxEffectBytes) { return; }
        long carried = _job!.Part is null ? 0 : _job.Reply.Bytes.Length; // See DraftedPart.
        if (carried + _shards.Sum(static shard => shard.Part.Length) > MaxEffectBytes && MustCommit)
        {
            throw new LimitReachedException(
                $"ERR a command across slots can write {MaxEffectBytes >> 20} MiB; split it, or give its keys one hash "
                + "tag");
        }
    }
}
