using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Placements;
using Quorate.Rpc;
using StatusCode = Quorate.Client.StatusCode;

namespace Quorate.Kv;

/// <summary>What one endpoint answered.</summary>
/// <param name="Endpoint">Its URL.</param>
/// <param name="Status">Null if it did not answer.</param>
/// <param name="Health">"ok", or why it is not well.</param>
/// <param name="Milliseconds">Time of a linearizable read through it.</param>
/// <param name="IsReachable">False if nobody is there.</param>
internal sealed record EndpointStatus(
    Uri Endpoint, StatusResponse? Status, string Health, double Milliseconds, bool IsReachable)
{
    /// <summary>True if it serves linearizable reads and raises no alarm.</summary>
    public bool IsHealthy => Health == "ok";

    /// <summary>True if the endpoint has refused the request because the command has no login.</summary>
    public bool NeedsLogin { get; init; }

    private ulong Cluster => Status?.Header?.ClusterId ?? 0;

    /// <summary>Asks all endpoints at once. None is healthy unless they form one cluster.</summary>
    public static async Task<EndpointStatus[]> AskAllAsync(
        IEnumerable<Task<EndpointStatus>> questions, EndpointAccess access, TimeSpan timeout, CancellationToken stop)
    {
        EndpointStatus[] all = await Task.WhenAll(questions);
        if (ClusterGuard.Disagreement(all.Select(static e => (e.Endpoint, e.Cluster))) is null)
        {
            Uri[] serving = [.. all.Where(static e => e.IsHealthy).Select(static e => e.Endpoint)];
            return await DividedCluster.FindAsync(serving, access, timeout, stop)
                ? [.. all.Select(static e => e.IsHealthy ? e with { Health = DividedCluster.Problem } : e)]
                : all;
        }

        return
        [
            .. all.Select(static e => e.Cluster == 0 ? e : e with
            {
                Health = $"the endpoints belong to different clusters; this one to {e.Cluster:x}",
            }),
        ];
    }

    /// <summary>Asks one endpoint for its status, and reads through it to see whether it is well.</summary>
    public static async Task<EndpointStatus> AskAsync(
        Uri endpoint, EndpointAccess access, TimeSpan timeout, CancellationToken cancellationToken)
    {
        using RpcClient client = access.Connect(endpoint);
        var request = new StatusRequest { WithQuorateVersion = true };
        StatusResponse? status = null;
        try
        {
            status = await client.CallAsync(Rpcs.Status, request, timeout, cancellationToken);
            long started = Stopwatch.GetTimestamp();
            // The key etcdctl's `endpoint health` asks for; it need not exist.
            try
            {
                await client.CallAsync(
                    Rpcs.Range, new RangeRequest { Key = ByteString.CopyFromUtf8("health") }, timeout, cancellationToken);
            }
            catch (RpcFailure e) when (e.Status == StatusCode.PermissionDenied)
            {
                // Judged by a linearizable read of the users, which tells as much.
            }
            catch (RpcFailure e) when (e.Status == StatusCode.FailedPrecondition)
            {
                // The keyspace is of another kind, or is being restored. Its alarms need a linearizable read too.
                await client.CallAsync(Rpcs.Alarm, new AlarmRequest(), timeout, cancellationToken);
            }

            double milliseconds = Stopwatch.GetElapsedTime(started).TotalMilliseconds;

            // The read has waited for the end of an election; the status was asked in the middle of it.
            if (status.Leader == 0 || status.Errors.Count > 0)
            {
                status = await client.CallAsync(Rpcs.Status, request, timeout, cancellationToken);
            }

            string health = status.Leader == 0 ? "no leader" : status.Errors.Count > 0 ? string.Join("; ", status.Errors) : "ok";
            return new EndpointStatus(endpoint, status, health, milliseconds, true);
        }
        catch (RpcFailure e)
        {
            // The status may name the cause, such as a stalled disk.
            string health = string.Join("; ", [e.Message, .. status is { Leader: > 0 } ? status.Errors : []]);
            return new EndpointStatus(endpoint, status, health, 0, e.WasSent)
            {
                NeedsLogin = e.Message.Contains(RpcErrors.UserNameEmpty.Message, StringComparison.Ordinal),
            };
        }
    }
}

