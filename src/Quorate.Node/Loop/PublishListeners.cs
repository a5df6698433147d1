using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Node.Loop;

/// <summary>
/// The callbacks to run when a shard makes newly applied state visible to readers. Adding and removing callbacks is
/// thread-safe. The callbacks run on the shard's event loop.
/// </summary>
internal sealed class PublishListeners
{
    private ImmutableDictionary<ShardId, ImmutableArray<Listener>> _listeners = ImmutableDictionary<ShardId, ImmutableArray<Listener>>.Empty;

    public IDisposable Add(ShardId shard, Action published)
    {
        var listener = new Listener(this, shard, published);
        ImmutableInterlocked.Update(
            ref _listeners, static (all, added) => all.SetItem(added.Shard, all.GetValueOrDefault(added.Shard, []).Add(added)), listener);
        return listener;
    }

    public void Notify(ShardId shard)
    {
        if (!_listeners.TryGetValue(shard, out ImmutableArray<Listener> listeners)) { return; }
        foreach (Listener listener in listeners) { listener.Published(); }
    }

    private sealed class Listener(PublishListeners owner, ShardId shard, Action published) : IDisposable
    {
        public ShardId Shard { get; } = shard;

        public Action Published { get; } = published;

        public void Dispose() => ImmutableInterlocked.Update(
            ref owner._listeners,
            static (all, removed) => all.GetValueOrDefault(removed.Shard, []).Remove(removed) is { IsEmpty: false } left
                ? all.SetItem(removed.Shard, left)
                : all.Remove(removed.Shard),
            this);
    }
}
