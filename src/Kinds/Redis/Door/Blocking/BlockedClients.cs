using System.Text;
using Quorate.Doors.Common;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>
/// Clients that wait for a key, in the order in which they came. When the key changes, the first of them tries again,
/// and keeps its place if it gets nothing. One thread starts the attempts, so they reach the log in that order.
/// </summary>
/// <remarks>
/// Clients that compete for the same elements share a queue. A key has one for pops, one for each consumer group, and
/// one for XREAD, whose clients all get each entry. A client that leaves after it was called calls the next one, so no
/// element is left behind.
/// </remarks>
/// <param name="scheduler">Where they try, and their clock.</param>
internal sealed class BlockedClients(DoorScheduler scheduler)
{
    private const string PopQueue = "pop";
    private const string ReadQueue = "read";

    private static readonly TimeSpan PlaceKeptFor = TimeSpan.FromMilliseconds(500);

    private readonly DoorScheduler _scheduler = scheduler;
    private readonly Lock _gate = new();
    private readonly Dictionary<(int Database, string Key), Dictionary<string, LinkedList<Waiter>>> _waiters = [];
    private readonly Queue<Waiter> _woken = [];
    private readonly HashSet<Waiter> _trying = [];
    private readonly HashSet<Waiter> _heldBack = []; // They have met a wrong type, and have other keys too.
    private readonly Dictionary<long, Waiter> _byClient = [];
    private readonly Dictionary<long, (Waiter Waiter, ITimer End)> _kept = [];
    private bool _isCalling;
    private volatile int _count;
    private volatile int _tryingCount;

    /// <summary>True if anybody waits.</summary>
    public bool HasAny => _count > 0;

    /// <summary>Clients that wait.</summary>
    public int Count => _count;

    /// <summary>The number of keys for which clients wait.</summary>
    public int KeyCount
    {
        get { lock (_gate) { return _waiters.Count; } }
    }

    /// <summary>Returns the slots of the keys for which clients wait, or null if there are many.</summary>
    public int[]? SlotsOfFewKeys()
    {
        const int Few = 64;
        lock (_gate)
        {
            return _waiters.Count > Few
                ? null
                : [.. _waiters.Keys.Select(static one => KeySlot.Of(Encoding.Latin1.GetBytes(one.Key)))];
        }
    }

    /// <summary>Takes a client in. To be done before it looks at the keys, so that no change is missed.</summary>
    /// <param name="database">Its database.</param>
    /// <param name="spec">Its command.</param>
    /// <param name="words">The command's words.</param>
    public Waiter Add(int database, CommandSpec spec, Arguments words)
    {
        string[] keys = KeysOf(spec, words);
        var waiter = new Waiter(this, QueueOf(spec, words));
        lock (_gate)
        {
            foreach (string key in keys.Distinct(StringComparer.Ordinal))
            {
                if (!_waiters.TryGetValue((database, key), out Dictionary<string, LinkedList<Waiter>>? queues))
                {
                    _waiters[(database, key)] = queues = [];
                }

                if (!queues.TryGetValue(waiter.Queue, out LinkedList<Waiter>? queue))
                {
                    queues[waiter.Queue] = queue = [];
                }

                waiter.Places.Add(((database, key), queue.AddLast(waiter)));
            }

            _count++;
        }

        return waiter;
    }

    /// <summary>True if a client waits for one of the keys of a command.</summary>
    public bool WaitsForAny(int database, CommandSpec spec, Arguments words)
    {
        string[] keys = KeysOf(spec, words);
        lock (_gate) { return Array.Exists(keys, key => _waiters.ContainsKey((database, key))); }
    }

    /// <summary>Lets CLIENT UNBLOCK find a waiter by the id of its client, which may be another member's.</summary>
    public void Name(Waiter waiter, long clientId)
    {
        lock (_gate) { _byClient[waiter.ClientId = clientId] = waiter; }
    }

