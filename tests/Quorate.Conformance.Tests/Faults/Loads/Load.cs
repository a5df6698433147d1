using System.Diagnostics;
using Quorate.Checking.Checkers;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>The clients of one protocol in a round.</summary>
internal interface ILoad
{
    /// <summary>The protocol's name on the reliability page.</summary>
    string Protocol { get; }

    IReadOnlyList<Recorder> Histories { get; }

    /// <summary>The number of steps so far that certainly needed the cluster, and succeeded.</summary>
    int Progress { get; }

    /// <summary>Why a client has last failed.</summary>
    string LastError { get; }

    /// <summary>Creates the topics, tables or queues.</summary>
    Task PrepareAsync();

    /// <summary>Runs the clients until they are stopped.</summary>
    Task RunAsync(int seed, CancellationToken stop);

    /// <summary>Asks one client to close properly, and to connect again.</summary>
    void AskToRejoin(Random random);

    /// <summary>Requests more data than the buffers hold, and reads none of it. Null if it cannot.</summary>
    Task<IDisposable?> LeaveUnreadAsync(int member, CancellationToken stop);

    /// <summary>Demands that a member serves each kind of request.</summary>
    /// <exception cref="LivenessException">It does not.</exception>
    Task ProbeAsync(int member);

    /// <summary>Reads or drains everything that the clients have written.</summary>
    /// <exception cref="LivenessException">The cluster does not answer.</exception>
    Task ReadEverythingAsync();
}

