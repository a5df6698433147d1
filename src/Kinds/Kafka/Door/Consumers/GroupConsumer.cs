using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Commits;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Records;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;

namespace Quorate.Kafka.Door.Consumers;

/// <summary>
/// A member of a consumer group, for the time of one request. It keeps nothing: its epoch travels in the cursor, and
/// each receive starts at the committed offsets.
/// </summary>
/// <param name="client">Sends its requests.</param>
/// <param name="planner">Plans its commits.</param>
/// <param name="group">The group.</param>
/// <param name="topic">The topic.</param>
internal sealed class GroupConsumer(SessionClient client, IPartPlanner planner, string group, string topic)
{
    private const int DefaultMessages = 100;
    private const int RebalanceMilliseconds = 30_000;
    private const int MinSessionMilliseconds = 6000;
    private const int MaxSessionMilliseconds = 45_000;
    private const int MinPartitionBytes = 1024;
    private const int MaxPartitionBytes = 256 * 1024;

    private readonly MessageCall _call = client.Call;

    // A client may use one name for several topics of a group.
    private readonly string _member = $"{topic}:{client.Call.Request.Consumer}";
    private int _epoch;

    /// <summary>Sends heartbeats and fetches until there are records, or the request's time has passed.</summary>
    public async Task<(string Cursor, List<ReceivedMessage> Messages)> ReceiveAsync()
    {
        (int max, TimeSpan wait) = (_call.Request.Max ?? DefaultMessages, _call.Request.Wait);
        (_epoch, int turn) = ReadCursor(_call.Request.Cursor);
        client.SetSessionTimeout(_call.Request.Number("sessionMs", MinSessionMilliseconds, MaxSessionMilliseconds));
        TimeProvider clock = client.Keyspace.Scheduler;
        long began = clock.GetTimestamp();
        while (true)
        {
            (int[] assigned, TimeSpan interval) = await JoinAsync().ConfigureAwait(false);
            TimeSpan pause = TimeSpan.FromTicks(Math.Clamp(Left().Ticks, 0, interval.Ticks));
            List<ReceivedMessage> messages = [];
            bool hasAdvanced = false;
            if (assigned.Length == 0) { await Task.Delay(pause, clock, _call.Stop).ConfigureAwait(false); }
            else
            {
                // Each fetch begins with another partition, because only the first one is sure to get its records.
                turn = (turn + 1) % assigned.Length;
                StreamPartition[] partitions =
                    [.. assigned[turn..].Concat(assigned[..turn]).Select(number => new StreamPartition(topic, number))];
                hasAdvanced = await FetchAsync(partitions, max, pause, messages).ConfigureAwait(false);
            }

            // Passing a gap is no wait, so it may take a little longer than the client would wait.
            if (messages.Count > 0 || Left() < (hasAdvanced ? -interval : TimeSpan.FromMilliseconds(1)))
            {
                return (string.Create(CultureInfo.InvariantCulture, $"{_epoch}.{turn}"), messages);
            }

            _call.Memory.Shrink(0);
        }

        TimeSpan Left() => wait - clock.GetElapsedTime(began);
    }

    /// <summary>Leaves the group, if it is a member.</summary>
    public async Task LeaveAsync()
    {
        ConsumerGroupHeartbeatResponse response = await BeatAsync(ConsumerReport.Leaves).ConfigureAwait(false);
        if (response.Error != StreamError.UnknownMemberId) { Demand(response); }
    }

