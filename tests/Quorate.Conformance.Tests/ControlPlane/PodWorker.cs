using System.Diagnostics;
using System.Net;
using System.Text.Json;
using k8s;
using k8s.Autorest;
using k8s.Models;
using Quorate.Conformance.Tests.Faults;
using Xunit;

namespace Quorate.Conformance.Tests.ControlPlane;

/// <summary>Runs one pod from its creation to its deletion: volumes, names, restarts, probes and hooks.</summary>
internal sealed class PodWorker(Kubelet kubelet, V1Pod pod)
{
    private const int PauseMilliseconds = 500;
    private const int RestartMilliseconds = 3000; // A kubelet begins with ten seconds, and doubles them.

    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    private readonly ICoreV1Operations _core = kubelet.Core;
    private readonly V1Container _container = pod.Spec.Containers.Single();
    private volatile bool _isDeleted;
    private string _address = "";

    public string Name => pod.Name();

    public ContainerSpec? Spec { get; private set; }

    public bool IsDeleted
    {
        get => _isDeleted;
        set => _isDeleted = value;
    }

    public async Task RunAsync(CancellationToken stop)
    {
        _address = kubelet.Containers.Attach();
        try
        {
            await RunContainersAsync(stop);
            kubelet.Containers.Detach(_address);
            await TryAsync(() => _core.DeleteNamespacedPodAsync(
                Name, pod.Namespace(), new() { GracePeriodSeconds = 0, Preconditions = new() { Uid = pod.Uid() } }));
        }
        catch (Exception e)
        {
            Note($"kubelet: failed: {e}");
            throw;
        }
    }

    private async Task RunContainersAsync(CancellationToken stop)
    {
        bool isScheduled = false;
        bool hasEnded = false;
        for (; !IsDeleted && !stop.IsCancellationRequested; await PauseAsync(PauseMilliseconds))
        {
            if (hasEnded || !await TryAsync(async () => Spec = await ResolveAsync()) || Spec is null) { continue; }
            if (!isScheduled)
            {
                var binding = new V1Binding { Metadata = new() { Name = Name }, Target = new() { Name = "machine" } };
                await TryAsync(() => _core.CreateNamespacedPodBindingAsync(binding, Name, pod.Namespace()));
                await ReportAsync("Running", isReady: false);
                isScheduled = true;
            }

            if (kubelet.Down.ContainsKey(Name)) { continue; }
            int exitCode = await RunContainerAsync(Spec, stop);
            Note($"kubelet: exit code {exitCode}");
            hasEnded = pod.Spec.RestartPolicy == "Never";
            await ReportAsync(!hasEnded ? "Running" : exitCode == 0 ? "Succeeded" : "Failed", isReady: false);
            if (!IsDeleted && !hasEnded) { await PauseAsync(RestartMilliseconds); }
        }
    }

    private async Task<int> RunContainerAsync(ContainerSpec spec, CancellationToken stop)
    {
        IEnumerable<string> arguments = _container.Args ?? ["start"]; // The image's CMD.
        using Process process = kubelet.Containers.Start(
            spec, ["quorate", .. arguments.Select(argument => PodEnvironment.Expand(argument, spec.Environment))]);
        process.OutputDataReceived += (_, line) => Note(line.Data);
        process.ErrorDataReceived += (_, line) => Note(line.Data);
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        bool hasStarted = _container.StartupProbe is null;
        bool wasReady = false;
        long alive = Stopwatch.GetTimestamp();
        while (!process.HasExited && !stop.IsCancellationRequested && !kubelet.Down.ContainsKey(Name))
        {
            if (IsDeleted)
            {
                await ReportAsync("Running", isReady: false);
                await PauseAsync(1000 * (int)(_container.Lifecycle?.PreStop.Sleep.Seconds ?? 0));
                _ = Native.Kill(process.Id, Native.SignalTerminate);
                var grace = TimeSpan.FromSeconds(pod.Spec.TerminationGracePeriodSeconds!.Value);
                await process.WaitForExitAsync(CancellationToken.None).WaitAsync(grace, CancellationToken.None);
                break;
            }

            V1Probe? probe = hasStarted ? _container.LivenessProbe : _container.StartupProbe;
            if (await PassesAsync(probe)) { (hasStarted, alive) = (true, Stopwatch.GetTimestamp()); }
            Assert.False(
                Stopwatch.GetElapsedTime(alive).TotalSeconds > probe?.PeriodSeconds * probe?.FailureThreshold,
                $"a kubelet would kill {Name}, because its probe fails");
            bool isReady = hasStarted && await PassesAsync(_container.ReadinessProbe);
            if (isReady != wasReady) { await ReportAsync("Running", wasReady = isReady); }
            await PauseAsync(2 * PauseMilliseconds);
        }

        process.Kill();
        await process.WaitForExitAsync(CancellationToken.None);
        return process.ExitCode;
    }

