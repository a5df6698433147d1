using Quorate.Node.Logging;
using Quorate.StateMachines.Cluster;

namespace Quorate.Doors.Common;

/// <summary>The memory budget that all doors of a node share. DESIGN.md explains its parts. Thread-safe.</summary>
public sealed class RequestMemory
{
    /// <summary>A buffer of up to this size is outside the budget, so small requests and replies never wait.</summary>
    internal const int SmallBytes = 64 * 1024;

    /// <summary>A connection passes a large reply to its socket in pieces of this size.</summary>
    internal const int PieceBytes = 128 * 1024;

    // The node copies each request into its log and its WAL, and the collector needs room to replace such buffers.
    private const int HeapPartOfRequests = 12;

    /// <summary>The reply that an unreserved request can always send. Few replies of writes are larger.</summary>
    internal const int BytesPerUnreserved = 16 * 1024 * 1024;

    private const int LargeUnreadBytes = 2 * 1024 * 1024; // More than etcd's largest request.
    private const int ConnectionBytes = 16 * 1024; // The objects of a connection whose command waits.

    private readonly LineLimiter _limiter = new(TimeSpan.FromSeconds(10));
    private readonly Lock _connecting = new();
    private readonly FairLimit _registered;
    private readonly FairLimit _unread;
    private readonly FairLimit _ranges;
    private long _taken;
    private long _connections;
    private long _yielded; // What the queues, and also the block cache, leave to connections.
    private long _unreserved;

    /// <summary>Creates a budget of this size. Default: 256 MiB.</summary>
    public RequestMemory(long bytes = 256 * 1024 * 1024)
    {
        Bytes = bytes;
        long heap = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
        Requests = new MemoryQueue(this, Math.Min(bytes / 2, heap / HeapPartOfRequests), holdersMayBlock: true);
        Replies = new MemoryQueue(this, bytes / 2);
        Scratch = new MemoryQueue(this, bytes / 8);
        Pushes = new PushMemory(this, bytes - QueuedBytes);
        _registered = new FairLimit(MaxRegisteredBytes);
        _unread = new FairLimit(MaxRegisteredBytes);
        _ranges = new FairLimit(bytes);
    }

    /// <summary>What there is.</summary>
    public long Bytes { get; }

    /// <summary>What requests have taken.</summary>
    public long Taken => Volatile.Read(ref _taken);

    /// <summary>What they share beside it: the processors.</summary>
    public ScanScheduler Turns { get; } = new();

    /// <summary>Gets a line when a client is disconnected for lack of memory. Default: no log.</summary>
    internal INodeLog? Log { get; init; }

    /// <summary>Gets the bytes that the block cache must leave to connections, whenever they change.</summary>
    internal Action<long>? YieldCache { get; init; }

    /// <summary>Grants memory for requests, from their arrival until they have run.</summary>
    internal MemoryQueue Requests { get; }

    /// <summary>Grants memory for replies, until they are sent.</summary>
    internal MemoryQueue Replies { get; }

    /// <summary>Grants memory for work that waits for nothing else, such as decompression.</summary>
    internal MemoryQueue Scratch { get; }

    /// <summary>Counts the messages that wait for subscribers.</summary>
    internal PushMemory Pushes { get; }

    /// <summary>Reuses the large buffers for which the queues have granted memory.</summary>
    internal SpareBuffers Buffers { get; } = new();

    /// <summary>The queues grant memory up to this total. The rest is for those that cannot wait.</summary>
    internal long QueuedBytes => (Bytes / 4 * 3) - Volatile.Read(ref _yielded);

    /// <summary>The bytes that connections hold beyond the budget.</summary>
    internal long Overdrawn => Requests.Overdrawn + Replies.Overdrawn + Scratch.Overdrawn;

    /// <summary>The largest reply that a door builds in one piece.</summary>
    internal int MaxReplyBytes => (int)Math.Clamp(Bytes, 32 * 1024 * 1024, 256 * 1024 * 1024);