    /// <summary>Returns a topic's id and committed offsets, once no transaction locks these.</summary>
    public static async Task<(uint TopicId, Dictionary<StreamPartition, GroupOffset?> Offsets)> CommittedAsync(
        SessionClient client, string group, StreamPartition[] partitions)
    {
        // OffsetFetch would wait for the locks of the whole group, which other members keep taking.
        (KafkaKeyspace keyspace, CancellationToken stop) = (client.Keyspace, client.Call.Stop);
        using var wait = new LockWait(keyspace.Node, keyspace.Scheduler);
        do
        {
            using IReadView view = await keyspace.ReadAsync(ReadLevel.Linearizable, stop).ConfigureAwait(false)
                ?? throw SessionClient.NoLeader();
            if (partitions.Any(one => OffsetLocks.Block(view, group, one.Topic, one.Number))) { continue; }
            GroupState? state = GroupQueries.Find(view, group);
            uint id = StreamQueries.TopicIdOf(view, partitions[0].Topic);
            if (id == 0) { throw MessageException.Unavailable("The topic has just been deleted."); }
            return (id, partitions.ToDictionary(static one => one, one => state is null
                ? null
                : GroupQueries.FindOffset(view, state.Number, one.Topic, one.Number)));
        }
        while (await wait.PauseAsync(keyspace.Find(), stop).ConfigureAwait(false));
        throw MessageException.Unavailable("A transaction has kept a committed offset locked for too long.");
    }