    // Returns null while a claim is being deleted. Each claim is a directory, so a new claim is an empty one.
    private async Task<ContainerSpec?> ResolveAsync()
    {
        var mounts = new Dictionary<string, string>();
        foreach (V1VolumeMount mount in _container.VolumeMounts ?? [])
        {
            V1Volume volume = pod.Spec.Volumes.Single(one => one.Name == mount.Name);
            if (volume.Secret is { SecretName: var name })
            {
                V1Secret secret = await _core.ReadNamespacedSecretAsync(name, pod.Namespace());
                string directory = mounts[mount.MountPath] = Volume($"{pod.Uid()}-{name}");
                foreach ((string key, byte[] value) in secret.Data)
                {
                    await File.WriteAllBytesAsync(Path.Combine(directory, key), value);
                }

                continue;
            }

            V1PersistentVolumeClaim claim = await _core.ReadNamespacedPersistentVolumeClaimAsync(
                volume.PersistentVolumeClaim.ClaimName, pod.Namespace());
            if (claim.Metadata.DeletionTimestamp is not null) { return null; }
            mounts[mount.MountPath] = Volume(claim.Uid());
            Tool.Run(Tool.Find("chown"), [$"{pod.Spec.SecurityContext.FsGroup}", Volume(claim.Uid())]).Succeeded();
        }

        string binary = kubelet.Images.GetValueOrDefault(_container.Image.Split(':')[^1], ServerProcess.Binary);
        return new(_address, binary, await PodEnvironment.OfAsync(_core, pod), mounts);

        string Volume(string name) => Directory.CreateDirectory(Path.Combine(kubelet.Directory, name)).FullName;
    }

    private async Task<bool> PassesAsync(V1Probe? probe)
    {
        if (probe is null) { return true; }
        int port = _container.Ports.Single(one => one.Name == probe.HttpGet.Port.Value).ContainerPort;
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(probe.TimeoutSeconds!.Value));
        try
        {
            using HttpResponseMessage response =
                await Http.GetAsync(new Uri($"http://{_address}:{port}{probe.HttpGet.Path}"), deadline.Token);
            return response.IsSuccessStatusCode;
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            return false;
        }
    }

    // Sets the pod's status, and the names that the Services give it. A Service's name stands for its ready pods.
    private async Task ReportAsync(string phase, bool isReady)
    {
        V1ServiceList services = await _core.ListNamespacedServiceAsync(pod.Namespace());
        kubelet.Containers.SetNames(
            _address,
            [
                .. services.Items
                    .Where(service => isReady || service.Spec.PublishNotReadyAddresses == true)
                    .Where(service => service.Spec.Selector.All(label => pod.GetLabel(label.Key) == label.Value))
                    .Select(service => (service.Name() == pod.Spec.Subdomain ? $"{pod.Spec.Hostname}." : "")
                        + $"{service.Name()}.{pod.Namespace()}.svc"),
            ]);
        var ready = new { type = "Ready", status = $"{isReady}", lastTransitionTime = $"{DateTime.UtcNow:s}Z" };
        string status = JsonSerializer.Serialize(
            new { metadata = new { uid = pod.Uid() }, status = new { phase, conditions = new[] { ready } } });
        await TryAsync(() => _core.PatchNamespacedPodStatusAsync(
            new V1Patch(status, V1Patch.PatchType.MergePatch), Name, pod.Namespace()));
    }

    // The loops end by themselves when the test stops, so that each kills its container.
    private static Task PauseAsync(int milliseconds) => RealTime.PassAsync(milliseconds, CancellationToken.None);

    // An object may be absent for a moment, and the pod may be gone or have a successor.
    private static async Task<bool> TryAsync(Func<Task> call)
    {
        try
        {
            await call();
            return true;
        }
        catch (HttpOperationException e)
            when (e.Response.StatusCode is HttpStatusCode.NotFound or HttpStatusCode.Conflict)
        {
            return false;
        }
    }

    private void Note(string? line)
    {
        if (line is not null) { kubelet.Log.Enqueue($"{Name} {line}"); }
    }
}
