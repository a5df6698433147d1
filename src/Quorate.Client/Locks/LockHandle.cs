namespace Quorate.Client;

/// <summary>
/// A distributed lock that is held. Dispose of it to release it; the next waiter then acquires it immediately.
/// </summary>
/// <remarks>
/// <para>
/// <b>What a lock does not guarantee</b>: two processes can act as the holder at the same time. The server expires the
/// lease of a holder that stops renewing it. A paused process (garbage collection, a debugger, a suspended machine)
/// notices this late, and messages that it sent earlier can arrive later still. A lock only avoids duplicate work. To
/// protect data, use fencing. Write to the same cluster in transactions that include <see cref="StillHeld"/>. Send
/// <see cref="FencingToken"/> with writes to any other system, which must reject a token that is smaller than the
/// largest it has seen.
/// </para>
/// <para>
/// If the lock's key is deleted manually, the next waiter acquires the lock. <see cref="Lost"/> does not report this,
/// but fencing detects it.
/// </para>
/// </remarks>
public sealed class LockHandle : IAsyncDisposable
{
    private readonly QueuePlace _place;

    internal LockHandle(QueuePlace place) => _place = place;

    /// <summary>The key that represents this holder.</summary>
    public Blob Key => _place.Key;

    /// <summary>The revision at which <see cref="Key"/> was created. Each later holder has a larger token.</summary>
    public long FencingToken => _place.Created;

    /// <summary>
    /// Canceled before the lock can pass to another holder, and when it is released. See <see cref="Lease.Lost"/>.
    /// </summary>
    public CancellationToken Lost => _place.Lease.Lost;

    /// <summary>True if the local clocks guarantee that the lock is still held.</summary>
    public bool IsHeld => _place.Lease.IsAlive;

    /// <summary>
    /// A comparison that succeeds only while the lock is held. It is evaluated atomically with the transaction that
    /// contains it, and so fences writes to this cluster.
    /// </summary>
    public Compare StillHeld => Compare.CreateRevision(_place.Key, Relation.Equal, _place.Created);

    /// <summary>Releases the lock.</summary>
    public ValueTask DisposeAsync() => _place.DisposeAsync();
}
