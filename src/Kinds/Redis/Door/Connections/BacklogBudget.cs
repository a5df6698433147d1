using Quorate.Doors.Common;

namespace Quorate.Redis.Door;

/// <summary>Limits the memory for requests that connections have read ahead (<see cref="RespInput"/>).</summary>
/// <param name="memory">The budget of all doors, against which the backlogs count.</param>
/// <param name="mostBytes">The limit for all connections of a member together.</param>
/// <param name="stallTimeout">How long a connection may stay at the limit before its client gets an error.</param>
internal sealed class BacklogBudget(RequestMemory memory, long mostBytes, TimeSpan stallTimeout)
{
    /// <summary>A connection may hold this much beyond the limit, so one client cannot use up all room.</summary>
    public const int GuaranteedBytes = RequestMemory.SmallBytes;

    private const int MinGuaranteedBytes = 256;
    private const long DefaultBytes = 1024 * 1024 * 1024; // Redis' client-query-buffer-limit.

    private readonly FairLimit _held = new(mostBytes);

    /// <summary>Makes the limit of a real member: 1 GiB, or half of the budget if that is less.</summary>
    public BacklogBudget(RequestMemory memory)
        : this(memory, Math.Min(DefaultBytes, memory.Bytes / 2), TimeSpan.FromSeconds(5))
    {
    }

    /// <summary>The limit for all connections together.</summary>
    public long MostBytes => mostBytes;

    /// <summary>How long a connection may stay at the limit before its client gets an error.</summary>
    public TimeSpan StallTimeout => stallTimeout;

    /// <summary>The bytes that connections hold now.</summary>
    public long Used => _held.Total;

    /// <summary>True if a connection that holds so much may read on. Thousands cannot all have the guarantee.</summary>
    public bool Guarantees(long held) =>
        held < (Used < mostBytes + (memory.Bytes / 16) ? GuaranteedBytes : MinGuaranteedBytes);

    /// <summary>True if a connection may hold more than the guaranteed bytes.</summary>
    public bool HasRoom(string keyspace) =>
        (Used < mostBytes && memory.Taken < memory.Bytes) || _held.HasReserve(keyspace, GuaranteedBytes);

    /// <summary>Counts bytes that a connection has taken, or with a negative number released.</summary>
    public void Add(string keyspace, long bytes)
    {
        _held.Add(keyspace, bytes);
        memory.Add(bytes);
    }
}
