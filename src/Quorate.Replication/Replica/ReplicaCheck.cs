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
    private StateCheck? _check; // The last check that a host command began.
    private Hashing? _hashing;
    private (LogIndex At, StateReport Report)? _report;
    private StateCheck? _judged;
    private StateCheck? _reported; // The state of the check as this node last logged it.
    private bool _wantsFirstCheck;
    private bool _isCheckAsked;
    private bool _isReportSent;
    private long _checkTick;
    private long _forgottenAtCheck;

    /// <summary>The results of the checks so far.</summary>
    public CheckCounts Counts { get; private set; }

    /// <summary>True if no check is in progress.</summary>
    public bool IsIdle => _hashing is null && _report is null && !_isCheckAsked && !_wantsFirstCheck;

    /// <summary>
    /// True if this replica is the leader and should propose a check. Every replica counts from the last check that it
    /// has applied, so a change of leader does not affect the schedule.
    /// </summary>
    public bool IsDue => replica.Role == Role.Leader && _hashing is null && _report is null && IsIntervalOver;

    // A second interval applies once the state machine has made records obsolete.
    private bool IsIntervalOver => HasPassed(loop.Config.CheckTicks) ||
        (HasPassed(loop.Config.ForgottenCheckTicks) && machine.Forgotten > _forgottenAtCheck);

    // Releases without host commands run their checks in the state machine. The newer check counts.
    private StateCheck? LastCheck => machine.OldChecks?.Last is { } old && !(_check?.At >= old.At) ? old : _check;

    private bool HostChecks => loop.Level >= FeatureLevel.HostChecks && !replica.Buggify("first-level");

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
        if (check.EndsInDoubt) { machine.MarkDiverged(replica.Engine); }
    }

    /// <summary>Takes over the counters of the damaged replica that this one replaces.</summary>
    public void ContinueAfter(ReplicaCheck damaged)
    {
        _reported = damaged._reported;
        Counts = damaged.Counts with { Repairs = damaged.Counts.Repairs + 1 };
    }

    /// <summary>Evaluates the result of the last check.</summary>
    /// <returns>The corruption of this replica if it differs from a majority; otherwise null.</returns>
    public CorruptFileException? Judge()
    {
        StateCheck? check = LastCheck;
        if (ReferenceEquals(check, _judged)) { return null; }
        if (replica.IsTombstoned || replica.IsBlank || replica.IsHalted) { return null; }
        _judged = check;
        return check is null ? null : Judge(check);
    }

    private CorruptFileException? Judge(StateCheck check)
    {
        ReportProgress(_reported?.At == check.At ? _reported : check with { Reports = [] }, check);
        _reported = check;
        foreach (StateReport report in check.Wrong)
        {
            // The report must be about the current files, which a snapshot may have replaced since. One of the agreeing
            // replicas must also still be a member, so that it can rebuild this one.
            bool isOurs = report.Replica == replica.Id && report.Generation == replica.Generation;
            if (isOurs &&
                check.Reports.Any(other => other.Hash == check.Agreed && replica.Membership.Contains(other.Replica)))
            {
                return new(
                    replica.Directory, 0,
                    $"its state as of entry {check.At} has the hash {report.Hash:x16}, " +
                    $"but the majority of replicas has {check.Agreed:x16}");
            }
        }

        return null;
    }

    private void ReportProgress(StateCheck before, StateCheck now)
    {
        if (before.Agreed is null && now.Agreed is { } agreed)
        {
            Probes.CheckAgreed.Hit();
            loop.Report(
                replica.Shard, "state-agreed", $"entry={now.At} hash={agreed:x16} replicas={Names(now, agreed)}");
        }

        foreach (StateReport wrong in now.Wrong.Except(before.Wrong))
        {
            Probes.CheckDiffers.Hit();
            Counts = Counts with { Mismatches = Counts.Mismatches + 1 };
            loop.ReportAlarming(
                replica.Shard, "state-differs",
                $"entry={now.At} replica={wrong.Replica} node={replica.PlaceOf(wrong.Replica)} " +
                $"hash={wrong.Hash:x16} agreed={now.Agreed:x16} by={Names(now, now.Agreed!.Value)} " +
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

    private static string Names(StateCheck check, ulong hash) =>
        string.Join(',', check.Reports.Where(report => report.Hash == hash).Select(report => report.Replica));

    /// <summary>Loads the last check when the replica opens.</summary>
    public void Open(bool isRepaired)
    {
        Load();
        _reported = LastCheck;
        if (isRepaired) { Counts = new(Rounds: 0, Mismatches: 0, Undecided: 0, Repairs: 1); }
        _checkTick = loop.Age;
        _forgottenAtCheck = machine.Forgotten;
        _wantsFirstCheck = loop.Config.ChecksAtStart && !replica.IsBlank;
    }

    /// <summary>True if this entry has begun a check.</summary>
    public bool BeginsAt(LogIndex index) => LastCheck?.At == index;

    /// <summary>Begins to hash the state, right after the entry that begins the check was published.</summary>
    public void BeginHash()
    {
        if (_hashing is not null) { Probes.CheckSuperseded.Hit(); }
        EndHash();
        Counts = Counts with { Rounds = Counts.Rounds + 1 };
        _checkTick = loop.Age;
        _forgottenAtCheck = machine.Forgotten;
        _wantsFirstCheck = false;
        (StateCheck check, IStateHasher hasher) = (LastCheck!, machine.NewHasher());
        Invariant.Holds(check.At == replica.Applied, $"the check of {check.At} would hash {replica.Applied}");
        if (check.Format != hasher.Format) { return; } // Another release began the check with another hash algorithm.
        _hashing = new(check.At, hasher, replica.Engine.OpenReadView());
    }

    /// <summary>Hashes the next slice, sends the report, and proposes a check that is due.</summary>
    public void Tick()
    {
        if (replica.IsBlank || replica.IsHalted) { return; }
        if (_hashing is { IsRunning: false }) { HashNextSlice(_hashing); }
        if (loop.Now % loop.Config.Raft.HeartbeatTicks != 0 || replica.Leader.IsNone) { return; }
        SendReport();
        if (_wantsFirstCheck || IsDue) { AskForCheck(); }
    }

    private void HashNextSlice(Hashing hashing)
    {
        hashing.IsRunning = true;
        replica.Run(new FileJob(
            $"{replica.Shard} check",
            () => hashing.Step(loop.Config.CheckSliceBytes),
            failure => Hashed(hashing, failure)));
    }

    private bool HasPassed(long ticks) => ticks > 0 && loop.Age - _checkTick >= ticks;

    private void AskForCheck()
    {
        if (_isCheckAsked || loop.View.IsStopping) { return; }
        ReadOnlyMemory<byte> command = HostChecks
            ? HostCommand.BeginCheck(machine.NewHasher().Format)
            : machine.OldChecks?.Begin() ?? default;
        if (command.IsEmpty) { return; }
        _isCheckAsked = true;
        replica.Propose(new HostRequest(_ => _isCheckAsked = false) { Shard = replica.Shard, Command = command });
    }

    private void Hashed(Hashing hashing, Exception? failure)
    {
        hashing.IsRunning = false;
        if (hashing != _hashing)
        {
            hashing.Close();
            return;
        }

        if (failure is CorruptFileException or DiskException)
        {
            EndHash();
            loop.ReportAlarming(replica.Shard, "state-unreadable", $"entry={hashing.At} reason=\"{failure.Message}\"");
            if (failure is CorruptFileException damage) { loop.Damaged(replica.Shard, damage); }
            return;
        }

        if (failure is not null) { throw failure; }
        if (!hashing.IsDone) { return; }
        _report = (hashing.At, new(replica.Id, replica.Generation, hashing.Value));
        EndHash(withReport: false);

        // A check that began at once would replace this one before a slightly slower replica has reported.
        if (IsIntervalOver) { _checkTick = loop.Age; }
    }

    // Repeats the report until it has been applied, or another check has begun.
    private void SendReport()
    {
        if (_report is not { } report || _isReportSent || loop.View.IsStopping) { return; }
        if (LastCheck is not { } check || check.At != report.At || check.Has(replica.Id))
        {
            _report = null;
            return;
        }

        _isReportSent = true;
        ReadOnlyMemory<byte> command = check == _check
            ? HostCommand.Report(report.At, report.Report)
            : machine.OldChecks!.Report(report.At, report.Report);
        replica.Propose(new HostRequest(_ => _isReportSent = false) { Shard = replica.Shard, Command = command });
    }

    /// <summary>Stops hashing. A running job finishes first, and the view is released then.</summary>
    public void EndHash(bool withReport = true)
    {
        if (_hashing is { IsRunning: false } hashing) { hashing.Close(); }
        _hashing = null;
        if (withReport) { _report = null; }
    }

    private sealed class Hashing(LogIndex at, IStateHasher hasher, IReadView view)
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
