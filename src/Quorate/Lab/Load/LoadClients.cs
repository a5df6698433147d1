using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Globalization;
using Quorate.Bench;
using Quorate.Checking.Live;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Lab.Load;

/// <summary>
/// The clients of the lab on real nodes. One thread asks for all of them and waits for all nodes at once, by the connections of <c>bench</c>: a thousand questions a second
/// must not disturb the nodes beside them.
/// </summary>
internal sealed class LoadClients : IDisposable
{
    private const long Moment = 20_000; // Microseconds: changes are noticed so soon.
    private const long Pause = 100_000; // After a last read that was not answered.
    private const long Avoidance = 5_000_000;
    private const long LastReadsWithin = 30_000_000;

    private readonly LiveChecker _verdict;
    private readonly long _began;
    private readonly LoadPlan _plan;
    private readonly LoadRequests _requests;
    private readonly Prng _random;
    private readonly List<LoadClient> _clients = [];
    private readonly ImmutableArray<LoadLink> _links;
    private readonly ConcurrentQueue<ImmutableArray<int>> _again = new();
    private readonly AutoResetEvent _wake = new(false);
    private readonly Thread _thread;
    private LoadSettings _settings = new();
    private long _lastReadsUntil;
    private volatile int _firstKey; // Keys below this number are retired.
    private volatile int _keyLimit; // No key from this number on has been used.
    private volatile bool _changesKeys;
    private volatile bool _beginsAnew;
    private volatile bool _isBusy;
    private volatile bool _isEnding;

    /// <param name="nodes">Their names, and where each listens for clients.</param>
    /// <param name="verdict">Hears of all.</param>
    /// <param name="began">When the run began, in nanoseconds of <see cref="BenchClock"/>.</param>
    public LoadClients(IEnumerable<(string Name, Uri Url)> nodes, LiveChecker verdict, long began)
    {
        (_verdict, _began) = (verdict, began);
        long seed = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        _random = new Prng((ulong)seed);
        _plan = new LoadPlan(_random.Split(1));
        _requests = new LoadRequests(seed.ToString("x", CultureInfo.InvariantCulture));
        _links = [.. nodes.Select(node => new LoadLink(node.Name, node.Url, _requests, _clients, Ended))];
        _thread = new Thread(Run) { Name = "lab-load", IsBackground = true };
        _thread.Start();
    }

    /// <summary>What the clients do.</summary>
    public LoadSettings Settings => Volatile.Read(ref _settings);

    /// <summary>No question is open, and none is due.</summary>
    public bool IsIdle => !_isBusy && !Settings.IsOn && _again.IsEmpty;

    /// <summary>The clients have used keys that are not retired.</summary>
    public bool HasKeys => _keyLimit > _firstKey;

    /// <summary>Microseconds since the run began.</summary>
    public long Now => Micros(BenchClock.Now());

    /// <summary>They do something else from now on.</summary>
    /// <param name="settings">What.</param>
    /// <param name="isNew">With other keys, and for a new verdict.</param>
    public void Change(LoadSettings settings, bool isNew)
    {
        _beginsAnew |= isNew;
        Volatile.Write(ref _settings, settings);
        _wake.Set();
    }

    /// <summary>Reads all keys again that are not retired.</summary>
    public void ReadAgain()
    {
        _again.Enqueue(_verdict.BeginFinalReads(_firstKey));
        _wake.Set();
    }

    /// <summary>Ends the use of all keys so far. Call it only while the clients are idle.</summary>
    /// <returns>The request that deletes them. It covers no later key, so it may arrive late.</returns>
    public DeleteRangeRequest RetireKeys()
    {
        _changesKeys = true;
        _firstKey = _keyLimit;
        return _requests.DeleteBelow(_firstKey);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _isEnding = true;
        _wake.Set();
        _thread.Join();
        _wake.Dispose();
    }

    private long Micros(long nanoseconds) => (nanoseconds - _began) / 1000;

    private void Run()
    {
        while (!_isEnding)
        {
            LoadSettings settings = Settings;
            TakeOrders();
            _isBusy = settings.IsOn || _plan.HasFinalReads || _clients.Exists(static client => client.Operation is not null);
            if (_isBusy)
            {
                Turn(settings);
                continue;
            }

            _verdict.RecordPause(Now);
            foreach (LoadLink link in _links) { link.Dispose(); } // Nodes close what is silent.
            _wake.WaitOne();
        }

        foreach (LoadLink link in _links) { link.Dispose(); }
    }

