using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// The consistency check, which compares the states of a shard's replicas. A host command (an internal command in the
/// log, not seen by the state machine) begins the check. Each replica hashes its state as of that entry in background
/// jobs, and reports the hash with another command, so all replicas collect the same reports. A replica that differs
/// from a majority quarantines its files and is rebuilt. See Damage.md.
/// </summary>
internal sealed class ReplicaCheck(ShardLoop loop, Replica replica, IStateMachine machine)
{
    private StateCheck? _check; // The last check that was begun by a host command.
    private HashTask? _hashTask;
    private (LogIndex At, StateReport Report)? _pendingReport;
    private StateCheck? _lastEvaluated;
    private StateCheck? _lastLogged; // The state of the check as this node last logged it.
    private bool _wantsFirstCheck;
    private bool _isCheckProposed;
    private bool _isReportSent;
    private long _lastCheckTick;
    private long _obsoleteAtLastCheck;

    /// <summary>The results of the checks so far.</summary>
    public CheckCounts Counts { get; private set; }

    /// <summary>True if this replica has no work for a check. Other replicas may still be hashing.</summary>
    public bool IsIdle => _hashTask is null && _pendingReport is null && !_isCheckProposed && !_wantsFirstCheck;

    /// <summary>
    /// True if this replica is the leader and should propose a check. Every replica measures the check interval from
    /// the last check that it has applied, so a change of leader does not affect the schedule.
    /// </summary>
    public bool IsDue => replica.Role == Role.Leader && _hashTask is null && _pendingReport is null && IsIntervalOver;

    // A second interval, CheckTicksAfterDiscard, also applies once the state machine has made records obsolete.
    private bool IsIntervalOver => HasPassed(loop.Config.CheckTicks) ||
        (HasPassed(loop.Config.CheckTicksAfterDiscard) && machine.GarbageCount > _obsoleteAtLastCheck);

    // Releases without host commands run their checks in the state machine. If both kinds of check exist, the newer
    // check is used.
    private StateCheck? LastCheck => machine.LegacyChecks?.Last is { } old && !(_check?.At >= old.At) ? old : _check;

    private bool UsesHostCommands => loop.Level >= FeatureLevel.HostChecks && !replica.Buggify("first-level");

    /// <summary>Reads the last check from the store.</summary>
    public void Load() => _check =
        replica.Engine.TryGet(HostRecords.CheckKey, out ReadOnlySpan<byte> record) ? StateCheck.Read(record) : null;

    /// <summary>Applies a host command, if it begins a check or reports a hash.</summary>
    public void Apply(ReadOnlySpan<byte> command, LogIndex index, ByteWriter scratch)
    {
        if (HostCommand.Apply(command, index, replica.Members.Voters, _check) is not { } check) { return; }
        if (check == _check) { return; }
        _check = check;
        scratch.Clear();
        check.Write(scratch);
        replica.Engine.Put(HostRecords.CheckKey, scratch.Written);
        if (check.BecameUndecided) { machine.MarkDiverged(replica.Engine); }
    }

    /// <summary>Takes over the counters of the damaged replica that this replica replaces.</summary>
    public void ContinueAfter(ReplicaCheck damaged)
    {
        _lastLogged = damaged._lastLogged;
        Counts = damaged.Counts with { Repairs = damaged.Counts.Repairs + 1 };
    }

    /// <summary>Evaluates the result of the last check.</summary>
    /// <returns>
    /// An exception that describes the corruption, if this replica's hash differs from the majority's hash; otherwise
    /// null.
    /// </returns>
    public CorruptFileException? FindDivergence()
    {
        StateCheck? check = LastCheck;
        if (ReferenceEquals(check, _lastEvaluated)) { return null; }
        if (replica.IsTombstoned || replica.IsBlank || replica.IsHalted) { return null; }
        _lastEvaluated = check;
        return check is null ? null : FindDivergence(check);
    }

