using Quorate.Core;
using Quorate.StateMachines;

namespace Quorate.Rpc.Transactions;

/// <summary>A view that waits to be dumped.</summary>
/// <param name="View">The view.</param>
/// <param name="Header">The header of its dump.</param>
internal sealed record PinnedView(IReadView View, DumpHeader Header)
{
    /// <summary>The state of its comparison with a backup, once that has begun.</summary>
    public DumpComparer? Comparer { get; set; }
}

/// <summary>
/// The views that this member keeps for backups as of one moment. They are released when their lease ends, because the
/// member that renews it may die. Thread-safe.
/// </summary>
/// <param name="time">The clock.</param>
internal sealed class PinnedViews(TimeProvider time) : IDisposable
{
    /// <summary>How long the views of a pin are kept without a renewal.</summary>
    public static readonly TimeSpan Lease = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, (ITimer Expiry, Dictionary<ShardId, PinnedView> Views)> _pins = [];
    private bool _isDisposed;

    /// <summary>The number of views.</summary>
    public int Count
    {
        get { lock (_gate) { return _pins.Values.Sum(static pin => pin.Views.Count); } }
    }

    /// <summary>Takes ownership of a view, unless the pin has one of that shard already.</summary>
    public bool TryAdd(ulong pin, PinnedView view)
    {
        lock (_gate)
        {
            if (_isDisposed) { return false; }
            if (!_pins.TryGetValue(pin, out var held))
            {
                _pins[pin] = held = (time.CreateTimer(_ => Release(pin), null, Lease, Timeout.InfiniteTimeSpan), []);
            }

            return held.Views.TryAdd(view.Header.Shard, view);
        }
    }

    /// <summary>Gives a view to the caller, who disposes of it. Returns null if there is none.</summary>
    public PinnedView? Take(ulong pin, ShardId shard)
    {
        lock (_gate)
        {
            return _pins.TryGetValue(pin, out var held) && held.Views.Remove(shard, out PinnedView? view) ? view : null;
        }
    }

    /// <summary>Takes a view back, or disposes of it if its pin was released meanwhile.</summary>
    public void Return(ulong pin, PinnedView view)
    {
        lock (_gate)
        {
            if (_pins.TryGetValue(pin, out var held) && held.Views.TryAdd(view.Header.Shard, view)) { return; }
        }

        view.View.Dispose();
    }

    /// <summary>Begins the lease of a pin again.</summary>
    public void Renew(ulong pin)
    {
        lock (_gate)
        {
            if (_pins.TryGetValue(pin, out var held)) { held.Expiry.Change(Lease, Timeout.InfiniteTimeSpan); }
        }
    }

    /// <summary>Releases the views of a pin.</summary>
    public void Release(ulong pin)
    {
        lock (_gate)
        {
            if (!_pins.Remove(pin, out var held)) { return; }
            held.Expiry.Dispose();
            foreach (PinnedView view in held.Views.Values) { view.View.Dispose(); }
        }
    }

    /// <summary>Releases all views, and takes no more.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            foreach (ulong pin in _pins.Keys.ToArray()) { Release(pin); }
        }
    }
}
