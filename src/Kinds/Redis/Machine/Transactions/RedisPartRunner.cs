using System.Text;
using Quorate.Core;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Machine;

/// <summary>
/// Runs a <see cref="RedisPart"/>. A trial is a transaction that is always undone. Its limits are lower than those of
/// Settle, so Settle completes whatever the trial has completed.
/// </summary>
/// <param name="machine">The machine.</param>
/// <param name="listener">Hears what is applied; null: nobody.</param>
internal sealed class RedisPartRunner(RedisMachine machine, IChangeListener? listener) : ITransactionParts
{
    private const long MaxCost = 64 * 1024 * 1024; // A part does not run in steps, so the node waits for it.
    private const long MaxReplyBytes = TransactionLimits.MaxResultBytes / 2;
    private const long MaxReaderSteps = 500_000; // A user who only reads must not hold back the log.

    private readonly EffectPartRunner _effects = new(machine);
    private bool _hasOutcomes;

    /// <summary>Returns true once after the coordinator has used the rows of client ids.</summary>
    public bool TakeHasOutcomes()
    {
        (bool hasOutcomes, _hasOutcomes) = (_hasOutcomes, false);
        return hasOutcomes;
    }

    /// <inheritdoc/>
    public byte[] OutcomePrefix(int slot)
    {
        _hasOutcomes = true;
        return StoreRows.Outcomes(Math.Clamp(slot, machine.Slots.First, machine.Slots.Last));
    }

    /// <inheritdoc/>
    public bool NeedsQuota(ReadOnlyMemory<byte> part) => part.Span is [EffectPart.Format, ..]
        ? EffectPart.NeedsSpace(part.Span)
        : DraftedPart.Decode(part) is { } drafted ? EffectPart.NeedsSpace(drafted.Effects.Span)
        : RedisPart.Decode(part)?.Steps.Exists(TakesSpace) != false;

    /// <inheritdoc/>
    public byte[]? LockOfCondition(ReadOnlyMemory<byte> part, int position)
    {
        if (part.Span is [EffectPart.Format, ..] || RedisPart.Decode(part) is not { } decoded) { return null; }
        var failed = new RedisPart(decoded.LastSlot);
        failed.Steps.AddRange(decoded.Steps.Where(static step => step.IsCondition).Skip(position).Take(1));
        return KeysOf(failed).Keys.Select(static key => KeyLocks.Of(Encoding.Latin1.GetBytes(key))).FirstOrDefault();
    }

    /// <inheritdoc/>
    public TransactionStatus Admit(
        in CommittedCommand command, ReadOnlyMemory<byte> part, IStoreWriter store, LockSet locks, ByteWriter results)
    {
        if (part.Span is [EffectPart.Format, ..]) { return _effects.Admit(command, part, store, locks, results); }
        if (DraftedPart.Decode(part) is { } drafted)
        {
            return _effects.Admit(command, drafted.Effects, store, locks, results);
        }

        if (RedisPart.Decode(part) is not { } decoded)
        {
            return Refuse(TransactionStatus.Invalid, results, "The part is malformed.");
        }

        int level = command.Level;
        if (decoded.Steps.Select(step => ProblemOf(step, level)).OfType<string>().FirstOrDefault() is { } problem)
        {
            return Refuse(TransactionStatus.Invalid, results, problem);
        }

        Dataset data = machine.BeginWithoutSteps(command, store);
        SortedDictionary<string, bool> keys = KeysOf(decoded);
        if (decoded.LastSlot != data.Head.Slots.Last
            || !keys.Keys.All(key => data.Head.Slots.Contains(data.Head.SlotOf(Encoding.Latin1.GetBytes(key)))))
        {
            return TransactionStatus.Moved;
        }

        TransactionStatus status = CheckRights(decoded, data, results);
        if (status != TransactionStatus.Done) { return status; }
        if (decoded.Steps.Exists(TakesSpace) && !new CommandRunner(data, command.Index.Value).HasRoom())
        {
            return TransactionStatus.NoSpace;
        }

        foreach ((string name, bool isWritten) in keys)
        {
            // Reading an expired key deletes it, which an earlier reader with an earlier clock must not notice.
            byte[] key = Encoding.Latin1.GetBytes(name);
            locks.Add(KeyLocks.Of(key), isExclusive: isWritten || data.IsDueAnywhere(key));
        }

        if (CommandsOf(decoded).Any(static one => one.Spec.Name is "evalsha" or "evalsha_ro" or "fcall" or "fcall_ro"))
        {
            locks.Add(KeyLocks.Scripts, isExclusive: false);
        }

        return TransactionStatus.Done;
    }