    /// <summary>
    /// Takes over the waiter of another member's client that needs more memory for its element. For a short time, the
    /// clients behind it are not called for that element.
    /// </summary>
    public void KeepPlace(Waiter waiter, long clientId)
    {
        lock (_gate)
        {
            ReleasePlace(clientId);
            _kept[clientId] = (waiter, _scheduler.CreateTimer(
                _ => ReleasePlace(clientId), null, PlaceKeptFor, Timeout.InfiniteTimeSpan));
        }
    }

    /// <summary>Ends what <see cref="KeepPlace"/> has begun for a client, if anything.</summary>
    public void ReleasePlace(long clientId)
    {
        lock (_gate)
        {
            if (!_kept.Remove(clientId, out (Waiter Waiter, ITimer End) kept)) { return; }
            kept.End.Dispose();
            kept.Waiter.Dispose();
        }
    }

    /// <summary>Wakes the clients that wait for the keys of a database.</summary>
    public void WakeDatabase(int database)
    {
        HashSet<string> keys;
        lock (_gate) { keys = [.. _waiters.Keys.Where(one => one.Database == database).Select(one => one.Key)]; }
        if (keys.Count > 0) { WakeAll(keys.Contains); }
    }

    /// <summary>Ends the wait of a client, as CLIENT UNBLOCK does. Returns false if it does not wait here.</summary>
    public bool TryUnblock(long clientId, bool isError)
    {
        Waiter? waiter;
        lock (_gate) { _byClient.Remove(clientId, out waiter); }
        waiter?.Unblock(isError ? "UNBLOCKED client unblocked via CLIENT UNBLOCK" : "");
        return waiter is not null;
    }

    /// <summary>Something has happened to a key.</summary>
    /// <param name="database">Its database.</param>
    /// <param name="key">The key.</param>
    /// <param name="name">The name of the keyspace event.</param>
    public void Wake(int database, ReadOnlySpan<byte> key, ReadOnlySpan<byte> name)
    {
        (int Database, string Key) place = (database, Encoding.Latin1.GetString(key));
        lock (_gate)
        {
            if (!_waiters.TryGetValue(place, out Dictionary<string, LinkedList<Waiter>>? queues)) { return; }
            string change = Encoding.Latin1.GetString(name);
            if (change is "xtrim" or "xdel" or "xgroup-createconsumer" or "expire") { return; }
            bool adds = change is "lpush" or "rpush" or "zadd" or "zincr" or "xadd";
            foreach ((string kind, LinkedList<Waiter> queue) in queues)
            {
                // Only a consumer must learn that its key is gone, and a client that a wrong type has held back.
                if (change != "del" || kind is not (PopQueue or ReadQueue)) { WakeFirst(queue, adds); }
                else if (_heldBack.Count > 0) { WakeHeldBack(queue); }
            }
        }
    }

    /// <summary>Anything may have changed: all look again, or those who wait for certain keys.</summary>
    public void WakeAll(Func<string, bool>? isMeant = null)
    {
        lock (_gate)
        {
            Waiter[] meant =
            [
                .. _waiters.Where(key => isMeant?.Invoke(key.Key.Key) != false)
                    .SelectMany(static key => key.Value.Values).SelectMany(static queue => queue),
            ];
            foreach (Waiter waiter in meant)
            {
                if (!waiter.IsWoken) { Call(waiter); }
            }
        }
    }

    /// <summary>True if <see cref="SettleAsync()"/> would not wait.</summary>
    public bool IsSettled => _tryingCount == 0;

    /// <summary>
    /// Waits until those who try now have got something or not. Who has pushed an element does so before his next command: then that sees what they have left of it.
    /// </summary>
    public ValueTask SettleAsync()
    {
        const int MostRounds = 4; // What one gets may be for the next to wait for.
        return IsSettled ? default : SettleAsync(MostRounds);
    }

