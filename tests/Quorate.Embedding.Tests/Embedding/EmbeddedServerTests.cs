using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Quorate.Client;
using Quorate.Doors;
using Quorate.Host;
using Quorate.Node;
using Quorate.Node.Files;
using Quorate.Node.Logging;
using Quorate.Node.Peers;
using Quorate.Replication;
using Quorate.Server;
using Quorate.Settings;
using Quorate.Testing;
using Xunit;

namespace Quorate.Embedding.Tests.Embedding;

/// <summary>Applications with a server in their process: how they are deployed, grow and fail.</summary>
public sealed class EmbeddedServerTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("quorate-embedded-");
    private readonly NodePlace[] _places = NodePlace.Find(3);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    // Goal: three instances of an application are replaced one by one while a client writes, and no write fails or is lost.
    [Fact]
    public async Task A_rolling_restart_fails_no_write()
    {
        IHost[] hosts = [.. Enumerable.Range(0, 3).Select(node => NewHost(node, server => AddMembers(server, 3)))];
        try
        {
            await Task.WhenAll(hosts.Select(static host => host.StartAsync(Stop)));
            foreach (IHost host in hosts) { await UntilHealthyAsync(host); }
            using QuorateClient client = ClientOf(_places);
            using var enough = new CancellationTokenSource();
            int written = 0;
            Task writer = Task.Run(
                async () =>
                {
                    while (!enough.IsCancellationRequested) { await client.Kv.PutAsync("count", $"{++written}", cancellationToken: Stop); }
                },
                Stop);
            for (int node = 0; node < 3; node++)
            {
                int before = Volatile.Read(ref written);
                await hosts[node].StopAsync(Stop);
                hosts[node].Dispose();
                hosts[node] = NewHost(node, server => AddMembers(server, 3));
                await hosts[node].StartAsync(Stop);
                await UntilHealthyAsync(hosts[node]);
                await Eventually.TrueAsync(() => Volatile.Read(ref written) > before || writer.IsCompleted);
            }

            await enough.CancelAsync();
            await writer; // Throws what a write threw.
            Assert.Equal($"{written}", (await client.Kv.GetAsync("count", cancellationToken: Stop))!.Value.ToString());
        }
        finally
        {
            await EndAsync(hosts);
        }
    }

    // Goal: an application begins with one server; two more join it, get their votes, and have what it had.
    [Fact]
    public async Task One_server_grows_to_three_and_keeps_its_data()
    {
        var hosts = new List<IHost> { NewHost(0, server => AddMembers(server, 1)) };
        try
        {
            await hosts[0].StartAsync(Stop);
            await UntilHealthyAsync(hosts[0]);
            QuorateClient client = hosts[0].Services.GetRequiredService<QuorateClient>(); // It needs no endpoints beside a server.
            await client.Kv.PutAsync("kept", "yes", cancellationToken: Stop);
            for (int node = 1; node < 3; node++)
            {
                IHost host = NewHost(node, server =>
                {
                    server.Join.Add($"http://{_places[0].Etcd.Clients}");
                    server.Settings["listen-peer-urls"] = $"http://{_places[node].Peers}";
                });
                hosts.Add(host);
                await host.StartAsync(Stop);
            }

            await Eventually.TrueAsync(() => hosts.All(static host => host.Services.GetRequiredService<EmbeddedServer>().Node is { } server
                && server.StatusOf(server.ClusterShard) is { IsLearner: false, Members.Length: 3 }));
            await hosts[0].StopAsync(Stop); // Two of three votes are enough, and have the data.
            using QuorateClient other = ClientOf(_places[2]);
            Assert.Equal("yes", (await other.Kv.GetAsync("kept", cancellationToken: Stop))!.Value.ToString());
        }
        finally
        {
            await EndAsync(hosts);
        }
    }

    // Goal: a start that ended before any leader had reached the new member leaves a directory without data; the next one joins all the same.
    [Fact]
    public async Task A_join_that_was_cut_short_goes_on()
    {
        using IHost first = NewHost(0, server => AddMembers(server, 1));
        using IHost second = NewHost(1, JoinFirst);
        try
        {
            await first.StartAsync(Stop);
            await UntilHealthyAsync(first);
            ServerSettings settings = EmbeddedSettings.Read(Options(1, JoinFirst));
            INodeLog log = new ClusterLog(output: null).Of("shop-1");
            settings = await ClusterJoin.EnterAsync(settings, log, Stop);
            PeerOptions elsewhere = ServerHost.PeerOptions(settings, tls: null) with { Listen = new(IPAddress.Loopback, 0) };
            ClusterStart start = ClusterStart.Decide(settings, new RealFileSystem(settings.DataDir), elsewhere.Streams, log, Stop) with { Peers = [] };
            await using (NodeRuntime.Start(ServerHost.NodeOptions(settings, start, DoorTable.Kinds.Catalog, elsewhere), log))
            {
                // It knows nobody, and nobody finds it.
            }

            Assert.False(NodeCore.OwnerOf(new RealFileSystem(settings.DataDir))!.HasData);
            await second.StartAsync(Stop);
            await Eventually.TrueAsync(() => second.Services.GetRequiredService<EmbeddedServer>().Node is { } server && server.StatusOf(server.ClusterShard) is { IsLearner: false, Members.Length: 2 });
        }
        finally
        {
            await EndAsync([second, first]);
        }

        void JoinFirst(QuorateServerOptions server)
        {
            server.Join.Add($"http://{_places[0].Etcd.Clients}");
            server.Settings["listen-peer-urls"] = $"http://{_places[1].Peers}";
        }
    }

    // Goal: a server that fails for good takes its application along, which a supervisor starts anew, and is not started again in the same process.
    [Fact]
    [ExpectsErrors("fatal")]
    public async Task A_fatal_error_stops_the_application()
    {
        int exitCode = Environment.ExitCode;
        IHost host = NewHost(0, server => AddMembers(server, 1));
        try
        {
            await host.StartAsync(Stop);
            await UntilHealthyAsync(host);
            await Assert.ThrowsAnyAsync<OperationCanceledException>(
                () => host.Services.GetRequiredService<EmbeddedServer>().Node!.CallAsync<bool>(static _ => throw new IOException("the disk is broken")));
            await host.WaitForShutdownAsync(Stop);
            Assert.Equal(1, Environment.ExitCode);
            Assert.Contains("the disk is broken", await ObjectionAsync(host), StringComparison.Ordinal);
            using IHost next = NewHost(0, server => AddMembers(server, 1));
            Assert.Contains("has failed in this process", (await Assert.ThrowsAsync<InvalidOperationException>(() => next.StartAsync(Stop))).Message, StringComparison.Ordinal);
        }
        finally
        {
            await EndAsync([host]);
            Environment.ExitCode = exitCode;
        }
    }

    // Goal: all that is wrong with the options is said at once, as the application wrote it.
    [Fact]
    public async Task Wrong_options_stop_the_host()
    {
        using IHost host = NewHost(0, static server =>
        {
            server.Name = "a b";
            server.Settings["election-timeuot"] = "1000";
        });
        OptionsValidationException wrong = await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync(Stop));
        Assert.Contains("Name is 'a b'", wrong.Message, StringComparison.Ordinal);
        Assert.Contains("Did you mean election-timeout?", wrong.Message, StringComparison.Ordinal);
    }

    // Goal: a client of another keyspace finds the server beside it too.
    [Fact]
    public async Task A_client_with_a_name_needs_no_endpoints()
    {
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Logging.AddProvider(new WatchedLogs());
        builder.AddQuorateServer(server => Configure(server, 0, one => AddMembers(one, 1)));
        builder.Services.AddKeyedQuorateClient("cache", static _ => { });
        IHost host = builder.Build();
        try
        {
            await host.StartAsync(Stop);
            await host.Services.GetRequiredKeyedService<QuorateClient>("cache").Kv.PutAsync("a", "1", cancellationToken: Stop);
        }
        finally
        {
            await EndAsync([host]);
        }
    }

    public void Dispose() => _directory.Delete(recursive: true);

    private IHost NewHost(int node, Action<QuorateServerOptions> configure)
    {
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Logging.AddProvider(new WatchedLogs());
        builder.AddQuorateServer(server => Configure(server, node, configure));
        builder.Services.AddQuorateClient(static client => client.CallTimeout = Eventually.Deadline);
        return builder.Build();
    }

    private static QuorateClient ClientOf(params IEnumerable<NodePlace> places)
    {
        var options = new QuorateClientOptions { CallTimeout = Eventually.Deadline };
        foreach (NodePlace place in places) { options.Endpoints.Add(new Uri($"http://{place.Etcd.Clients}")); }
        return new QuorateClient(options);
    }

    private QuorateServerOptions Options(int node, Action<QuorateServerOptions> configure)
    {
        var server = new QuorateServerOptions();
        Configure(server, node, configure);
        return server;
    }

    private void Configure(QuorateServerOptions server, int node, Action<QuorateServerOptions> configure)
    {
        server.Name = $"shop-{node}";
        server.DataDirectory = Path.Combine(_directory.FullName, server.Name);
        server.Settings["listen-client-urls"] = $"http://{_places[node].Etcd.Clients}";
        configure(server);
    }

    private void AddMembers(QuorateServerOptions server, int count)
    {
        for (int node = 0; node < count; node++) { server.Members.Add($"shop-{node}=http://{_places[node].Peers}"); }
    }

    private static async Task<string?> ObjectionAsync(IHost host)
    {
        HealthReport report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Stop);
        return report.Status == HealthStatus.Healthy ? null : report.Entries["quorate-server"].Description;
    }

    private static Task UntilHealthyAsync(IHost host) =>
        Eventually.TrueAsync(async () => await ObjectionAsync(host) is null);

    private static async Task EndAsync(IEnumerable<IHost> hosts)
    {
        await Task.WhenAll(hosts.Select(static host => host.StopAsync(TimeSpan.FromSeconds(30))));
        foreach (IHost host in hosts) { host.Dispose(); }
    }
}
