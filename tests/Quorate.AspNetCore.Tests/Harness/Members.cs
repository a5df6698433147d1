using Quorate.Client;
using Xunit;
using Xunit.Sdk;
using Xunit.v3;

// Each test is an application with several instances; two cores are shared by all of them.
[assembly: Parallelization(Mode = ParallelMode.None)]
[assembly: Trait("Category", "Long")]
[assembly: AssemblyFixture(typeof(Quorate.AspNetCore.Tests.Members))]

namespace Quorate.AspNetCore.Tests;

/// <summary>Three real members, shared by all tests: each test is an application of its own there. Whoever kills one starts it again.</summary>
public sealed class Members : IDisposable
{
    private readonly ClusterProcesses _cluster = ClusterProcesses.StartReady(3);

    public Members() => Client = new QuorateClient([.. _cluster.Servers.Select(static server => server.Endpoint.ToString())]);

    public QuorateClient Client { get; }

    /// <summary>All of them, as a connection string.</summary>
    public string ConnectionString => string.Join(',', _cluster.Servers.Select(static server => server.Endpoint));

    /// <summary>The port of one, for a proxy before it.</summary>
    public int Port => _cluster.Servers[0].ClientPort;

    /// <summary>SIGKILL for the leader; it comes back at once, with what it had stored.</summary>
    public async Task KillLeaderAsync()
    {
        ServerProcess leader = await _cluster.FindLeaderAsync();
        leader.Kill();
        leader.Start();
    }

    /// <summary>Kills all but the one that <see cref="Port"/> belongs to; they run again when the result is disposed of.</summary>
    public IDisposable KillMajority()
    {
        foreach (ServerProcess server in _cluster.Servers.Skip(1)) { server.Kill(); }
        return new Restart(_cluster);
    }

    public void Dispose()
    {
        Client.Dispose();
        _cluster.Dispose();
    }

    private sealed class Restart(ClusterProcesses cluster) : IDisposable
    {
        public void Dispose() => cluster.StartAll();
    }
}
