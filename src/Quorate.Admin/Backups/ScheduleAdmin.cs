using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Cluster;

namespace Quorate.Admin;

/// <summary>Checks a location, and makes it incremental if asked. Returns why it is unusable, or null.</summary>
internal delegate Task<string?> PrepareLocation(S3Folder location, bool isIncremental, CancellationToken stop);

/// <summary>Serves schedulepb.BackupSchedule. It only changes the schedule; the members watch it and act.</summary>
/// <param name="served">The keyspace that is called.</param>
/// <param name="prepareLocation">Prepares a location for this member's backups.</param>
/// <param name="hasBackupKey">True if this member encrypts its backups.</param>
internal sealed class ScheduleAdmin(ServedKeyspace served, PrepareLocation prepareLocation, bool hasBackupKey)
{
    private static readonly RpcError BadLocation = new(GrpcStatus.InvalidArgument, $"the location {S3Folder.Form}");

    private static readonly RpcError BadNumbers = new(
        GrpcStatus.InvalidArgument,
        $"the interval must be from 1s to 365d, and at most {ScheduleRules.MaxBackups} backups can be retained");

    private static readonly RpcError NoSchedule = new(
        GrpcStatus.FailedPrecondition, "the cluster has no backup schedule; set one with quorate backup schedule set");

    private static readonly RpcError NoBackupKey = new(
        GrpcStatus.FailedPrecondition,
        "the schedule was not changed: the data is encrypted at rest but this member has no backup key, so backups "
        + "would be plaintext; start the members with --backup-key-file or --backup-key-command, or add "
        + "--allow-unencrypted");

    private readonly INodeClient _node = served.Node;

    private long Now => _node.AgreedTime.ToUnixTimeMilliseconds();

    public async ValueTask<RpcResult> Set(ScheduleSetRequest request, RpcCall call)
    {
        if (!served.IsDefault) { return RpcErrors.OnlyInDefaultKeyspace; }
        if (!S3Folder.TryParse(request.Location, out S3Folder? location)) { return BadLocation; }
        int keep = request.Retention?.Last ?? request.Keep;
        KeptPeriods periods = request.Retention is { } retention ? new(retention.Hourly, retention.Daily) : default;
        if (!ScheduleRules.IsValid(request.IntervalMs, keep, periods)) { return BadNumbers; }
        if (await Objection(call).ConfigureAwait(false) is { } error) { return error; }
        bool storesChoice = _node.Level >= FeatureLevel.BackupPeriods;
        if (periods.IsSet && !storesChoice)
        {
            return RpcErrors.NotEverywhere("hourly and daily backups", FeatureLevel.BackupPeriods, _node.MemberLevels);
        }

        if (_node.HasEncryptedData && !hasBackupKey)
        {
            if (!request.AllowUnencrypted) { return NoBackupKey; }
            if (!storesChoice)
            {
                return RpcErrors.NotEverywhere(
                    "plaintext schedules of encrypted data", FeatureLevel.PlaintextSchedules, _node.MemberLevels);
            }
        }

        if (await prepareLocation(location, request.Incremental, call.Stop).ConfigureAwait(false) is { } problem)
        {
            return new RpcError(GrpcStatus.FailedPrecondition, $"the schedule was not changed: {problem}");
        }

        var step = new ScheduleStep.Configure(location.ToString(), request.IntervalMs, keep, Now)
        {
            Encrypts = hasBackupKey && _node.Level >= FeatureLevel.EncryptedSchedules,
            AllowsUnencrypted = request.AllowUnencrypted && storesChoice,
            Periods = periods,
        };
        return await Propose(step, call, request.Incremental).ConfigureAwait(false);
    }

    public async ValueTask<RpcResult> Show(RpcCall call)
    {
        if (await Objection(call).ConfigureAwait(false) is { } error) { return error; }
        ReadResult read =
            await _node.ReadAsync(ShardId.Cluster, ReadLevel.Linearizable, call.Stop).ConfigureAwait(false);
        using IReadView? view = read.View;
        return view is null ? RpcErrors.Of(read.Outcome) : Answer(ScheduleBook.Read(view));
    }

    public async ValueTask<RpcResult> Change(ScheduleStep step, RpcCall call) =>
        await Objection(call).ConfigureAwait(false) ?? await Propose(step, call).ConfigureAwait(false);

    // The cluster group knows no users, so the caller is judged here, by a fresh view.
    private async ValueTask<RpcError?> Objection(RpcCall call)
    {
        if (!served.IsDefault) { return RpcErrors.OnlyInDefaultKeyspace; }
        RpcError? denied = await served.RequireRoot(call, allowedOnLearner: false).ConfigureAwait(false);
        if (denied is not null) { return denied; }
        await ClusterSetUp.WaitForLevelAsync(_node, call.Stop).ConfigureAwait(false);
        return _node.Level < FeatureLevel.BackupSchedule
            ? RpcErrors.NotEverywhere("backup schedules", FeatureLevel.BackupSchedule, _node.MemberLevels)
            : _node.ClusterShard == ShardId.Cluster ? null : RpcErrors.ClusterRecordsMove;
    }

    private async ValueTask<RpcResult> Propose(ScheduleStep step, RpcCall call, bool madeIncremental = false)
    {
        Term term = served.BeginProposal();
        ProposeResult proposed =
            await _node.ProposeAsync(ShardId.Cluster, ScheduleBook.Encode(step), call.Stop).ConfigureAwait(false);
        if (served.FailureOf(proposed.Outcome, term) is { } error) { return error; }
        ScheduleState state = ScheduleBook.Decode(proposed.Reply.Span);
        if (step is ScheduleStep.Configure && !state.IsSet) { return RpcErrors.ClusterRecordsMove; } // Too early.
        return step is ScheduleStep.Request && !state.IsSet ? NoSchedule : Answer(state, madeIncremental);
    }

    private RpcResult Answer(ScheduleState state, bool madeIncremental = false) => RpcResult.Of(!state.IsSet
        ? new ScheduleResponse { Header = served.ClusterHeader() }
        : new ScheduleResponse
        {
            Header = served.ClusterHeader(),
            Location = state.Location,
            IntervalMs = state.Interval,
            Keep = state.Keep,
            Retention = state.Periods.IsSet
                ? new() { Last = state.Keep, Hourly = state.Periods.Hours, Daily = state.Periods.Days }
                : null,
            NextUnixMs = state.Running is not null ? 0
                : state.IsRequested || state.IsAheadOf(Now) ? Now
                : state.Since.Wall + state.Wait,
            Attempts = state.Attempts,
            Failures = state.Failures,
            Running = Describe(state.Running),
            LastSuccess = Describe(state.LastSuccess),
            LastFailure = Describe(state.LastFailure),
            Retained = { state.Retained },
            Inconsistency = state.Inconsistency,
            Encrypted = state.IsEncrypted,
            AllowUnencrypted = state.AllowsUnencrypted,
            MadeIncremental = madeIncremental,
        });

    private static ScheduledBackup? Describe(BackupAttempt? attempt) => attempt is null ? null : new()
    {
        Attempt = attempt.Number,
        Id = attempt.Id,
        Member = attempt.Member,
        UnixMs = attempt.Time,
        Bytes = attempt.Bytes,
        Error = attempt.Error,
    };
}
