using System.Diagnostics;
using System.Text.Json;
using System.Text.RegularExpressions;
using Quorate.Client;
using Quorate.Conformance.Tests.Faults;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>
/// The containers of deploy/ without an engine: each member is a process in a network of its own, with the variables of its container and of the image, and is asked how it is by the image's
/// own check. Names of hosts are replaced by addresses, and /data by a directory.
/// </summary>
[Trait("Category", "Long")]
public sealed partial class ContainerTests
{
    // Goal: the members of the compose file make a cluster that serves the host on all published ports, and a writer
    // sees no failure when the leader is stopped as "docker stop" does.
    [Fact]
    public Task The_compose_file_makes_a_cluster() => RunAsync(
    [
        .. DeployFileTests.Compose().Where(static service => service.Key != "init").Select(static service => new Member(
            service.Key,
            service.Value!["environment"].Deserialize<Dictionary<string, string>>()!,
            [.. service.Value["ports"]!.AsArray()
                .Select(static p => $"{p!["host_ip"]}:{p["published"]}:{p["target"]}")])),
    ]);

    // Goal: the addresses and the link that dev prints work from outside its network, with published ports or without.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Dev_serves_beyond_loopback_when_asked(bool isPublished)
    {
        using var network = new NetworkLab(2, seed: 1);
        string address = isPublished ? "127.0.0.1" : network.AddressOf(0);
        string listen = isPublished ? "0.0.0.0" : address;
        using var dev = new ServerProcess("dev", 0, 0, "dev", "--no-keys", "--members", "1", "--listen", listen)
        {
            Launch = start => network.Launch(0, start),
        };
        dev.Start();
        dev.WaitForLog("Ctrl-C");
        Assert.Contains($"warning: listening on {listen} without encryption", dev.Log, StringComparison.Ordinal);
        Assert.Equal($"http://{address}:2379", Assert.Single(DevOutput.ClientUrls(dev.Log)));
        Match link = Link().Match(dev.Log);
        Assert.Equal(isPublished ? "localhost" : address, link.Groups[1].Value);
        int[] ports = isPublished ? [2378, 2379, 6379, 9092, 9000, 8000, 5672] : [];
        using var host = new ContainerHost(network, ports.Select(static port => (0, $"127.0.0.1:{port}:{port}")));
        await host.CheckProtocolsAsync(address, offset: 0, link.Groups[2].Value);
        dev.Stop();
    }

    // With this offset, the kernel chooses the ports of four members. In so small a range, it would assign one of them
    // twice unless dev held them.
    [Fact]
    public void Dev_starts_with_few_ephemeral_ports()
    {
        const string Script = "echo 40000 40400 >/proc/sys/net/ipv4/ip_local_port_range && "
            + "exec \"$0\" dev --no-keys --members 5 --port-offset 50000";
        using var network = new NetworkLab(2, seed: 1);
        using var dev = new ServerProcess("dev", 0, 0, "-c", Script, ServerProcess.Binary)
        {
            Build = "/bin/sh",
            Launch = start => network.Launch(0, start),
        };
        dev.Start();
        dev.WaitForLog("Ctrl-C");
        Assert.Equal(5, DevOutput.ClientUrls(dev.Log).Distinct().Count());
        dev.Stop();
    }

    private static string PathOf(params string[] parts) => Path.Combine([Sources.Directory, "deploy", .. parts]);

