using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Topics;
using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Door.Shards;

/// <summary>
/// Tells partitions what the first shard has recorded about a transaction. It reads this member's replica, which has
/// applied the caller's command. Any number of members may send the same at once.
/// </summary>
internal static class TurnSender
{
    /// <summary>Opens a transaction in partitions that it has added. Returns false if the client must retry.</summary>
    public static async Task<bool> OpenAsync(
        KafkaSession session, string id, long producer, short epoch, IEnumerable<(string Topic, int Place)> added)
    {
        KafkaKeyspace keyspace = session.Keyspace;
        if (!keyspace.TryGetShape(out Keyspace? sharded)) { return false; }
        if (sharded is null) { return true; }
        (Transaction? open, ulong sequence, LogIndex read) = Read(keyspace, sharded, id);
        if (open is not { State: TransactionState.Ongoing }
            || (open.Producer, open.Epoch, open.Turn) != (producer, epoch, session.Heard.Of(producer)))
        {
            return false;
        }

        HashSet<(string, int)> wanted = [.. added];
        var turn = new TransactionTurn(
            producer, epoch, open.Turn, [.. open.Partitions.Where(each => wanted.Contains((each.Topic, each.Place)))]);
        var round = new ShardRound(keyspace, sharded, read);
        return await SendAsync(round, sharded, turn, (to, part) => OpenTurn.Write(to, sequence, part), session.Gone)
            .ConfigureAwait(false);
    }

    /// <summary>Returns true once all partitions have the markers of the id's last transaction.</summary>
    public static async Task<bool> EndAsync(KafkaKeyspace keyspace, string id, CancellationToken stop)
    {
        if (!keyspace.TryGetShape(out Keyspace? sharded)) { return false; }
        if (sharded is null) { return true; }
        (Transaction? ended, ulong sequence, LogIndex read) = Read(keyspace, sharded, id);
        if (ended?.Markers is not { } turn) { return ended is not null; }
        var round = new ShardRound(keyspace, sharded, read);
        if (!await SendAsync(round, sharded, turn, (to, part) => WriteMarkers.Write(to, sequence, part), stop)
            .ConfigureAwait(false))
        {
            return false;
        }

        // If this fails, the first shard's leader repeats it. Only the next transaction waits for that.
        await round.ConfirmAsync(to => ConfirmMarkers.Write(to, id, turn), stop).ConfigureAwait(false);
        return true;
    }

    private static (Transaction? Transaction, ulong Sequence, LogIndex Applied) Read(
        KafkaKeyspace keyspace, Keyspace sharded, string id)
    {
        using IReadView? view = keyspace.ShardClient.OpenNow(sharded.Shard);
        if (view is null) { return default; }
        return (TransactionQueries.Find(view, id), TopicSync.Read(view).Sequence, view.AppliedIndex);
    }

    private static async Task<bool> SendAsync(
        ShardRound round,
        Keyspace sharded,
        TransactionTurn turn,
        Action<ByteWriter, TransactionTurn> write,
        CancellationToken stop)
    {
        ReadOnlyMemory<byte>?[] replies = await Task.WhenAll(
            turn.Partitions.GroupBy(each => PartitionSlots.ShardOf(sharded, each.Number)).Select(shard =>
                round.SendAsync(shard.Key, to => write(to, turn with { Partitions = [.. shard] }), stop)))
            .ConfigureAwait(false);
        return replies.All(static reply => reply is { } bytes && CreateTopic.ReadReply(bytes.Span) == StreamError.None);
    }
}
