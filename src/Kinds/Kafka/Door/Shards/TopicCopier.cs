using Quorate.Core;
using Quorate.Kafka.Machine.Shards;

namespace Quorate.Kafka.Door.Shards;

/// <summary>Sends the <see cref="TopicLog"/> to all shards. Any number of members may do so at once.</summary>
internal static class TopicCopier
{
    private const int MaxCommandBytes = 512 * 1024;

    /// <summary>Returns true once all shards have the changes that this member's first shard has applied.</summary>
    /// <param name="keyspace">The keyspace. An unsharded one needs nothing.</param>
    /// <param name="checksShards">Whether the shards are asked how far they are even if no change is waiting.</param>
    /// <param name="stop">Stops waiting.</param>
    public static async Task<bool> CopyAsync(KafkaKeyspace keyspace, bool checksShards, CancellationToken stop)
    {
        if (!keyspace.TryGetShape(out Keyspace? sharded)) { return false; }
        if (sharded is null) { return true; }
        TopicSync sync;
        List<TopicChange> changes;
        int nextSlot;
        int givenUp = keyspace.Node.LostMembers.Count;
        bool isStale;
        LogIndex read;
        using (IReadView? view = keyspace.ShardClient.OpenNow(sharded.Shard))
        {
            if (view is null) { return false; }
            (sync, changes, read) = (TopicSync.Read(view), TopicLog.Read(view), view.AppliedIndex);
            isStale = sync.IsStale
                || (givenUp > sharded.LostMembersBeforeSharding && ResyncShards.IsDueAfterRecovery(view, givenUp));
            nextSlot = (ShardSlots.Read(view) ?? sharded.InitialSlotsOf(sharded.Shard)).Last + 1;
        }

        if (changes.Count == 0 && !checksShards && !isStale) { return true; }
        var round = new ShardRound(keyspace, sharded, read);
        (SlotRange Slots, TopicSync Sync)?[] answers = await Task.WhenAll(
            sharded.Shards.Skip(1).Select(shard => SendAsync(round, shard, changes, stop))).ConfigureAwait(false);
        (SlotRange Slots, TopicSync Sync)[] reached = [.. answers.OfType<(SlotRange, TopicSync)>()];
        if (isStale || reached.Any(shard => shard.Sync != sync))
        {
            // Usually a shard is only ahead of the view that was read, and the first shard then ignores this.
            ulong highest = reached.Select(static shard => shard.Sync.Sequence).DefaultIfEmpty().Max();
            await keyspace.Shards
                .TellFirstAsync(sharded, to => ResyncShards.Write(to, sync.Sequence, highest, givenUp), stop)
                .ConfigureAwait(false);
            if (isStale) { return false; }
        }

        // The answers must cover all slots, because this member may not know the latest split yet.
        foreach ((SlotRange slots, TopicSync theirs) in reached)
        {
            if (slots.First <= nextSlot && theirs.Sequence >= sync.Sequence)
            {
                nextSlot = Math.Max(nextSlot, slots.Last + 1);
            }
        }

        if (nextSlot < SlotRange.Count) { return false; }
        if (changes.Count > 0)
        {
            await round.ConfirmAsync(to => ConfirmTopics.Write(to, sync.Sequence), stop).ConfigureAwait(false);
        }

        return true;
    }

    // Returns the shard's last answer, or null if it has not given one.
    private static async Task<(SlotRange Slots, TopicSync Sync)?> SendAsync(
        ShardRound round, ShardId shard, List<TopicChange> changes, CancellationToken stop)
    {
        for (int next = 0; ;)
        {
            int end = next;
            for (int bytes = 0; end < changes.Count && bytes < MaxCommandBytes; end++)
            {
                bytes += changes[end].Bytes.Length;
            }

            List<TopicChange> part = changes[next..end];
            ReadOnlyMemory<byte>? reply =
                await round.SendAsync(shard, to => CopyTopics.Write(to, part), stop).ConfigureAwait(false);
            if (reply is null || CopyTopics.ReadReply(reply.Value.Span) is not { } answer) { return null; }
            next = changes.FindIndex(change => change.Sequence > answer.Sync.Sequence);
            if (next < end) { return answer; } // It has all changes, or it lacks one that is no longer in the log.
        }
    }
}
