using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Node.Health;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Rpc;

// grpc.health.v1.Health, and the checks of /health, /livez and /readyz.
internal sealed partial class RpcService
{
    /// <summary>As in etcd: alive is who can read what it has.</summary>
    public static readonly ImmutableArray<string> LivenessChecks = ["serializable_read"];

    /// <summary>Ready is who also can say what the others have.</summary>
    public static readonly ImmutableArray<string> ReadinessChecks =
        ["data_corruption", "serializable_read", "linearizable_read", "non_learner", .. HealthProblem.MemberChecks];

    /// <summary>The gRPC health service that answers as <c>/health</c> does.</summary>
    public const string HealthService = "health";

    /// <summary>The gRPC health service that serves while the safety verdict finds all data safe.</summary>
    public const string SafetyService = "safe";

    /// <summary>The prefix of the gRPC health services that answer as <c>/readyz/CHECK</c> does.</summary>
    public const string CheckService = "readyz/";

    /// <summary>The same, and a check of each other door that has one, under its name.</summary>
    public ImmutableArray<string> AllReadinessChecks => [.. ReadinessChecks, .. CheckedDoors.Select(static door => door.Name)];

    // Whoever asks another keyspace is told of that one alone.
    private IEnumerable<IFrontDoor> CheckedDoors =>
        _options.Keyspace == KeyspaceRules.DefaultName ? _options.Doors.Where(static door => door.Objection is not null) : [];

    // What gRPC's probes may ask for. etcd has the empty one alone, which serves as long as the server does: liveness probes ask for it, and must not
    // restart a member for want of a leader. The others are its pages'.
    private static readonly ImmutableArray<string> HealthServices = ["", "livez", "readyz"];

    // This outlasts a survey, so the verdict is never an older one.
    private static readonly TimeSpan SafetyWait = TimeSpan.FromSeconds(6);

    public async ValueTask<RpcResult> HealthCheck(HealthCheckRequest request, RpcCall call)
    {
        HealthCheckResponse answer = await HealthOf(request.Service, call.Stop).ConfigureAwait(false);
        return answer.Status == HealthCheckResponse.Types.ServingStatus.ServiceUnknown
            ? new RpcError(GrpcStatus.NotFound, "unknown service")
            : RpcResult.Of(answer);
    }

    public async ValueTask<RpcResult> HealthList(HealthListRequest request, RpcCall call)
    {
        var answer = new HealthListResponse();
        foreach (string service in HealthServices)
        {
            answer.Statuses.Add(service, await HealthOf(service, call.Stop).ConfigureAwait(false));
        }

        return RpcResult.Of(answer);
    }

    /// <remarks>Whether reads succeed is known only to who reads, so it looks again every election timeout.</remarks>
    public async ValueTask<RpcError?> HealthWatch(IRpcStream stream, RpcCall call)
    {
        StreamRead read = await stream.ReadAsync(call.Stop).ConfigureAwait(false);
        if (read.Request is not HealthCheckRequest request) { return read.Error ?? RpcErrors.CutShort; }
        using CancellationTokenRegistration stopped = call.Stop.UnsafeRegister(static waiting => ((IRpcStream)waiting!).Wake(), stream);
        await using ITimer looks = _node.Time.CreateTimer(
            static waiting => ((IRpcStream)waiting!).Wake(), stream,
            _options.ElectionTimeout, _options.ElectionTimeout);
        HealthCheckResponse? told = null;
        while (!call.Stop.IsCancellationRequested)
        {
            HealthCheckResponse now = await HealthOf(request.Service, call.Stop).ConfigureAwait(false);
            if (!now.Equals(told))
            {
                await stream.WriteAsync(now, call.Stop).ConfigureAwait(false);
                await stream.FlushAsync(call.Stop).ConfigureAwait(false);
                told = now;
            }

            await stream.WaitAsync().ConfigureAwait(false);
        }

        return RpcErrors.Canceled;
    }

    private async ValueTask<HealthCheckResponse> HealthOf(string service, CancellationToken stop)
    {
        if (service == SafetyService && _options.Keyspace == KeyspaceRules.DefaultName)
        {
            return StatusOf((await Admin.SafetyAsync(SafetyWait).ConfigureAwait(false)).IsSafe);
        }

        string[] checks = service switch
        {
            "" or "livez" => [.. LivenessChecks],
            "readyz" => [.. AllReadinessChecks],
            HealthService => [HealthService],
            _ => [.. AllReadinessChecks.Where(check => service == CheckService + check)],
        };
        if (checks.Length == 0)
        {
            return new HealthCheckResponse { Status = HealthCheckResponse.Types.ServingStatus.ServiceUnknown };
        }

        foreach (string check in checks)
        {
            if (await Objection(check, stop).ConfigureAwait(false) is not null) { return StatusOf(passes: false); }
        }

        return StatusOf(passes: true);

        static HealthCheckResponse StatusOf(bool passes) => new()
        {
            Status = passes
                ? HealthCheckResponse.Types.ServingStatus.Serving
                : HealthCheckResponse.Types.ServingStatus.NotServing,
        };
    }

