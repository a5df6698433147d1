using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Transactions;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Door;

/// <summary>
/// Runs jobs as one transaction. It computes a <see cref="Draft"/> from views, and then commits its effects, or only
/// confirms its reads. After a conflict it reserves the keys first, so that it wins a later attempt.
/// </summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="jobs">The jobs. If there are several, each <see cref="CrossSlotJob.MayShare"/>.</param>
internal sealed partial class CrossSlotRun(RedisKeyspace keyspace, CrossSlotJob[] jobs)
{
    private const int SharedAllowance = 4 * CrossSlotJob.FreeBytes;
    private const int MinAttempts = 50; // A transaction that meets one lock for 7 s makes about 300.
    private const int FreeReadConflicts = 2; // A reservation costs a read two entries in each shard's log.
    private const int ConflictsBeforeWholeShards = 6; // A script may use another busy key in each draft.
    private const int SlowConflictsBeforeWholeShards = 3;
    private const int FewWishes = 4;

    private static readonly TimeSpan SlowDraft = TimeSpan.FromMilliseconds(100);
    private static readonly CommitResult Changed = new(TransactionStatus.ConditionFailed);
    private static readonly CommitResult Locked = new(TransactionStatus.Conflict);
    private static readonly CommitResult Moved = new(TransactionStatus.Moved);

    private readonly DraftJob[] _drafted = Array.ConvertAll(jobs, static job => job.Draft);
    private readonly bool _mayWrite = Array.Exists(jobs, static job => job.MayWrite);
    private ReservingTransaction? _transaction;
    private KeyReservation? _reservation;
    private Draft? _draft;
    private int _conflicts;
    private int _attempts;
    private bool _isExtended;
    private bool _isSlow;
    private bool _needsCurrentViews = Array.Exists(
        jobs, static job => job.UsesAllShards || job.IsReaderScript || job.Allowance > CrossSlotJob.FreeBytes);
    private DraftStatus _status;
    private (Keyspace? Map, long Since) _outdated;

    /// <summary>
    /// Null unless the jobs are one of the <see cref="CommitGroups"/>. They then make only one attempt, which this
    /// shard coordinates.
    /// </summary>
    public ShardId? GroupCoordinator { get; init; }

    private ReservingTransaction Transaction => _transaction ??= keyspace.Driver.BeginReserving();

    private IEnumerable<GuestTurn> Guests => jobs.Select(static job => job.Guest).OfType<GuestTurn>().Distinct();

    private long Allowance => jobs.Length > 1 ? SharedAllowance : jobs[0].Allowance;

    /// <summary>Runs the jobs. Unless the result is Done, their replies are void.</summary>
    public async Task<CommitResult> RunAsync()
    {
        try
        {
            for (int moves = 0; ;)
            {
                if (!keyspace.TryFind(out _, out string objection) || keyspace.Drafted is not { } sharded)
                {
                    return new(TransactionStatus.Moved, objection.Length > 0 ? objection : CommandSlot.Elsewhere);
                }

                foreach (GuestTurn guest in Guests) { guest.IsAnnounced = false; }
                _draft = null;
                Discard(_copies.BeginAttempt());
                CommitResult result = await AttemptAsync(sharded).ConfigureAwait(false);
                if (result.Status == TransactionStatus.Done) { _copies.ForgetUsed(); }
                if (result.Status is TransactionStatus.Done or TransactionStatus.Unknown || result.IsWatchBroken
                    || result.Error.Length > 0 || GroupCoordinator is not null)
                {
                    return result;
                }

                _needsCurrentViews = true;
                await Transaction.ReleaseAsync().ConfigureAwait(false);
                bool goesOn = result.Status == TransactionStatus.Moved
                    ? await WaitForMapAsync(sharded, moves++).ConfigureAwait(false)
                    : await PrepareRetryAsync(result.Status).ConfigureAwait(false);
                if (!goesOn) { return CommitResult.GivenUp(result.Status); }
            }
        }
        finally
        {
            Discard(_copies.End());
            foreach (CrossSlotJob job in jobs) { job.Transaction = _transaction; }
            jobs[0].Settled = _transaction?.EndAsync() ?? Task.CompletedTask;
        }
    }

