using System.Collections.Concurrent;
using System.Diagnostics;
using Quorate.Checking.Checkers;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>What a round has shown of one protocol.</summary>
/// <param name="Protocol">Its name.</param>
/// <param name="Operations">The operations that got a response, without the final reads.</param>
/// <param name="Checkers">The checks that have passed.</param>
/// <param name="Violated">The names of the histories that their models reject.</param>
/// <param name="Problems">What is wrong.</param>
internal sealed record ProtocolResult(
    string Protocol, int Operations, string[] Checkers, string[] Violated, string[] Problems);

/// <summary>The clients of all protocols in one round.</summary>
internal sealed class RoundClients : IDisposable
{
    private const int StepsOfProgress = 3;

    private readonly KafkaLoad _kafka;
    private readonly ConcurrentDictionary<ILoad, string> _stuck = [];
    private readonly Dictionary<ILoad, int> _operations = [];
    private bool _hasReadEverything;

    public RoundClients(FaultCluster cluster, Journal journal)
    {
        Scene = new(cluster, journal);
        _kafka = new(Scene);
        Loads =
        [
            new EtcdLoad(Scene), new RedisLoad(Scene), _kafka, new S3Load(Scene), new DynamoDbLoad(Scene),
            new AmqpLoad(Scene), new SqsLoad(Scene), new SnsLoad(Scene), new TransactionLoad(Scene),
        ];
    }

    public LoadScene Scene { get; }

    public IReadOnlyList<ILoad> Loads { get; }

    /// <inheritdoc cref="ILoad.Progress"/>
    public int Progress => Loads.Sum(static load => load.Progress);

    /// <inheritdoc cref="KafkaLoad.Assignments"/>
    public int Assignments => _kafka.Assignments;

    public Task PrepareAsync() => Task.WhenAll(Loads.Select(static load => load.PrepareAsync()));

    /// <summary>Runs all clients until they are stopped.</summary>
    public Task RunAsync(Random random, CancellationToken stop) =>
        Task.WhenAll(Loads.Select(load => load.RunAsync(random.Next(1 << 30), stop)));

    /// <summary>Waits until the running clients of each protocol have been served a few more times.</summary>
    /// <exception cref="LivenessException">Some are not.</exception>
    public Task DemandProgressAsync(string when) => Task.WhenAll(Loads.Select(async load =>
    {
        int goal = load.Progress + StepsOfProgress;
        for (var watch = Stopwatch.StartNew(); load.Progress < goal; await RealTime.PassAsync(50))
        {
            if (watch.Elapsed < Liveness.Bound) { continue; }
            throw new LivenessException(
                $"{load.Protocol}: no progress for {Liveness.Bound.TotalSeconds} s {when}: {load.LastError}");
        }
    }));

    /// <summary>Has these members serve every kind of request.</summary>
    public Task ProbeAsync(params int[] members) =>
        ForEachAsync(load => Task.WhenAll(members.Select(load.ProbeAsync)));

    public async Task ReadEverythingAsync()
    {
        foreach (ILoad load in Loads) { _operations[load] = OperationsOf(load); }
        await ForEachAsync(static load => load.ReadEverythingAsync());
        _hasReadEverything = true;
    }

    /// <summary>Checks all histories. The journal must be closed.</summary>
    public ProtocolResult[] Judge() =>
    [
        .. Loads.Select(load =>
        {
            (Recorder History, string? Problem)[] verdicts =
                [.. load.Histories.Select(static one => (one, one.Judge()))];
            ILookup<bool, Recorder> isLegal = verdicts.ToLookup(static one => one.Problem is null, one => one.History);
            string? stuck = _stuck.GetValueOrDefault(load);
            string[] liveness = stuck is null && _hasReadEverything ? ["liveness"] : [];
            return new ProtocolResult(
                load.Protocol,
                _operations.GetValueOrDefault(load, OperationsOf(load)),
                [.. isLegal[true].Select(static history => history.Model).Distinct(), .. liveness],
                [.. isLegal[false].Select(static history => history.Name)],
                [.. verdicts.Select(static one => one.Problem).Prepend(stuck).OfType<string>()]);
        }),
    ];

    public void Dispose() => Scene.Dispose();

    private static int OperationsOf(ILoad load) => load is EtcdLoad
        ? load.Histories[0].Count(HistoryEventType.Ok) // Its second history repeats a part of the first.
        : load.Histories.Sum(static history => history.Count(HistoryEventType.Ok));

    // A protocol that is stuck does not keep the others from their checks.
    private Task ForEachAsync(Func<ILoad, Task> work) =>
        Task.WhenAll(Loads.Where(load => !_stuck.ContainsKey(load)).Select(load => Task.Run(async () =>
        {
            try
            {
                await work(load);
            }
            catch (LivenessException e)
            {
                _stuck[load] = e.Message;
            }
        })));
}