    private static (int Epoch, int Turn) ReadCursor(string cursor) =>
        cursor.Length == 0 ? default
        : cursor.Split('.') is [var first, var second]
            && int.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out int epoch)
            && ushort.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out ushort turn)
            ? (epoch, turn)
            : throw MessageException.Invalid("The \"cursor\" is malformed. Send that of the last answer, or none.");

    private static ReceivedMessage MessageOf(RecordReceipt receipt, StreamRecord record, long attempts)
    {
        var headers = new JsonObject();
        foreach ((string name, ReadOnlyMemory<byte>? value) in record.Headers)
        {
            // A handler that copies its record's headers must not hide the copy from other groups.
            if (name == DeadLetterRecords.RedriveHeader) { continue; }
            headers[name] = ReceivedMessage.JsonOf(value.GetValueOrDefault().Span);
        }

        return new(receipt.Encode(), receipt.Condition(), receipt.Operation(), new()
        {
            ["topic"] = receipt.Partition.Topic,
            ["partition"] = receipt.Partition.Number,
            ["offset"] = record.Offset,
            ["timestamp"] = record.Time,
            ["deliveries"] = attempts + 1,
            ["attempt"] = receipt.Attempt(),
            ["key"] = record.Key is { } key ? ReceivedMessage.JsonOf(key.Span) : null,
            ["value"] = record.Value is { } body ? ReceivedMessage.JsonOf(body.Span) : null,
            ["headers"] = headers,
        });
    }

    private void Demand(ConsumerGroupHeartbeatResponse response)
    {
        if (response.Error == StreamError.GroupIdNotFound) { throw MessageException.Invalid(response.ErrorMessage!); }
        KafkaClient.Demand(response.Error, $"The group {PartRequest.Quote(group)}", response.ErrorMessage);
    }

    // The client has dropped its earlier records, so it owns nothing, and gives up partitions in one step.
    private Task<ConsumerGroupHeartbeatResponse> BeatAsync(int epoch) => client.AskAsync(
        new ConsumerGroupHeartbeatRequest
        {
            GroupId = group,
            MemberId = _member,
            MemberEpoch = epoch,
            RebalanceTimeoutMs = epoch == ConsumerReport.Joins ? RebalanceMilliseconds : -1,
            TopicNames = epoch == ConsumerReport.Joins ? [topic] : null,
            Owned = [],
        },
        version: 1, static response => response, _call.Stop);

    private async Task<(int[] Assigned, TimeSpan Interval)> JoinAsync()
    {
        ConsumerGroupHeartbeatResponse response = await BeatAsync(_epoch).ConfigureAwait(false);
        if (response.Error is StreamError.UnknownMemberId or StreamError.FencedMemberEpoch)
        {
            response = await BeatAsync(ConsumerReport.Joins).ConfigureAwait(false);
        }

        Demand(response);
        _epoch = response.MemberEpoch;
        return (
            [.. (response.Assigned?.Topics ?? []).SelectMany(static one => one.Partitions).Distinct().Order()],
            TimeSpan.FromMilliseconds(response.HeartbeatIntervalMs));
    }

    // Returns true if it has moved a committed offset, so that another fetch may find records at once.
    private async Task<bool> FetchAsync(
        StreamPartition[] partitions, int max, TimeSpan wait, List<ReceivedMessage> messages)
    {
        (uint id, Dictionary<StreamPartition, GroupOffset?> stored) =
            await CommittedAsync(client, group, partitions).ConfigureAwait(false);
        var offsets = stored.ToDictionary(static one => one.Key, static one => one.Value?.Offset ?? -1);

        // Only a stored offset can show later that retention has deleted records that the group never applied.
        if (partitions.Where(one => offsets[one] < 0).ToArray() is [_, ..] fresh)
        {
            Dictionary<StreamPartition, long> starts =
                await client.OffsetsAsync(fresh, TopicCalls.Beginning, _call.Stop).ConfigureAwait(false);
            await AdvanceAsync([.. fresh.Select(one => new RecordReceipt(group, id, one, -1, starts[one]))])
                .ConfigureAwait(false);
            return true;
        }

        Dictionary<StreamPartition, Fetched> fetched = await FetchAsync(offsets, wait).ConfigureAwait(false);
        StreamPartition[] due = [.. partitions.Where(one => fetched.GetValueOrDefault(one)?.Next > offsets[one])];
        var page = new RecordPage(_call);
        var gaps = new List<RecordReceipt>();
        foreach ((int position, StreamPartition partition) in due.Index())
        {
            (long committed, int others) = (offsets[partition], due.Length - position - 1);
            int share = (max - messages.Count + others) / (others + 1);
            (List<StreamRecord> records, long next) =
                await page.ReadAsync(fetched[partition], committed, share).ConfigureAwait(false);
            records.RemoveAll(record => DeadLetterRecords.IsForOthers(record, topic, group));
            if (records.Count == 0 && next > committed) { gaps.Add(new(group, id, partition, committed, next)); }
            foreach ((int index, StreamRecord record) in records.Index())
            {
                long following = index + 1 < records.Count ? records[index + 1].Offset : next;
                var receipt = new RecordReceipt(group, id, partition, committed, following) { Offset = record.Offset };

                // If compaction has removed the record at the committed offset, its attempts count for the next one.
                messages.Add(MessageOf(receipt, record, index == 0 ? stored[partition]!.Attempts : 0));
                committed = following;
            }
        }

        await AdvanceAsync(gaps).ConfigureAwait(false);
        return gaps.Count > 0;
    }

    private async Task<Dictionary<StreamPartition, Fetched>> FetchAsync(
        Dictionary<StreamPartition, long> offsets, TimeSpan wait)
    {
        int bytes = Math.Clamp(RecordPage.MaxBytes / offsets.Count, MinPartitionBytes, MaxPartitionBytes);
        try
        {
            return await client.FetchAsync(offsets, bytes, wait, _call.Stop).ConfigureAwait(false);
        }
        catch (StreamException e) when (e.Error == StreamError.OffsetOutOfRange)
        {
            Dictionary<StreamPartition, long> starts =
                await client.OffsetsAsync(offsets.Keys, TopicCalls.Beginning, _call.Stop).ConfigureAwait(false);
            string problem = offsets.FirstOrDefault(one => one.Value < starts[one.Key]) is ({ Topic: not null } lost, _)
                ? $"The offsets {offsets[lost]} to {starts[lost] - 1} of {lost} were deleted before the group "
                    + $"{PartRequest.Quote(group)} applied them. Raise the topic's retention to prevent this."
                : $"A committed offset of the group {PartRequest.Quote(group)} lies beyond the end of its partition.";
            throw new MessageException(
                404, "offset-out-of-range",
                $"{problem} To continue, stop the group's consumers, and choose an offset with 'quorate stream "
                + "reset-offsets'.");
        }
    }

    // A false condition means that another consumer has moved an offset, which the next fetch sees.
    private async Task AdvanceAsync(List<RecordReceipt> steps)
    {
        foreach (RecordReceipt[] some in steps.Chunk(TransactionLimits.MaxOperations))
        {
            PartRequest part = _call.Sender with
            {
                Conditions = [.. some.Select(static step => RecordReceipt.ElementOf(step.Condition()))],
                Operations = [.. some.Select(static step => RecordReceipt.ElementOf(step.Operation()))],
            };
            await _call.CommitAsync(view => planner.Plan(view, part)).ConfigureAwait(false);
        }
    }
}