/// <summary><c>quorate status</c>.</summary>
internal static class StatusCommand
{
    /// <summary>Creates the verb.</summary>
    public static Command Create()
    {
        var (endpoints, timeout, format) = (Common.Endpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "status",
            "Show the status of each endpoint. The table has the member ID, version, size, leadership, Raft term, Raft "
            + "index and health. Exit code 10 if an endpoint is unhealthy, 4 if none is reachable.",
            "quorate status", "quorate status --endpoints http://127.0.0.1:2379,http://127.0.0.1:22379 --format json")
        {
            endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            TimeSpan wait = Common.TimeoutOf(parsed, timeout);
            EndpointAccess access = endpoints.Access(parsed);
            EndpointStatus[] all = await EndpointStatus.AskAllAsync(
                Common.EndpointUris(parsed, endpoints).Select(e => EndpointStatus.AskAsync(e, access, wait, cancellationToken)),
                access, wait, cancellationToken);
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (Common.IsJson(parsed, format)) { output.WriteLine(Json(all).ToJsonString()); }
            else { WriteTable(output, all); }
            if (await FindLossAsync(all, access, cancellationToken) is { } loss)
            {
                parsed.InvocationConfiguration.Error.WriteLine(loss);
                parsed.InvocationConfiguration.Error.WriteLine(QuorumAdvice.Remedy);
            }

            return (int)CodeOf(all);
        });
        return verb;
    }

    /// <summary>The worst that was seen; one that can be reached is enough not to be "cannot connect".</summary>
    public static ExitCode CodeOf(IReadOnlyCollection<EndpointStatus> all) =>
        all.All(e => !e.IsReachable) ? ExitCode.CannotConnect
        : all.All(e => e.IsHealthy) ? ExitCode.Ok
        : ExitCode.Unhealthy;

    // A healthy endpoint is asked first: a member that is cut off believes that all the others are lost.
    private static async Task<string?> FindLossAsync(
        EndpointStatus[] all, EndpointAccess access, CancellationToken cancellationToken)
    {
        EndpointStatus[] answered = [.. all.Where(static e => e.Status is not null).OrderBy(static e => !e.IsHealthy)];
        if (answered.Length == 0) { return null; }
        string? loss = null;
        if (access.Keyspace is null)
        {
            using RpcClient client = access.Connect(answered[0].Endpoint);
            loss = await QuorumAdvice.FindLossAsync(client, cancellationToken);
        }

        // Only root may ask for the placement, and only in the keyspace default.
        return loss ?? (answered.All(static e => e.Status!.Leader == 0 || QuorumAdvice.IsNotHeld(e.Health))
            && answered.All(static e => VerbCalls.HoldReason(e.Status!) is null)
            ? "No endpoint knows a leader of the keyspace, so it has probably lost its quorum."
            : null);
    }

    private static JsonArray Json(EndpointStatus[] all) => new([.. all.Select(e => new JsonObject
    {
        ["endpoint"] = e.Endpoint.OriginalString,
        ["reachable"] = e.IsReachable,
        ["healthy"] = e.IsHealthy,
        ["health"] = e.Health,
        ["readMilliseconds"] = Math.Round(e.Milliseconds, 3),
        ["clusterId"] = Hex(e.Status?.Header?.ClusterId),
        ["memberId"] = Hex(e.Status?.Header?.MemberId),
        ["leaderId"] = Hex(e.Status?.Leader),
        ["isLeader"] = e.Status is { } s && s.Leader != 0 && s.Leader == s.Header.MemberId,
        ["isLearner"] = e.Status?.IsLearner,
        ["version"] = e.Status?.Version,
        ["quorateVersion"] = QuorateVersion(e.Status),
        ["dbSize"] = e.Status?.DbSize,
        ["memberSize"] = MemberSize(e.Status),
        ["revision"] = e.Status?.Header?.Revision,
        ["raftTerm"] = e.Status?.RaftTerm,
        ["raftIndex"] = e.Status?.RaftIndex,
        ["raftAppliedIndex"] = e.Status?.RaftAppliedIndex,
    })]);

    private static void WriteTable(TextWriter output, EndpointStatus[] all)
    {
        List<string[]> rows =
        [
            ["ENDPOINT", "ID", "VERSION", "DB SIZE", "LEADER", "TERM", "INDEX", "APPLIED", "REVISION", "HEALTH"],
        ];
        foreach (EndpointStatus e in all)
        {
            StatusResponse? s = e.Status;
            string health = VerbCalls.WithoutPrefix(e.Health);
            rows.Add(s is null
                ? [e.Endpoint.OriginalString, "-", "-", "-", "-", "-", "-", "-", "-", health]
                :
                [
                    e.Endpoint.OriginalString, Hex(s.Header.MemberId)!, QuorateVersion(s) ?? s.Version,
                    Table.Size(MemberSize(s) ?? s.DbSize),
                    s.Leader != 0 && s.Leader == s.Header.MemberId ? "yes" : s.IsLearner ? "learner" : "no",
                    Number(s.RaftTerm), Number(s.RaftIndex), Number(s.RaftAppliedIndex), Number((ulong)s.Header.Revision),
                    e.IsHealthy ? string.Create(CultureInfo.InvariantCulture, $"ok, {e.Milliseconds:0.0} ms") : health,
                ]);
        }

        Table.Write(output, rows);
    }

    // etcd and earlier releases report only the size of one shard.
    private static long? MemberSize(StatusResponse? status) =>
        status is { Replicas.Count: > 0 } ? status.Replicas.Sum(static replica => replica.DiskBytes) : null;

    // etcd and earlier releases report none.
    private static string? QuorateVersion(StatusResponse? status) =>
        status is { QuorateVersion.Length: > 0 } ? status.QuorateVersion : null;

    private static string? Hex(ulong? id) => id is { } known ? Table.Hex(known) : null;

    private static string Number(ulong value) => value.ToString(CultureInfo.InvariantCulture);
}
