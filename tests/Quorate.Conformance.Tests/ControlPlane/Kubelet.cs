using System.Collections.Concurrent;
using k8s;
using k8s.Models;

namespace Quorate.Conformance.Tests.ControlPlane;

/// <summary>
/// Stands in for the scheduler, the kubelet and the DNS of one namespace. The real controllers create and delete the
/// pods, and a <see cref="PodWorker"/> runs each of them.
/// </summary>
internal sealed class Kubelet : IAsyncDisposable
{
    private readonly ConcurrentDictionary<string, PodWorker> _workers = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _tasks = [];
    private readonly Task _running;

    public Kubelet(ICoreV1Operations core, string space, string directory)
    {
        (Core, Directory) = (core, directory);
        Containers = new Containers(directory);
        _running = Task.Run(() => RunAsync(space));
    }

    public ICoreV1Operations Core { get; }

    /// <summary>Holds the volumes.</summary>
    public string Directory { get; }

    public Containers Containers { get; }

    /// <summary>The binary for an image tag. Other tags have the build under test.</summary>
    public ConcurrentDictionary<string, string> Images { get; } = [];

    /// <summary>The pods whose containers are killed and not started again, as on a machine that is down.</summary>
    public ConcurrentDictionary<string, bool> Down { get; } = [];

    /// <summary>What the containers wrote and what happened to them, each line after its pod's name.</summary>
    public ConcurrentQueue<string> Log { get; } = [];

    /// <summary>The container that a pod last started.</summary>
    public ContainerSpec ContainerOf(string pod) =>
        _workers.Values.Single(worker => worker.Name == pod && !worker.IsDeleted).Spec!;

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        try
        {
            await _running;
            await Task.WhenAll(_tasks);
        }
        finally
        {
            Containers.Dispose();
            _stop.Dispose();
        }
    }

    private async Task RunAsync(string space)
    {
        for (; !_stop.IsCancellationRequested; await RealTime.PassAsync(500))
        {
            IList<V1Pod> pods = (await Core.ListNamespacedPodAsync(space)).Items;
            foreach (V1Pod pod in pods.Where(pod => !_workers.ContainsKey(pod.Uid())))
            {
                PodWorker worker = _workers[pod.Uid()] = new PodWorker(this, pod);
                _tasks.Add(Task.Run(() => worker.RunAsync(_stop.Token)));
            }

            foreach ((string uid, PodWorker worker) in _workers)
            {
                worker.IsDeleted = !pods.Any(pod => pod.Uid() == uid && pod.Metadata.DeletionTimestamp is null);
            }
        }
    }
}
