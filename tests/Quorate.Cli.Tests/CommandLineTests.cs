using System.CommandLine;
using Quorate.Client.Calls;
using Quorate.Kv;
using Quorate.Rpc;
using Xunit;
using StatusCode = Quorate.Client.StatusCode;

namespace Quorate.Cli.Tests;

public class CommandLineTests
{
    [Theory]
    [InlineData(StatusCode.Unavailable, false, true, ExitCode.CannotConnect)]
    [InlineData(StatusCode.Unavailable, true, true, ExitCode.OutcomeUnknown)]
    [InlineData(StatusCode.Unavailable, true, false, ExitCode.Failed)]
    [InlineData(StatusCode.DeadlineExceeded, true, true, ExitCode.OutcomeUnknown)]
    [InlineData(StatusCode.DeadlineExceeded, true, false, ExitCode.Failed)]
    [InlineData(StatusCode.OutOfRange, true, false, ExitCode.Precondition)]
    [InlineData(StatusCode.FailedPrecondition, true, true, ExitCode.Precondition)]
    [InlineData(StatusCode.NotFound, true, true, ExitCode.Precondition)]
    [InlineData(StatusCode.InvalidArgument, true, true, ExitCode.Usage)]
    [InlineData(StatusCode.DataLoss, true, false, ExitCode.Integrity)]
    [InlineData(StatusCode.ResourceExhausted, true, true, ExitCode.Failed)]
    [InlineData(StatusCode.Unimplemented, true, true, ExitCode.Failed)]
    internal void Failures_have_the_promised_exit_codes(StatusCode status, bool wasSent, bool isWrite, ExitCode expected) =>
        Assert.Equal(expected, CliException.CodeOf(new RpcFailure(status, "", wasSent), isWrite));

    // Goal: a write that the server refused before it did anything is no write of unknown outcome, though its status is that of one;
    // nor is one that reached no server, whatever ended the wait.
    [Fact]
    public void What_certainly_did_not_happen_is_not_told_as_unknown()
    {
        RpcFailure refused = new(StatusCode.Unavailable, RpcErrors.NoLeader.Message, wasSent: true);
        Assert.Equal(ExitCode.Failed, CliException.CodeOf(refused, isWrite: true));
        Assert.Equal(ExitCode.OutcomeUnknown, CliException.CodeOf(new(StatusCode.Unavailable, "etcdserver: server stopped", wasSent: true), isWrite: true));
        Assert.Equal(ExitCode.CannotConnect, CliException.CodeOf(new(StatusCode.DeadlineExceeded, "", wasSent: false), isWrite: true));
    }

    // Goal: who asks a member that is not upgraded yet for something new hears what to do.
    [Fact]
    public void A_request_that_the_server_does_not_know_is_explained()
    {
        Assert.Contains("older version", Explained("unknown service placementpb.Placements"), StringComparison.Ordinal);
        Assert.Contains("older version", Explained("unknown method Copies for service keyspacepb.Keyspaces"), StringComparison.Ordinal);
        Assert.DoesNotContain("older version", Explained("RangeStream does not support revision filters"), StringComparison.Ordinal);

        static string Explained(string words) => VerbCalls.Explain(new(StatusCode.Unimplemented, words, wasSent: true), isWrite: false).Message;
    }

    [Fact]
    public void Exit_codes_are_the_numbers_that_scripts_know() =>
        Assert.Equal([0, 1, 2, 3, 4, 5, 10, 12], Enum.GetValues<ExitCode>().Select(c => (int)c));

    [Fact]
    public void Status_reports_the_worst()
    {
        var endpoint = new Uri("http://127.0.0.1:1");
        var well = new EndpointStatus(endpoint, null, "ok", 1, true);
        var ill = new EndpointStatus(endpoint, null, "no leader", 1, true);
        var gone = new EndpointStatus(endpoint, null, "refused", 0, false);
        Assert.Equal(ExitCode.Ok, StatusCommand.CodeOf([well, well]));
        Assert.Equal(ExitCode.Unhealthy, StatusCommand.CodeOf([well, ill]));
        Assert.Equal(ExitCode.Unhealthy, StatusCommand.CodeOf([well, gone]));
        Assert.Equal(ExitCode.CannotConnect, StatusCommand.CodeOf([gone, gone]));
    }