    /// <summary>Makes the checks of <c>/health</c>. Returns the first reason of a failure, or null.</summary>
    /// <param name="isLocal">True for a liveness probe, which must not fail for what a restart cannot repair.</param>
    /// <param name="excluded">Names of alarms and checks to skip. NOSPACE stands for every lack of space.</param>
    /// <param name="stop">Cancels the read.</param>
    public async ValueTask<string?> Health(bool isLocal, IReadOnlyCollection<string?> excluded, CancellationToken stop)
    {
        bool skipsSpace = excluded.Contains(HealthProblems.NameOf(KvAlarmType.NoSpace));
        IEnumerable<HealthProblem> problems = isLocal ? [] : await AllProblemsAsync(stop).ConfigureAwait(false);
        HealthProblem? problem = problems.FirstOrDefault(one => !one.IsLatent
            && !excluded.Contains(one.Check)
            && !(skipsSpace && one.Check is HealthProblem.DiskSpace or HealthProblem.Quota));
        return problem?.Reason ?? await Unhealthy(
            isLocal ? ReadLevel.Local : ReadLevel.Linearizable,
            alarm => !excluded.Contains(HealthProblems.NameOf(alarm)),
            stop).ConfigureAwait(false) ?? (isLocal ? null : ShardHealth.Objection(_node, _options.Keyspace));
    }

    private IEnumerable<HealthProblem> Problems => _node.ProblemsOf(_options.Keyspace);

    private async ValueTask<IEnumerable<HealthProblem>> AllProblemsAsync(CancellationToken stop) =>
        _node.StatusOf(_shard) is null && Served.IsWithOthers(_shard)
            ? Problems.Union(await HolderHealth.AskAsync(_node, _shard, stop).ConfigureAwait(false))
            : Problems;

    /// <summary>Makes one of the checks.</summary>
    /// <returns>Why it failed, in etcd's words; null if it passed.</returns>
    public async ValueTask<string?> Objection(string check, CancellationToken stop) => check switch
    {
        "serializable_read" => await Unhealthy(ReadLevel.Local, static _ => false, stop).ConfigureAwait(false),
        "linearizable_read" => await Unhealthy(ReadLevel.Linearizable, static _ => false, stop).ConfigureAwait(false),
        "data_corruption" => await Unhealthy(ReadLevel.Local, static alarm => alarm == KvAlarmType.Corrupt, stop).ConfigureAwait(false),
        "non_learner" => Served.RefusesAsLearner ? RpcErrors.NotSupportedForLearner.Message : null,
        HealthService => await Health(isLocal: false, [], stop).ConfigureAwait(false),
        _ when HealthProblem.MemberChecks.Contains(check) => Problems.FirstOrDefault(one => one.Check == check)?.Reason,
        _ => await CheckedDoors.First(door => door.Name == check).Objection!(stop).ConfigureAwait(false),
    };

    /// <summary>Says why a read of that level fails now, or which alarm is raised, in etcd's words; null if all is well.</summary>
    /// <param name="level">Of the read.</param>
    /// <param name="isAlarming">True for an alarm that counts.</param>
    /// <param name="stop">Gives up.</param>
    private async ValueTask<string?> Unhealthy(
        ReadLevel level, Func<KvAlarmType, bool> isAlarming, CancellationToken stop)
    {
        if (level == ReadLevel.Linearizable && _node.StandbyWaitReason is { } held) { return held; }
        string? starting = level == ReadLevel.Linearizable ? _node.NotReadyReason : null;
        foreach (KvAlarm alarm in _node.AlarmsOfOtherShards(_shard))
        {
            if (isAlarming(alarm.Type)) { return "ALARM " + HealthProblems.NameOf(alarm.Type); }
        }

        // Other members may hold the keyspace, and serve it for this one. How those are is theirs to say.
        bool? isElsewhere = _node.StatusOf(_shard) is null ? await _node.ConfirmPlacedRemotelyAsync(_shard, level, stop).ConfigureAwait(false) : false;
        if (isElsewhere is not false) { return isElsewhere is true ? starting : "RAFT NO LEADER"; }
        if (level == ReadLevel.Linearizable && _node.StatusOf(_shard) is { Leader.IsNone: true }) { return "RAFT NO LEADER"; }
        (IReadView? view, RpcError? error) = await Served.Read(
            level, new RpcCall(RequireLeader: false, stop), allowedOnLearner: level == ReadLevel.Local,
            KvNeeds.Nothing).ConfigureAwait(false);
        if (view is null) { return "RANGE ERROR:" + error!.Message; }
        using (view)
        {
            foreach (KvAlarm alarm in KvQueries.Alarms(view))
            {
                if (isAlarming(alarm.Type)) { return "ALARM " + HealthProblems.NameOf(alarm.Type); }
            }
        }

        return starting;
    }
}