    /// <inheritdoc/>
    public TransactionStatus Run(
        in CommittedCommand command, ReadOnlyMemory<byte> part, in PartRun run, IStoreWriter store, ByteWriter results)
    {
        if (part.Span is [EffectPart.Format, ..]) { return _effects.Run(command, part, run, store, results); }
        if (DraftedPart.Decode(part) is { } drafted)
        {
            return drafted.Run(machine, _effects, command, run, store, results);
        }

        RedisPart decoded = RedisPart.Decode(part)!;
        Dataset data = machine.BeginWithoutSteps(command, store);
        bool isSettling = run.Mode == PartMode.Settle;
        List<long> receivers = isSettling ? RedisPart.ReadReceivers(run.TrialResults.Span, out _) : [];
        data.Level = isSettling ? PartLevel.ForSettle(receivers) : PartLevel.ForTrial(data.Level);
        receivers.RemoveAll(static number => PartLevel.Of(number) is not null);
        data.SetTime(run.Clock, run.StampedAt.UnixMilliseconds);
        bool hasScripts = CommandsOf(decoded).Any(static one => one.Spec.HasAny(CommandTraits.Scripting));
        var runner = new CommandRunner(data, run.Seed, hasScripts ? machine.ScriptsFor(data) : null)
        {
            Context = CommandContext.Transaction,
            IsAtomic = true,
            User = ToldUser(decoded),
            Confinement = new(KeysOf(decoded))
            {
                IsSettling = isSettling,
                Receivers = receivers,
                MarksMessages = !isSettling && command.Level >= FeatureLevel.OrderedPubSub
                    && (machine.Outbox.HasMessages || machine.Outbox.HasEvents(store)),
            },
        };
        if (isSettling) { data.Memory.OverrideLimit(2 * CommandMemory.MaxLimit); }
        else { (runner.MostReplyBytes, runner.ScriptSteps) = (MaxReplyBytes, ScriptHost.MostSteps / 2); }
        if (!isSettling && command.Level >= FeatureLevel.ReaderScripts && runner.User is { OnlyReads: true })
        {
            runner.ScriptSteps = MaxReaderSteps;
        }

        // A trial bypasses the key cache. Undoing it would otherwise empty the cache.
        KeyCache? cache = data.Cache;
        (data.Cache, data.IgnoresLocks) = (run.Mode == PartMode.Trial ? null : cache, true);
        if (decoded.Origin != 0) { listener?.Begins(decoded.Origin); }
        TransactionStatus status = RunInScope(decoded, runner, run, results);
        if (decoded.Origin != 0) { listener?.Begins(0); }
        (data.Cache, data.IgnoresLocks) = (cache, false);
        data.Memory.ForgetLimit();
        return status;
    }

    /// <summary>Runs the part of a job in a draft, under the rules of a trial. The results go to its reply.</summary>
    /// <exception cref="LimitReachedException">The part has reached a limit, which voids the draft.</exception>
    public static TransactionStatus RunInDraft(DraftJob job, Dataset data, ulong seed, ScriptHost? scripts, long room)
    {
        var runner = new CommandRunner(data, seed, scripts)
        {
            Context = CommandContext.Transaction,
            IsAtomic = true,
            User = job.User.IsUnlimited ? null : job.User,
            Confinement = new(KeysOf(job.Part!)),
            MostReplyBytes = Math.Min(room, MaxReplyBytes),
            ScriptSteps = job.User.OnlyReads ? MaxReaderSteps : ScriptHost.MostSteps / 2,
        };
        var scope = new AtomicScope(runner, isFull: false);
        TransactionStatus status = RunSteps(job.Part!, runner, new() { Seed = seed }, job.Reply.Bytes);
        scope.Commit();
        return status;
    }

    /// <summary>The keys, with a character for each byte, and whether the part may write each.</summary>
    public static SortedDictionary<string, bool> KeysOf(RedisPart part)
    {
        var keys = new SortedDictionary<string, bool>(StringComparer.Ordinal);
        foreach (PartStep.OfKey step in part.Steps.OfType<PartStep.OfKey>()) { Add(step.Key.Span, !step.IsCondition); }
        foreach ((CommandSpec spec, Arguments words) in CommandsOf(part))
        {
            bool isWrite = KeyLocks.Writes(spec, words);
            foreach ((int place, _) in CommandKeys.Of(spec, words)) { Add(words[place], isWrite); }
        }

        return keys;

        void Add(ReadOnlySpan<byte> key, bool isWrite)
        {
            string name = Encoding.Latin1.GetString(key);
            keys[name] = isWrite || keys.GetValueOrDefault(name);
        }
    }

    private static TransactionStatus RunInScope(
        RedisPart part, CommandRunner runner, in PartRun run, ByteWriter results)
    {
        var scope = new AtomicScope(runner, isFull: false);
        TransactionStatus status;
        try
        {
            status = RunSteps(part, runner, run, results);
        }
        catch (LimitReachedException limit)
        {
            results.Clear();
            status = Refuse(TransactionStatus.Invalid, results, limit.Message);
        }

        if (status == TransactionStatus.Done && run.Mode != PartMode.Trial) { scope.Commit(); }
        else { scope.Abort(); }
        return status;
    }

