using System.Collections.Concurrent;
using System.Diagnostics;
using Quorate.Conformance.Tests.ControlPlane;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>The pods of the rendered chart, without Kubernetes. The soak runs it under the real controllers.</summary>
[Trait("Category", "Long")]
public sealed class ChartPodTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("quorate-pods-");
    private readonly ConcurrentQueue<string> _log = [];
    private readonly List<Process> _processes = [];

    [Fact]
    public async Task The_pods_found_one_cluster_and_the_founder_replaces_itself()
    {
        List<object> objects = DeployFileTests.Render("replicas=3");
        using var containers = new Containers(_directory.FullName);
        ContainerSpec[] pods = [.. Enumerable.Range(0, 3).Select(i => Pod($"no-{i}", containers.Attach()))];

        // Pod 0 founds nothing while pod 2 is absent, even if that pod's name leads to an empty pod.
        containers.SetNames(pods[1].Address, [HostOf("no-1"), HostOf("no-2")]);
        Array.ForEach(pods[..2], Start);
        await WaitForLogAsync("no-2 does not answer (another pod has its address)");
        containers.SetNames(pods[1].Address, [HostOf("no-1")]);
        Start(pods[2]);
        foreach (ContainerSpec pod in pods) { await DoAsync(pod, "quorate health"); }
        await DoAsync(pods[0], "quorate kv put greeting hello");
        await DoAsync(pods[1], "redis-cli -e set greeting hello");
        await DoAsync(pods[2], "quorate stream produce greetings", "hello\n");

        _processes[0].Kill();
        await _processes[0].WaitForExitAsync(TestContext.Current.CancellationToken);
        ContainerSpec empty = Pod("no-0", pods[0].Address);
        Start(empty);
        await WaitForLogAsync("replaces-member");
        Assert.Contains("hello", await DoAsync(empty, "quorate kv get greeting"), StringComparison.Ordinal);

        ContainerSpec Pod(string name, string address)
        {
            string volume = _directory.CreateSubdirectory(Path.GetRandomFileName()).FullName;
            Tool.Run(Tool.Find("chown"), ["1654", volume]).Succeeded();
            containers.SetNames(address, [HostOf(name)]);
            Dictionary<string, string> variables = DeployFileTests.VariablesOf(name, objects);
            return new(address, ServerProcess.Binary, variables, new() { ["/data"] = volume });
        }

        void Start(ContainerSpec pod)
        {
            Process process = containers.Start(pod, ["quorate", "start"]);
            _processes.Add(process);
            process.ErrorDataReceived += (_, line) => _log.Enqueue(line.Data ?? "");
            process.OutputDataReceived += (_, line) => _log.Enqueue(line.Data ?? "");
            process.BeginErrorReadLine();
            process.BeginOutputReadLine();
        }

        async Task<string> DoAsync(ContainerSpec pod, string command, string input = "")
        {
            Tool.Result? result = null;
            await Eventually.TrueAsync(
                async () => (result = await containers.RunAsync(pod, command.Split(' '), input)).ExitCode == 0,
                command, () => $"{result}\n{string.Join('\n', _log)}");
            return result!.Output;
        }
    }

    public void Dispose()
    {
        foreach (Process process in _processes)
        {
            process.Kill();
            process.WaitForExit();
            process.Dispose();
        }

        _directory.Delete(recursive: true);
    }

    private static string HostOf(string pod) => $"{pod}.no-members.default.svc";

    private Task WaitForLogAsync(string text) => Eventually.TrueAsync(
        () => _log.Any(line => line.Contains(text, StringComparison.Ordinal)), text, () => string.Join('\n', _log));
}