    private static string[] KeysOf(CommandSpec spec, Arguments words)
    {
        // In the queue of its destination, a client would use up the calls for those that pop there.
        if (spec.Name is "blmove" or "brpoplpush") { return [Encoding.Latin1.GetString(words[1])]; }
        var places = new List<int>();
        foreach (KeyPlaces keys in spec.Keys) { keys.Find(words, places); }
        return [.. places.Select(place => Encoding.Latin1.GetString(words[place]))];
    }

    private static string QueueOf(CommandSpec spec, Arguments words) => spec.Name switch
    {
        "xread" => ReadQueue,
        "xreadgroup" => $"group {Encoding.Latin1.GetString(StreamReads.GroupOf(words))}",
        _ => PopQueue,
    };

    private async ValueTask SettleAsync(int rounds)
    {
        for (int round = 0; round < rounds && _tryingCount > 0; round++)
        {
            Task[] attempts;
            lock (_gate) { attempts = [.. _trying.Select(EndOfAttempt)]; }
            foreach (Task attempt in attempts) { await attempt.ConfigureAwait(false); }
        }
    }

    // A task for each who asks: of several who await one task, the runtime lets some go on elsewhere.
    private Task EndOfAttempt(Waiter waiter)
    {
        var end = new TaskCompletionSource(_scheduler.HasThreads ? TaskCreationOptions.RunContinuationsAsynchronously : TaskCreationOptions.None);
        waiter.Settling.Add(end);
        return end.Task;
    }

    // One element is for one client, so only the first that is not called already is woken. Under the lock.
    private void WakeFirst(LinkedList<Waiter> queue, bool hasElement)
    {
        foreach (Waiter waiter in queue)
        {
            // A client that was only called to check gets the element, or the one behind it would overtake it.
            if (waiter.IsWoken && (waiter.HasElement || !hasElement)) { continue; }
            waiter.HasElement = hasElement;
            if (!waiter.IsWoken) { Call(waiter); }
            if (waiter.Queue != ReadQueue) { return; }
        }
    }

    private void WakeHeldBack(LinkedList<Waiter> queue)
    {
        foreach (Waiter waiter in queue)
        {
            if (_heldBack.Remove(waiter) && !waiter.IsWoken) { Call(waiter); }
        }
    }

    private void Call(Waiter waiter)
    {
        waiter.IsWoken = true;
        _woken.Enqueue(waiter);
        if (_trying.Add(waiter)) { _tryingCount++; }
        if (_isCalling) { return; }
        _isCalling = true;
        _scheduler.Begin(CallWoken);
    }

    private void CallWoken()
    {
        while (true)
        {
            Waiter? waiter;
            lock (_gate)
            {
                _isCalling = _woken.TryDequeue(out waiter);
                if (!_isCalling) { return; }
            }

            waiter!.End(isCalled: true); // It sends its command on this thread.
        }
    }

    private void HasTried(Waiter waiter)
    {
        if (!_trying.Remove(waiter)) { return; }
        _tryingCount--;
        TaskCompletionSource[] settling = [.. waiter.Settling];
        waiter.Settling.Clear();
        foreach (TaskCompletionSource end in settling) { end.SetResult(); }
    }

    // Who cannot take what is there leaves it to those behind him.
    private void PassOn(Waiter waiter)
    {
        lock (_gate)
        {
            if (waiter.Places.Count > 1) { _heldBack.Add(waiter); }
            foreach ((_, LinkedListNode<Waiter> place) in waiter.Places)
            {
                LinkedListNode<Waiter>? next = place.Next;
                while (next is { Value.IsWoken: true }) { next = next.Next; }
                if (next is not null) { Call(next.Value); }
            }
        }
    }