    /// <summary>The limit for what clients register for as long as they are connected, such as subscriptions.</summary>
    internal long MaxRegisteredBytes => Math.Max(Bytes / 2, 16 * 1024 * 1024);

    /// <summary>Takes so much, or nothing if that is not there.</summary>
    public bool TryTake(long amount)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(amount);
        long taken = Volatile.Read(ref _taken);
        while (amount <= Bytes - taken)
        {
            long seen = Interlocked.CompareExchange(ref _taken, taken + amount, taken);
            if (seen == taken) { return true; }
            taken = seen;
        }

        return false;
    }

    /// <summary>
    /// Counts what the replies of an etcd keyspace hold, or with a negative number release. Returns true if they
    /// hold at most their reserve, which they get even if others hold the whole budget.
    /// </summary>
    internal bool CountRange(string keyspace, long amount)
    {
        _ranges.Add(keyspace, amount);
        return keyspace == KeyspaceRules.DefaultName
            ? _ranges.HeldBy(keyspace) <= Bytes / 8
            : _ranges.HeldBy(keyspace) <= Bytes / 16 && Taken + amount <= Bytes + (Bytes / 4);
    }

    /// <summary>Gives back what was taken.</summary>
    public void Give(long amount) => Interlocked.Add(ref _taken, -amount);

    /// <summary>Counts bytes that have a limit of their own, or with a negative number releases them.</summary>
    internal void Add(long amount) => Interlocked.Add(ref _taken, amount);

    /// <summary>Counts clients that have connected, or with a negative number those that have left.</summary>
    /// <remarks>The heap has room for half the budget's size. The queues and the block cache share the rest.</remarks>
    internal void CountConnections(int change)
    {
        lock (_connecting)
        {
            _connections += change;
            long yielded = Math.Clamp(((_connections * ConnectionBytes) - (Bytes / 2)) / 2, 0, Bytes / 2);
            if (Interlocked.Exchange(ref _yielded, yielded) != yielded) { YieldCache?.Invoke(yielded); }
        }
    }

    /// <summary>Counts a registration, or with a negative number releases it. False if it does not fit.</summary>
    internal bool TryRegister(string keyspace, long amount)
    {
        if (!_registered.TryAdd(keyspace, amount)) { return false; }
        Add(amount);
        return true;
    }

    /// <summary>The same for unread requests of streaming calls.</summary>
    /// <param name="keyspace">The keyspace of the calls.</param>
    /// <param name="amount">The bytes to count or to release.</param>
    /// <param name="held">What the connection holds. Large holders leave half of the limit to the others.</param>
    internal bool TryCountUnread(string keyspace, long amount, long held)
    {
        bool isExcess = amount > 0 && held > LargeUnreadBytes && _unread.Total + amount > MaxRegisteredBytes / 2;
        if ((isExcess && !_unread.HasReserve(keyspace, amount)) || !_unread.TryAdd(keyspace, amount)) { return false; }
        Add(amount);
        return true;
    }

    /// <inheritdoc cref="MemoryClient.TryBeginUnreserved"/>
    internal bool TryBeginUnreserved()
    {
        if (Interlocked.Increment(ref _unreserved) <= Bytes / BytesPerUnreserved) { return true; }
        EndUnreserved();
        return false;
    }

    /// <summary>Ends a request that <see cref="TryBeginUnreserved"/> has admitted.</summary>
    internal void EndUnreserved() => Interlocked.Decrement(ref _unreserved);

    /// <summary>Logs that a connection ends for lack of memory.</summary>
    internal void ReportDisconnect(string client, string reason)
    {
        if (Log is null || !_limiter.MayWrite("disconnected", out long suppressed)) { return; }
        Log.Write(
            LogSeverity.Warning, "client-disconnected", new("client", client), new("reason", reason),
            new("limit", $"--request-memory-bytes is {Bytes}"), new("suppressed", suppressed));
    }
}
