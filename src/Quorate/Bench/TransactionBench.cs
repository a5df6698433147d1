using System.CommandLine;
using System.Diagnostics;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Cli;

namespace Quorate.Bench;

/// <summary><c>quorate bench transactions</c>: a closed loop of <c>POST /v1/transactions</c>.</summary>
internal sealed class TransactionBench
{
    private const int MaxClients = 1000;

    private readonly Option<string> _format = Common.Format();
    private readonly Option<string> _endpoints = Option("--endpoints", "127.0.0.1:2379", "Client URLs, without TLS.");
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

    private readonly Option<bool> _put = new("--put")
    {
        Description = "Send plain puts to the JSON gateway of the default keyspace instead, as a baseline.",
    };

    /// <summary>Creates the command.</summary>
    public static Command Create() => new TransactionBench().Build();

    private static Option<T> Option<T>(string name, T usual, string description) =>
        new(name) { DefaultValueFactory = _ => usual, Description = description };

    private static IEnumerable<string> Parts(string keyspaces, string operation) => keyspaces
        .Split(',', StringSplitOptions.RemoveEmptyEntries)
        .Select(name => $$"""{"keyspace":{{JsonValue.Create(name).ToJsonString()}},"then":[["{{operation}}","bench/""");

    private static async Task<Histogram> RunClientAsync(
        HttpClient http, Uri[] routes, Func<string> body, TimeSpan pause, long end, CancellationToken stop)
    {
        var latencies = new Histogram();
        for (long began; (began = Stopwatch.GetTimestamp()) < end;)
        {
            // The distance to a shard's leader differs between members, so even a single client uses them all.
            Uri route = routes[Random.Shared.Next(routes.Length)];
            using var content = new ByteArrayContent(Encoding.UTF8.GetBytes(body()));
            using HttpResponseMessage answer = await http.PostAsync(route, content, stop);
            if (answer.StatusCode != HttpStatusCode.OK)
            {
                string text = await answer.Content.ReadAsStringAsync(stop);
                throw new CliException(ExitCode.Failed, $"the server answered {(int)answer.StatusCode}: {text.Trim()}");
            }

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
            "Run transactions that have an id and write one random key under bench/ in each of several keyspaces.",
            "quorate bench transactions --etcd default --redis redis --clients 16",
            "quorate bench transactions --etcd default,other --keys 10")
        {
            _endpoints, _etcd, _redis, _clients, _keys, _duration, _pause, _noRevisions, _put, _format,
        };
        verb.SetAction(RunAsync);
        return verb;
    }

    private async Task RunAsync(ParseResult parsed, CancellationToken stop)
    {
        Uri[] endpoints = Common.EndpointUris("--endpoints", parsed.GetValue(_endpoints)!, preferTls: false);
        (int clients, int keys) = (parsed.GetValue(_clients), parsed.GetValue(_keys));
        (double seconds, bool isPut) = (parsed.GetValue(_duration), parsed.GetValue(_put));
        string[] parts = [.. Parts(parsed.GetValue(_etcd)!, "put"), .. Parts(parsed.GetValue(_redis)!, "SET")];
        string? problem = endpoints.Any(static url => url.Scheme != Uri.UriSchemeHttp) ? "--endpoints cannot use TLS"
            : clients is < 1 or > MaxClients ? $"--clients must be 1 to {MaxClients}"
            : keys < 1 ? "--keys must be positive"
            : seconds is not (> 0 and <= 86_400) ? "--duration must be positive and at most a day"
            : parsed.GetValue(_pause) is not (>= 0 and <= 60) ? "--pause must be at most a minute"
            : null;
        if (problem is not null) { throw new CliException(ExitCode.Usage, problem); }

        Uri[] routes = [.. endpoints.Select(endpoint => new Uri(endpoint, isPut ? "v3/kv/put" : "v1/transactions"))];
        var pause = TimeSpan.FromSeconds(parsed.GetValue(_pause));
        string waits = parsed.GetValue(_noRevisions) ? ",\"waitForRevisions\":false" : "";
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        long began = Stopwatch.GetTimestamp();
        long end = began + (long)(seconds * Stopwatch.Frequency);
        Histogram latencies;
        try
        {
            latencies = Histogram.Of(await Task.WhenAll(
                Enumerable.Range(0, clients).Select(_ => RunClientAsync(http, routes, Body, pause, end, stop))));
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

        string Body()
        {
            int key = Random.Shared.Next(keys);
            if (isPut)
            {
                string name = Convert.ToBase64String(Encoding.UTF8.GetBytes($"bench/{key}"));
                return $$"""{"key":"{{name}}","value":"dg=="}""";
            }

            string all = string.Join(',', parts.Select(part => $"{part}{key}\",\"v\"]]}}"));
            return $$"""{"id":"{{Guid.NewGuid():N}}","parts":[{{all}}]{{waits}}}""";
        }
    }
}
