using System.CommandLine;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Quorate.Bench;
using Quorate.Cli;

namespace Quorate.S3.Verbs.Bench;

/// <summary><c>quorate s3 bench put|get</c>.</summary>
internal sealed class ObjectBenchCommand
{
    private const int MaxClients = 1000;
    private const long MaxBodyMemory = 2L << 30;

    private readonly Argument<string> _request = new("request") { Description = "The request to measure." };
    private readonly Option<string> _format = Common.Format();
    private readonly Option<string> _endpoints = Option("--endpoints", "127.0.0.1:9000", "S3 addresses, without TLS.");
    private readonly Option<string> _bucket = Option("--bucket", "bench", "The bucket. It is created if necessary.");
    private readonly Option<int> _clients = Option("--clients", 16, "Number of concurrent requests.");
    private readonly Option<int> _size = Option("--size", 4096, "Object size, such as 4KiB or 16MiB.");
    private readonly Option<double> _duration = Option("--duration", 10.0, "How long to measure, such as 10s.");

    /// <summary>Creates the command.</summary>
    public static Command Create() => new ObjectBenchCommand().Build();

    private static Option<T> Option<T>(string name, T usual, string description) =>
        new(name) { DefaultValueFactory = _ => usual, Description = description };

    private static string Variable(string name, string usual) => Environment.GetEnvironmentVariable(name) ?? usual;

    private Verb Build()
    {
        _request.AcceptOnlyFromAmong("put", "get");
        (_size.CustomParser, _duration.CustomParser) = (Quantity.SmallBytes, Quantity.Seconds);
        var verb = new Verb(
            "bench",
            "Benchmark any server that implements the S3 API. The command signs with AWS_ACCESS_KEY_ID, "
            + "AWS_SECRET_ACCESS_KEY and AWS_REGION, and leaves its objects in the bucket.",
            "quorate s3 bench put --size 4KiB --clients 16", "quorate s3 bench get --size 16MiB --clients 4")
        {
            _request, _endpoints, _bucket, _clients, _size, _duration, _format,
        };
        verb.SetAction(RunAsync);
        return verb;
    }

    private LoadPlan Plan(ParseResult parsed)
    {
        Uri[] endpoints = Common.EndpointUris("--endpoints", parsed.GetValue(_endpoints)!, preferTls: false);
        (int clients, int size) = (parsed.GetValue(_clients), parsed.GetValue(_size));
        double seconds = parsed.GetValue(_duration);
        string? problem = endpoints.Any(static url => url.Scheme != Uri.UriSchemeHttp) ? "--endpoints cannot use TLS"
            : clients is < 1 or > MaxClients ? $"--clients must be 1 to {MaxClients}"
            : size < 0 || (long)size * clients >= MaxBodyMemory ? "--size times --clients must be 0 to 2 GiB"
            : seconds is not (> 0 and <= 86_400) ? "--duration must be positive and at most a day"
            : null;
        return problem is not null ? throw new CliException(ExitCode.Usage, problem) : new(
            endpoints, Uri.EscapeDataString(parsed.GetValue(_bucket)!), parsed.GetValue(_request) == "put", size,
            clients, TimeSpan.FromSeconds(seconds), Variable("AWS_REGION", "us-east-1"),
            Variable("AWS_ACCESS_KEY_ID", "bench"), Variable("AWS_SECRET_ACCESS_KEY", "bench"));
    }

    private async Task RunAsync(ParseResult parsed, CancellationToken stop)
    {
        LoadPlan plan = Plan(parsed);
        try
        {
            (Histogram latencies, TimeSpan elapsed) = await ObjectLoad.RunAsync(plan, stop);
            double rate = latencies.Count / elapsed.TotalSeconds;
            (double p50, double p99) = (latencies.Percentile(0.5) / 1e3, latencies.Percentile(0.99) / 1e3);
            var json = new JsonObject
            {
                ["requests"] = latencies.Count,
                ["per_second"] = Math.Round(rate, 2),
                ["p50_ms"] = p50,
                ["p99_ms"] = p99,
            };
            parsed.InvocationConfiguration.Output.WriteLine(Common.IsJson(parsed, _format)
                ? json.ToJsonString()
                : $"{rate:N1} requests/s, {Table.Size((long)(rate * plan.Size))}/s, p50 {p50:N2} ms, p99 {p99:N2} ms");
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            throw new CliException(ExitCode.Failed, e.Message, e);
        }
    }
}
