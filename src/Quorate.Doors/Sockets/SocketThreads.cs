using System.Collections.Concurrent;
using System.Net.Sockets;
using Microsoft.Win32.SafeHandles;
using Quorate.Node;
using Quorate.Node.Health;
using Quorate.Node.Sockets;

namespace Quorate.Doors.Sockets;

/// <summary>A socket that <see cref="SocketThreads"/> serve.</summary>
internal interface IServedSocket
{
    /// <summary>The socket.</summary>
    SafeSocketHandle Handle { get; }

    /// <summary>Something has come: events of epoll. Any thread, several at once. Must not throw.</summary>
    void Serve(uint events);
}

/// <summary>
/// Threads that wait for sockets and serve on the spot what has come, so that a request wakes one thread and no more.
/// </summary>
/// <remarks>
/// They wait in one epoll. Who is woken takes all sockets that have something, and what their clients ask for becomes one batch for the node (<see cref="DoorThread"/>): the more
/// they are, the less each costs. So there is a place for one thread on two processors: with more, each takes little, and they get in each other's way. Who is about to wait for
/// the disk gives his place, and the sockets that he has not served yet, to a thread that has none, and looks for another one when he is done. Such a thread is started when it is
/// needed for the first time.
/// </remarks>
internal sealed class SocketThreads : IDisposable
{
    /// <summary>Threads that wait for sockets or serve them.</summary>
    public static readonly int Places = Math.Max(1, ServerThreads.Cores / 2);
    private const uint AllChanges = SocketCalls.Readable | SocketCalls.Writable | SocketCalls.PeerClosed | SocketCalls.EdgeTriggered;
    private const int MostAtOnce = 64; // Sockets that a thread takes: what they ask for is one batch for the node.
    private const string TaskName = "sockets";
    private static readonly TimeSpan StallPeriod = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    [ThreadStatic]
    private static bool _hasPlace;

    [ThreadStatic]
    private static Queue<(uint Events, long Id, IServedSocket Socket)>? _taken; // What this thread has yet to serve.

    private readonly SafeFileHandle _poll = SocketCalls.NewEpoll();
    private readonly SafeFileHandle _end = SocketCalls.NewEventFd();
    private readonly ConcurrentDictionary<long, IServedSocket> _sockets = new();
    private readonly SleepingSemaphore _places = new(Places);
    private readonly List<Thread> _threads = []; // Its own lock.
    private readonly IDisposable _stallChecks;
    private readonly string _name;
    private int _spare = -Places; // Threads that look for a place, less free places.
    private long _lastId;
    private int _idle; // Threads that wait for sockets.
    private long _rounds; // Of all threads. Lost increments do no harm: only a change matters.
    private long _roundsSeen;
    private int _extraPlaces; // Added for threads that are blocked.
    private volatile int _additions; // How often that was done.
    private volatile bool _isEnding;

    /// <summary>Starts the threads.</summary>
    /// <param name="supervisor">Takes their failures.</param>
    /// <param name="name">The name of each thread.</param>
    /// <exception cref="IOException">The system has no more files.</exception>
    public SocketThreads(Supervisor supervisor, string name = "quorate-door")
    {
        _name = name;
        Supervisor = supervisor;
        for (int place = 0; place < Places; place++) { StartOne(); }
        _stallChecks = supervisor.Every(TaskName, StallPeriod, AddPlaceIfBlocked);
    }

    /// <summary>Takes the failures of the threads.</summary>
    public Supervisor Supervisor { get; }

    /// <summary>Threads started so far.</summary>
    public int Count
    {
        get { lock (_threads) { return _threads.Count; } }
    }

    /// <summary>Takes a socket in: from now on it is served whenever something changes.</summary>
    /// <returns>Its number here.</returns>
    /// <exception cref="IOException">The system has no room for it.</exception>
    public long Add(IServedSocket socket)
    {
        long id = Interlocked.Increment(ref _lastId);
        _sockets[id] = socket;
        try
        {
            SocketCalls.Register(_poll, socket.Handle, AllChanges, id);
        }
        catch
        {
            Remove(id);
            throw;
        }

        return id;
    }

    /// <summary>Forgets a socket; to be closed by its owner.</summary>
    public void Remove(long id) => _sockets.TryRemove(id, out _);

