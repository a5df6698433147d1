using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.DynamoDb.Door.Storage;
using Quorate.DynamoDb.Machine;
using Quorate.Node;
using Quorate.Raft;
using Quorate.Replication;

namespace Quorate.DynamoDb.Door.Shards;

/// <summary>Delays the response to a write until other shards have its changes of indexes. Thread-safe.</summary>
/// <remarks>A delivery takes an fsync, so it would lose a race with the client's next read.</remarks>
/// <param name="keyspace">The keyspace.</param>
internal sealed class IndexDelivery(TableKeyspace keyspace)
{
    /// <summary>How long a write waits. It has succeeded in any case.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(500);

    private const int MaxHops = 2; // To a member that has the shard, and from there to its leader.

    private readonly Dictionary<ShardId, (Term Term, OutboxSender Sender)> _senders = [];
    private readonly Lock _gate = new();
    private readonly INodeClient _node = keyspace.Node;
    private readonly ShardClient _client = ShardClient.ForAnyMember(keyspace.Node, DynamoDbKind.Machine.Name);

    /// <summary>Returns the sender of a shard, or null if this member does not lead it.</summary>
    public OutboxSender? SenderOf(ShardId shard)
    {
        if (_node.StatusOf(shard) is not { Role: Role.Leader } status) { return null; }
        lock (_gate)
        {
            // A recovery can set an outbox back, so the positions of an earlier term are void.
            if (!_senders.TryGetValue(shard, out (Term Term, OutboxSender Sender) known) || known.Term != status.Term)
            {
                _senders[shard] = known = (status.Term, new(keyspace, shard));
            }

            return known.Sender;
        }
    }

    /// <summary>Waits for the changes that committed writes have put into outboxes. It never throws.</summary>
    public async ValueTask AwaitAsync(TableCall call, IEnumerable<TableWrite> writes)
    {
        if (keyspace.Current is not { IsSharded: true } map) { return; }
        ShardId[] shards = [.. writes.Select(write => map.ShardOf(write.Slot)).Distinct()];
        if (shards.Length == 0) { return; }
        await call.LeaveThread();
        using var timeout = new CancellationTokenSource(MaxWait, keyspace.Scheduler);
        await Task.WhenAll(shards.Select(shard => FlushAsync(shard, hops: 0, timeout.Token))).ConfigureAwait(false);
    }

    /// <summary>Has a shard's leader send its outbox. <see cref="OutboxJob"/> repeats and reports what fails.</summary>
    public async Task FlushAsync(ShardId shard, int hops, CancellationToken stop) =>
        await RouteAsync(shard, hops, stop).WaitAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task RouteAsync(ShardId shard, int hops, CancellationToken stop)
    {
        if (SenderOf(shard) is { } sender)
        {
            // The member that asks may have applied the write before this one.
            if (hops > 0)
            {
                (await _client.OpenAsync(shard, ReadLevel.Linearizable, stop: stop).ConfigureAwait(false))
                    .View?.Dispose();
            }

            if (_node.Keyspaces.Find(shard) is { } map) { await sender.FlushAsync(map, stop).ConfigureAwait(false); }
            return;
        }

        if (hops >= MaxHops) { return; }
        var query = new FlushQuery(this, hops + 1);
        if (_client.IsAway(shard))
        {
            await _client.QueryAsync(shard, query, stop: stop).ConfigureAwait(false);
        }
        else if (_node.StatusOf(shard)?.LeaderNode is { } leader && leader != default)
        {
            await _client.QueryMemberAsync(leader, shard, query, stop).ConfigureAwait(false);
        }
    }
}

/// <summary>Asks a member to flush an outbox. The request has the number of hops, and the answer is empty.</summary>
internal sealed class FlushQuery(IndexDelivery delivery, int hops) : BytesQuery(Code, consistency: null)
{
    public const byte Code = 0x20;

    public override int MinLevel => FeatureLevel.TableSettings;

    public override async ValueTask<QueryResult<ReadOnlyMemory<byte>>> RunAsync(QuerySource source)
    {
        await delivery.FlushAsync(source.Shard, hops, source.Stop).ConfigureAwait(false);
        return Done(default);
    }

    protected override void Write(ByteWriter to) => to.U8((byte)hops);
}