    private static CommitResult ResultOf(TransactionOutcome outcome) => outcome.Status switch
    {
        TransactionStatus.Done => CommitResult.Done,
        TransactionStatus.ConditionFailed =>
            Changed with { IsWatchBroken = outcome.Results.Any(static one => one.Bytes.Span is [1]) },
        TransactionStatus.Invalid =>
            new(outcome.Status, $"ERR {Encoding.UTF8.GetString(outcome.Results[0].Bytes.Span)}"),
        TransactionStatus.NoSpace => CommitResult.NoSpace,
        _ => new(outcome.IsTransient ? outcome.Status : TransactionStatus.Unknown),
    };

    private static CommitResult? ResultOf(SourceStatus status) => status switch
    {
        SourceStatus.Done => null,
        SourceStatus.Moved => Moved,
        SourceStatus.Locked => Locked,
        _ => Changed,
    };

    // A busy replica is asked again.
    private static CommitResult Unread(RequestOutcome outcome) =>
        outcome == RequestOutcome.TooBusy ? new(TransactionStatus.Unavailable) : CommitResult.Unread(outcome);

    // The coordinator takes no locks, so the shard with the most effects is the one that others wait for least.
    private static ImmutableArray<PlannedPart> Plan(List<DraftPart> parts, ShardId? coordinator = null)
    {
        ShardId chosen = coordinator ?? parts.MaxBy(static part => part.Effects).Shard;
        return
        [
            .. parts.Select(part => new PlannedPart(part.Shard, part.Payload)
            {
                Rank = part.Shard == chosen ? PartRank.Preferred : PartRank.Ordinary,
            }),
        ];
    }

    // Returns false if the map stays outdated. A count is no sufficient limit, because an attempt may take long and
    // hold locks in the other shards meanwhile.
    private async ValueTask<bool> WaitForMapAsync(Keyspace sharded, int moves)
    {
        if (sharded.Groups is [{ Slots.Last: 0 }])
        {
            return await keyspace.WaitForSplitAsync(believed: null, moves).ConfigureAwait(false);
        }

        if (!ReferenceEquals(_outdated.Map, sharded)) { _outdated = (sharded, keyspace.Scheduler.GetTimestamp()); }
        bool hasTime = keyspace.Scheduler.GetElapsedTime(_outdated.Since) < LockWait.Limit;
        return await keyspace.WaitForSplitAsync(sharded, moves).ConfigureAwait(false)
            && (hasTime || !ReferenceEquals(keyspace.Sharded, sharded));
    }

    // Returns false if the time has run out.
    private async ValueTask<bool> PrepareRetryAsync(TransactionStatus status)
    {
        bool wasReserving = _reservation is not null;
        bool isConflict = status != TransactionStatus.Unavailable && _draft is not null;
        if (isConflict && (++_conflicts > FreeReadConflicts || _mayWrite || _isSlow || _draft!.MustCommit))
        {
            foreach (CrossSlotJob job in jobs) { keyspace.BusyKeys.Add(job.MayShare ? job.Keys : []); }
            bool isWhole = _conflicts > (_isSlow ? SlowConflictsBeforeWholeShards : ConflictsBeforeWholeShards);
            (_reservation ??= new()).Add(_draft!, isWhole, _mayWrite);
            _reservation.IsExclusive = _isSlow && _mayWrite;
        }

        // A stall of this member is no reason to give up. Only a lock that stays has had its full time.
        if (++_attempts <= MinAttempts && !Transaction.HasTime && !_isExtended
            && status is not (TransactionStatus.Wait or TransactionStatus.Unavailable))
        {
            _isExtended = true;
            Transaction.Extend();
        }

        // The first reservation need not pause, because it waits for locks by its age.
        bool pauses = status != TransactionStatus.ConditionFailed && (wasReserving || _reservation is null);
        return pauses ? await Transaction.PauseAfterAsync(status).ConfigureAwait(false) : Transaction.HasTime;
    }

