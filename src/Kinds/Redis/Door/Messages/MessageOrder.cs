using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>
/// Puts all messages of a sharded keyspace into the log of its first shard, before their commands are answered.
/// Machine/Messages/Messages.md describes the design. Thread-safe.
/// </summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="listeners">Know the outboxes of this member's replicas.</param>
internal sealed class MessageOrder(RedisKeyspace keyspace, ShardListeners listeners) : ICommandFollowUp
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(7);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<ShardId, OutboxRelay> _relays = new();

    /// <summary>False while a member runs a release in which each shard delivers its own messages.</summary>
    public bool IsOn => keyspace.Node.Level >= FeatureLevel.OrderedPubSub;

    /// <summary>The keyspace events that the shards publish.</summary>
    public EventChoice Events =>
        IsOn && keyspace.Sharded is { } sharded ? keyspace.OutboxOf(sharded.Shard).Events : EventChoice.None;

    /// <inheritdoc/>
    public ValueTask<bool> TryCompleteAsync(ShardId shard) =>
        Waits(shard, keyspace.OutboxOf(shard).Last) || (keyspace.IsRemote(shard) && IsOn)
            ? RelayAsync(shard)
            : new(true);

    /// <summary>
    /// Delivers the messages of the writes that a read of this member's replica may have seen. Its client could
    /// otherwise react with a message that overtakes them. Returns false if that keeps failing.
    /// </summary>
    /// <param name="shard">The shard.</param>
    /// <param name="slots">The read's <see cref="StructureReader.UsedSlots"/>.</param>
    public ValueTask<bool> TryCompleteReadAsync(ShardId shard, ulong slots = ulong.MaxValue) =>
        Waits(shard, listeners.LastMessageBefore(shard, slots)) ? RelayAsync(shard) : new(true);

    /// <summary>
    /// Prepares the commit of a draft that publishes. The messages of the writes that it has seen are delivered first.
    /// The first shard becomes the coordinator, which applies its part before the client is answered.
    /// </summary>
    public async ValueTask<bool> TryPrepareAsync(List<DraftPart> parts)
    {
        for (int i = 0; i < parts.Count; i++)
        {
            if (parts[i].Shard == keyspace.Sharded?.Shard) { parts[i] = parts[i] with { Effects = int.MaxValue }; }
            else if (IsOn && !await RelayOf(parts[i].Shard).TryRelayAsync().ConfigureAwait(false)) { return false; }
        }

        return true;
    }

    /// <summary>Notes that messages wait in a shard's outbox.</summary>
    public void NoteStored(ShardId shard) => RelayOf(shard).Schedule();

    /// <summary>Copies the choice of keyspace events to all shards. Returns false if one may lack it.</summary>
    public async ValueTask<bool> TryConfigureAsync()
    {
        for (int attempt = 0; IsOn && keyspace.Sharded is { } sharded; attempt++)
        {
            Task<int?>[] shards = [.. sharded.Groups.Select(shard => RelayOf(shard.Shard).ConfigureAsync())];
            int? slots = 0;
            foreach (Task<int?> shard in shards) { slots += await shard.ConfigureAwait(false); }
            if (slots is null or >= KeySlot.Count) { return slots is not null; }
            if (!await keyspace.WaitForSplitAsync(sharded, attempt).ConfigureAwait(false)) { return false; }
        }

        return true;
    }

    /// <summary>Maintains the outboxes of the shards that this member leads. To be called once a second.</summary>
    public void Tick()
    {
        if (!IsOn || !keyspace.TryFind(out _, out _) || keyspace.Sharded is not { } sharded) { return; }
        foreach (ShardId shard in sharded.Shards)
        {
            OutboxHead head = keyspace.OutboxOf(shard);
            if (head.Last > head.Trimmed || head.Events != keyspace.Configuration.Events) { RelayOf(shard).Tick(); }
        }
    }

    /// <summary>Delivers the messages that wait in a shard. Returns false if that keeps failing.</summary>
    public async ValueTask<bool> RelayAsync(ShardId shard)
    {
        long begun = keyspace.Scheduler.GetTimestamp();
        while (!await RelayOf(shard).TryRelayAsync().ConfigureAwait(false))
        {
            if (keyspace.Scheduler.GetElapsedTime(begun) >= Timeout) { return false; }
            await keyspace.Scheduler.DelayAsync(RetryDelay).ConfigureAwait(false);
        }

        return true;
    }

    private bool Waits(ShardId shard, ulong message) => message > 0 && !RelayOf(shard).IsDelivered(message);

    /// <summary>Returns the relay of a shard.</summary>
    public OutboxRelay RelayOf(ShardId shard) =>
        _relays.GetOrAdd(shard, static (id, owner) => new(owner, id), keyspace);
}
