using System.CommandLine;
using System.Diagnostics;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Doors;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Settings;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;

namespace Quorate.Keyspaces;

/// <summary><c>quorate keyspace create|update|delete|list|status</c>.</summary>
internal static class KeyspaceCommand
{
    private const string NameHelp = "The keyspace name: 1 to 63 characters (a-z, 0-9, '.', '-' and '_'), starting with "
        + "a letter or digit.";

    /// <summary>Creates the verb.</summary>
    public static Command Create() => new Verb(
        "keyspace", "Manage keyspaces. A keyspace is an independent store in the cluster that serves one protocol.",
        "quorate keyspace create team-a", "quorate kv put --keyspace team-a greeting hello", "quorate keyspace list",
        "quorate keyspace status --format json", "quorate keyspace delete team-a --yes")
    {
        CreateOne(), Update(), Delete(), List(), Status(),
    };

    private static Verb CreateOne()
    {
        var name = new Argument<string>("name") { Description = NameHelp };
        Option<long> quota = Quota();
        var kind = new Option<string>("--kind", "--protocol")
        {
            Description = "The protocol that the keyspace serves: "
                + string.Join(", ", DoorTable.Kinds.Catalog.All.Select(static known => known.Name))
                + ". Default: etcd.",
            HelpName = "protocol",
            DefaultValueFactory = _ => Catalog.KeyValue.Name,
            CustomParser = static given => given.Tokens[0].Value.ToLowerInvariant(),
        };
        var limit = new Option<string>("--maxmemory")
        {
            Description = "Make the keyspace a cache of this size, such as 100MB. Beyond it, keys are evicted. Only "
                + "for redis keyspaces.",
            HelpName = "size",
        };
        var policy = new Option<string>("--maxmemory-policy")
        {
            Description = "Eviction policy: allkeys-lru, allkeys-lfu, allkeys-random, volatile-lru, volatile-lfu, "
                + "volatile-random, volatile-ttl.",
            HelpName = "policy",
        };
        var groups = new Option<string>("--shards", "--groups")
        {
            Description = "Number of shards, so that all members share the writes. 'auto' chooses four or more per "
                + "member. Only for redis, kafka and dynamodb keyspaces. Default: 1.",
            HelpName = "number",
            DefaultValueFactory = static _ => "1",
        };
        var splits = new AutoSplitOptions();
        Option<string> erasure = ErasureOption.Create();
        var labels = new LabelOptions();
        var limits = new LimitOptions();
        var sites = new SiteOptions();
        Option<string> copies = Copies();
        var (endpoints, timeout, format) = (Common.ClusterEndpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "create",
            "Create a keyspace. The command waits until every reachable endpoint serves it. Exit code 3 if it already "
            + "exists, 5 if the outcome is unknown.",
            "quorate keyspace create team-a", "quorate keyspace create team-b --quota-bytes 1GB",
            "quorate keyspace create cache --kind redis --maxmemory 1gb",
            "quorate keyspace create big --kind redis --shards 16", "quorate keyspace create large --replicas 3")
        {
            name, quota, kind, limit, policy, groups, copies, erasure, sites.Sites, sites.Regions, sites.Write,
            sites.Read, sites.AcceptLoss, limits.Connections, limits.Requests, limits.Bytes, limits.Weight,
            labels.Label, splits.Switch, splits.Bytes, splits.Rate, endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            string created = parsed.GetValue(name)!;
            (int data, int parity) = ErasureOption.Parse(parsed.GetValue(erasure), parsed.GetValue(kind)!);
            LimitSettings? limited = limits.Parse(parsed);
            string? label = labels.Parse(parsed, isOnAll: parsed.GetValue(copies) == "all");
            AutoSplitSettings? splitting = splits.Parse(parsed);
            SiteSettings? asked = sites.Parse(parsed, parsed.GetValue(kind)!);
            TimeSpan wait = Common.TimeoutOf(parsed, timeout);
            using RpcClient client = Common.Client(parsed, endpoints);
            int? given = GroupCount.Parse(Common.TypedName(parsed, groups), parsed.GetValue(groups)!);
            if (parsed.GetValue(kind) != Catalog.KeyValue.Name || given != 1) { await DemandKindsAsync(client, wait, cancellationToken); }
            int wanted = CopiesOf(parsed, copies);
            if (label is not null && wanted == 0 && asked is null) { wanted = LabelOptions.UsualReplicas; }
            if (wanted > 0 || label is not null) { await DemandPlacesAsync(client, label, wait, cancellationToken); }
            int count = given ?? await GroupCount.ChooseAsync(client, wait, cancellationToken);
            KeyspaceResponse response = await VerbCalls.CallAsync(
                client, Rpcs.KeyspaceCreate, new KeyspaceCreateRequest
                {
                    Name = created,
                    QuotaBytes = parsed.GetValue(quota),
                    Kind = parsed.GetValue(kind),
                    MaxMemory = BytesOf(parsed.GetValue(limit)),
                    MaxMemoryPolicy = parsed.GetValue(policy) ?? "",
                    Groups = count,
                    Copies = wanted,
                    ErasureData = data,
                    ErasureParity = parity,
                    Sites = asked,
                    Label = label ?? "",
                    Limits = limited,
                    AutoSplit = splitting,
                },
                wait, isWrite: true, cancellationToken);
            if (limited is not null && response.Limits is null)
            {
                throw new CliException(
                    ExitCode.Precondition,
                    $"Keyspace {created} was created without limits, because this member runs an older version. "
                    + "Upgrade all members, then set the limits with 'quorate keyspace update'.");
            }

            if (splitting is { Off: false } && response.AutoSplit is null)
            {
                throw new CliException(
                    ExitCode.Precondition,
                    $"Keyspace {created} was created without automatic splits, because this member runs an older "
                    + "version. Upgrade all members, then turn them on with 'quorate keyspace update'.");
            }

            foreach (string line in response.Sites is { } made ? SiteOptions.Warning(created, made) : [])
            {
                parsed.InvocationConfiguration.Error.WriteLine(line);
            }

            // An endpoint that has not yet heard of the keyspace would answer the call below with "not found".
            EndpointAccess access = endpoints.Access(parsed);
            await Task.WhenAll(Common.EndpointUris(parsed, endpoints).Select(endpoint => WaitFor(created, access, endpoint, wait, cancellationToken)));

            // Members make their replicas when they hear of it; the client asks again as long as the one it asks has none.
            using RpcClient inside = Common.Client(parsed, endpoints, created);
            await VerbCalls.CallAsync(inside, Rpcs.AuthStatus, new AuthStatusRequest(), wait, isWrite: false, cancellationToken);
            Tell(
                parsed, format, response,
                $"keyspace {created} created, shard {response.Shard}{(given is null ? $" (first of {count})" : "")}");
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static long BytesOf(string? text)
    {
        if (text is null) { return 0; }
        if (SizeText.TryParse(text, out long bytes) && bytes > 0) { return bytes; }
        throw new CliException(
            ExitCode.Usage, $"--maxmemory is '{text}'; it must be a size above 0, such as 100MB. Nothing was changed.");
    }

    // A server of the first release would pass over the kind, and make an etcd keyspace.
    private static async Task DemandKindsAsync(RpcClient client, TimeSpan wait, CancellationToken cancellationToken)
    {
        KeyspaceListResponse seen = await VerbCalls.CallAsync(client, Rpcs.KeyspaceList, new KeyspaceListRequest { Name = KeyspaceRules.DefaultName }, wait, isWrite: false, cancellationToken);
        if (seen.Keyspaces.Any(static one => one.Kind.Length > 0)) { return; }
        throw new CliException(
            ExitCode.Precondition,
            "This member runs an older version, which supports only etcd keyspaces. Nothing was changed. Upgrade all "
            + "members first.");
    }

    /// <summary>Reads a replication factor; 0 stands for all members.</summary>
    public static int CopiesOf(ParseResult parsed, Option<string> copies) => parsed.GetValue(copies) switch
    {
        null or "all" => 0,
        ['1' or '3' or '5' or '7'] text => text[0] - '0',
        string text => throw new CliException(
            ExitCode.Usage,
            $"{Common.TypedName(parsed, copies)} is '{text}'; it must be 1, 3, 5, 7 or all. Nothing was changed."),
    };

    // A server that does not know the number would pass over it, and give every member a copy.
    private static async Task DemandPlacesAsync(RpcClient client, string? label, TimeSpan wait, CancellationToken stop)
    {
        PlacementStatusResponse status =
            await VerbCalls.CallAsync(client, Rpcs.PlacementStatus, new(), wait, isWrite: false, stop);
        if (label is not null) { LabelOptions.DemandLevel(status); }
    }

    // Whoever goes on at another member than the one that answered finds the keyspace there, with a leader. A member that is down is not waited for.
    private static async Task WaitFor(string keyspace, EndpointAccess access, Uri endpoint, TimeSpan wait, CancellationToken cancellationToken)
    {
        using RpcClient client = access.Connect(endpoint);
        long start = Stopwatch.GetTimestamp();
        try
        {
            for (TimeSpan left = wait; left > TimeSpan.Zero; left = wait - Stopwatch.GetElapsedTime(start))
            {
                KeyspaceListResponse seen = await client.CallAsync(Rpcs.KeyspaceList, new KeyspaceListRequest { Name = keyspace }, left, cancellationToken);
                if (seen.Keyspaces.Any(one => one.Name == keyspace && (one.Leader != 0 || IsElsewhere(one, seen)))) { return; }
                await Task.Delay(20, cancellationToken);
            }
        }
        catch (RpcFailure)
        {
            // The keyspace is there, only this member is not.
        }
    }

    private static Verb Update()
    {
        var name = new Argument<string>("name") { Description = NameHelp };
        Option<long> quota = Quota();
        var changes = new Option<string>("--changes")
        {
            Description = "Turn change data capture (CDC) on or off, also for the default keyspace. When it is on, "
                + "every Kafka client that may read the topic changes.NAME sees all changes of the keyspace.",
            HelpName = "on|off",
        };
        changes.AcceptOnlyFromAmong("on", "off");
        var sites = new SiteOptions();
        var limits = new LimitOptions();
        var labels = new LabelOptions();
        var splits = new AutoSplitOptions();
        var shards = new Option<string>("--shards")
        {
            Description = "Raise the number of shards of a redis, kafka or dynamodb keyspace while it serves. 'auto' "
                + "chooses four or more per member. This cannot be undone. The command waits for the shards, without "
                + "a limit unless you give --timeout. Exit code 10 if the waiting ends early.",
            HelpName = "number",
        };
        var administrator = new Option<string>("--keyspace-user")
        {
            Description = "Login for --changes on, if the keyspace requires authentication: its root user, or a Redis "
                + "user with all permissions. Default: --user.",
            HelpName = "name[:password]",
        };
        Option<string> copies = Copies();
        var (endpoints, timeout, format) = (Common.ClusterEndpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "update",
            "Change a keyspace's quota, limits, weight, replication factor, label, shards, automatic splits, W, R or "
            + "change data capture. Settings that you omit stay unchanged. Exit code 3 if the keyspace does not exist, "
            + "5 if the outcome is unknown.",
            "quorate keyspace update team-a --quota-bytes 2GB", "quorate keyspace update default --replicas 3",
            "quorate keyspace update team-a --max-requests-per-second 5000 --weight 5",
            "quorate keyspace update default --changes on", "quorate keyspace update redis --shards auto --replicas 3")
        {
            name, quota, copies, shards, changes, administrator, sites.Write, sites.Read, sites.AcceptLoss,
            limits.Connections, limits.Requests, limits.Bytes, limits.Weight, labels.Label, labels.NoLabel,
            splits.Switch, splits.Bytes, splits.Rate, endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            (string updated, TimeSpan wait) = (parsed.GetValue(name)!, Common.TimeoutOf(parsed, timeout));
            bool hasQuota = parsed.GetResult(quota) is { Implicit: false };
            string? told = parsed.GetValue(changes);
            string? number = parsed.GetValue(copies);
            int wanted = CopiesOf(parsed, copies);
            KeyspaceSitesRequest quorums = sites.Change(parsed, updated);
            bool hasQuorums = quorums is not { Write: 0, Read: 0 };
            LimitSettings? limited = limits.Parse(parsed);
            string? label = labels.Parse(parsed, isOnAll: number == "all");
            AutoSplitSettings? splitting = splits.Parse(parsed);
            string? count = parsed.GetValue(shards);
            int? given = count is null ? null : GroupCount.Parse(shards.Name, count);
            if (count is not null && told == "on")
            {
                throw new CliException(
                    ExitCode.Usage, "--shards cannot be used with --changes on. Nothing was changed.");
            }

            if (!hasQuota && !hasQuorums && limited is null && told is null && number is null && label is null
                && splitting is null && count is null)
            {
                throw new CliException(
                    ExitCode.Usage,
                    "Give at least one setting, such as --quota-bytes, --replicas or --weight; 'quorate keyspace "
                    + "update --help' lists them. Nothing was changed.");
            }

            string? login = parsed.GetValue(administrator);
            if (login is not null && (told != "on" || updated == KeyspaceRules.DefaultName))
            {
                throw new CliException(
                    ExitCode.Usage,
                    "--keyspace-user is only for --changes on with a keyspace other than default. Nothing was "
                    + "changed.");
            }

            using RpcClient client = Common.Client(parsed, endpoints);
            KeyspaceResponse? response = null;
            if (label is not null)
            {
                await DemandPlacesAsync(client, label, wait, cancellationToken);
                var tie = new KeyspaceLabelRequest { Name = updated, Label = label, Copies = wanted };
                response =
                    await VerbCalls.CallAsync(client, Rpcs.KeyspaceLabel, tie, wait, isWrite: true, cancellationToken);
            }

            if (limited is not null)
            {
                response = await VerbCalls.CallAsync(
                    client, Rpcs.KeyspaceSetLimits, new KeyspaceLimitsRequest { Name = updated, Limits = limited },
                    wait, isWrite: true, cancellationToken);
            }

            if (hasQuota)
            {
                response = await VerbCalls.CallAsync(
                    client, Rpcs.KeyspaceUpdate, new KeyspaceUpdateRequest { Name = updated, QuotaBytes = parsed.GetValue(quota) }, wait, isWrite: true, cancellationToken);
            }

            if (number is not null && (label is null || wanted == 0))
            {
                response = await VerbCalls.CallAsync(
                    client, Rpcs.KeyspaceCopies, new KeyspaceCopiesRequest { Name = updated, Copies = wanted }, wait, isWrite: true, cancellationToken);
            }

            if (hasQuorums)
            {
                response = await VerbCalls.CallAsync(
                    client, Rpcs.KeyspaceSites, quorums, wait, isWrite: true, cancellationToken);
            }

            if (told is not null && count is null)
            {
                var request = new KeyspaceChangesRequest { Name = updated, On = told == "on" };
                if (request.On && updated != KeyspaceRules.DefaultName)
                {
                    EndpointAccess access = endpoints.Access(parsed, updated);
                    UserLogin? user =
                        login is null ? access.User : PasswordInput.UserOf(administrator.Name, login, null);
                    using RpcClient inside =
                        (access with { User = user }).Connect(Common.EndpointUris(parsed, endpoints));
                    request.KeyspaceToken = await TokenOrNoneAsync(inside, wait, cancellationToken);
                }

                response = await VerbCalls.CallAsync(
                    client, Rpcs.KeyspaceChanges, request, wait, isWrite: true, cancellationToken);
            }

            // The other settings may make the growth possible, and the growth makes automatic splits possible.
            KeyspaceGrowth? growth = count is null ? null : new(client, updated, wait);
            if (growth is not null)
            {
                TextWriter progress = parsed.InvocationConfiguration.Error;
                response = await growth.BeginAsync(given, told == "off", progress, cancellationToken);
            }

            if (splitting is not null)
            {
                var change = new KeyspaceAutoSplitRequest { Name = updated, AutoSplit = splitting };
                response = await VerbCalls.CallAsync(
                    client, Rpcs.KeyspaceAutoSplit, change, wait, isWrite: true, cancellationToken);
            }

            if (growth is not null)
            {
                TimeSpan limit = parsed.GetResult(timeout) is { Implicit: false } ? wait : TimeSpan.MaxValue;
                await growth.WaitAsync(limit, parsed.InvocationConfiguration.Error, cancellationToken);
            }

            Tell(parsed, format, response!, $"keyspace {updated} updated");
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    // If the keyspace rejects the login, the server's refusal of the change says what to do.
    private static async Task<string> TokenOrNoneAsync(RpcClient client, TimeSpan wait, CancellationToken stop)
    {
        try { return await client.TokenAsync(wait, stop) ?? ""; }
        catch (RpcFailure e) when (e.Kind == FailureKind.Final) { return ""; }
    }

    private static Verb Delete()
    {
        var name = new Argument<string>("name") { Description = NameHelp };
        var yes = new Option<bool>("--yes")
        {
            Description = "Confirm that all keys, leases and watches of the keyspace are deleted.",
        };
        var force = new Option<bool>("--force")
        {
            Description = "Do not wait until other keyspaces have applied the transactions that this one has "
                + "committed. Those transactions may stay half applied.",
        };
        var (endpoints, timeout, format) = (Common.ClusterEndpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "delete",
            "Permanently delete a keyspace and all its data, or cancel its unfinished restore. Exit code 3 if it does "
            + "not exist, 5 if the outcome is unknown.",
            "quorate keyspace delete team-a --yes")
        {
            name, yes, force, endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            if (!parsed.GetValue(yes))
            {
                throw new CliException(
                    ExitCode.Usage,
                    $"This would permanently delete all data in keyspace {parsed.GetValue(name)}. Add --yes to "
                    + "confirm. Nothing was changed.");
            }

            using RpcClient client = Common.Client(parsed, endpoints);
            var request = new KeyspaceDeleteRequest { Name = parsed.GetValue(name)!, Force = parsed.GetValue(force) };
            try
            {
                KeyspaceResponse response = await VerbCalls.CallAsync(
                    client, Rpcs.KeyspaceDelete, request, Common.TimeoutOf(parsed, timeout), isWrite: true,
                    cancellationToken);
                Tell(parsed, format, response, $"keyspace {request.Name} deleted");
                return (int)ExitCode.Ok;
            }
            catch (CliException e) when (e.Code == ExitCode.OutcomeUnknown)
            {
                throw new CliException(
                    e.Code,
                    $"{e.Message}. If the keyspace still exists, it may refuse transactions until you repeat the "
                    + $"command or run 'quorate transaction reopen {request.Name}'.", e);
            }
        });
        return verb;
    }

    private static Verb List()
    {
        var (endpoints, timeout, format) = (Common.ClusterEndpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "list", "List all keyspaces with their sizes, shard counts and replication factors.",
            "quorate keyspace list", "quorate keyspace list --format json")
        {
            endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            using RpcClient client = Common.Client(parsed, endpoints);
            KeyspaceListResponse response = await VerbCalls.CallAsync(
                client, Rpcs.KeyspaceList, new KeyspaceListRequest(), Common.TimeoutOf(parsed, timeout), isWrite: false, cancellationToken);
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (Common.IsJson(parsed, format)) { KvOutput.Json(output, response); }
            else { KeyspaceTables.WriteList(output, response); }
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static Verb Status()
    {
        var only = new Option<string?>("--keyspace")
        {
            Description = "Show only this keyspace. Default: all keyspaces.",
            HelpName = "name",
        };
        var (endpoints, timeout, format) = (Common.ClusterEndpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "status",
            "Show each endpoint's view of the keyspaces: leader, term, size and revision. Exit code 10 if a keyspace "
            + "has no leader on some endpoint, 3 if the keyspace of --keyspace does not exist.",
            "quorate keyspace status",
            "quorate keyspace status --endpoints http://127.0.0.1:2379,http://127.0.0.1:22379 --format json",
            "quorate keyspace status --keyspace team-a")
        {
            only, endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            TimeSpan wait = Common.TimeoutOf(parsed, timeout);
            var answers = new List<(Uri Endpoint, KeyspaceListResponse Answer)>();
            EndpointAccess access = endpoints.Access(parsed);
            foreach (Uri endpoint in Common.EndpointUris(parsed, endpoints))
            {
                using RpcClient client = access.Connect(endpoint);
                answers.Add((endpoint, await ListAsync(client, parsed.GetValue(only), wait, cancellationToken)));
            }

            string? mixed = ClusterGuard.Disagreement(answers.Select(a => (a.Endpoint, a.Answer.Header.ClusterId)));
            if (mixed is not null) { throw new CliException(ExitCode.Precondition, mixed); }
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (Common.IsJson(parsed, format)) { output.WriteLine(KeyspaceTables.Json(answers).ToJsonString()); }
            else { KeyspaceTables.WriteStatus(output, answers); }
            return (int)(answers.All(a => a.Answer.Keyspaces.All(k => k.Leader != 0 || IsElsewhere(k, a.Answer))) ? ExitCode.Ok : ExitCode.Unhealthy);
        });
        return verb;
    }

    private static async Task<KeyspaceListResponse> ListAsync(
        RpcClient client, string? only, TimeSpan wait, CancellationToken stop)
    {
        KeyspaceListResponse seen = await VerbCalls.CallAsync(
            client, Rpcs.KeyspaceList, new KeyspaceListRequest { Name = only ?? "" }, wait, isWrite: false, stop);
        if (only is null) { return seen; }

        // Members of earlier releases ignore the name and return all keyspaces.
        KeyspaceInfo found = seen.Keyspaces.FirstOrDefault(one => one.Name == only) ?? throw new CliException(
            ExitCode.Precondition, $"There is no keyspace '{only}'. 'quorate keyspace list' lists the keyspaces.");
        return new KeyspaceListResponse { Header = seen.Header, Keyspaces = { found } };
    }

    // Other members hold it, and serve what this one is asked for it.
    private static bool IsElsewhere(KeyspaceInfo keyspace, KeyspaceListResponse seen) => !keyspace.IsHere && keyspace.Members.Count > 0 && !keyspace.Members.Contains(seen.Header.MemberId);

    private static Option<string> Copies() => new("--replicas", "--copies")
    {
        Description = "Replication factor: 1, 3, 5, 7 or all. The cluster chooses the members, and moves replicas as "
            + "members join and leave. Default for a new keyspace: all.",
        HelpName = "number",
    };

    private static Option<long> Quota() => new("--quota-bytes")
    {
        Description = "Size on disk, such as 8GB, at which the keyspace rejects writes. One replica of each shard "
            + "counts. Default: 0, no quota of its own.",
        HelpName = "size",
        CustomParser = Quantity.Bytes,
    };

    /// <summary>Prints the response as JSON, or else the text.</summary>
    public static void Tell(ParseResult parsed, Option<string> format, KeyspaceResponse response, string text)
    {
        TextWriter output = parsed.InvocationConfiguration.Output;
        if (Common.IsJson(parsed, format)) { KvOutput.Json(output, response); }
        else { output.WriteLine(text); }
    }
}