    /// <summary>Ends the threads. Sockets that are left are not served any more.</summary>
    public void Dispose()
    {
        if (_isEnding) { return; }
        _isEnding = true;
        _stallChecks.Dispose();
        SocketCalls.Register(_poll, _end, SocketCalls.Readable, 0); // Wakes all of them.
        Thread[] threads;
        lock (_threads) { threads = [.. _threads]; }
        _places.Release(threads.Length);
        foreach (Thread thread in threads)
        {
            if (thread != Thread.CurrentThread) { thread.Join(Patience); }
        }

        _poll.Dispose();
        _end.Dispose();
    }

    private void Run()
    {
        DoorThread.AllowInlineWork(GiveUpPlace);
        Span<(uint Events, long Id)> found = stackalloc (uint, long)[MostAtOnce];
        Queue<(uint Events, long Id, IServedSocket Socket)> taken = _taken = new(MostAtOnce);
        while (true)
        {
            if (!_hasPlace)
            {
                Interlocked.Increment(ref _spare);
                _places.Wait();
                _hasPlace = true;
            }

            if (_isEnding) { return; }
            Interlocked.Increment(ref _idle);
            int count = SocketCalls.WaitForEvents(_poll, found);
            Interlocked.Decrement(ref _idle);
            foreach ((uint events, long id) in found[..count])
            {
                if (_sockets.TryGetValue(id, out IServedSocket? socket)) { taken.Enqueue((events, id, socket)); }
            }

            _rounds++;
            int additions = _additions;
            while (taken.TryDequeue(out (uint Events, long Id, IServedSocket Socket) next))
            {
                try { next.Socket.Serve(next.Events); }
                catch (Exception e) when (Supervisor != Supervisor.None) { Supervisor.Report(TaskName, e); }
            }

            DoorThread.RunClaimedWork();
            if (additions != _additions) { ReturnExtraPlace(); }
        }
    }

    // A thread keeps its place during an fsync if the last one was quick. If the disk stalls then, reads and health
    // probes need another thread.
    private void AddPlaceIfBlocked()
    {
        long rounds = Volatile.Read(ref _rounds);
        bool isBlocked = rounds == _roundsSeen && Volatile.Read(ref _idle) == 0 && _places.Count == 0;
        _roundsSeen = rounds;
        if (!isBlocked || _isEnding) { return; }
        Interlocked.Increment(ref _extraPlaces);
        _additions++;
        _places.Release();
        if (Interlocked.Decrement(ref _spare) < 0) { StartOne(); }
    }

    // Called by a thread that was blocked when a place was added.
    private void ReturnExtraPlace()
    {
        if (!_hasPlace) { return; }
        if (Interlocked.Decrement(ref _extraPlaces) >= 0) { _hasPlace = false; }
        else { Interlocked.Increment(ref _extraPlaces); }
    }

    private void GiveUpPlace()
    {
        if (!_hasPlace) { return; }
        while (_taken!.TryDequeue(out (uint Events, long Id, IServedSocket Socket) next))
        {
            try
            {
                SocketCalls.Rearm(_poll, next.Socket.Handle, AllChanges, next.Id);
            }
            catch (ObjectDisposedException)
            {
                next.Socket.Serve(next.Events); // It is closed: that is soon said.
            }
        }

        if (Volatile.Read(ref _idle) > 0) { return; }
        _hasPlace = false;
        _places.Release();
        if (Interlocked.Decrement(ref _spare) < 0) { StartOne(); }
    }

    private void StartOne()
    {
        lock (_threads)
        {
            if (_threads.Count >= ServerThreads.MaxSocketThreads || _isEnding) { return; }
            var thread = new Thread(Run) { IsBackground = true, Name = _name };
            try
            {
                thread.UnsafeStart(); // Nothing of the connection that needs it flows along.
                _threads.Add(thread);
            }
            catch (OutOfMemoryException) when (_threads.Count > 0)
            {
                // Others have taken what the system allows: those that are there go on, and the next that waits tries again.
            }
        }
    }

    // SemaphoreSlim spins and yields before it sleeps. A place is rarely free that soon, since it takes a slow fsync.
    private sealed class SleepingSemaphore(int count)
    {
        private readonly object _gate = new();

        public int Count
        {
            get { lock (_gate) { return count; } }
        }

        public void Wait()
        {
            lock (_gate)
            {
                while (count == 0) { Monitor.Wait(_gate); }
                count--;
            }
        }

        public void Release(int added = 1)
        {
            lock (_gate)
            {
                count += added;
                for (int i = 0; i < added; i++) { Monitor.Pulse(_gate); }
            }
        }
    }
}