    private CorruptFileException? FindDivergence(StateCheck check)
    {
        LogProgress(_lastLogged?.At == check.At ? _lastLogged : check with { Reports = [] }, check);
        _lastLogged = check;
        foreach (StateReport report in check.DivergentReports)
        {
            // The hash report must describe the current files. A snapshot may have replaced the files that were hashed.
            // One of the agreeing replicas must also still be a member, so that it can rebuild this replica.
            bool isLocal = report.Replica == replica.Id && report.Generation == replica.Generation;
            if (isLocal &&
                check.Reports.Any(
                    other => other.Hash == check.MajorityHash && replica.Membership.Contains(other.Replica)))
            {
                return new(
                    replica.Directory, 0,
                    $"its state as of entry {check.At} has the hash {report.Hash:x16}, " +
                    $"but the majority of replicas has {check.MajorityHash:x16}");
            }
        }

        return null;
    }

    private void LogProgress(StateCheck before, StateCheck now)
    {
        if (before.MajorityHash is null && now.MajorityHash is { } agreed)
        {
            Probes.CheckAgreed.Hit();
            loop.Report(
                replica.Shard, "state-agreed",
                $"entry={now.At} hash={agreed:x16} replicas={ReplicasWithHash(now, agreed)}");
        }

        foreach (StateReport wrong in now.DivergentReports.Except(before.DivergentReports))
        {
            Probes.CheckDiffers.Hit();
            Counts = Counts with { Mismatches = Counts.Mismatches + 1 };
            loop.ReportAlarming(
                replica.Shard, "state-differs",
                $"entry={now.At} replica={wrong.Replica} node={replica.NodeOf(wrong.Replica)} " +
                $"hash={wrong.Hash:x16} agreed={now.MajorityHash:x16} " +
                $"by={ReplicasWithHash(now, now.MajorityHash!.Value)} " +
                "next=\"the replica is set aside and rebuilt from the other replicas\"");
        }

        if (now.IsUndecided && !before.IsUndecided)
        {
            Counts = Counts with { Undecided = Counts.Undecided + 1 };
            string hashes = string.Join(',', now.Reports.Select(report => $"{report.Replica}:{report.Hash:x16}"));
            loop.ReportAlarming(
                replica.Shard, "state-undecided",
                $"entry={now.At} hashes={hashes} next=\"no majority agrees, so the correct state is unknown; " +
                "the CORRUPT alarm is raised; compare the members manually, restore from a backup " +
                "or remove the incorrect members, then disarm the alarm\"");
        }
    }

    private static string ReplicasWithHash(StateCheck check, ulong hash) =>
        string.Join(',', check.Reports.Where(report => report.Hash == hash).Select(report => report.Replica));

    /// <summary>Loads the last check when the replica opens.</summary>
    public void Open(bool isRepaired)
    {
        Load();
        _lastLogged = LastCheck;
        if (isRepaired) { Counts = new(Rounds: 0, Mismatches: 0, Undecided: 0, Repairs: 1); }
        _lastCheckTick = loop.TicksWithSkips;
        _obsoleteAtLastCheck = machine.GarbageCount;
        _wantsFirstCheck = loop.Config.ChecksAtStart && !replica.IsBlank;
    }

    /// <summary>True if this entry has begun a check.</summary>
    public bool BeginsAt(LogIndex index) => LastCheck?.At == index;

    /// <summary>Begins to hash the state, right after the entry that begins the check was published.</summary>
    public void BeginHash()
    {
        if (_hashTask is not null) { Probes.CheckSuperseded.Hit(); }
        EndHash();
        Counts = Counts with { Rounds = Counts.Rounds + 1 };
        _lastCheckTick = loop.TicksWithSkips;
        _obsoleteAtLastCheck = machine.GarbageCount;
        _wantsFirstCheck = false;
        (StateCheck check, IStateHasher hasher) = (LastCheck!, machine.NewHasher());
        Invariant.Holds(check.At == replica.Applied, $"the check of {check.At} would hash {replica.Applied}");
        if (check.Format != hasher.Format) { return; } // Another release began the check with another hash algorithm.
        _hashTask = new(check.At, hasher, replica.Engine.OpenReadView());
    }

