using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Brings the machine of a shard and its door together, whichever comes first.</summary>
public sealed class ShardListeners
{
    private readonly ConcurrentDictionary<ShardId, Relay> _relays = new();

    /// <summary>What a shard's machine tells what it applies.</summary>
    public IChangeListener Of(ShardId shard) => _relays.GetOrAdd(shard, static id => new Relay(id));

    /// <summary>From now on this one hears it, and nobody else.</summary>
    public void Attach(ShardId shard, IChangeListener listener) =>
        _relays.GetOrAdd(shard, static id => new Relay(id)).To = listener;

    private sealed class Relay(ShardId shard) : IChangeListener
    {
        private volatile IChangeListener? _to;

        public IChangeListener? To
        {
            set => _to = value;
        }

        public bool IsListening => _to is { IsListening: true };

        public bool WantsNewKeys => _to is { WantsNewKeys: true };

        public void Changed(int database, ReadOnlySpan<byte> key, EventKind kind, ReadOnlySpan<byte> name)
        {
            _to?.ComesFrom(shard);
            _to?.Changed(database, key, kind, name);
        }

        public void Flushed(int database) => _to?.Flushed(database);

        public void Published(ReadOnlySpan<byte> channel, ReadOnlySpan<byte> message, bool isSharded)
        {
            _to?.ComesFrom(shard);
            _to?.Published(channel, message, isSharded);
        }

        public bool IsMonitoring => _to is { IsMonitoring: true };

        public void Runs(int database, Arguments words) => _to?.Runs(database, words);

        public void Fills() => _to?.Fills();

        public void Begins(ulong origin) => _to?.Begins(origin);

        public void Renewed() => _to?.Renewed();

        public void Configured() => _to?.Configured();

        public void Denied(string user, IReadOnlyList<AccessDenial> denials) => _to?.Denied(user, denials);
    }
}