    private void TakeOrders()
    {
        if (_changesKeys)
        {
            _changesKeys = false;
            _plan.ChangeKeys();
        }

        if (_beginsAnew)
        {
            _beginsAnew = false;
            _plan.ChangeKeys();
            _verdict.Reset();
        }

        while (_again.TryPeek(out ImmutableArray<int> keys))
        {
            _isBusy = true; // Before nobody can see any more that there is something to do.
            _plan.QueueFinalReads(keys);
            _lastReadsUntil = Now + LastReadsWithin;
            _again.TryDequeue(out _);
        }
    }

    private void Turn(LoadSettings settings)
    {
        long clock = BenchClock.Now();
        long now = Micros(clock);
        long next = now + Moment;
        while (_clients.Count < settings.Clients) { _clients.Add(new(_clients.Count) { Next = _plan.NextRequestTime(settings, now) }); }
        foreach (LoadLink link in _links) { link.Tend(clock); }
        foreach (LoadClient client in _clients)
        {
            if (client.Operation is { } open && now - open.Invoked >= LoadPlan.TimeoutMicros)
            {
                LoadLink asked = client.Link!;
                Ended(client, new(LoadOutcome.Unknown), clock);
                asked.Forget(clock);
            }

            bool mayAsk = client.Operation is null && client.Number < settings.Clients && (settings.IsOn || _plan.HasFinalReads);
            if (mayAsk && client.Next <= now) { Ask(client, settings, now); }
            next = Math.Min(next, client.Operation is { } waits ? waits.Invoked + LoadPlan.TimeoutMicros : mayAsk ? client.Next : next);
        }

        foreach (LoadLink link in _links) { link.Send(clock); }
        Receive(Math.Max(0, (next * 1000) + _began - BenchClock.Now()));
    }

    private void Receive(long nanoseconds)
    {
        LoadLink[] up = [.. _links.Where(static link => link.Socket is not null)];
        if (up.Length == 0)
        {
            _wake.WaitOne((int)Math.Min(5, (nanoseconds / 1_000_000) + 1));
            return;
        }

        bool[] isReadable = new bool[up.Length];
        BenchClock.WaitReadable([.. up.Select(static link => link.Socket!)], isReadable, nanoseconds);
        for (int i = 0; i < up.Length; i++)
        {
            if (isReadable[i]) { up[i].Receive(BenchClock.Now()); }
        }
    }

    private void Ask(LoadClient client, LoadSettings settings, long now)
    {
        if (_links.Any(static link => link.IsNew))
        {
            client.Next = now + 5_000; // They are being called.
            return;
        }

        LoadRequest question = _plan.Next(client.Number, settings, now);
        _keyLimit = Math.Max(_keyLimit, ((question.Key / LoadPlan.KeysPerSet) + 1) * LoadPlan.KeysPerSet);
        string name = settings.NodeFor(question);
        LoadLink[] wanted = [.. _links.Where(link => name == LoadSettings.AnyNode || link.Name == name)];
        LoadLink[] up = [.. wanted.Where(static link => link.Socket is not null)];
        if (up.Length > 1 && question.Kind != LoadKind.Eventual && now < client.AvoidedUntil) { up = [.. up.Where(link => link != client.Avoided)]; }
        LoadLink link = up.Length > 0 ? up[_random.Below(up.Length)] : wanted[_random.Below(wanted.Length)];
        client.Operation = _verdict.RecordRequest(question, link.Name, now);
        if (up.Length > 0) { link.Ask(client); }
        else { Ended(client, new(LoadOutcome.Refused), BenchClock.Now()); }
    }

    private void Ended(LoadClient client, LoadResponse answer, long clock)
    {
        LoadOperation operation = client.Operation!;
        long now = Math.Max(Micros(clock), operation.Invoked);
        _verdict.RecordCompletion(operation, answer, now);
        if (answer.Outcome == LoadOutcome.Unknown) { (client.Avoided, client.AvoidedUntil) = (client.Link, now + Avoidance); }
        (client.Operation, client.Link) = (null, null);
        client.Turn++;
        if (!operation.Request.IsFinalRead) { client.Next = _plan.NextRequestTime(Settings, operation.Invoked); }
        else if (answer.Outcome == LoadOutcome.Ok) { client.Next = now; }
        else
        {
            client.Next = now + Pause;
            if (now < _lastReadsUntil) { _plan.QueueFinalReads([operation.Request.Key]); }
        }
    }
}
