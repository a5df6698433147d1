using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Shards;

namespace Quorate.DynamoDb.Door.Shards;

/// <summary>
/// Sends a shard's outbox during one term of its leader. Each receiver advances alone, so an unavailable one delays no
/// other, and the changes that arrive during one delivery share the next. Thread-safe.
/// </summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="shard">The shard.</param>
internal sealed class OutboxSender(TableKeyspace keyspace, ShardId shard)
{
    private const int MaxCommandsInRun = 32;

    // Writes do not wait behind a longer backlog, such as that of a new index.
    private const long MaxAwaitedBytes = 4 * 1024 * 1024;

    private readonly Lock _gate = new();

    // A split changes a receiver's slots, and both halves then begin again at the start of the outbox.
    private readonly Dictionary<KeyspaceGroup, Receiver> _receivers = [];
    private long _sorted;

    /// <summary>Starts the deliveries up to a position, and returns the position that all receivers have.</summary>
    public long Advance(Keyspace map, long end)
    {
        lock (_gate)
        {
            long delivered = end;
            foreach (KeyspaceGroup group in map.Groups.Where(group => group.Shard != shard))
            {
                Receiver receiver = ReceiverOf(group);
                if (receiver.Sending.IsCompleted)
                {
                    // The job reports the exception of the last delivery.
                    (Task last, receiver.Sending) = (receiver.Sending, Task.CompletedTask);
                    last.GetAwaiter().GetResult();
                    Start(receiver, end);
                }

                delivered = Math.Min(delivered, receiver.Position);
            }

            return delivered;
        }
    }

    /// <summary>Sends the changes so far, and waits for the receivers that have been keeping up.</summary>
    public Task FlushAsync(Keyspace map, CancellationToken stop)
    {
        using IReadView? view = keyspace.ShardClient.OpenNow(shard);
        if (view is null) { return Task.CompletedTask; }
        var outbox = OutboxHead.Read(view);
        if (outbox is not { Bytes: > 0, ParentEnd: null } || TableHead.Read(view).Slots != map.SlotsOf(shard))
        {
            return Task.CompletedTask;
        }

        lock (_gate)
        {
            long from = Math.Max(_sorted, Math.Max(outbox.Delivered, outbox.End - MaxAwaitedBytes));
            foreach ((int slot, long position) in outbox.ChangesAfter(view, from))
            {
                if (map.GroupOf(slot) is var group && group.Shard != shard) { ReceiverOf(group).Needed = position; }
            }

            _sorted = Math.Max(_sorted, outbox.End);
            return Task.WhenAll(_receivers.Values.Where(IsAwaited).ToList().ConvertAll(one => ReachAsync(one, stop)));
        }

        bool IsAwaited(Receiver receiver) =>
            receiver.Needed - Math.Max(receiver.Position, outbox.Delivered) is > 0 and <= MaxAwaitedBytes;
    }

    private Receiver ReceiverOf(KeyspaceGroup group) =>
        _receivers.TryGetValue(group, out Receiver? known) ? known : _receivers[group] = new(group);

    private async Task ReachAsync(Receiver receiver, CancellationToken stop)
    {
        // A task resumes only its first waiter on the same thread, so for the simulator each needs a task of its own.
        long goal = receiver.Needed;
        while (NextDelivery(receiver, goal) is { } sending) { await sending.WaitAsync(stop).ConfigureAwait(false); }
    }

    // Returns null if there is nothing to wait for. Only the job sends to a receiver that has failed.
    private Task? NextDelivery(Receiver receiver, long goal)
    {
        lock (_gate)
        {
            if (receiver.Position >= goal || receiver.HasFailed || receiver.Sending.IsFaulted) { return null; }
            if (receiver.Sending.IsCompleted) { Start(receiver, receiver.Needed); }
            bool isLate = keyspace.Scheduler.GetElapsedTime(receiver.StartedAt) >= IndexDelivery.MaxWait;
            return isLate ? null : receiver.Sending;
        }
    }

    private void Start(Receiver receiver, long goal)
    {
        receiver.StartedAt = keyspace.Scheduler.GetTimestamp();
        receiver.Sending = SendAsync(receiver, goal);
    }

    private async Task SendAsync(Receiver receiver, long goal)
    {
        for (int sent = 0; sent < MaxCommandsInRun && receiver.Position < goal; sent++)
        {
            long end = await DeliverAsync(receiver.Group, receiver.Position).ConfigureAwait(false);
            lock (_gate)
            {
                (receiver.HasFailed, receiver.Position) = (end == receiver.Position, end);
                if (receiver.HasFailed) { return; }
            }
        }
    }

    // Returns the position up to which the receiver has its changes.
    private async Task<long> DeliverAsync(KeyspaceGroup receiver, long position)
    {
        DeliverChanges command;
        long end;
        using (IReadView? view = keyspace.ShardClient.OpenNow(shard))
        {
            if (view is null) { return position; }
            command = DeliverChanges.Collect(view, receiver.Slots, position, out end);
        }

        TableReply? reply = command.Changes.IsEmpty
            ? TableReply.Ok
            : await keyspace.Shards.TryProposeAsync(receiver.Shard, command, default).ConfigureAwait(false);
        return reply?.Status == ReplyStatus.Ok ? end : position;
    }

    private sealed class Receiver(KeyspaceGroup group)
    {
        public KeyspaceGroup Group => group;

        /// <summary>It has its changes up to here.</summary>
        public long Position { get; set; }

        /// <summary>Its last change that a flush has seen. This decides only whether writes wait.</summary>
        public long Needed { get; set; }

        public Task Sending { get; set; } = Task.CompletedTask;

        public long StartedAt { get; set; }

        public bool HasFailed { get; set; }
    }
}
