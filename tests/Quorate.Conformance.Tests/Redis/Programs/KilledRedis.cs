using System.Diagnostics;
using System.Globalization;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Conformance.Tests.Redis.Programs;

/// <summary>Three nodes, whose leader is killed again and again while all programs work through them, side by side.</summary>
public class KilledRedis : IAsyncLifetime
{
    /// <summary>How many times a node is killed.</summary>
    internal const int Kills = 3;

    private const int Nodes = 3;
    private const int Step = 5; // What each program must get done at the start, and after each kill.
    private const int Patience = 120; // Seconds. Eight programs start at once, some of which take long for it alone.

    private readonly Dictionary<RedisProgram, string> _stuck = [];
    private readonly int _shards;
    private readonly RedisProgram[] _programs;
    private RedisCluster? _redis;
    private LoadBalancer? _any;
    private LoadBalancer? _one;

    public KilledRedis()
        : this(
            shards: 1, new Celery(), new Rq(), new Sidekiq(), new BullMq(), new ConnectRedis(), new RedisPy(),
            new RedisCli(), new DotnetCache())
    {
    }

    private protected KilledRedis(int shards, params RedisProgram[] programs) =>
        (_shards, _programs) = (shards, programs);

    /// <summary>Holds what workers write down.</summary>
    internal string Directory => Redis.Cluster.DataDirectory;

    internal int[] Ports => [.. Enumerable.Range(0, Nodes).Select(Redis.PortOf)];

    private RedisCluster Redis => _redis ?? throw new InvalidOperationException("not started");

    private IEnumerable<RedisProgram> Running => _programs.Where(program => IsInstalled(program) && !_stuck.ContainsKey(program));

    private IEnumerable<JobQueue> Queues => Running.OfType<JobQueue>();

    public ValueTask InitializeAsync()
    {
        _redis = new RedisCluster(Nodes, _shards);
        _any = new LoadBalancer(Ports, FindLeader(), takesTurns: true);
        _one = new LoadBalancer(Ports, (FindLeader() + 1) % Nodes, takesTurns: false);
        foreach (RedisProgram program in Running) { program.Start(this); }
        Proceed("at the start");
        for (int kill = 1; kill <= Kills; kill++)
        {
            // The last one is the node of the workers, whichever that is.
            int node = kill < Kills ? FindLeader() : _one.Next;
            Kill(node);
            Proceed(string.Create(CultureInfo.InvariantCulture, $"after kill {kill}"));
            _redis.Cluster.StartAll();
            foreach (RedisProgram program in Running) { program.SeeAll(); }
            if (kill == 1 && _shards > 1) { SplitEveryShard(); }
        }

        Pause();
        return ValueTask.CompletedTask;
    }

    public ValueTask DisposeAsync()
    {
        foreach (RedisProgram program in _programs) { program.Dispose(); }
        _any?.Dispose();
        _one?.Dispose();
        _redis?.Dispose();
        GC.SuppressFinalize(this);
        return ValueTask.CompletedTask;
    }

    /// <summary>Judges a program, or skips it where it is not installed.</summary>
    internal void Check(string name)
    {
        RedisProgram program = _programs.Single(program => program.GetType().Name == name);
        if (!IsInstalled(program)) { Assert.Skip($"there is no {program.Installed}; .ci/soak installs it"); }
        Assert.False(_stuck.TryGetValue(program, out string? when), $"{name} got nothing done {when}:\n{program.Log}");
        program.Check(this);
    }

    /// <summary>All nodes, for programs that take a list.</summary>
    internal string AllNodes(int database) => string.Join(';', Ports.Select(port => Url(port, database)));

    /// <summary>An address behind which is whichever node answers.</summary>
    internal string AnyNode(int database) => Url(_any!.Port, database);

    /// <summary>
    /// An address behind which is one node until it is killed, which happens only while no job is on its way. For workers that take a job off a list (BRPOP): if
    /// their own node dies before it has answered, the job is lost, with any Redis.
    /// </summary>
    internal string OneNode(int database) => Url(_one!.Port, database);

    private static string Url(int port, int database) => string.Create(CultureInfo.InvariantCulture, $"redis://127.0.0.1:{port}/{database}");

    private static bool IsInstalled(RedisProgram program) => Path.Exists(program.Installed);

    private int FindLeader() =>
        Redis.Cluster.Servers.IndexOf(Redis.Cluster.LeaderOfAsync(Redis.Keyspace).GetAwaiter().GetResult());

    private void Kill(int node)
    {
        bool hasWorkers = node == _one!.Next;
        if (hasWorkers) { Pause(); }
        Redis.Cluster.Servers[node].Kill();
        if (!hasWorkers) { return; }
        foreach (JobQueue queue in Queues) { queue.Resume(); }
    }

    // Half of all slots move to new shards while the programs work.
    private void SplitEveryShard()
    {
        int slots = KeySlot.Count / _shards;
        for (int shard = 0; shard < _shards; shard++) { Redis.SplitAt((shard * slots) + (slots / 2)); }
        Proceed("after the splits");
    }

    // No new jobs, and none on its way.
    private void Pause()
    {
        foreach (JobQueue queue in Queues) { queue.Pause(); }
        WaitFor(Queues, static queue => queue.IsDrained);
        RealTime.Pass(300); // Libraries keep books after a job too.
    }

    // Each program must get on, whatever was killed. One that does not is told of by its test; the others go on without it.
    private void Proceed(string when)
    {
        Dictionary<RedisProgram, int> targets = Running.ToDictionary(static program => program, static program => program.Acknowledged + Step);
        foreach (RedisProgram program in WaitFor(targets.Keys, program => program.Acknowledged >= targets[program])) { _stuck.Add(program, when); }
    }

    /// <summary>Waits until something is true of each, and returns those of which it is not in time.</summary>
    private static T[] WaitFor<T>(IEnumerable<T> programs, Predicate<T> isTrue)
    {
        T[] rest = [.. programs];
        for (var watch = Stopwatch.StartNew(); rest.Length > 0 && watch.Elapsed.TotalSeconds < Patience; RealTime.Pass(50))
        {
            rest = [.. rest.Where(program => !isTrue(program))];
        }

        return rest;
    }
}
