using System.Collections.Concurrent;
using System.Numerics;
using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Brings the machine of a shard and its door together, whichever comes first. Thread-safe.</summary>
public sealed class ShardListeners
{
    private readonly ConcurrentDictionary<ShardId, Relay> _relays = new();

    /// <summary>Returns the keyspace to which a shard must report, although no client has used it; or null.</summary>
    internal Func<ShardId, RedisKeyspace?>? Open { get; set; }

    /// <summary>What a shard's machine tells what it applies.</summary>
    public IChangeListener Of(ShardId shard) => RelayOf(shard);

    /// <summary>Reports the changes of a shard to this keyspace from now on, and to no other.</summary>
    internal void Attach(ShardId shard, RedisKeyspace keyspace) => RelayOf(shard).To = keyspace;

    /// <summary>Says where this member's replica of a shard may have deleted keys.</summary>
    internal DeletionTest DeletionsOf(ShardId shard) => RelayOf(shard).Deletions.MayHaveDeleted;

    /// <summary>Returns the state of a shard's outbox, as this member's replica has last reported it.</summary>
    internal OutboxHead OutboxOf(ShardId shard) => RelayOf(shard).Outbox;

    /// <summary>Returns the last message of that outbox on which the state of some slots may depend.</summary>
    internal ulong LastMessageBefore(ShardId shard, ulong slots) => RelayOf(shard).LastMessageBefore(slots);

    private Relay RelayOf(ShardId shard) => _relays.GetOrAdd(shard, static (id, all) => new Relay(id, all), this);

    // The shards of a keyspace are applied in parallel, so the state of the command in progress is kept here.
    private sealed class Relay(ShardId shard, ShardListeners all) : IChangeListener
    {
        private readonly ulong[] _followed = new ulong[64];
        private volatile RedisKeyspace? _to;
        private volatile OutboxHead _outbox = OutboxHead.Empty;
        private ulong _origin;
        private bool _wasOpened;
        private bool _skipsEvents;

        public RedisKeyspace? To
        {
            set => _to = value;
        }

        public RecentDeletions Deletions { get; } = new();

        public OutboxHead Outbox => _outbox;

        public bool IsListening => _to is { IsListening: true };

        public bool WantsNewKeys => _to is { WantsNewKeys: true };

        public bool IsMonitoring => _to is { Monitors.HasAny: true };

        public void Begins(ulong origin) => _origin = origin;

        public void SkipEvents(bool skips) => _skipsEvents = skips;

        public void Changed(int database, ReadOnlySpan<byte> key, EventKind kind, ReadOnlySpan<byte> name)
        {
            if (_to is not { } keyspace) { return; }
            keyspace.Changed(database, key, kind, name, shard, _origin);
            if (_outbox.Version > 0 || _skipsEvents || !keyspace.HasSubscribers) { return; }
            keyspace.Configuration.Events.Publish(this, database, key, kind, name);
        }

        public void OutboxChanged(OutboxHead head)
        {
            _outbox = head;
            if (head.Last > head.Trimmed) { _to?.Messages.NoteStored(shard); }
        }

        public void SlotsFollow(ulong slots, ulong message)
        {
            for (; slots != 0; slots &= slots - 1)
            {
                Volatile.Write(ref _followed[BitOperations.TrailingZeroCount(slots)], message);
            }
        }

        public ulong LastMessageBefore(ulong slots)
        {
            ulong last = 0;
            for (; slots != 0; slots &= slots - 1)
            {
                last = Math.Max(last, Volatile.Read(ref _followed[BitOperations.TrailingZeroCount(slots)]));
            }

            return last;
        }

        public void Reaches(LogIndex entry, IStoreReader store) =>
            (_to ?? all.Open?.Invoke(shard))?.Reaches(shard, entry, store);

        public void Missed()
        {
            if (_wasOpened) { _to?.Delivery.Missed(shard); }
            _wasOpened = true;
        }

        public void Deleted(ulong hash, LogIndex entry) => Deletions.Add(hash, entry);

        public void DeletedAny(LogIndex entry) => Deletions.AddAny(entry);

        public void Flushed(int database) => _to?.Flushed(database, shard);

        public void Published(ReadOnlySpan<byte> channel, ReadOnlySpan<byte> message, bool isSharded) =>
            _to?.Delivery.Published(channel, message, isSharded, shard);

        public void Runs(int database, CommandSpec spec, Arguments words)
        {
            if (_to is not { } keyspace) { return; }
            if (keyspace.Monitors.HasAny) { keyspace.Monitors.Tell($"{database} lua", words); }
            if (_origin == 0 || SessionAudit.IsOwnOrigin(_origin) || !spec.IsReadOnly) { return; }
            foreach ((int place, _) in CommandKeys.Of(spec, words))
            {
                keyspace.Tracking.NoteRead(words[place], _origin);
            }
        }

        public void UsersChanged(ulong version, Func<string, AccessUser?> find) =>
            _to?.UsersChanged(shard, version, find);

        public void Fills() => _to?.Evictor.Begin();

        public void Renewed() => _to?.Renewed();

        public void Configured() => _to?.Configuration.Configured();

        public void Denied(string user, IReadOnlyList<AccessDenial> denials)
        {
            if (_to is not { } keyspace) { return; }
            keyspace.Access.Log.Hold(user, denials);
            SessionAudit.RecordScripts(keyspace, shard, _origin, user, denials);
        }
    }
}
