using System.Text.Json;
using System.Text.Json.Nodes;
using k8s.Models;
using Quorate.Conformance.Tests.ControlPlane;
using Xunit;

namespace Quorate.Conformance.Tests.Access;

/// <summary>One value secures the chart and the Compose file. Their containers run without an engine.</summary>
[Trait("Category", "Long")]
public sealed class SecureContainerTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("quorate-secure-");
    private readonly List<ServerProcess> _servers = [];

    [Fact]
    public async Task The_pods_of_the_chart_are_secure()
    {
        List<object> objects = DeployFileTests.Render("secure=true");
        V1PodSpec pod = objects.OfType<V1StatefulSet>().Single().Spec.Template.Spec;
        foreach (V1Volume volume in pod.Volumes)
        {
            V1Secret secret = objects.OfType<V1Secret>().Single(one => one.Name() == volume.Secret.SecretName);
            foreach ((string key, byte[] bytes) in secret.Data)
            {
                await File.WriteAllBytesAsync(Path.Combine(Volume(volume.Name), key), bytes);
            }
        }

        using var containers = new Containers(_directory.FullName);
        await CheckAsync(containers, "root-login/password", Enumerable.Range(0, 3).ToDictionary(
            static i => $"no-{i}.no-members.default.svc",
            i => new ContainerSpec(
                containers.Attach(), ServerProcess.Binary, DeployFileTests.VariablesOf($"no-{i}", objects),
                pod.Containers[0].VolumeMounts.ToDictionary(
                    static mount => mount.MountPath, mount => Volume(mount.Name == "data" ? $"{i}" : mount.Name)))));
    }

    [Fact]
    public async Task The_services_of_the_compose_file_are_secure()
    {
        JsonObject services = DeployFileTests.Compose(secure: "1");
        using var containers = new Containers(_directory.FullName);
        Dictionary<string, ContainerSpec> specs = services.ToDictionary(static one => one.Key, one => new ContainerSpec(
            containers.Attach(), ServerProcess.Binary,
            new(one.Value!["environment"].Deserialize<Dictionary<string, string>>() ?? [])
            {
                ["QUORATE_DATA_DIR"] = "/data", // The image sets it.
            },
            one.Value["volumes"]!.AsArray().ToDictionary(v => $"{v!["target"]}", v => Volume($"{v!["source"]}"))));

        // Each "up" runs it again.
        string[] command = ["quorate", .. services["init"]!["command"].Deserialize<string[]>()!];
        (await containers.RunAsync(specs["init"], command)).Succeeded();
        (await containers.RunAsync(specs["init"], command)).Succeeded();
        specs.Remove("init");
        await CheckAsync(containers, "cluster/root.password", specs);
    }

    public void Dispose()
    {
        _servers.ForEach(static server => server.Dispose());
        _directory.Delete(recursive: true);
    }

    private async Task CheckAsync(Containers containers, string passwordFile, Dictionary<string, ContainerSpec> members)
    {
        foreach ((string host, ContainerSpec spec) in members)
        {
            containers.SetNames(spec.Address, [host]);
            _servers.Add(new(host, 2379, 2380) { Launch = _ => containers.Start(spec, ["quorate", "start"]) });
        }

        ServerProcess.StartAll(_servers);
        ContainerSpec last = members.Values.Last();
        last.Environment.Remove("QUORATE_USER");
        string root = "root:" + (await File.ReadAllTextAsync(Path.Combine(_directory.FullName, passwordFile))).Trim();
        await DoAsync("quorate health");
        await DoAsync($"quorate stream list --user {root}");
        Assert.Contains("user name is empty", (await RunAsync("quorate member list")).Error, StringComparison.Ordinal);
        string status = await DoAsync($"quorate auth status --user {root}");
        Assert.Contains("Cluster Locked: true", status, StringComparison.Ordinal);
        Assert.DoesNotMatch("(?m)^(open|unencrypted(?!.*:2381))", status);
        Assert.Single(Directory.GetFiles(last.Mounts["/data"], "keys", SearchOption.AllDirectories));

        Task<Tool.Result> RunAsync(string command) => containers.RunAsync(last, command.Split(' '));

        async Task<string> DoAsync(string command)
        {
            string output = "";
            await Eventually.HoldsAsync(async () => output = (await RunAsync(command)).Succeeded());
            return output;
        }
    }

    private string Volume(string name)
    {
        string path = _directory.CreateSubdirectory(name).FullName;
        Tool.Run(Tool.Find("chown"), ["1654", path]).Succeeded();
        return path;
    }
}
