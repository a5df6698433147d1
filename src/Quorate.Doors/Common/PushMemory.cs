namespace Quorate.Doors.Common;

/// <summary>A connection that gets messages which its client has not asked for one by one.</summary>
internal interface IPushTarget
{
    /// <summary>The bytes of the messages that wait for the client.</summary>
    long PushedBytes { get; }

    /// <summary>Releases these messages at once, and disconnects the client.</summary>
    void Drop(string reason);
}

/// <summary>A message for any number of connections. It counts once, while any of them holds it.</summary>
/// <param name="bytes">The message, as it is sent.</param>
internal sealed class PushMessage(ReadOnlyMemory<byte> bytes)
{
    private const int OverheadBytes = 96;

    private int _holders;

    /// <summary>The message, as it is sent.</summary>
    public ReadOnlyMemory<byte> Bytes => bytes;

    /// <summary>Notes that one more connection has queued the message.</summary>
    public void Hold(PushMemory memory)
    {
        if (Interlocked.Increment(ref _holders) == 1) { memory.Add(bytes.Length + OverheadBytes); }
    }

    /// <summary>Notes that a connection has sent or dropped the message.</summary>
    public void Release(PushMemory memory)
    {
        if (Interlocked.Decrement(ref _holders) == 0) { memory.Add(-bytes.Length - OverheadBytes); }
    }
}

/// <summary>
/// Counts the messages that wait for subscribers. A message cannot wait for memory, since the log has delivered it. So
/// at the limit, the subscribers that are furthest behind are disconnected. Thread-safe.
/// </summary>
/// <param name="memory">The budget of all doors.</param>
/// <param name="maxBytes">The limit for all messages together.</param>
internal sealed class PushMemory(RequestMemory memory, long maxBytes)
{
    private readonly Lock _gate = new();
    private readonly HashSet<IPushTarget> _behind = [];
    private long _bytes;

    /// <summary>True if publishers should slow down, so that subscribers can catch up.</summary>
    public bool IsCrowded => Volatile.Read(ref _bytes) > maxBytes / 2;

    /// <summary>Counts bytes that were queued, or with a negative number released.</summary>
    public void Add(long bytes)
    {
        Interlocked.Add(ref _bytes, bytes);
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
        while (Volatile.Read(ref _bytes) - newestBytes > maxBytes)
        {
            IPushTarget? slowest;
            lock (_gate) { slowest = _behind.MaxBy(static target => target.PushedBytes); }
            if (slowest is null) { return; }
            slowest.Drop($"it was the slowest subscriber when unread messages exceeded {maxBytes} bytes");
        }
    }
}