    // A result without an error asks for another attempt, unless it is Done, Unknown or a broken watch.
    private async ValueTask<CommitResult> AttemptAsync(Keyspace sharded)
    {
        if (_reservation?.Parts(sharded) is [_, ..] reserved)
        {
            TransactionOutcome outcome = await Transaction.ReserveAsync(Plan(reserved)).ConfigureAwait(false);
            if (outcome.Status != TransactionStatus.Done) { return ResultOf(outcome); }
        }

        long began = keyspace.Scheduler.GetTimestamp();
        CommitResult? failure = await DraftAndStageAsync(sharded).ConfigureAwait(false);
        TimeSpan taken = keyspace.Scheduler.GetElapsedTime(began);
        if (taken >= SlowDraft && failure?.Status != TransactionStatus.Unavailable)
        {
            _isSlow = true;
            _transaction?.Exclude(taken);
        }

        if (failure is not null) { return failure; }
        (Draft draft, DraftStatus status) = (_draft!, _status);
        if (status == DraftStatus.TooLarge) { return new(TransactionStatus.LacksMemory, draft.Error); }
        foreach (ShardId shard in draft.LocalShards)
        {
            if (!await keyspace.Messages.TryCompleteReadAsync(shard, draft.UsedSlots).ConfigureAwait(false))
            {
                return new(TransactionStatus.Unavailable);
            }
        }

        if (status == DraftStatus.Done && (draft.MustCommit || (draft.NeedsReservation && _reservation is not null)))
        {
            return await CommitAsync(draft).ConfigureAwait(false);
        }

        // A reservation would let an endless script hold back the writers of its keys.
        if (status != DraftStatus.Done && jobs[0].IsReaderScript && (_isSlow || _conflicts >= FreeReadConflicts))
        {
            return new(TransactionStatus.Invalid, draft.Error);
        }

        // A script may have reached a limit only because its keys were read at different moments.
        CommitResult? doubt = await ConfirmAsync(draft.Checks()).ConfigureAwait(false);
        bool meetsOwnLock = doubt == Locked && _reservation is { IsExclusive: true };
        if (status != DraftStatus.Done)
        {
            return doubt is null || meetsOwnLock ? new(TransactionStatus.Invalid, draft.Error) : doubt;
        }

        // A shard that deletes many keys cannot confirm an absent one by a view, but it can under a lock.
        return meetsOwnLock || (doubt == Changed && _reservation is not null)
            ? await CommitAsync(draft).ConfigureAwait(false)
            : doubt ?? CommitResult.Done;
    }

    private async ValueTask<CommitResult> CommitAsync(Draft draft)
    {
        if (draft.NeedsReservation && _reservation?.Covers(draft) != true) { return Changed; }
        if (Array.Exists(jobs, static job => job.IsAbandoned?.Invoke() == true))
        {
            return new(TransactionStatus.Invalid, CommandBatch.LeftError); // Jobs that share the draft now run singly.
        }

        List<DraftPart> parts = draft.Parts();
        if (draft.Publishes && !await keyspace.Messages.TryPrepareAsync(parts).ConfigureAwait(false))
        {
            return new(TransactionStatus.Unavailable);
        }

        HashSet<ShardId> dependent =
            [.. parts.Where(static part => part.NeedsReservation).Select(static part => part.Shard)];
        AttemptId id = keyspace.Driver.NextAttempt();
        ImmutableArray<PlannedPart> plan = Plan(parts, draft.Publishes ? null : GroupCoordinator);
        ShardId coordinator = TransactionAttempt.CoordinatorOf(plan).Shard;
        Task<bool>[] notices = [.. Guests.Select(guest => guest.TryAnnounceAsync(id, coordinator))];
        bool mayCommit = true;
        foreach (Task<bool> notice in notices) { mayCommit &= await notice.ConfigureAwait(false); }

        // As at a limit, the queue runs the other jobs without that guest.
        if (!mayCommit) { return new(TransactionStatus.LacksMemory, Draft.TooLarge); }
        TransactionOutcome outcome = await Transaction.CommitAsync(id, plan, dependent).ConfigureAwait(false);
        if (outcome.Status != TransactionStatus.Done) { return ResultOf(outcome); }
        parts.ForEach(part => keyspace.RecentCommits.Add(part.Shard));
        return draft.TryComplete(outcome.Results) && await TryRelayBulkEventsAsync(parts).ConfigureAwait(false)
            ? CommitResult.Done
            : new(TransactionStatus.Unknown);
    }

