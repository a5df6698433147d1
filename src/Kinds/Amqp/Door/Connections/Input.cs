using System.IO.Pipelines;
using Quorate.Doors.Common;
using Quorate.Doors.Limits;

namespace Quorate.Amqp.Door.Connections;

/// <summary>The bytes that a connection has received, and the memory for its copies of them.</summary>
/// <param name="pipe">The connection's input.</param>
/// <param name="memory">The connection's memory.</param>
/// <param name="throttle">The keyspace's throttle.</param>
/// <param name="wake">Gives the connection a turn.</param>
/// <param name="gone">Cancelled when the connection has ended.</param>
internal sealed class Input(
    PipeReader pipe, MemoryClient memory, KeyspaceThrottle throttle, Action wake, CancellationToken gone) : IDisposable
{
    private readonly ReceiveBuffer _buffer = new(memory) { Throttle = throttle };
    private readonly Pending<ReadResult> _read = new(wake);
    private readonly Pending<bool> _growth = new(wake);

    /// <summary>The bytes that are not served yet.</summary>
    public ReadOnlySpan<byte> Held => _buffer.Held.Span;

    /// <summary>True once the client sends nothing more.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>True if the connection has served all whole frames, and waits for the client.</summary>
    public bool WaitsForClient => _read.IsActive && !_read.IsDone;

    /// <summary>Returns false during a wait for memory. No other member may be used then.</summary>
    public bool TryResume() => _growth.TryTake(out _) || !_growth.IsActive;

    /// <summary>Removes bytes that were served.</summary>
    public void Consume(int length) => _buffer.Consume(length);

    /// <summary>Adds to <see cref="Held"/>. If that fails, the connection gets a turn when it can try again.</summary>
    /// <param name="isTrusted">False before the login.</param>
    public bool TryReceive(bool isTrusted)
    {
        if (HasEnded) { return false; }
        if (_buffer.IsFull)
        {
            _growth.Start(WaitAsync(_buffer.GrowAsync(expected: 0, gone)));
            return false;
        }

        if (_buffer.HasAdopted)
        {
            _buffer.TakeAdopted(isTrusted);
            return true;
        }

        if (!_read.IsActive) { _read.Start(pipe.ReadAsync(gone)); }
        if (!_read.TryTake(out ReadResult read)) { return false; }
        HasEnded = read.Buffer.IsEmpty && read.IsCompleted;
        _buffer.Take(pipe, read.Buffer, isTrusted);
        return !HasEnded;
    }

    /// <summary>Takes memory for copies of this total size.</summary>
    /// <param name="bytes">The size.</param>
    /// <param name="mayWait">True to wait for the memory. The connection then gets a turn when it is there.</param>
    public bool TryKeep(int bytes, bool mayWait)
    {
        if (_buffer.TryKeep(bytes)) { return true; }
        if (mayWait) { _growth.Start(WaitAsync(_buffer.KeepAsync(bytes, gone))); }
        return false;
    }

    /// <summary>Returns the memory that the connection no longer needs.</summary>
    /// <param name="kept">The size of the copies that it still has.</param>
    /// <param name="isIdle">True if it has no request left to work on.</param>
    /// <param name="isThrottled">True if its next request waits for the keyspace's limits.</param>
    public void Trim(int kept, bool isIdle, bool isThrottled)
    {
        if (_growth.IsActive) { return; }
        _buffer.KeepOnly(kept);
        if (isIdle && (WaitsForClient || isThrottled)) { _buffer.Trim(); }
    }

    /// <summary>Puts what another member has received in front of the pipe.</summary>
    public void TakeOver(ReadOnlyMemory<byte> bytes) => _buffer.Adopt(bytes);

    /// <summary>Leaves the pipe to its next reader, and returns the bytes that are not served yet.</summary>
    /// <returns>False until the waits have ended, which the caller has cancelled.</returns>
    public bool TryHandOver(out ReadOnlySpan<byte> unserved)
    {
        unserved = default;
        try
        {
            if (_read.TryTake(out ReadResult read)) { pipe.AdvanceTo(read.Buffer.Start); }
            if (!TryResume() || _read.IsActive) { return false; }
        }
        catch (OperationCanceledException)
        {
            return TryHandOver(out unserved);
        }

        unserved = _buffer.HandOver();
        return true;
    }

    /// <inheritdoc/>
    public void Dispose() => _buffer.Dispose();

    private static async ValueTask<bool> WaitAsync(ValueTask growth)
    {
        await growth.ConfigureAwait(false);
        return true;
    }
}
