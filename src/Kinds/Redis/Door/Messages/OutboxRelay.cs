using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>
/// Brings the messages of one shard's outbox to the first shard. Several members may do so at once. Thread-safe.
/// </summary>
internal sealed class OutboxRelay
{
    // The member of a client relays at once. The leader waits, so that it rarely proposes the same messages.
    private static readonly TimeSpan LeaderDelay = TimeSpan.FromMilliseconds(20);

    private readonly RedisKeyspace _keyspace;
    private readonly ShardId _shard;
    private readonly ShardClient _client;
    private readonly SharedWork _relay;
    private readonly SharedWork _upkeep;
    private volatile OutboxHead _delivered = OutboxHead.Empty; // The first shard has all messages of this state.
    private int _isScheduled;

    public OutboxRelay(RedisKeyspace keyspace, ShardId shard)
    {
        (_keyspace, _shard, _client) = (keyspace, shard, ShardClient.ForAnyMember(keyspace.Node, RedisServer.DoorName));
        _relay = new(keyspace, "redis-messages", RelayAsync);
        _upkeep = new(keyspace, "redis-messages", KeepUpAsync);
    }

    private bool Leads => _keyspace.Node.StatusOf(_shard)?.LeaderNode == _keyspace.Node.Node;

    /// <summary>Delivers what this member's replica has stored so far. Without one, it delivers everything.</summary>
    public ValueTask<bool> TryRelayAsync() =>
        !_keyspace.IsRemote(_shard) && IsDelivered(_keyspace.OutboxOf(_shard).Last)
            ? new(true)
            : new(_relay.RunAsync());

    /// <summary>True if this member knows that the first shard has a message of its replica's outbox.</summary>
    public bool IsDelivered(ulong message)
    {
        (OutboxHead head, OutboxHead delivered) = (_keyspace.OutboxOf(_shard), _delivered);
        if (message <= head.Trimmed || (head.Epoch == delivered.Epoch && message <= delivered.Last)) { return true; }

        // Another member may have relayed it.
        (ulong epoch, ulong number) = _keyspace.Sharded is { } sharded ? ReadCursor(sharded.Shard) : default;
        if (epoch != head.Epoch || number < message) { return false; }
        _delivered = head with { Last = Math.Min(number, head.Last) };
        return true;
    }

    /// <summary>Has the leader deliver the messages that no client waits for, such as those of expired keys.</summary>
    public void Schedule()
    {
        if (Interlocked.Exchange(ref _isScheduled, 1) == 0) { _keyspace.Scheduler.Begin(() => _ = RelayLaterAsync()); }
    }

    /// <summary>Has the leader retry what has failed, and delete the delivered messages.</summary>
    public void Tick()
    {
        if (Leads) { _ = _upkeep.RunAsync(); }
    }

    /// <summary>Copies the choice of keyspace events from the settings to the shard.</summary>
    /// <returns>The number of slots that the shard has afterwards; null after a failure.</returns>
    public async Task<int?> ConfigureAsync()
    {
        for (int attempt = 0; attempt < 3; attempt++)
        {
            // The settings are read second, so that the version refuses a choice that a later one has overtaken.
            var page = await ReadAsync((_delivered.Epoch, ulong.MaxValue)).ConfigureAwait(false);
            if (!page.IsDone
                || !await _keyspace.Configuration.TryRefreshAsync(ReadLevel.Linearizable).ConfigureAwait(false))
            {
                break;
            }

            if (page.Value.Head.Events == _keyspace.Configuration.Events) { return page.Value.Slots; }
            byte[] command = OutboxFormat.ConfigureCommand(page.Value.Head, _keyspace.Configuration.Events);
            await TryProposeAsync(_shard, command).ConfigureAwait(false);
        }

        return null;
    }

    private async Task RelayLaterAsync()
    {
        await _keyspace.Scheduler.DelayAsync(LeaderDelay).ConfigureAwait(false);
        Interlocked.Exchange(ref _isScheduled, 0);
        if (Leads) { await TryRelayAsync().ConfigureAwait(false); }
    }

    private async Task<bool> KeepUpAsync()
    {
        OutboxHead head = _keyspace.OutboxOf(_shard);
        if (head.Events != _keyspace.Configuration.Events) { await ConfigureAsync().ConfigureAwait(false); }
        return head.Last == head.Trimmed || (await TryRelayAsync().ConfigureAwait(false)
            && await TryProposeAsync(_shard, OutboxFormat.TrimCommand(_delivered)).ConfigureAwait(false));
    }

    private async Task<bool> RelayAsync()
    {
        if (_keyspace.Node.Keyspaces.Find(_shard) is not { Shard: var first } sharded) { return false; }
        (ulong Epoch, ulong Number) cursor = ReadCursor(first);
        OutboxHead? goal = null;
        do
        {
            if (await ReadAsync(cursor).ConfigureAwait(false) is not { IsDone: true, Value: var page }
                || (OutboxFormat.ParentSlotIn(page.Command.Span) is { } slot
                    && !await _keyspace.Messages.RelayOf(sharded.ShardOf(slot))._relay.RunAsync().ConfigureAwait(false))
                || !(page.Command.IsEmpty || await TryProposeAsync(first, page.Command).ConfigureAwait(false)))
            {
                return false;
            }

            if (goal?.Epoch != page.Head.Epoch) { goal = page.Head; }
            cursor = (page.Head.Epoch, page.Last);
        }
        while (cursor.Number < goal.Last);

        _delivered = goal;
        return true;
    }

    // A cursor that is too early only costs bytes, because the first shard skips what it has delivered.
    private (ulong Epoch, ulong Number) ReadCursor(ShardId first)
    {
        try
        {
            using IReadView? view = _client.OpenNow(first);
            return view is null ? default : OutboxFormat.ReadCursor(view, _shard);
        }
        catch (IOException failure) when (failure is CorruptFileException or DiskException)
        {
            if (failure is CorruptFileException damage) { _keyspace.ReportDamage(damage, first); }
            return default;
        }
    }

    private ValueTask<QueryResult<OutboxPage>> ReadAsync((ulong Epoch, ulong Number) cursor) =>
        _client.QueryAsync(_shard, new OutboxQuery(_keyspace, cursor));

    private async ValueTask<bool> TryProposeAsync(ShardId shard, ReadOnlyMemory<byte> command)
    {
        ProposeResult result = await _client.ProposeOrWaitAsync(shard, command).ConfigureAwait(false);
        return result is { Outcome: RequestOutcome.Done, Reply.Span: [1] };
    }
}