    // The shards store these events when they settle, and no message of a later command may overtake them.
    private async ValueTask<bool> TryRelayBulkEventsAsync(List<DraftPart> parts)
    {
        if (!BulkWrite.Takes(_drafted[0]) || !keyspace.Messages.Events.Has(EventKind.Generic | EventKind.String))
        {
            return true;
        }

        await Transaction.ReleaseAsync().ConfigureAwait(false);
        foreach (DraftPart part in parts)
        {
            if (!await keyspace.Messages.RelayAsync(part.Shard).ConfigureAwait(false)) { return false; }
        }

        return true;
    }

    // Runs drafts until one has had all its rows, or wants a large collection staged. Returns null then.
    private async ValueTask<CommitResult?> DraftAsync(Keyspace sharded)
    {
        // All runs make the same random choices, or each would need other rows.
        DoorScheduler clock = keyspace.Scheduler;
        ulong seed = _mayWrite ? clock.NextRandom() : (ulong)clock.GetTimestamp();
        using var sources = new ShardSources(sharded, keyspace.IsRemote, _reservation);
        foreach (DraftJob job in _drafted) { sources.Want(job); }
        ThreadFiber? fiber = null;
        _status = DraftStatus.Incomplete;
        try
        {
            for (int runs = 0; _status == DraftStatus.Incomplete; runs += sources.Wishes <= FewWishes ? 3 : 1)
            {
                if (await OpenAsync(sources.Wanted).ConfigureAwait(false) is { } failure) { return failure; }
                if (jobs is not [{ IsBrief: true }] && clock.HasThreads) { await default(PoolThread); }
                if (fiber is null)
                {
                    _draft = NewDraft(sources, seed);
                    fiber = runs >= keyspace.Fibers.MaxVoidRuns ? keyspace.Fibers.TryRent(RunDraft) : null;
                    sources.Pause = fiber is null ? null : fiber.Suspend;
                }

                if (fiber is null && jobs[0].IsReaderScript && clock.HasThreads)
                {
                    await keyspace.Interpreters.RunForReaderAsync(RunDraft).ConfigureAwait(false);
                }
                else if (fiber is null) { RunDraft(); }
                else if (fiber.Run()) { ReturnFiber(); }
                if (_copies.Wanted is not null && sources.Wanted.Count == 0) { break; }
            }

            return null;
        }
        catch (CorruptFileException damage)
        {
            keyspace.ReportDamage(damage, sources.LastUsed);
            return Unread(RequestOutcome.NoShard);
        }
        finally
        {
            ReturnFiber();
        }

        void ReturnFiber()
        {
            if (fiber is not null) { keyspace.Fibers.Return(fiber); }
            fiber = null;
        }
    }

    private Draft NewDraft(ShardSources sources, ulong seed) => new(sources, new(
        keyspace.Scheduler.GetUtcNow().ToUnixTimeMilliseconds(), seed, keyspace.Node.Level, Allowance,
        keyspace.Configuration.CommandMemoryLimit)
    {
        Copies = _copies,
        ConsumerPolls = keyspace.ConsumerPolls,
        Events = _drafted[0].Part is null ? keyspace.Messages.Events : EventChoice.None,
    });

    private void RunDraft()
    {
        DraftScripts? scripts = Array.Exists(jobs, static job => job.HasScripts) ? keyspace.Interpreters.Rent() : null;
        _status = _draft!.Run(_drafted, scripts);
        if (scripts is not null) { keyspace.Interpreters.Return(scripts); }
    }