/// <summary>The life of clients, whatever their protocol: they connect, take steps, fail, crash and return.</summary>
internal abstract class Load<TClient>(LoadScene scene, string protocol) : ILoad
    where TClient : class
{
    // All clients of a protocol act at the same ticks. Their calls therefore overlap, although the rate is low.
    private const int TickMilliseconds = 400;
    private const int MaxStepsPerTick = 2;

    // Until then, the library's own recovery is at work.
    private static readonly TimeSpan ReconnectAfter = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan TimeoutWithoutFaults = TimeSpan.FromSeconds(60);

    private readonly List<Recorder> _histories = [];
    private int _progress;
    private int _askedToRejoin = -1;

    /// <summary>One or a few recorded calls. It throws if one of them fails.</summary>
    protected delegate Task Step(TClient client, Random random, CancellationToken stop);

    public string Protocol => protocol;

    public IReadOnlyList<Recorder> Histories => _histories;

    public int Progress => Volatile.Read(ref _progress);

    public string LastError { get; private set; } = "";

    protected LoadScene Scene => scene;

    protected virtual int ClientCount => 3;

    /// <summary>The steps that each member must serve. They write to every history, and remove nothing.</summary>
    protected abstract Step[] Probes { get; }

    /// <summary>The steps that clients take besides <see cref="Probes"/>.</summary>
    protected virtual Step[] FurtherSteps => [];

    protected virtual IEnumerable<Step> Preparations => [];

    protected abstract IEnumerable<Step> FinalReads { get; }

    public virtual Task PrepareAsync() => DemandAsync("the preparation", 0, scene.Members, Preparations);

    public Task RunAsync(int seed, CancellationToken stop)
    {
        int phase = new Random(seed).Next(TickMilliseconds);
        return Task.WhenAll(Enumerable.Range(0, ClientCount).Select(index => Task.Run(
            async () =>
            {
                var random = new Random(seed + index + 1);
                while (await TickAsync(phase, stop)) { await LiveAsync(index, phase, random, stop); }
            },
            CancellationToken.None)));
    }

    public void AskToRejoin(Random random) => Volatile.Write(ref _askedToRejoin, random.Next(ClientCount));

    public virtual Task<IDisposable?> LeaveUnreadAsync(int member, CancellationToken stop) =>
        Task.FromResult<IDisposable?>(null);

    public Task ProbeAsync(int member) => DemandAsync($"a request to n{member}", member, [member], Probes);

    public virtual Task ReadEverythingAsync() => DemandAsync("the final read", 0, scene.Members, FinalReads);

    /// <summary>Creates a client.</summary>
    /// <param name="index">The client's number. A probe has that of its member.</param>
    /// <param name="members">The members that it knows.</param>
    /// <param name="isPatient">True after the faults, when no call should time out.</param>
    /// <param name="stop">Ends the attempt.</param>
    protected abstract Task<TClient> ConnectAsync(int index, int[] members, bool isPatient, CancellationToken stop);

    /// <summary>Disposes of a client. One that has crashed must not say goodbye to the servers.</summary>
    protected abstract Task CloseAsync(TClient client, bool hasCrashed);

    /// <summary>Whether the library will not recover by itself.</summary>
    protected virtual bool IsBroken(TClient client) => false;

    /// <summary>Whether the guarantees say that a write that failed in this way had no effect.</summary>
    protected virtual bool IsRefusal(Exception failure) => false;

    /// <summary>Begins a history of this load.</summary>
    protected Recorder NewHistory(string name, string model) => Adopt(scene.Journal.Open(name, model));

    protected Recorder Adopt(Recorder history)
    {
        _histories.Add(history);
        return history;
    }

    /// <summary>Records the request of an operation.</summary>
    protected Call Begin(Recorder history, CallLine request) => new(scene.Journal, history, request);

    /// <summary>Sends a request, and records its failure in these operations. The caller records its success.</summary>
    protected async Task<T> SendAsync<T>(Func<Task<T>> send, params Call[] calls)
    {
        scene.CountOpenCalls(1);
        try
        {
            if (scene.Bug == PlantedBug.Repeats && calls.Length > 0) { await send(); }
            return await send();
        }
        catch (Exception e)
        {
            HistoryEventType outcome = IsRefusal(e) ? HistoryEventType.Fail : HistoryEventType.Info;
            foreach (Call call in calls) { call.Fail(outcome, e); }
            throw;
        }
        finally
        {
            scene.CountOpenCalls(-1);
        }
    }

    // Each step is repeated until the cluster has served it. Its attempts are in the history, so none is hidden.
    private async Task DemandAsync(string what, int index, int[] members, IEnumerable<Step> steps)
    {
        var random = new Random(index);
        TClient? client = null;
        foreach (Step step in steps)
        {
            for (var watch = Stopwatch.StartNew(); !await TryAsync(step); await RealTime.PassAsync(TickMilliseconds))
            {
                if (watch.Elapsed < Liveness.Bound) { continue; }
                throw new LivenessException(
                    $"{protocol}: {what} fails for {Liveness.Bound.TotalSeconds} s without faults: {LastError}");
            }
        }

        await DiscardAsync(client, hasCrashed: false);

        async Task<bool> TryAsync(Step step)
        {
            if (await SucceedsAsync(RunAsync, TimeoutWithoutFaults, CancellationToken.None)) { return true; }
            await DiscardAsync(client, hasCrashed: false);
            client = null;
            return false;

            async Task RunAsync(CancellationToken stop) =>
                await step(client ??= await ConnectAsync(index, members, isPatient: true, stop), random, stop);
        }
    }

    // One client, from its start to its end. The first one knows a single member, and is cut off together with it.
    private async Task LiveAsync(int index, int phase, Random random, CancellationToken stop)
    {
        int[] members = scene.Members;
        random.Shuffle(members);
        if (index == 0) { members = members[..1]; }
        Step[] probes = Probes;
        Step[] steps = [.. probes, .. FurtherSteps];
        var timeout = TimeSpan.FromSeconds(random.Next(2, 12));
        CancellationToken life = scene.Life;
        TClient? client = null;
        await SucceedsAsync(
            async token => client = await ConnectAsync(index, members, isPatient: false, token), ReconnectAfter, life);
        if (client is null) { return; }

        for (var sinceProgress = Stopwatch.StartNew(); await TickAsync(phase, stop) && IsAlive(sinceProgress);)
        {
            for (int left = 1 + random.Next(MaxStepsPerTick); left > 0; left--)
            {
                int chosen = random.Next(steps.Length);
                if (!await SucceedsAsync(token => steps[chosen](client, random, token), timeout, life)) { break; }
                if (chosen >= probes.Length) { continue; }
                Interlocked.Increment(ref _progress);
                sinceProgress.Restart();
            }
        }

        await DiscardAsync(client, life.IsCancellationRequested);

        bool IsAlive(Stopwatch sinceProgress) =>
            !life.IsCancellationRequested && sinceProgress.Elapsed < ReconnectAfter && !IsBroken(client)
            && Interlocked.CompareExchange(ref _askedToRejoin, -1, index) != index;
    }

    private async Task<bool> TickAsync(int phase, CancellationToken stop)
    {
        long sinceTick = ((scene.Journal.Clock.Micros / 1000) + phase) % TickMilliseconds;
        await RealTime.PassAsync(TickMilliseconds - (int)sinceTick, stop)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return !stop.IsCancellationRequested;
    }

    // Libraries throw all kinds of exceptions when connections break. A step that can never succeed fails its probe.
    private async Task<bool> SucceedsAsync(Func<CancellationToken, Task> work, TimeSpan timeout, CancellationToken life)
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(life);
        patience.CancelAfter(timeout);
        try
        {
            await work(patience.Token);
            return true;
        }
        catch (Exception e)
        {
            LastError = e.ToString();
            return false;
        }
    }

    private async Task DiscardAsync(TClient? client, bool hasCrashed)
    {
        if (client is null) { return; }
        await SucceedsAsync(
            stop => CloseAsync(client, hasCrashed).WaitAsync(stop), TimeoutWithoutFaults, CancellationToken.None);
    }
}
