using System.CommandLine;
using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Cli;

namespace Quorate.Bench;

/// <summary><c>quorate bench transactions</c>: a closed loop of <c>POST /v1/transactions</c>.</summary>
internal sealed class TransactionBench
{
    private const int MaxClients = 1000;

    private readonly Option<string> _format = Common.Format();
    private readonly Option<string> _endpoints =
        Option("--endpoints", EndpointsOption.FromVariable ?? "127.0.0.1:2379", "Client URLs, without TLS.");

    private readonly Option<string> _etcd = Option("--etcd", "default", "The etcd keyspaces, separated by commas.");
    private readonly Option<string> _redis = Option("--redis", "", "The Redis keyspaces, separated by commas.");
    private readonly Option<int> _clients = Option("--clients", 16, "Number of concurrent requests.");
    private readonly Option<int> _keys = Option("--keys", 1_000_000, "Number of keys. Few keys mean contention.");
    private readonly Option<double> _duration = Option("--duration", 10.0, "How long to measure, such as 10s.");
    private readonly Option<double> _pause = Option("--pause", 0.0, "A client's pause between requests, such as 2ms.");
    private readonly Option<bool> _noRevisions = new("--no-revisions")
    {
        Description = "Do not wait for the revisions of further etcd keyspaces.",
    };

    private readonly Option<bool> _read = new("--read")
    {
        Description = "Read each key first, and commit on the condition that it has not changed.",
    };

    private readonly Option<bool> _readOnly = new("--read-only")
    {
        Description = "Read each key, confirm that none has changed, and write nothing.",
    };

    private readonly Option<bool> _key = new("--idempotency-key")
    {
        Description = "Give each transaction that writes an idempotency key.",
    };

    private readonly Option<bool> _put = new("--put")
    {
        Description = "Send plain puts to the JSON gateway of the default keyspace instead, as a baseline.",
    };

    /// <summary>Creates the command.</summary>
    public static Command Create() => new TransactionBench().Build();

    private static Option<T> Option<T>(string name, T usual, string description) =>
        new(name) { DefaultValueFactory = _ => usual, Description = description };

    private static IEnumerable<(string, bool)> Keyspaces(string names, bool isEtcd) =>
        names.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(name => (name, isEtcd));

    private static async Task<Histogram> RunClientAsync(
        Uri[] routes, Func<Uri, Task> run, TimeSpan pause, long end, CancellationToken stop)
    {
        var latencies = new Histogram();
        for (long began; (began = Stopwatch.GetTimestamp()) < end;)
        {
            // The distance to a shard's leader differs between members, so even a single client uses them all.
            await run(routes[Random.Shared.Next(routes.Length)]);
            latencies.Record((long)Stopwatch.GetElapsedTime(began).TotalMicroseconds);
            await Task.Delay(pause, stop);
        }

        return latencies;
    }

    private Verb Build()
    {
        _duration.CustomParser = _pause.CustomParser = Quantity.Seconds;
        var verb = new Verb(
            "transactions",
            "Run transactions as the client libraries do, with one random key under bench/ in each keyspace.",
            "quorate bench transactions --etcd default --redis redis --clients 16",
            "quorate bench transactions --etcd default,other --keys 10")
        {
            _endpoints, _etcd, _redis, _clients, _keys, _duration, _pause, _read, _readOnly, _key, _noRevisions, _put,
            _format,
        };
        verb.SetAction(RunAsync);
        return verb;
    }

    private async Task RunAsync(ParseResult parsed, CancellationToken stop)
    {
        Uri[] endpoints = Common.EndpointUris("--endpoints", parsed.GetValue(_endpoints)!, preferTls: false);
        (int clients, int keys) = (parsed.GetValue(_clients), parsed.GetValue(_keys));
        (double seconds, bool isPut) = (parsed.GetValue(_duration), parsed.GetValue(_put));
        (string, bool)[] keyspaces =
        [
            .. Keyspaces(parsed.GetValue(_etcd)!, isEtcd: true), .. Keyspaces(parsed.GetValue(_redis)!, isEtcd: false),
        ];
        string? problem = endpoints.Any(static url => url.Scheme != Uri.UriSchemeHttp) ? "--endpoints cannot use TLS"
            : clients is < 1 or > MaxClients ? $"--clients must be 1 to {MaxClients}"
            : keys < 1 ? "--keys must be positive"
            : seconds is not (> 0 and <= 86_400) ? "--duration must be positive and at most a day"
            : parsed.GetValue(_pause) is not (>= 0 and <= 60) ? "--pause must be at most a minute"
            : null;
        if (problem is not null) { throw new CliException(ExitCode.Usage, problem); }

        Uri[] routes = [.. endpoints.Select(endpoint => new Uri(endpoint, isPut ? "v3/kv/put" : "v1/transactions"))];
        var pause = TimeSpan.FromSeconds(parsed.GetValue(_pause));
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var transaction = new BenchTransaction(http, keyspaces)
        {
            Reads = parsed.GetValue(_read) || parsed.GetValue(_readOnly),
            Writes = !parsed.GetValue(_readOnly),
            HasKey = parsed.GetValue(_key),
            WaitsForRevisions = !parsed.GetValue(_noRevisions),
        };
        long began = Stopwatch.GetTimestamp();
        long end = began + (long)(seconds * Stopwatch.Frequency);
        Histogram latencies;
        try
        {
            latencies = Histogram.Of(await Task.WhenAll(
                Enumerable.Range(0, clients).Select(_ => RunClientAsync(routes, RunOneAsync, pause, end, stop))));
        }
        catch (HttpRequestException e)
        {
            throw new CliException(ExitCode.Failed, e.Message, e);
        }

        double rate = latencies.Count / Stopwatch.GetElapsedTime(began).TotalSeconds;
        (double p50, double p99) = (latencies.Percentile(0.5) / 1e3, latencies.Percentile(0.99) / 1e3);
        parsed.InvocationConfiguration.Output.WriteLine(Common.IsJson(parsed, _format)
            ? new JsonObject { ["per_second"] = Math.Round(rate, 2), ["p50_ms"] = p50, ["p99_ms"] = p99 }.ToJsonString()
            : $"{rate:N1} requests/s, p50 {p50:N2} ms, p99 {p99:N2} ms");

        async Task RunOneAsync(Uri route)
        {
            string key = $"bench/{Random.Shared.Next(keys)}";
            if (isPut)
            {
                string name = Convert.ToBase64String(Encoding.UTF8.GetBytes(key));
                await transaction.PostAsync(route, new() { ["key"] = name, ["value"] = "dg==" }, stop);
                return;
            }

            // Like a client library, it runs again at once after the first conflict, and pauses after further ones.
            for (int conflicts = 0; !await transaction.TryRunAsync(route, key, stop); conflicts++)
            {
                int longest = conflicts == 0 ? 0 : 1 << Math.Min(conflicts + 2, 8);
                await Task.Delay(TimeSpan.FromMilliseconds(Random.Shared.Next(longest)), stop);
            }
        }
    }
}
