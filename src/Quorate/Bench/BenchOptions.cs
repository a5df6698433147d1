using System.CommandLine;
using Quorate.Cli;
using Quorate.Client.Calls;

namespace Quorate.Bench;

/// <summary>The options of a load, and the plan that they make.</summary>
internal sealed class BenchOptions
{
    private static readonly TimeSpan TimeToLogIn = TimeSpan.FromSeconds(10);

    private readonly EndpointsOption _endpoints = new();
    private readonly Option<string> _format = Common.Format();
    private readonly Option<int> _clients = Number("--clients", 1, "Number of concurrent requests.");
    private readonly Option<int?> _connections = new("--connections")
    {
        Description = "Number of TCP connections. Default: one per 32 clients, at most 8, but at least one per "
            + "endpoint. The watch benchmark uses 4, plus one for the puts.",
    };

    private readonly Option<int> _keySize = Size("--key-size", 16, "Key size.");
    private readonly Option<int> _valueSize = Size("--value-size", 256, "Value size, such as 256 or 4KB.");
    private readonly Option<int> _keys = Number("--keys", 10_000, "Number of distinct keys.");
    private readonly Option<int> _watchedKeys = Number("--keys", 1, "Number of watched keys.");
    private readonly Option<int> _watchers = Number("--watchers", 1000, "Total number of watches.");
    private readonly Option<int?> _streams = new("--streams")
    {
        Description = "Number of watch streams. Default: one per 100 watches.",
    };

    private readonly Option<int> _leases = Number("--leases", 1000, "Number of distinct leases.");
    private readonly Option<int> _rangeSize = Number(
        "--range-size", 10, "Keys per range. With a power of ten, each range is a common prefix.");
    private readonly Option<int> _limit = Number("--limit", 0, "Maximum keys per response; 0 means no limit.");

    private readonly Option<KeyDistribution?> _distribution = new("--distribution")
    {
        Description = "Key distribution: uniform, zipfian (a few hot keys), latest (recently written keys) or "
            + "sequential (each key in turn).",
        HelpName = "name",
    };

    private readonly Option<ulong?> _seed = new("--seed")
    {
        Description = "Random seed. Runs with the same seed choose the same keys. Default: a new seed each time, "
            + "because recently read keys are cached.",
    };

    private readonly Option<long> _total = new("--total")
    {
        Description = "Number of requests to measure. Default: as many as fit into --duration.",
    };

    private readonly Option<double> _seconds = Duration("--duration", 10, "How long to measure.", "--seconds");
    private readonly Option<double> _warmUp = Duration("--warm-up", 2, "How long to run before measuring.");
    private readonly Option<double> _rate = new("--rate")
    {
        Description = "Run an open loop at this many requests per second. Latency counts from each request's scheduled "
            + "start, so server stalls are not hidden. Default: a closed loop, in which each client waits for its "
            + "response.",
    };

    private readonly Option<int> _keyspaces = new("--keyspaces")
    {
        Description = "Distribute the puts over this many keyspaces: bench-1, bench-2 and so on. They must exist.",
    };

    private readonly Option<bool> _serializable = new("--serializable")
    {
        Description = "Use serializable reads, which may be stale.",
    };

    private readonly Option<bool> _skipFill = new("--skip-fill")
    {
        Description = "Do not write the keys first. Missing keys are counted, but not as errors.",
    };

    private readonly Option<string?> _compare = new("--compare")
    {
        Description = "Comma-separated addresses of a second cluster to compare with. The rounds alternate between the "
            + "two.",
        HelpName = "addresses",
    };

    private readonly Option<int> _rounds = Number("--rounds", 3, "Number of rounds with --compare.");

    /// <summary>Adds those that the workload has a use for.</summary>
    public void AddTo(Verb verb, BenchWorkload workload)
    {
        _clients.Aliases.Add("-c");
        Option[] own = workload.IsAboutLeases ? [_leases]
            : workload == BenchWorkload.Watch ? [_watchers, _streams, _watchedKeys, _keySize, _valueSize]
            : [_keySize, _valueSize, _keys];
        Option[] reads = workload.Reads ? [_serializable] : [];
        Option[] fills = workload.Prepare == RequestKinds.Put ? [_skipFill] : [];
        Option[] ranges = workload.Parts.Any(p => p.Kind == RequestKinds.Range) ? [_rangeSize, _limit] : [];
        Option[] spread = workload == BenchWorkload.Put ? [_keyspaces] : [];
        verb.AddGroup("Load options", _clients, _connections, _rate);
        verb.AddGroup("Data options", [.. spread, .. own, _distribution, _seed, .. ranges, .. reads, .. fills]);
        verb.AddGroup("Measurement options", _total, _seconds, _warmUp, _compare, _rounds, _format);
        verb.Add(_endpoints);
    }

    /// <summary>True if JSON was asked for.</summary>
    public bool IsJson(ParseResult parsed) => Common.IsJson(parsed, _format);

    /// <summary>Rounds of a comparison.</summary>
    public int Rounds(ParseResult parsed) => parsed.GetValue(_rounds) is >= 1 and <= 100 and int rounds
        ? rounds
        : throw new CliException(ExitCode.Usage, $"--rounds is {parsed.GetValue(_rounds)}; it must be 1 to 100.");