    [Fact]
    public async Task Every_verb_has_help_with_examples_and_exit_codes()
    {
        foreach (string[] verb in Verbs(CommandLine.Create(), []))
        {
            (int code, string output, string error) = await RunAsync([.. verb, "--help"]);
            Assert.Equal(0, code);
            Assert.Empty(error);
            Assert.Contains("Examples:", output, StringComparison.Ordinal);
            Assert.Contains("quorate " + string.Join(' ', verb), output, StringComparison.Ordinal);
            if (verb[0] == "etcd") { continue; } // It writes its own help.
            Assert.Contains("Exit codes:", output, StringComparison.Ordinal);
            string[] lines = output[..output.IndexOf("Examples:", StringComparison.Ordinal)].Split('\n');
            Assert.All(lines, static line => Assert.True(line.TrimEnd().Length <= 100, line));
        }
    }

    [Theory]
    [InlineData("", "serves the etcd, Redis, Kafka, S3, DynamoDB")]
    [InlineData("sim", "\nOutput options:\n  --trace <file>\n      Write every event")]
    [InlineData("bench put", "\nLoad options:\n  -c, --clients <number>\n")]
    [InlineData("keyspace create", "\n  --replicas <number>\n")]
    [InlineData("shard move", "\n  --from <member> (required)\n")]
    [InlineData("kv put", "\nUsage:\n  quorate kv put <key> [<value>] [options]\n")]
    public async Task Help_shows_usage_groups_and_short_options(string command, string expected)
    {
        string[] words = command.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        (_, string output, _) = await RunAsync([.. words, "--help"]);
        Assert.Contains(expected, output.ReplaceLineEndings("\n"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("nonsense")]
    [InlineData("kv", "get")]
    [InlineData("kv", "get", "a", "--limit", "many")]
    [InlineData("start", "--bogus")]
    [InlineData("status", "--format", "xml")]
    [InlineData("status", "--timeout", "-1")]
    [InlineData("status", "--endpoints", "ftp://127.0.0.1:1")]
    [InlineData("status", "--cacert", "/nowhere/ca.crt")]
    [InlineData("kv", "get", "a", "--cert", "a.crt")]
    [InlineData("cert", "node", "../a")]
    [InlineData("cert", "node", "a", "--hosts", "a b")]
    [InlineData("kv", "get", "a", "b", "--prefix")]
    [InlineData("watch", "a", "b", "--prefix")]
    [InlineData("bench", "put", "--clients", "0")]
    [InlineData("bench", "put", "--keyspaces", "2", "--keyspace", "a")]
    [InlineData("bench", "put", "--distribution", "odd")]
    [InlineData("bench", "watch", "--watchers", "1", "--keys", "2")]
    [InlineData("bench", "range", "--range-size", "0")]
    [InlineData("bench", "ycsb", "g")]
    [InlineData("bench", "engine", "fillslow")]
    [InlineData("bench", "engine", "fillseq", "--threads", "0", "--key-size", "4")]
    [InlineData("dev", "--nodes", "9")]
    [InlineData("dev", "--members", "9")]
    [InlineData("dev", "--listen", "8080")]
    [InlineData("dev", "--listen", "0.0.0.0:2379")]
    [InlineData("dev", "--advertise", "box")]
    [InlineData("dev", "--listen", "0.0.0.0", "--advertise", "0.0.0.0")]
    [InlineData("dev", "--listen", "0.0.0.0", "--advertise", "box:9092")]
    [InlineData("start", "--heartbeat-interval", "0", "--check")]
    [InlineData("etcd", "--bogus")]
    [InlineData("etcd", "--heartbeat-interval", "0")]
    public async Task Wrong_usage_is_2_with_a_message_and_nothing_on_stdout(params string[] args)
    {
        (int code, string output, string error) = await RunAsync(args);
        Assert.Equal((int)ExitCode.Usage, code);
        Assert.NotEmpty(error);
        Assert.Empty(output);
    }

    [Fact]
    public async Task A_server_that_is_not_there_is_4()
    {
        // Taken, so that nobody else gets the port, but nobody listens.
        using var taken = new System.Net.Sockets.Socket(System.Net.Sockets.SocketType.Stream, System.Net.Sockets.ProtocolType.Tcp);
        taken.Bind(new System.Net.IPEndPoint(System.Net.IPAddress.Loopback, 0));
        string endpoint = $"http://127.0.0.1:{((System.Net.IPEndPoint)taken.LocalEndPoint!).Port}";
        foreach (string[] args in new string[][] { ["kv", "get", "a"], ["kv", "put", "a", "b"], ["kv", "del", "a"], ["watch", "a"], ["status"] })
        {
            (int code, string _, string _) = await RunAsync([.. args, "--endpoints", endpoint]);
            Assert.Equal((int)ExitCode.CannotConnect, code);
        }

        (int _, string _, string advice) = await RunAsync(["kv", "get", "a", "--endpoints", endpoint]);
        Assert.Contains("'quorate dev' starts a local cluster", advice, StringComparison.Ordinal);

        (int bench, string report, string _) = await RunAsync(
            ["bench", "put", "--total", "1", "--warm-up", "0", "--endpoints", endpoint, "--format", "json"]);
        Assert.Equal((int)ExitCode.CannotConnect, bench);
        Assert.Contains("cannot connect", report, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0x1, "does not speak gRPC")]
    [InlineData(0xd, "does not speak gRPC")]
    [InlineData(0x2, "broke")]
    public void The_port_of_another_protocol_is_explained_and_proves_nothing_about_a_write(int code, string expected)
    {
        var cause = new HttpRequestException("", new HttpProtocolException(code, "invalid data", null));
        CliException told = VerbCalls.Explain(GrpcTransport.Broken(new("http://a:9000"), cause, true), isWrite: true);
        Assert.Matches($"a:9000/? {expected}.* --listen-client-urls", told.Message);
        Assert.Equal(ExitCode.OutcomeUnknown, told.Code);
    }

    [Fact]
    public async Task A_member_that_answers_no_ping_is_not_taken_for_another_protocol()
    {
        using var listener = new System.Net.Sockets.TcpListener(System.Net.IPAddress.Loopback, 0);
        listener.Start();
        using var http = new HttpClient(new SocketsHttpHandler
        {
            KeepAlivePingDelay = TimeSpan.FromSeconds(1),
            KeepAlivePingTimeout = TimeSpan.FromSeconds(1),
        });
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{listener.LocalEndpoint}")
        {
            Version = new(2, 0),
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        HttpRequestException cause = await Assert.ThrowsAsync<HttpRequestException>(() => http.SendAsync(request));
        Assert.IsType<HttpProtocolException>(cause.GetBaseException());
        Assert.False(GrpcTransport.Broken(request.RequestUri!, cause, wasAskedFor: true).IsOtherProtocol);
    }

    [Fact]
    public async Task Version_is_told_for_people_and_programs()
    {
        (int code, string text, string _) = await RunAsync(["version"]);
        Assert.Equal(0, code);
        Assert.StartsWith("version  " + BuildInfo.Version, text, StringComparison.Ordinal);
        (code, text, _) = await RunAsync(["version", "--format", "json"]);
        Assert.Equal(0, code);
        Assert.Equal(BuildInfo.Version, System.Text.Json.Nodes.JsonNode.Parse(text)!["version"]!.GetValue<string>());
    }

    private static async Task<(int Code, string Output, string Error)> RunAsync(string[] args)
    {
        var (output, error) = (new StringWriter(), new StringWriter());
        int code = await CommandLine.RunAsync(args, output, error);
        return (code, output.ToString(), error.ToString());
    }

    private static IEnumerable<string[]> Verbs(Command command, string[] path)
    {
        foreach (Command sub in command.Subcommands)
        {
            string[] subPath = [.. path, sub.Name];
            yield return subPath;
            foreach (string[] below in Verbs(sub, subPath)) { yield return below; }
        }
    }
}
