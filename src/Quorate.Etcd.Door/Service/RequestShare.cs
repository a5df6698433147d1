using Quorate.Doors.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Etcd.Door;

/// <summary>What one request has taken of the <see cref="RequestMemory"/>. One thread at a time, but for the end.</summary>
/// <param name="memory">The budget of all doors.</param>
/// <param name="keyspace">The keyspace of the request, which has a reserve.</param>
internal sealed class RequestShare(RequestMemory memory, string keyspace = "") : IReadMemory, IDisposable
{
    // Taken in advance, so that not every record is a matter of all. Nobody is asked for the first page.
    private const long StepBytes = EtcdService.PageBytes;

    private long _taken;
    private long _mayUse = EtcdService.PageBytes;

    /// <summary>What the request has asked for.</summary>
    public long Used { get; private set; }

    /// <inheritdoc/>
    /// <remarks>Who has much leaves a quarter to those who need little: small answers go on beside large ones.</remarks>
    public bool TryTake(long bytes)
    {
        if (Used + bytes > _mayUse)
        {
            long more = Math.Max(Used + bytes - _mayUse, StepBytes);
            if (memory.CountRange(keyspace, more)) { memory.Add(more); }
            else if (!TryTakeShared(more))
            {
                memory.CountRange(keyspace, -more);
                return false;
            }

            _taken += more;
            _mayUse += more;
        }

        Used += bytes;
        return true;
    }

    /// <summary>Gives all back; a second time, nothing.</summary>
    public void Dispose()
    {
        long taken = Interlocked.Exchange(ref _taken, 0);
        if (taken == 0) { return; }
        memory.CountRange(keyspace, -taken);
        memory.Give(taken);
    }

    private bool TryTakeShared(long more)
    {
        bool hasMuch = _taken + more > memory.Bytes / 64;
        return !(hasMuch && memory.Taken + more > memory.Bytes / 4 * 3) && memory.TryTake(more);
    }
}
