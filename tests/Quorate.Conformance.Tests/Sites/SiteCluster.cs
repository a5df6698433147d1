using System.Collections.Immutable;
using Xunit;

namespace Quorate.Conformance.Tests.Sites;

/// <summary>Three members, not started yet, in the regions r0 to r2. Each has a port for the keyspace carts.</summary>
internal sealed class SiteCluster : IDisposable
{
    public SiteCluster()
    {
        int[] ports = ServerProcess.FreePorts(3);
        Processes = new(3, "start", Directory.CreateTempSubdirectory("quorate-sites-").FullName, i =>
        [
            "--zone", $"r{i}/a", "--keyspace-listen", $"carts=dynamodb://127.0.0.1:{ports[i]}",
            "--heartbeat-interval", "50", "--election-timeout", "500",
        ]);
        Clients = [.. ports.Select(static port => new ItemClient("127.0.0.1", port))];
    }

    public ClusterProcesses Processes { get; }

    public ImmutableArray<ServerProcess> Servers => Processes.Servers;

    public ImmutableArray<ItemClient> Clients { get; }

    /// <summary>Runs a command against the running members. Its arguments are separated by spaces.</summary>
    public Tool.Result Run(string command) => Tool.Quorate(
    [
        .. command.Split(' '), "--endpoints",
        string.Join(',', Servers.Where(static one => one.IsRunning).Select(static one => one.Endpoint.Authority)),
    ]);

    /// <summary>Waits until exactly these members have one ready site each, and returns their numbers.</summary>
    public async Task<string[]> ReadySitesAsync(params string[] members)
    {
        string[][] rows = [];
        await Eventually.HoldsAsync(() =>
        {
            rows =
            [
                .. Run("site list").Succeeded().Trim().Split('\n').Skip(1)
                    .Select(static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
                    .Where(static row => row[3] == "ready").OrderBy(static row => row[^1], StringComparer.Ordinal),
            ];
            Assert.Equal(members, rows.Select(static row => row[^1]));
        });
        return [.. rows.Select(static row => row[1])];
    }

    /// <summary>Waits until each running member shows exactly these items.</summary>
    public Task ExpectAsync(params string[] keys) =>
        Task.WhenAll(Clients.Where((_, i) => Servers[i].IsRunning).Select(client => client.ExpectAsync(keys)));

    public void Dispose()
    {
        foreach (ItemClient client in Clients) { client.Dispose(); }
        Processes.Dispose();
    }
}