    private static TransactionStatus RunSteps(RedisPart part, CommandRunner runner, in PartRun run, ByteWriter results)
    {
        Dataset data = runner.Data;
        bool isSettling = run.Mode == PartMode.Settle;
        long maxCost = isSettling ? long.MaxValue : data.Cost + MaxCost;
        int position = 0;
        foreach (PartStep condition in part.Steps.Where(one => one.IsCondition && !isSettling))
        {
            CheckCost();
            if (!PartConditions.Holds(condition, runner, part.IsStrict)) { FailedConditions.Add(results, position); }
            position++;
        }

        if (results.Length > 0) { return TransactionStatus.ConditionFailed; }
        runner.Renew(run.Seed, runner.User); // A condition may have drawn random numbers.
        var replies = new ReplyWriter(new ByteWriter()) { Protocol = part.Protocol };
        foreach (PartStep operation in part.Steps.Where(static one => !one.IsCondition))
        {
            CheckCost();
            data.Database = operation.Database;
            if (operation is PartStep.Replace replace)
            {
                replace.Apply(data);
                continue;
            }

            (Arguments words, int start) = (((PartStep.Command)operation).Words, replies.Bytes.Length);
            runner.Run(words, replies);
            if (part.IsStrict && !isSettling && replies.Bytes.Written[start..] is [(byte)'-', .. var error, _, _])
            {
                string name = CommandTable.Resolve(words)!.Name;
                return Refuse(TransactionStatus.Invalid, results, $"'{name}' failed: {Encoding.UTF8.GetString(error)}");
            }
        }

        CheckCost();
        if (runner.Confinement!.MarksMessages) { runner.Confinement.Receivers.Add(RedisPart.MessagesMark); }
        if (PartLevel.MarkOf(data.Level) is { } mark) { runner.Confinement.Receivers.Add(mark); }
        RedisPart.WriteResults(results, runner.Confinement.Receivers, replies.Bytes.Written);
        return TransactionStatus.Done;

        void CheckCost()
        {
            if (data.Cost > maxCost)
            {
                throw new LimitReachedException("ERR the transaction reads or writes too much: split it");
            }
        }
    }

    private static string? ProblemOf(PartStep step, int level)
    {
        if (step is PartStep.Replace { Value.IsWellFormed: false }) { return "ERR the part has a malformed value"; }
        if (step is not PartStep.Command command) { return null; }
        return CommandTable.Resolve(command.Words, level) is not { } spec || !spec.Takes(command.Words.Count)
                ? "ERR the part has an unknown command, or one with a wrong number of arguments"
            : step.IsCondition && !spec.IsReadOnly ? $"ERR '{spec.Name}' cannot be a condition, because it may write"
            : Confinement.ObjectionTo(spec) is { } objection ? $"ERR {objection}"
            : null;
    }

    private static IEnumerable<(CommandSpec Spec, Arguments Words)> CommandsOf(RedisPart part) =>
        part.Steps.OfType<PartStep.Command>().Select(static one => (CommandTable.Resolve(one.Words)!, one.Words));

    private static bool TakesSpace(PartStep step) =>
        step is PartStep.Replace { Value.Dump.IsEmpty: false }
        || (step is PartStep.Command command && CommandTable.Resolve(command.Words) is { IsReadOnly: false } spec
            && ((spec.Flags & CommandFlags.DenyOom) != 0 || spec.HasAny(CommandTraits.Scripting)));

    private static TransactionStatus Refuse(TransactionStatus status, ByteWriter results, string reason)
    {
        results.Raw(Encoding.UTF8.GetBytes(reason));
        return status;
    }

    private AccessUser? ToldUser(RedisPart part) =>
        part.User.Rules.Length == 0 ? null : machine.ToldUser(part.User.Name, part.User.Rules);

    private TransactionStatus CheckRights(RedisPart part, Dataset data, ByteWriter results)
    {
        AccessUser? user = part.IsUserLookedUp
            ? machine.StoredUser(data, part.User.Name, part.User.Made, part.IsUserNew)
            : ToldUser(part);
        AccessDenial? denial = user == AccessUser.Nobody ? new(AccessReason.User, "")
            : CommandsOf(part).Select(one => user?.Judge(one.Spec, one.Words))
                .FirstOrDefault(static one => one is not null);
        if (denial is not null) { return Refuse(TransactionStatus.Denied, results, denial.Error); }

        // The commands will run under the rules in the part. If those are out of date, the driver must plan again.
        return part.IsUserLookedUp && RedisPart.RulesOf(user) != part.User.Rules
            ? TransactionStatus.Aborted
            : TransactionStatus.Done;
    }
}
