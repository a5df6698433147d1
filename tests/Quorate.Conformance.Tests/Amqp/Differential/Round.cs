using System.Net.Sockets;
using Xunit;
using Xunit.Sdk;

namespace Quorate.Conformance.Tests.Amqp.Differential;

/// <summary>Runs seeds on one pair of servers. They share the restarts, but no queue, exchange or client.</summary>
internal sealed class Round : IDisposable
{
    private const int Steps = 120; // Before, between and after the restarts.

    private readonly RealRabbitMq _rabbitMq = new();
    private readonly int _port = ServerProcess.FreePorts(1)[0];
    private readonly List<Comparison> _walks = [];
    private readonly ClusterProcesses _quorate;

    public Round() => _quorate = new(
        1, "start", Directory.CreateTempSubdirectory("quorate-amqp-").FullName,
        "--amqp-listen", $"amqp://127.0.0.1:{_port}");

    public async Task StartAsync()
    {
        _rabbitMq.Start();
        _quorate.StartAll();
        await _quorate.SettledAsync();
        _rabbitMq.WaitUntilIdle();
    }

    public async Task RunWalksAsync(int[] seeds)
    {
        _walks.AddRange(seeds.Select(_ => new Comparison(_rabbitMq, _port)));
        RandomWalk[] walks = [.. seeds.Select((seed, i) => new RandomWalk(_walks[i], new(seed), $"s{seed}"))];
        Each(static walk => walk.Begin());
        Each(static walk => walk.Walk(Steps));
        Each(static walk => walk.BeforeRestart(isKill: false));
        await RestartAsync("TERM");
        Each(static walk => walk.AfterRestart(isKill: false));
        Each(static walk => walk.Walk(Steps));
        Each(static walk => walk.BeforeRestart(isKill: true));

        _walks.Add(new(_rabbitMq, _port));
        var backlog = new LargeEpisodes(_walks[^1], new(seeds[0]), "backlog", isQuorum: true);
        Check(seeds[0], "the backlog", _walks[^1], backlog.BeforeKill);
        await RestartAsync("KILL");
        Check(seeds[0], "the backlog", _walks[^1], backlog.AfterKill);

        Each(static walk => walk.AfterRestart(isKill: true));
        Each(static walk => walk.Walk(Steps));
        Each(static walk => walk.Finish());

        void Each(Action<RandomWalk> part)
        {
            foreach ((int i, int seed) in seeds.Index()) { Check(seed, "the walk", _walks[i], () => part(walks[i])); }
        }
    }

    /// <summary>Runs all small episodes and one large one. Twelve seeds in a row run each on both types.</summary>
    public void RunEpisodes(int seed)
    {
        using var both = new Comparison(_rabbitMq, _port);
        var choose = new Choices(seed);
        bool isQuorum = (seed + (seed / 6)) % 2 == 1;
        Action[] small = new SmallEpisodes(both, choose, $"e{seed}", isQuorum).All;
        Action[] large = new LargeEpisodes(both, choose, $"l{seed}", isQuorum).All;
        foreach (Action episode in small.Append(large[seed % large.Length]))
        {
            Check(seed, episode.Method.Name, both, episode);
            both.Reset();
        }
    }

    public void Dispose()
    {
        _walks.ForEach(static both => both.Dispose());
        _quorate.Dispose();
        _rabbitMq.Dispose();
    }

    private static void Check(int seed, string name, Comparison both, Action part)
    {
        try
        {
            part();
        }
        catch (Exception failure) when (failure is XunitException or TimeoutException or IOException or SocketException)
        {
            Assert.Fail(
                $"{RabbitMqDifferentialTests.SeedsVariable}={seed}..{seed} fails in {name}: {failure.Message}\n"
                + $"The operations were:\n{string.Join('\n', both.Log)}");
        }
    }

    private Task RestartAsync(string signal)
    {
        _quorate.Servers[0].Signal(signal);
        _rabbitMq.Stop(signal);
        _quorate.Servers[0].WaitForExit();
        foreach (Comparison both in _walks)
        {
            both.Log.Add($"the servers get SIG{signal} and start again");
            both.Dispose();
        }

        return StartAsync();
    }
}
