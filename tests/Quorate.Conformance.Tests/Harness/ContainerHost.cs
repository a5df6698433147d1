using System.Diagnostics;
using Quorate.Conformance.Tests.Faults;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>
/// The host of containers, as the last node of a network. HAProxy forwards the published ports in place of a container
/// engine, and clients run beside it.
/// </summary>
internal sealed class ContainerHost : IDisposable
{
    private const string Curl = "curl -sS --noproxy '*' --max-time 30";
    private const string Json = "-H 'Content-Type: application/x-amz-json-1.0'";

    private readonly NetworkLab _network;
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("quorate-host-");
    private readonly Process? _proxy;

    /// <summary>Publishes ports, each of which is written as in a Compose file: ADDRESS:PORT:CONTAINER-PORT.</summary>
    public ContainerHost(NetworkLab network, IEnumerable<(int Container, string Port)> ports)
    {
        _network = network;
        string listeners = string.Concat(
            from one in ports
            let parts = one.Port.Split(':')
            select $"listen p{parts[1]}\n bind {parts[0]}:{parts[1]}\n"
                + $" server container {network.AddressOf(one.Container)}:{parts[2]}\n");
        if (listeners.Length == 0) { return; }
        string file = Path.Combine(_directory.FullName, "haproxy.cfg");
        File.WriteAllText(
            file,
            "global\n maxconn 100\ndefaults\n timeout connect 1m\n timeout client 5m\n timeout server 5m\n"
            + listeners);
        _proxy = network.Launch(network.Nodes - 1, new ProcessStartInfo(Tool.Find("haproxy"), ["-db", "-f", file]));
    }

    /// <summary>Uses all protocols and the console of a member, at the usual ports plus an offset.</summary>
    public async Task CheckProtocolsAsync(string host, int offset, string token)
    {
        await ExpectAsync($"'{ServerProcess.Binary}' member list --endpoints {At(2379)}", $"http://{At(2379)}");
        await ExpectAsync($"{Curl} {At(2379)}/v3/kv/put -d '{{\"key\":\"YQ==\"}}'", "revision");
        await ExpectAsync($"{Tool.Find("redis-cli")} -u redis://{At(6379)} set greeting hello", "OK");

        string kcat = $"{Tool.Find("kcat")} -b {At(9092)}";
        await ExpectAsync($"{kcat} -L", $" at {At(9092)}");
        await ExpectAsync(
            $"echo {offset}! | {kcat} -P -t t && {kcat} -C -e -X fetch.wait.max.ms=10 -t t", $"{offset}!");

        string file = $"{At(9000)}/bucket/{offset}";
        await ExpectAsync($"{Curl} -X PUT {At(9000)}/bucket; {Curl} -X PUT -d stored {file}; {Curl} {file}", "stored");
        await ExpectAsync($"{Curl} {Json} -H 'X-Amz-Target: DynamoDB_20120810.ListTables' -d {{}} {At(8000)}", "Names");
        await ExpectAsync(
            $"{Curl} {Json} -H 'X-Amz-Target: AmazonSQS.CreateQueue' -d '{{\"QueueName\":\"q\"}}' {At(5672)}",
            $"http://{At(5672)}/");

        // AMQP's protocol header is answered with the method Connection.Start.
        await ExpectAsync(
            $@"exec 3<>/dev/tcp/{host}/{5672 + offset}; printf 'AMQP\0\0\11\1' >&3; head -c 11 <&3 | od -An -tx1",
            " 00 0a 00 0a");
        await ExpectAsync(
            $"{Curl} -b '' -o /dev/null '{At(2378)}/login?t={token}' -w 'status %{{http_code}}' "
            + $"-o /dev/null {At(2378)}/api/state | tail -c 10",
            "status 200");

        // A website whose name leads to this address must not get in.
        await ExpectAsync($"{Curl} -H 'Host: other.example' {At(9000)}/", "MisdirectedRequest");

        string At(int port) => $"{host}:{port + offset}";
    }

    /// <summary>Runs a command on the host until it prints a text. A request may meet an election.</summary>
    public Task ExpectAsync(string command, string text) => Eventually.HoldsAsync(async () =>
    {
        var start = new ProcessStartInfo("timeout", ["60", "bash", "-c", $"exec 2>&1; {command}"])
        {
            RedirectStandardOutput = true,
        };
        Tool.RemoveOurVariables(start);
        using Process client = _network.Launch(_network.Nodes - 1, start);
        string output = await client.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken);
        Assert.True(output.Contains(text, StringComparison.Ordinal), $"{command}\n{output}");
    });

    /// <inheritdoc/>
    public void Dispose()
    {
        _proxy?.Kill();
        _proxy?.Dispose();
        _directory.Delete(recursive: true);
    }
}