    private static async Task RunAsync(Member[] members)
    {
        string image = File.ReadAllText(PathOf("docker", "Dockerfile"));
        string[] command = JsonSerializer.Deserialize<string[]>(Command().Match(image).Groups[1].Value)!;
        string[] check = JsonSerializer.Deserialize<string[]>(Check().Match(image).Groups[1].Value)!;
        Assert.Equal("quorate", check[0]);
        using var network = new NetworkLab(members.Length + 1, seed: 1);
        DirectoryInfo data = Directory.CreateTempSubdirectory("quorate-containers-");
        ServerProcess[] servers = [.. members.Select((member, i) => new ServerProcess(member.Host, 2379, 2380, command) { Host = network.AddressOf(i), Launch = start => Launch(i, start) })];
        try
        {
            ServerProcess.StartAll(servers);
            for (int i = 0; i < servers.Length; i++)
            {
                await AskAsync(async () =>
                {
                    using Process health = Launch(i, new ProcessStartInfo(ServerProcess.Binary, check[1..]) { RedirectStandardOutput = true });
                    string said = await health.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken);
                    await health.WaitForExitAsync(TestContext.Current.CancellationToken);
                    return (health.ExitCode == 0, said);
                });
            }

            using var host = new ContainerHost(
                network, members.SelectMany(static (member, i) => member.Ports.Select(port => (i, port))));
            int[] offsets = [0, 20_000, 30_000];
            for (int i = 0; i < servers.Length; i++)
            {
                string token = Tool.Quorate("inspect", "token", $"{data.FullName}/{i}").Succeeded().Trim();
                await host.CheckProtocolsAsync("127.0.0.1", offsets[i], token);
            }

            // This is how another service of the file reaches Kafka.
            await host.ExpectAsync($"kcat -L -b {network.AddressOf(0)}:19092", $" at {network.AddressOf(2)}:19092");
            await StopLeaderUnderWritesAsync(servers);
        }
        finally
        {
            foreach (ServerProcess server in servers) { server.Dispose(); }
            data.Delete(recursive: true);
        }

        Process Launch(int member, ProcessStartInfo start)
        {
            foreach ((string name, string value) in Variable().Matches(image).Select(static match => (match.Groups[1].Value, match.Groups[2].Value)).Concat(members[member].Environment.Select(static v => (v.Key, v.Value))))
            {
                string here = value.StartsWith("/data", StringComparison.Ordinal) ? $"{data.FullName}/{member}{value[5..]}" : value;
                for (int i = 0; i < members.Length; i++) { here = here.Replace($"//{members[i].Host}:", $"//{network.AddressOf(i)}:", StringComparison.Ordinal); }
                start.Environment[name] = here;
            }

            return network.Launch(member, start);
        }
    }

    // Again and again, as an orchestrator does: one answer may come in the middle of an election.
    private static Task AskAsync(Func<Task<(bool IsWell, string Said)>> ask) => Eventually.HoldsAsync(async () =>
    {
        (bool isWell, string said) = await ask();
        Assert.True(isWell, said);
    });

    private static async Task StopLeaderUnderWritesAsync(ServerProcess[] servers)
    {
        using var client = new QuorateClient([.. servers.Select(static server => $"{server.Endpoint}")]);
        using var enough = new CancellationTokenSource();
        int written = 0;
        Task writer = Task.Run(
            async () =>
            {
                while (!enough.IsCancellationRequested) { await client.Kv.PutAsync("count", $"{++written}"); }
            },
            TestContext.Current.CancellationToken);
        ServerProcess leader = await ClusterProcesses.FindLeaderAsync(servers);
        leader.Stop();
        int then = Volatile.Read(ref written);
        Eventually.True(() => Volatile.Read(ref written) > then + 10 || writer.IsCompleted);
        await enough.CancelAsync();
        await writer; // Throws what a write threw.
        Assert.Equal($"{written}", (await client.Kv.GetAsync("count", cancellationToken: TestContext.Current.CancellationToken))!.Value.ToString());
    }

    [GeneratedRegex("""^CMD (\[.*\])$""", RegexOptions.Multiline)]
    private static partial Regex Command();

    [GeneratedRegex("""^HEALTHCHECK .* CMD (\[.*\])$""", RegexOptions.Multiline)]
    private static partial Regex Check();

    [GeneratedRegex("""^ENV (\w+)=(.*)$""", RegexOptions.Multiline)]
    private static partial Regex Variable();

    [GeneratedRegex(@"http://(\S+):2378/login\?t=(\w+)")]
    private static partial Regex Link();

    private sealed record Member(string Host, Dictionary<string, string> Environment, string[] Ports);
}
