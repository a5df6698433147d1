using System.Diagnostics;
using System.Text.Json;
using System.Text.RegularExpressions;
using Quorate.Client;
using Quorate.Conformance.Tests.Faults;
using Xunit;
using YamlDotNet.Core;
using YamlDotNet.Serialization;

namespace Quorate.Conformance.Tests;

/// <summary>
/// The containers of deploy/ without an engine: each member is a process in a network of its own, with the variables of its container and of the image, and is asked how it is by the image's
/// own check. Names of hosts are replaced by addresses, and /data by a directory.
/// </summary>
[Trait("Category", "Long")]
public sealed partial class ContainerTests
{
    // Goal: the members of the compose file make a cluster, and whoever writes sees no failure when its leader is stopped as "docker stop" does.
    [Fact]
    public Task The_compose_file_makes_a_cluster()
    {
        using StreamReader text = File.OpenText(PathOf("docker", "compose.yaml"));
        var file = new DeserializerBuilder().Build().Deserialize<Dictionary<string, object>>(new MergingParser(new Parser(text)));
        return RunAsync([.. Map(file["services"]).Select(static service => new Member($"{service.Key}", Map(Map(service.Value)["environment"]).ToDictionary(static v => $"{v.Key}", static v => $"{v.Value}")))]);

        static Dictionary<object, object> Map(object node) => (Dictionary<object, object>)node;
    }

    private static string PathOf(params string[] parts) => Path.Combine([Sources.Directory, "deploy", .. parts]);

    private static async Task RunAsync(Member[] members)
    {
        string image = File.ReadAllText(PathOf("docker", "Dockerfile"));
        string[] command = JsonSerializer.Deserialize<string[]>(Command().Match(image).Groups[1].Value)!;
        string[] check = JsonSerializer.Deserialize<string[]>(Check().Match(image).Groups[1].Value)!;
        Assert.Equal("quorate", check[0]);
        using var network = new NetworkLab(members.Length, seed: 1);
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

    private sealed record Member(string Host, Dictionary<string, string> Environment);
}
