using System.CommandLine;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Doors.Kinds;

namespace Quorate.Bench.Signed;

/// <summary><c>quorate KIND bench put|get</c>, for a protocol whose requests have AWS signatures.</summary>
/// <param name="kind">The kind. Its name is also that of the service in a signature.</param>
/// <param name="container">What the protocol calls the place of the values.</param>
/// <param name="usualSize">The default size of a value.</param>
/// <param name="load">Makes the requests.</param>
internal sealed class SignedBenchCommand(
    DoorKind kind, string container, int usualSize, Func<LoadPlan, SignedLoad> load)
{
    private const int MaxClients = 1000;
    private const long MaxBodyMemory = 2L << 30;

    private readonly Argument<string> _request = new("request") { Description = "The request to measure." };
    private readonly Option<string> _format = Common.Format();
    private readonly Option<int> _clients = Option("--clients", 16, "Number of concurrent requests.");
    private readonly Option<int> _size = Option("--size", usualSize, "Value size, such as 256 or 4KiB.");
    private readonly Option<double> _duration = Option("--duration", 10.0, "How long to measure, such as 10s.");
    private readonly Option<string> _endpoints =
        Option("--endpoints", DefaultEndpoint(kind), $"{kind.Title} addresses, without TLS.");

    private readonly Option<string> _container =
        Option($"--{container}", "bench", $"The {container}. It is created if necessary.");

    /// <summary>Creates the command.</summary>
    public Command Create()
    {
        _request.AcceptOnlyFromAmong("put", "get");
        (_size.CustomParser, _duration.CustomParser) = (Quantity.SmallBytes, Quantity.Seconds);
        var verb = new Verb(
            "bench",
            $"Benchmark any server that implements the {kind.Title} API. The command signs with AWS_ACCESS_KEY_ID, "
            + $"AWS_SECRET_ACCESS_KEY and AWS_REGION, and leaves its data in the {container}.",
            $"quorate {kind.Name} bench put --size 4KiB --clients 16", $"quorate {kind.Name} bench get --clients 4")
        {
            _request, _endpoints, _container, _clients, _size, _duration, _format,
        };
        verb.SetAction(RunAsync);
        return verb;
    }

    private static Option<T> Option<T>(string name, T usual, string description) =>
        new(name) { DefaultValueFactory = _ => usual, Description = description };

    // Under "quorate dev --", the usual port belongs to another cluster. A load never follows the variable elsewhere.
    private static string DefaultEndpoint(DoorKind kind) =>
        Uri.TryCreate(Variable("AWS_ENDPOINT_URL", ""), UriKind.Absolute, out Uri? aws) && aws.Scheme == "http"
        && $"{EndpointsOption.FromVariable}".Contains($"//{aws.Host}:", StringComparison.Ordinal)
            ? aws.Authority
            : $"127.0.0.1:{kind.Schemes[0].UsualPort}";

    private static string Variable(string name, string usual) => Environment.GetEnvironmentVariable(name) ?? usual;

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
            endpoints, Uri.EscapeDataString(parsed.GetValue(_container)!), parsed.GetValue(_request) == "put", size,
            clients, TimeSpan.FromSeconds(seconds), kind.Name, Variable("AWS_REGION", "us-east-1"),
            Variable("AWS_ACCESS_KEY_ID", "bench"), Variable("AWS_SECRET_ACCESS_KEY", "bench"));
    }

    private async Task RunAsync(ParseResult parsed, CancellationToken stop)
    {
        LoadPlan plan = Plan(parsed);
        try
        {
            (Histogram latencies, TimeSpan elapsed) = await load(plan).RunAsync(stop);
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
