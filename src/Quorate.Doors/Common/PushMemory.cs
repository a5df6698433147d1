namespace Quorate.Doors.Common;

/// <summary>A connection that gets messages which its client has not asked for one by one.</summary>
internal interface IPushTarget
{
    /// <summary>The connection's memory.</summary>
    MemoryClient Client { get; }

    /// <summary>The bytes of the messages that wait for the client.</summary>
    long PushedBytes { get; }

    /// <summary>Releases these messages at once, and disconnects the client.</summary>
    void Drop(string reason);
}

/// <summary>A message for connections of one keyspace. It counts once, while any of them holds it.</summary>
/// <param name="bytes">The message, as it is sent.</param>
internal sealed class PushMessage(ReadOnlyMemory<byte> bytes)
{
    private const int OverheadBytes = 96;

    private int _holders;

    /// <summary>The message, as it is sent.</summary>
    public ReadOnlyMemory<byte> Bytes => bytes;

    /// <summary>Notes that one more connection has queued the message.</summary>
    public void Hold(PushMemory memory, string keyspace)
    {
        if (Interlocked.Increment(ref _holders) == 1) { memory.Add(keyspace, bytes.Length + OverheadBytes); }
    }

    /// <summary>Notes that a connection has sent or dropped the message.</summary>
    public void Release(PushMemory memory, string keyspace)
    {
        if (Interlocked.Decrement(ref _holders) == 0) { memory.Add(keyspace, -bytes.Length - OverheadBytes); }
    }
}

/// <summary>
/// Counts the messages that wait for subscribers. A message cannot wait for memory, since the log has delivered it. So
/// at the limit, the keyspace that holds the most loses its slowest subscribers. Thread-safe.
/// </summary>
/// <param name="memory">The budget of all doors.</param>
/// <param name="maxBytes">The limit for all messages together.</param>
internal sealed class PushMemory(RequestMemory memory, long maxBytes)
{
    private readonly Lock _gate = new();
    private readonly HashSet<IPushTarget> _behind = [];
    private readonly FairLimit _held = new(maxBytes);

    /// <summary>True if a keyspace's publishers should slow down, so that subscribers can catch up.</summary>
    public bool IsCrowdedBy(string keyspace) => _held.Total > maxBytes / 2 && _held.HeldBy(keyspace) > maxBytes / 16;

    /// <summary>Counts bytes that were queued, or with a negative number released.</summary>
    public void Add(string keyspace, long bytes)
    {
        _held.Add(keyspace, bytes);
        memory.Add(bytes);
    }

    /// <summary>Notes whether messages wait for a connection.</summary>
    public void SetBehind(IPushTarget target, bool isBehind)
    {
        lock (_gate) { _ = isBehind ? _behind.Add(target) : _behind.Remove(target); }
    }

    /// <summary>Disconnects subscribers until the messages fit. The caller holds no lock of a connection.</summary>
    /// <param name="newestBytes">The size of the newest message, which may exceed the limit.</param>
    public void Enforce(int newestBytes)
    {
        while (_held.Total - newestBytes > maxBytes)
        {
            IPushTarget? slowest;
            lock (_gate) { slowest = _behind.MaxBy(one => (_held.HeldBy(one.Client.Keyspace), one.PushedBytes)); }
            if (slowest is null) { return; }
            slowest.Drop($"it was the slowest subscriber when unread messages exceeded {maxBytes} bytes");
        }
    }
}
