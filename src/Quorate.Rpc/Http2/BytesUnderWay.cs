using Quorate.Doors.Common;

namespace Quorate.Rpc.Http2;

/// <summary>Counts what is held for calls to another member: requests until they are answered, and answers until they are passed on. Any thread.</summary>
/// <param name="most">From here on nothing is begun.</param>
/// <param name="all">Counts the same for all members together; null: this one does.</param>
/// <param name="memory">The budget that the bytes count against, if any.</param>
internal sealed class BytesUnderWay(long most, BytesUnderWay? all = null, RequestMemory? memory = null)
{
    private const int QuietFraction = 64;

    private long _bytes;

    /// <summary>Whether something may be added.</summary>
    public bool HasRoom => Volatile.Read(ref _bytes) < most && all is not { HasRoom: false };

    /// <summary>True if any keyspace may begin a call. The last quarter is reserved.</summary>
    public bool HasSharedRoom => Volatile.Read(ref _bytes) < most / 4 * 3 && all is not { HasSharedRoom: false };

    /// <summary>True if a call may begin that can wait for its keyspace's limits. It leaves half to others.</summary>
    public bool HasRoomToWait => Volatile.Read(ref _bytes) < most / 2 && all is not { HasRoomToWait: false };

    /// <summary>So many are held now.</summary>
    public long Count => Volatile.Read(ref _bytes);

    private bool HasReserve => Volatile.Read(ref _bytes) < most / 8 * 7 && all is not { HasReserve: false };

    /// <summary>True if a keyspace that holds so many bytes may use the first half of the reserve.</summary>
    public bool HasReserveFor(long held) => held < most / QuietFraction && HasReserve;

    /// <summary>More are held, or, below 0, less.</summary>
    public void Add(long bytes)
    {
        Interlocked.Add(ref _bytes, bytes);
        all?.Add(bytes);
        memory?.Add(bytes);
    }
}
