using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Doors.Safety;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Kv;
using Quorate.Placements;
using Quorate.Rpc;
using StatusCode = Quorate.Client.StatusCode;

namespace Quorate.Health;

/// <summary>One look at a cluster: each endpoint, and what is known of the whole.</summary>
/// <param name="Endpoints">In the order asked for.</param>
internal sealed record HealthLook(IReadOnlyList<EndpointStatus> Endpoints)
{
    /// <summary>What is wrong with a member that has no usable client URL.</summary>
    public const string UnusableUrl =
        "advertises a URL that clients cannot connect to; start it with another --advertise-client-urls";

    // A container's health check must not fail because another member is slow.
    private static readonly TimeSpan OptionalWait = TimeSpan.FromSeconds(1);

    /// <summary>The cluster's safety verdict; null if it was not read, or the server has none.</summary>
    public ClusterSafety? Safety { get; init; }

    /// <summary>True if the whole cluster is checked, so the verdict counts for the exit code.</summary>
    public bool IsOfCluster { get; init; }

    /// <summary>The worst of it.</summary>
    public ExitCode Code => Endpoints.All(e => !e.IsReachable) ? ExitCode.CannotConnect
        : IsOfCluster && Safety is { IsSafe: false } ? ExitCode.Unhealthy
        : Endpoints.All(e => Verdict(e) == "ok") && Leaders.Count <= 1 ? ExitCode.Ok
        : ExitCode.Unhealthy;

    // Of the newest term only: a member that was cut off does not know yet that it leads no more.
    private HashSet<ulong> Leaders
    {
        get
        {
            ulong term = Endpoints.Max(e => Forwards(e) ? 0 : e.Status?.RaftTerm ?? 0);
            return [.. Endpoints.Where(e => e.Status is { Leader: > 0 } s && s.RaftTerm == term && !Forwards(e))
                .Select(e => e.Status!.Leader)];
        }
    }

    /// <summary>Asks all endpoints at once.</summary>
    public static async Task<HealthLook> TakeAsync(
        Uri[] endpoints, EndpointAccess access, TimeSpan timeout, CancellationToken stop) =>
        new(await EndpointStatus.AskAllAsync(
            endpoints.Select(e => e.IsAbsoluteUri ? AskAsync(e, access, timeout, stop) : Task.FromResult(Misnamed(e))),
            access, timeout, stop));

    /// <summary>Adds the safety verdict of a healthy endpoint.</summary>
    public async Task<HealthLook> WithSafetyAsync(EndpointAccess access, bool isOfCluster, TimeSpan timeout)
    {
        if (access.Keyspace is not null) { return this; }
        HealthLook look = this with { IsOfCluster = isOfCluster };
        EndpointStatus? asked = Endpoints.FirstOrDefault(e => e.IsHealthy && (isOfCluster || e.Status is not null));
        if (asked is null) { return look; }
        using RpcClient client = access.Connect(asked.Endpoint);
        try
        {
            return look with { Safety = await AskSafetyAsync(client, isOfCluster, timeout) };
        }
        catch (RpcFailure e) when (!isOfCluster || e.Status is StatusCode.Unimplemented or StatusCode.NotFound)
        {
            return look;
        }
        catch (RpcFailure e)
        {
            return look with { Safety = NotSafe($"it is unknown whether the data is safe: {e.Message}") };
        }
    }

    // The findings need the role root, but everyone may learn the result.
    private static async Task<ClusterSafety?> AskSafetyAsync(RpcClient client, bool isOfCluster, TimeSpan timeout)
    {
        try
        {
            var request = new PlacementStatusRequest { WithSafety = true };
            return (await client.CallAsync(Rpcs.PlacementStatus, request, isOfCluster ? timeout : OptionalWait)).Safety;
        }
        catch (RpcFailure e) when (isOfCluster && e.IsDenied)
        {
            HealthCheckResponse answer =
                await client.CallAsync(Rpcs.HealthCheck, new() { Service = RpcService.SafetyService }, timeout);
            return answer.Status == HealthCheckResponse.Types.ServingStatus.Serving
                ? new() { IsSafe = true }
                : NotSafe("the data is not safe; for the reasons, run: quorate cluster status --user root");
        }
    }

    private static ClusterSafety NotSafe(string text)
    {
        var finding = new ClusterFinding
        {
            Check = SafetyVerdict.WordOf(SafetyCheck.Members),
            Level = SafetyVerdict.WordOf(SafetyLevel.Degraded),
            Text = text,
        };
        return new() { Findings = { finding } };
    }

    private static async Task<EndpointStatus> AskAsync(
        Uri endpoint, EndpointAccess access, TimeSpan timeout, CancellationToken stop)
    {
        EndpointStatus status = await EndpointStatus.AskAsync(endpoint, access, timeout, stop);
        return status.NeedsLogin ? await AnonymousHealth.AskAsync(endpoint, access, timeout, stop) : status;
    }

    private static EndpointStatus Misnamed(Uri endpoint) =>
        new(endpoint, null, UnusableUrl, 0, IsReachable: false);

