using Quorate.Checking.Checkers;
using Quorate.Conformance.Tests.Faults;
using Xunit;

namespace Quorate.Conformance.Tests.ScaleOut;

/// <summary>etcdctl, python3-etcd3 and our own client in the keyspace <c>default</c>: registers, and the store as a whole.</summary>
internal sealed class StoreClients : IClients
{
    private const int Patience = 30; // Seconds: no client gives up before the server does.

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan PauseOfPrograms = TimeSpan.FromMilliseconds(300);

    private readonly Journal _journal;
    private readonly Uri[] _doors;
    private readonly RegisterWorkload _registers;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _working;

    public StoreClients(Journal journal, IEnumerable<Door> doors, int seed)
    {
        (_journal, _registers, _doors) = (journal, new RegisterWorkload(journal), [.. doors.Select(static door => door.Store)]);
        var store = new StoreWorkload();
        var random = new Random(seed);
        var clients = new List<Task>();
        foreach (Uri door in _doors)
        {
            Begin(() => new PythonStoreClient(door, Patience), _registers.StepAsync, Pause);
            Begin(() => new GrpcStoreClient([door], TimeSpan.FromSeconds(Patience)), store.StepAsync, Pause);
        }

        Begin(() => new EtcdctlStoreClient(_doors, Patience), _registers.StepAsync, PauseOfPrograms);
        _working = Task.WhenAll(clients);

        void Begin(Func<IStoreClient> connect, Func<RecordedClient, Random, Task> step, TimeSpan pause)
        {
            var own = new Random(random.Next());
            clients.Add(Task.Run(() => RecordedClient.RunAsync(journal, connect, step, own, pause, _stop.Token), CancellationToken.None));
        }
    }

    public int? Answers => Math.Min(_journal.Acknowledged, _journal.Registers.Count(HistoryEventType.Ok));

    public async Task FinishAsync()
    {
        await _stop.CancelAsync();
        await _working;
        using var last = new RecordedClient(new GrpcStoreClient(_doors, TimeSpan.FromSeconds(Patience)), _journal);
        foreach (string key in _registers.Keys) { Assert.True(await _registers.ReadAsync(last, key), $"the last read of {key} failed"); }
    }

    public void Dispose()
    {
        _stop.Cancel();
        _working.ContinueWith(static _ => { }, TaskScheduler.Default).Wait();
        _stop.Dispose();
    }
}