    private void Remove(Waiter waiter)
    {
        lock (_gate)
        {
            _count--;
            _heldBack.Remove(waiter);
            bool wasCalled = waiter.IsWoken || _trying.Contains(waiter);
            if (_byClient.GetValueOrDefault(waiter.ClientId) == waiter) { _byClient.Remove(waiter.ClientId); }
            foreach (((int Database, string Key) place, LinkedListNode<Waiter> node) in waiter.Places)
            {
                LinkedList<Waiter> queue = node.List!;
                queue.Remove(node);
                if (queue.First is { Value: var next })
                {
                    // It may not have taken the element, or not all elements.
                    if (wasCalled && waiter.Queue != ReadQueue && !next.IsWoken) { Call(next); }
                }
                else if (_waiters[place].Remove(waiter.Queue) && _waiters[place].Count == 0) { _waiters.Remove(place); }
            }

            HasTried(waiter);
        }
    }

    /// <summary>A client that waits.</summary>
    internal sealed class Waiter(BlockedClients owner, string queue) : IDisposable
    {
        private TaskCompletionSource<bool>? _call; // Whoever completes it runs what follows.
        private bool _isRemoved;

        /// <summary>Where it stands.</summary>
        public List<((int Database, string Key) Place, LinkedListNode<Waiter> Node)> Places { get; } = [];

        /// <summary>The id of its client; 0 until it is named. Under the owner's lock.</summary>
        public long ClientId { get; set; }

        /// <summary>The name of its queue at each of its keys.</summary>
        public string Queue => queue;

        /// <summary>True if it was called for a new element and has not looked yet. Under the owner's lock.</summary>
        public bool HasElement { get; set; }

        /// <summary>True if its next attempt is for a new element, which a view may not show yet.</summary>
        public bool ExpectsWork { get; private set; }

        /// <summary>True if it was called and has not looked yet. Under the owner's lock.</summary>
        public bool IsWoken { get; set; }

        /// <summary>Those who go on when it has looked. Under the owner's lock.</summary>
        public List<TaskCompletionSource> Settling { get; } = [];

        /// <summary>Why it is not to wait any longer: null as long as it may; else an error, or empty for the answer of a time-out.</summary>
        public string? Reason { get; private set; }

        /// <summary>Ends its waiting.</summary>
        public void Unblock(string reason)
        {
            lock (owner._gate) { Reason ??= reason; }
            End(isCalled: true);
        }

        /// <summary>It could not take what is there: the next in each of its queues looks.</summary>
        public void PassOn() => owner.PassOn(this);

        /// <summary>Waits until it is called. False: the time is over.</summary>
        /// <exception cref="OperationCanceledException">The client is gone.</exception>
        public async ValueTask<bool> WaitAsync(TimeSpan time, CancellationToken gone)
        {
            gone.ThrowIfCancellationRequested();
            TaskCompletionSource<bool> call = new();
            lock (owner._gate)
            {
                if (Reason is not null) { return true; }
                if (IsWoken)
                {
                    TakeCall();
                    return true;
                }

                ExpectsWork = false;
                owner.HasTried(this);
                _call = call;
            }

            using ITimer clock = owner._scheduler.CreateTimer(static self => ((Waiter)self!).End(isCalled: false), this, time, Timeout.InfiniteTimeSpan);
            using CancellationTokenRegistration registration = gone.UnsafeRegister(static self => ((Waiter)self!).Leave(), this);
            return await call.Task.ConfigureAwait(false);
        }

        private void TakeCall() => (ExpectsWork, IsWoken, HasElement) = (HasElement, false, false);

        // The client is gone: whoever calls from now on calls another, as soon as this one is removed.
        private void Leave()
        {
            TaskCompletionSource<bool>? call;
            lock (owner._gate) { (call, _call) = (_call, null); }
            call?.TrySetCanceled();
        }

        /// <summary>Lets it go on, if it waits.</summary>
        public void End(bool isCalled)
        {
            TaskCompletionSource<bool>? call;
            lock (owner._gate)
            {
                call = _call;
                _call = null;
                if (call is not null && isCalled && Reason is null) { TakeCall(); } // Else Remove passes it on.
            }

            call?.TrySetResult(isCalled);
        }

        /// <inheritdoc/>
        public void Dispose()
        {
            if (!_isRemoved) { owner.Remove(this); }
            _isRemoved = true;
        }
    }
}