    /// <summary>The committed entries that a member's slowest replica lacks; null if it did not answer.</summary>
    public ulong? Lag(EndpointStatus endpoint)
    {
        if (endpoint.Status is not { } status) { return null; }
        ILookup<ulong, ulong> commits = Endpoints.SelectMany(static e => e.Status?.Replicas ?? [])
            .ToLookup(static replica => replica.Shard, static replica => replica.Commit);
        ulong newest = Endpoints.Max(e => e.Status?.RaftIndex ?? 0);
        ulong own = Forwards(endpoint) ? 0 : Behind(newest, status.RaftAppliedIndex);

        // A replica that is still moving to a full member is expected to be behind.
        return status.Replicas.Where(replica => replica.Votes || status.IsLearner)
            .Select(replica => Behind(commits[replica.Shard].Max(), replica.Applied)).Append(own).Max();

        static ulong Behind(ulong committed, ulong applied) => committed - Math.Min(committed, applied);
    }

    /// <summary>"ok", or what is wrong with an endpoint.</summary>
    public string Verdict(EndpointStatus endpoint) =>
        !endpoint.IsHealthy ? VerbCalls.WithoutPrefix(endpoint.Health)
        : Lag(endpoint) > SafetyModel.MaxEntriesBehind
            ? string.Create(CultureInfo.InvariantCulture, $"{Lag(endpoint)} entries behind")
        : "ok";

    /// <summary>What changes when something is to be told: everything but times and counts.</summary>
    public string Gist => string.Join('\n', Endpoints.Select(e => $"{e.Endpoint} {Verdict(e)} {Role(e)}"))
        + string.Concat(Safety?.Findings.Select(static finding => $"\n{finding.Check} {finding.Level}") ?? []);

    /// <summary>A table, and a line of what it means.</summary>
    public void Write(TextWriter output)
    {
        List<string[]> rows = [["ENDPOINT", "ROLE", "TERM", "LAG", "READ", "HEALTH"]];
        foreach (EndpointStatus e in Endpoints)
        {
            rows.Add(
            [
                e.Endpoint.OriginalString, Role(e), e.Status is null ? "-" : Number(e.Status.RaftTerm), Lag(e) is { } lag ? Number(lag) : "-",
                e.IsHealthy ? string.Create(CultureInfo.InvariantCulture, $"{e.Milliseconds:0.0} ms") : "-", Verdict(e),
            ]);
        }

        int[] widths = [.. Enumerable.Range(0, rows[0].Length).Select(c => rows.Max(r => r[c].Length))];
        foreach (string[] row in rows) { output.WriteLine(string.Join("  ", row.Select((cell, c) => cell.PadRight(widths[c]))).TrimEnd()); }
        int well = Endpoints.Count(e => Verdict(e) == "ok");
        output.WriteLine(Leaders.Count > 1 && Endpoints.Any(static e => e.IsHealthy)
            ? "The members disagree about the leader."
            : string.Create(CultureInfo.InvariantCulture, $"{well} of {Endpoints.Count} endpoints are healthy."));
        foreach (string line in SafetyText.Findings(Safety ?? new())) { output.WriteLine(line); }
        if (IsOfCluster && Safety is null && well == Endpoints.Count)
        {
            output.WriteLine("The safety of the data was not checked, because the member runs an earlier release.");
        }
    }

    /// <summary>The same for programs.</summary>
    public JsonObject Json() => new()
    {
        ["healthy"] = Code == ExitCode.Ok,
        ["safe"] = Safety?.IsSafe,
        ["findings"] = new JsonArray([.. SafetyText.Findings(Safety ?? new()).Select(static line => (JsonNode?)line)]),
        ["endpoints"] = new JsonArray(
        [
            .. Endpoints.Select(e => new JsonObject
            {
                ["endpoint"] = e.Endpoint.OriginalString,
                ["reachable"] = e.IsReachable,
                ["healthy"] = Verdict(e) == "ok",
                ["health"] = Verdict(e),
                ["role"] = Role(e),
                ["memberId"] = e.Status?.Header?.MemberId.ToString("x", CultureInfo.InvariantCulture),
                ["leaderId"] = e.Status?.Leader.ToString("x", CultureInfo.InvariantCulture),
                ["raftTerm"] = e.Status?.RaftTerm,
                ["lag"] = Lag(e),
                ["alarms"] = new JsonArray([.. (e.Status?.Errors ?? []).Select(a => (JsonNode?)a)]),
                ["readMilliseconds"] = Math.Round(e.Milliseconds, 3),
            }),
        ]),
    };

    // A member without a replica of the keyspace reports the leader and the term of the cluster's metadata.
    private static bool Forwards(EndpointStatus endpoint) =>
        endpoint.Status is { RaftIndex: 0, IsLearner: false, QuorateVersion.Length: > 0 };

    private static string Role(EndpointStatus endpoint) => endpoint.Status switch
    {
        null => "-",
        { IsLearner: true } => "learner",
        { Leader: 0 } => "no leader",
        { } s => s.Leader == s.Header.MemberId ? "leader" : "follower",
    };

    private static string Number(ulong value) => value.ToString(CultureInfo.InvariantCulture);
}