    /// <summary>
    /// Hashes the next part of the state, proposes this replica's hash report, and proposes a check that is due.
    /// </summary>
    public void Tick()
    {
        if (replica.IsBlank || replica.IsHalted) { return; }
        if (_hashTask is { IsRunning: false }) { HashNextPart(_hashTask); }
        if (loop.Now % loop.Config.Raft.HeartbeatTicks != 0 || replica.Leader.IsNone) { return; }
        SendReport();
        if (_wantsFirstCheck || IsDue) { ProposeCheck(); }
    }

    private void HashNextPart(HashTask task)
    {
        task.IsRunning = true;
        replica.Run(new FileJob(
            $"{replica.Shard} check",
            () => task.Step(loop.Config.CheckBytesPerTick),
            failure => OnPartHashed(task, failure)));
    }

    private bool HasPassed(long ticks) => ticks > 0 && loop.TicksWithSkips - _lastCheckTick >= ticks;

    private void ProposeCheck()
    {
        if (_isCheckProposed || loop.View.IsStopping) { return; }
        ReadOnlyMemory<byte> command = UsesHostCommands
            ? HostCommand.BeginCheck(machine.NewHasher().Format)
            : machine.LegacyChecks?.Begin() ?? default;
        if (command.IsEmpty) { return; }
        _isCheckProposed = true;
        replica.Propose(new HostRequest(_ => _isCheckProposed = false) { Shard = replica.Shard, Command = command });
    }

    private void OnPartHashed(HashTask task, Exception? failure)
    {
        task.IsRunning = false;
        if (task != _hashTask)
        {
            task.Close();
            return;
        }

        if (failure is CorruptFileException or DiskException)
        {
            EndHash();
            loop.ReportAlarming(replica.Shard, "state-unreadable", $"entry={task.At} reason=\"{failure.Message}\"");
            if (failure is CorruptFileException damage) { loop.OnReadCorruption(replica.Shard, damage); }
            return;
        }

        if (failure is not null) { throw failure; }
        if (!task.IsDone) { return; }
        _pendingReport = (task.At, new(replica.Id, replica.Generation, task.Value));
        EndHash(discardsReport: false);

        // If the next check began immediately, it would replace this check before a slightly slower replica has
        // reported its hash.
        if (IsIntervalOver) { _lastCheckTick = loop.TicksWithSkips; }
    }

    // Proposes this replica's hash report repeatedly, until the report has been applied, or another check has begun.
    private void SendReport()
    {
        if (_pendingReport is not { } report || _isReportSent || loop.View.IsStopping) { return; }
        if (LastCheck is not { } check || check.At != report.At || check.HasReported(replica.Id))
        {
            _pendingReport = null;
            return;
        }

        _isReportSent = true;
        ReadOnlyMemory<byte> command = check == _check
            ? HostCommand.Report(report.At, report.Report)
            : machine.LegacyChecks!.Report(report.At, report.Report);
        replica.Propose(new HostRequest(_ => _isReportSent = false) { Shard = replica.Shard, Command = command });
    }

    /// <summary>Stops hashing. A running job finishes first, and the view is released then.</summary>
    public void EndHash(bool discardsReport = true)
    {
        if (_hashTask is { IsRunning: false } task) { task.Close(); }
        _hashTask = null;
        if (discardsReport) { _pendingReport = null; }
    }

    private sealed class HashTask(LogIndex at, IStateHasher hasher, IReadView view)
    {
        public LogIndex At => at;

        public bool IsRunning { get; set; }

        public bool IsDone { get; private set; }

        public ulong Value => hasher.Value;

        // Runs on a job thread, which has exclusive use of this object meanwhile.
        public void Step(long bytes) => IsDone = hasher.Step(view, bytes);

        public void Close() => view.Dispose();
    }
}