    // Takes a view of each local shard, and asks for the rows of the others, in parallel. Returns null if all answer.
    private async ValueTask<CommitResult?> OpenAsync(List<ShardSource> wanted)
    {
        Task<CommitResult?>[] opening = [.. wanted.Select(OpenAsync)];
        CommitResult? failure = null;
        foreach (Task<CommitResult?> one in opening) { failure = await one.ConfigureAwait(false) ?? failure; }
        return failure;
    }

    private async Task<CommitResult?> OpenAsync(ShardSource source)
    {
        ShardId shard = source.Group.Shard;
        if (source.HasUncheckedReads) { keyspace.RecentCommits.NoteUncheckedRead(shard); }
        bool mayBeStale = !_needsCurrentViews && !source.HasUncheckedReads && keyspace.RecentCommits.Has(shard);
        for (bool mayBeBlank = true; ; mayBeBlank = false)
        {
            SourceStatus status;
            if (source.Remote is { } remote)
            {
                // An answer has at least one row, however large. Its buffer doubles as it arrives.
                bool fits = true;
                ReadOnlyMemory<byte> question = remote.Question(Allowance, keyspace.Budgets.FetchedBytes);
                var query = RedisQueries.Rows(keyspace, question, bytes => fits = bytes <= 2 * Allowance);
                var answer = await keyspace.ShardClient.QueryAsync(shard, query).ConfigureAwait(false);
                if (!fits) { return new(TransactionStatus.LacksMemory, Draft.TooLarge); }
                if (!answer.IsDone) { return Unread(answer.Outcome); }
                status = remote.Take(answer.Value.Span);
            }
            else
            {
                IReadView? applied = mayBeStale && mayBeBlank ? keyspace.ShardClient.OpenNow(shard) : null;
                ReadResult? local = applied is not null
                    ? new ReadResult(RequestOutcome.Done, applied)
                    : await keyspace.ShardClient.OpenUnlessAwayAsync(shard).ConfigureAwait(false);
                if (local is not { } read) { return new(TransactionStatus.Unavailable); }
                if (read.View is not { } view) { return Unread(read.Outcome); }
                try { status = source.Open(view, mayBeStale: applied is not null); }
                catch (CorruptFileException damage)
                {
                    keyspace.ReportDamage(damage, shard);
                    return Unread(RequestOutcome.NoShard);
                }
            }

            if (status != SourceStatus.Blank) { return ResultOf(status); }
            if (!mayBeBlank) { return new(TransactionStatus.Unavailable); }
            ProposeResult written = await keyspace.ShardClient.ProposeOrWaitAsync(shard, Ping()).ConfigureAwait(false);
            if (written.Outcome != RequestOutcome.Done) { return Unread(written.Outcome); }
        }

        static ReadOnlyMemory<byte> Ping()
        {
            (var words, var batch, var command) = (new Arguments(), new CommandBatch(), new ByteWriter());
            words.Set("PING"u8.ToArray());
            batch.Add(words);
            batch.Write(command, database: 0, protocol: 2, isTransaction: false);
            return command.WrittenMemory;
        }
    }

    // Returns null if all reads still hold.
    private async ValueTask<CommitResult?> ConfirmAsync(List<ReadCheck> checks)
    {
        Task<CommitResult?>[] checking = [.. checks.Select(ConfirmAsync)];
        CommitResult? failure = null;
        foreach (Task<CommitResult?> one in checking) { failure = await one.ConfigureAwait(false) ?? failure; }
        return failure;
    }

    private async Task<CommitResult?> ConfirmAsync(ReadCheck check)
    {
        var answer = await keyspace.ShardClient.QueryAsync(check.Shard, RedisQueries.Confirm(keyspace, check))
            .ConfigureAwait(false);
        return answer.IsDone ? ResultOf((SourceStatus)answer.Value.Span[0]) : Unread(answer.Outcome);
    }
}