    /// <summary>The same plan for the server to compare with; null if there is none.</summary>
    /// <remarks>It uses no keyspace, because only Quorate has them.</remarks>
    public BenchPlan? Other(ParseResult parsed, BenchPlan plan) => parsed.GetValue(_compare) is { } urls
        ? LoggedIn(parsed, plan with { Endpoints = OtherEndpoints(parsed, urls), Metadata = [], Turns = [] }, null)
        : null;

    /// <summary>The plan.</summary>
    /// <exception cref="CliException">It cannot be carried out; all reasons at once.</exception>
    public BenchPlan Plan(ParseResult parsed, BenchWorkload workload)
    {
        int clients = parsed.GetValue(_clients);
        Uri[] uris = Common.EndpointUris(parsed, _endpoints);
        int keyspaces = parsed.GetValue(_keyspaces);
        if (keyspaces is < 0 or > 100_000) { throw new CliException(ExitCode.Usage, $"--keyspaces is {keyspaces}; it must be 0 to 100000."); }
        bool watches = workload == BenchWorkload.Watch;
        int streams = !watches ? 0 : parsed.GetValue(_streams) ?? Math.Max(1, (parsed.GetValue(_watchers) + 99) / 100);
        int most = watches ? streams : clients;
        bool fills = workload.Prepare is not null && !(workload.Prepare == RequestKinds.Put && parsed.GetValue(_skipFill));
        var plan = new BenchPlan
        {
            Workload = workload,
            Endpoints = uris,
            Tls = _endpoints.Tls(parsed),
            Metadata = _endpoints.Keyspace(parsed) is { } keyspace ? [(RpcClient.KeyspaceHeader, keyspace)] : [],
            Turns = [.. Enumerable.Range(1, keyspaces).Select(n => (RpcClient.KeyspaceHeader, string.Create(System.Globalization.CultureInfo.InvariantCulture, $"bench-{n}")))],
            Clients = clients,
            Connections = parsed.GetValue(_connections) ?? Math.Min(Math.Max(1, most), Math.Max(uris.Length, watches ? 4 : Math.Clamp(clients / 32, 1, 8))),
            KeyBytes = workload.IsAboutLeases ? 16 : parsed.GetValue(_keySize),
            ValueBytes = workload.IsAboutLeases ? 0 : parsed.GetValue(_valueSize),
            Keys = parsed.GetValue(watches ? _watchedKeys : workload.IsAboutLeases ? _leases : _keys),
            Distribution = parsed.GetValue(_distribution) ?? workload.Distribution,
            Seed = parsed.GetValue(_seed) ?? (uint)Random.Shared.Next(),
            Watchers = watches ? parsed.GetValue(_watchers) : 0,
            Streams = streams,
            RangeSize = parsed.GetResult(_rangeSize) is null ? 10 : parsed.GetValue(_rangeSize),
            Limit = parsed.GetValue(_limit),
            Total = parsed.GetValue(_total),
            Seconds = parsed.GetValue(_seconds),
            WarmUpSeconds = parsed.GetValue(_warmUp),
            Rate = parsed.GetValue(_rate),
            Serializable = parsed.GetValue(_serializable),
            Fill = fills,
            KeysExist = fills,
        };
        string[] problems = [.. plan.Problems()];
        return problems.Length == 0
            ? LoggedIn(parsed, plan, _endpoints.Keyspace(parsed))
            : throw new CliException(ExitCode.Usage, string.Join('\n', problems));
    }

    private Uri[] OtherEndpoints(ParseResult parsed, string urls) =>
        Common.EndpointUris(_compare.Name, urls, _endpoints.HasTls(parsed));

    // One token for all connections; in use it does not end.
    private BenchPlan LoggedIn(ParseResult parsed, BenchPlan plan, string? keyspace)
    {
        UserLogin? user = _endpoints.User(parsed);
        if (user is null && plan.Endpoints.Length < 2) { return plan; } // Several must belong to one cluster.
        using var client = new RpcClient(plan.Endpoints, tls: plan.Tls, keyspace: keyspace, user: user);
        try
        {
            return client.TokenAsync(TimeToLogIn).GetAwaiter().GetResult() is { } token ? plan with { Metadata = [.. plan.Metadata, ("token", token)] } : plan;
        }
        catch (RpcFailure e)
        {
            throw VerbCalls.Explain(e, isWrite: false);
        }
    }

    private static Option<int> Size(string name, int bytes, string description)
    {
        Option<int> option = Number(name, bytes, description);
        (option.HelpName, option.CustomParser) = ("size", Quantity.SmallBytes);
        return option;
    }

    private static Option<double> Duration(string name, int seconds, string description, params string[] aliases) =>
        new(name, aliases)
        {
            Description = $"{description} A plain number means seconds. Default: {seconds}s.",
            HelpName = "duration",
            CustomParser = Quantity.Seconds,
            DefaultValueFactory = _ => seconds,
        };

    private static Option<T> Number<T>(string name, T value, string description) => new(name)
    {
        Description = string.Create(System.Globalization.CultureInfo.InvariantCulture, $"{description} Default: {value}."),
        DefaultValueFactory = _ => value,
    };
}
