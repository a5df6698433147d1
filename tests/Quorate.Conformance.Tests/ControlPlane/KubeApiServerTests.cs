using System.Collections.Concurrent;
using System.Net;
using k8s;
using k8s.Autorest;
using k8s.Models;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;

namespace Quorate.Conformance.Tests.ControlPlane;

/// <summary>The real kube-apiserver with Quorate in the place of etcd.</summary>
[Trait("Category", "Long")]
public sealed class KubeApiServerTests
{
    private const string Namespace = "default";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task It_serves_lists_watches_and_compacts_while_the_leader_is_killed()
    {
        using ClusterProcesses store = ClusterProcesses.StartReady(3, "--election-timeout=3000");
        using var api = new KubeApiServer(
            store, "--event-ttl=3s", "--lease-reuse-duration-seconds=1", "--etcd-compaction-interval=3s");
        await api.WaitUntilReadyAsync();
        ICoreV1Operations core = api.Client.CoreV1;
        var boiled = new Corev1Event
        {
            Metadata = new() { Name = "boiled" },
            InvolvedObject = new() { NamespaceProperty = Namespace },
        };
        await core.CreateNamespacedEventAsync(boiled, Namespace, cancellationToken: Stop);

        // One watch must deliver all objects: it is not opened again if it ends.
        string[] names = [.. Enumerable.Range(10, 40).Select(static i => $"jar{i}")];
        V1ConfigMapList before = await core.ListNamespacedConfigMapAsync(Namespace, cancellationToken: Stop);
        var watched = new ConcurrentQueue<string>();
        Task watching = WatchAsync(core, before.Metadata.ResourceVersion, names.Length, watched);
        ServerProcess leader = await store.FindLeaderAsync();
        foreach (string name in names)
        {
            if (name == "jar30") { leader.Kill(); }
            await Eventually.TrueAsync(() => TryCreateAsync(core, name), $"{name} to be created", () => api.Log);
        }

        await watching.WaitAsync(Eventually.Deadline, Stop);
        Assert.Equal(names, watched);
        Assert.Equal(names, await ListInPagesAsync(core));
        Assert.DoesNotContain("etcdserver: no leader", api.Log, StringComparison.Ordinal);

        await Eventually.TrueAsync(
            async () => (await core.ListNamespacedEventAsync(Namespace, cancellationToken: Stop)).Items
                .All(static one => one.Metadata.Name != "boiled"),
            "the event to expire");
        leader.Start();
        leader.WaitUntilReady();
        Eventually.True(() => Tool.Quorate("kv", "get", "x", "--rev", "2", "--endpoints", store.Endpoints)
            .Error.Contains("compacted", StringComparison.Ordinal));
        Assert.Matches(
            """(?m)^apiserver_watch_cache_consistent_read_total\{fallback="false".*success="true"\} [1-9]""",
            await api.TryGetAsync("/metrics"));

        // kube-apiserver asks any one member for the size, also a member without a replica.
        Tool.Quorate("keyspace", "update", "default", "--replicas", "1", "--endpoints", store.Endpoints).Succeeded();
        await Eventually.HoldsAsync(async () =>
        {
            StatusResponse[] statuses = await Task.WhenAll(store.Servers.Select(StatusAsync));
            Assert.Single(statuses, static status => status.RaftIndex > 0);
            Assert.All(statuses, static status => Assert.True(status.DbSize > 0));
        });
        Assert.Matches(@"(?m)^apiserver_storage_size_bytes\{.*\} [1-9]", await api.TryGetAsync("/metrics"));
    }

    private static async Task WatchAsync(
        ICoreV1Operations core, string version, int count, ConcurrentQueue<string> watched)
    {
        await foreach ((WatchEventType type, V1ConfigMap map) in core.WatchListNamespacedConfigMapAsync(
            Namespace, resourceVersion: version, cancellationToken: Stop))
        {
            Assert.Equal(WatchEventType.Added, type);
            watched.Enqueue(map.Metadata.Name);
            if (watched.Count == count) { return; }
        }
    }

    private static async Task<bool> TryCreateAsync(ICoreV1Operations core, string name)
    {
        try
        {
            await core.CreateNamespacedConfigMapAsync(
                new V1ConfigMap { Metadata = new() { Name = name } }, Namespace, cancellationToken: Stop);
            return true;
        }
        catch (HttpOperationException e)
        {
            return e.Response.StatusCode == HttpStatusCode.Conflict; // An attempt whose answer was lost created it.
        }
    }

    private static async Task<List<string>> ListInPagesAsync(ICoreV1Operations core)
    {
        var names = new List<string>();
        string? next = null;
        do
        {
            V1ConfigMapList page = await core.ListNamespacedConfigMapAsync(
                Namespace, continueParameter: next, limit: 7, cancellationToken: Stop);
            Assert.InRange(page.Items.Count, 1, 7);
            names.AddRange(page.Items.Select(static map => map.Metadata.Name));
            next = page.Metadata.ContinueProperty;
        }
        while (!string.IsNullOrEmpty(next));
        return names;
    }

    private static async Task<StatusResponse> StatusAsync(ServerProcess server)
    {
        using var client = new RpcClient([server.Endpoint]);
        return await client.CallAsync(Rpcs.Status, new StatusRequest(), Eventually.Deadline, Stop);
    }
}
