using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Commits;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Consumers;

/// <summary>Serves <c>/v1/messages</c> for topics.</summary>
/// <param name="keyspaceOf">Returns the door's state of a keyspace.</param>
/// <param name="planner">Plans the commits.</param>
internal sealed class TopicSource(Func<string, KafkaKeyspace> keyspaceOf, IPartPlanner planner) : IMessageSource
{
    private const int MaxGroupBytes = 1000;

    /// <inheritdoc/>
    public ImmutableArray<string> Fields => ["topic", "group", "sessionMs"];

    /// <inheritdoc/>
    public Task<(string Cursor, List<ReceivedMessage> Messages)> ReceiveAsync(MessageCall call) =>
        ServeAsync(call, static consumer => consumer.ReceiveAsync());

    /// <inheritdoc/>
    public Task LeaveAsync(MessageCall call) => ServeAsync(call, static async consumer =>
    {
        await consumer.LeaveAsync().ConfigureAwait(false);
        return true;
    });

    /// <inheritdoc/>
    public Task<string> RejectAsync(MessageCall call)
    {
        (var receipt, string reason) = (RecordReceipt.Decode(call.Request.Receipt), call.Request.Reason);
        string topic = receipt.Partition.Topic;
        string target = DeadLetterRecords.TopicFor(topic);
        return ServeAsync(call, receipt.Group, topic, async client =>
        {
            StreamRecord letter =
                DeadLetterRecords.LetterOf(await FindAsync(client, receipt).ConfigureAwait(false), receipt, reason);
            await CreateAsync(client, target).ConfigureAwait(false);
            var produce = new JsonArray("produce", target, null, null);
            PartRequest part = call.Sender with
            {
                Conditions = [RecordReceipt.ElementOf(receipt.Condition())],
                Operations = [RecordReceipt.ElementOf(produce), RecordReceipt.ElementOf(receipt.Operation())],
            };
            return await call.CommitAsync(view => KafkaPlanner.PlanWith(letter, view, part)).ConfigureAwait(false)
                ? target
                : throw MessageException.Stale();
        });
    }

    // Compaction or retention may have removed the record. The next receive then continues, or reports the loss.
    private static async Task<StreamRecord> FindAsync(SessionClient client, RecordReceipt receipt)
    {
        StreamPartition partition = receipt.Partition;
        (uint id, Dictionary<StreamPartition, GroupOffset?> stored) =
            await GroupConsumer.CommittedAsync(client, receipt.Group, [partition]).ConfigureAwait(false);
        if (id != receipt.TopicId || stored[partition]?.Offset != receipt.Committed) { throw MessageException.Stale(); }
        var offsets = new Dictionary<StreamPartition, long> { [partition] = receipt.Offset };
        Dictionary<StreamPartition, Fetched> all;
        try
        {
            all = await client.FetchAsync(offsets, maxBytes: 1, TimeSpan.Zero, client.Call.Stop).ConfigureAwait(false);
        }
        catch (StreamException e) when (e.Error == StreamError.OffsetOutOfRange)
        {
            throw MessageException.Stale();
        }

        if (!all.TryGetValue(partition, out Fetched? fetched))
        {
            throw MessageException.Unavailable("The keyspace has reached its limit of requests or bytes.");
        }

        (List<StreamRecord> records, _) =
            await new RecordPage(client.Call).ReadAsync(fetched, receipt.Offset, max: 1).ConfigureAwait(false);
        return records is [var record] && record.Offset == receipt.Offset ? record : throw MessageException.Stale();
    }

    private static async Task CreateAsync(SessionClient client, string topic)
    {
        using (IReadView? view = client.Keyspace.ReadNow())
        {
            if (view is not null && StreamQueries.TopicIdOf(view, topic) != 0) { return; }
        }

        try
        {
            await client.CreateTopicAsync(topic, partitions: 1, [], client.Call.Stop).ConfigureAwait(false);
        }
        catch (StreamException e) when (AccessBook.IsRefusal(e.Error))
        {
            throw MessageException.Denied(
                $"The topic '{topic}' does not exist, and the user may not create it. Create it, or grant the "
                + "permission Create.");
        }
        catch (StreamException e) when (e.Error == StreamError.TopicAlreadyExists)
        {
            // Another consumer was faster.
        }
    }

    private static MessageException ErrorOf(StreamException e) => e.Error switch
    {
        StreamError.UnknownTopicOrPartition => new(404, "topic-not-found", Sentence(e.Message)),
        StreamError.RequestTimedOut => MessageException.Unavailable(Sentence(e.Message)),
        StreamError.StorageError => MessageException.NoSpace(),
        _ when AccessBook.IsRefusal(e.Error) => MessageException.Denied(Sentence(e.Message)),
        _ => MessageException.Invalid(Sentence(e.Message)),
    };

    private static string Sentence(string text) => $"{char.ToUpperInvariant(text[0])}{text[1..].TrimEnd('.')}.";

    private Task<T> ServeAsync<T>(MessageCall call, Func<GroupConsumer, Task<T>> serve)
    {
        string topic = call.Request.Required("topic", TopicNames.MostCharacters);
        string group = call.Request.Required("group", MaxGroupBytes);
        return ServeAsync(call, group, topic, client => serve(new(client, planner, group, topic)));
    }

    private async Task<T> ServeAsync<T>(
        MessageCall call, string group, string topic, Func<SessionClient, Task<T>> serve)
    {
        if (!TopicNames.IsLegal(topic))
        {
            throw MessageException.Invalid(
                "The name of a topic can have only ASCII letters, digits, dots, underscores and hyphens.");
        }

        // A consumer that starts before the retained changes must read the state from one view, or it misses deletions.
        if (topic.StartsWith(TopicNames.Changes, StringComparison.Ordinal))
        {
            throw MessageException.Invalid(
                $"The topic '{topic}' reports changes, which needs a lasting connection. Use a Kafka client.");
        }

        using var client = new SessionClient(keyspaceOf(call.Sender.Keyspace.Name), call);
        try
        {
            await client.LogInAsync(group, topic).ConfigureAwait(false);
            return await serve(client).ConfigureAwait(false);
        }
        catch (StreamException e)
        {
            throw ErrorOf(e);
        }
        catch (Exception e)
            when (e is MalformedRequestException or (IOException and not (DiskException or CorruptFileException)))
        {
            // If the user's password has changed, the login of the next request reports that.
            throw MessageException.Unavailable(Sentence(e.Message));
        }
    }
}
