using System.CommandLine;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Consumers;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Verbs;

/// <summary>
/// <c>quorate stream redrive</c>. A Kafka transaction appends the records to their topics and moves the offset of
/// <see cref="Group"/> past their dead letters, so an interrupted or a second run repeats none.
/// </summary>
/// <param name="run">The run.</param>
/// <param name="topic">The topic that has the dead letters.</param>
/// <param name="isConfirmed">True if the user accepts the effects on other readers.</param>
internal sealed class RedriveCommand(StreamRun run, string topic, bool isConfirmed)
{
    private const string Group = "quorate.redrive";
    private const int MaxRecords = 100;
    private const int MaxBytes = 1024 * 1024;

    private readonly TransactionalProducer _producer = new(run.Client, $"{Group}.{topic}");
    private readonly HashSet<(string Topic, string Group)> _checked = [];
    private readonly Dictionary<string, RedriveTarget> _targets = [];
    private long _moved;

    private string Progress => $"{_moved} {(_moved == 1 ? "record" : "records")} moved from {topic}";

    /// <summary>Creates the command.</summary>
    public static Verb Create()
    {
        var topic = new Argument<string>("topic") { Description = "Name of the topic that has the dead letters." };
        var yes = new Option<bool>("--yes")
        {
            Description = "Confirm the redrive although the records' topic has other consumer groups, or is compacted.",
        };
        var verb = new Verb(
            "redrive",
            "Move dead letters to the end of their partitions, for the consumer group that gave them up. "
            + "Exits with 3 at a record that cannot be moved.",
            "quorate stream redrive orders.dead-letters")
        {
            topic, yes,
        };
        return verb.Runs(
            run => new RedriveCommand(run, run.Parsed.GetValue(topic)!, run.Parsed.GetValue(yes)).RunAsync());
    }

    private async Task RunAsync()
    {
        if (!topic.EndsWith(DeadLetterRecords.Suffix, StringComparison.Ordinal))
        {
            throw new CliException(
                ExitCode.Usage, $"Name the topic that has the dead letters: {DeadLetterRecords.TopicFor(topic)}.");
        }

        try { await MoveAllAsync(); }
        catch (StreamException e) when (AccessBook.IsRefusal(e.Error))
        {
            throw new StreamException(
                e.Error,
                $"{e.Message}. A redrive reads and deletes the records of {topic}, and writes to their topic. It also "
                + $"uses the group {Group} and the transactional id {Group}.{topic}.");
        }

        run.Output.WriteLine(
            run.IsJson ? new JsonObject { ["topic"] = topic, ["moved"] = _moved }.ToJsonString() : Progress);
    }

    private async Task MoveAllAsync()
    {
        // A signal waits for the current transaction, which would otherwise block consumers until its timeout.
        using var signals = new StopSignals();
        StreamPartition[] partitions = (await run.Client.TopicAsync(topic, makes: false, run.Stop)).Partitions();
        await _producer.BeginAsync(run.Stop);
        Dictionary<StreamPartition, long> moved = await run.Client.CommittedAsync(Group, partitions, run.Stop);
        Dictionary<StreamPartition, long> starts =
            await run.Client.OffsetsAsync(partitions, TopicCalls.Beginning, run.Stop);

        // A record that fails again must not come around in the same run.
        Dictionary<StreamPartition, long> ends = await run.Client.OffsetsAsync(partitions, TopicCalls.End, run.Stop);
        foreach (StreamPartition partition in partitions)
        {
            long next = Math.Max(starts[partition], moved[partition]);
            await DeleteAsync(partition, next);
            while (next < ends[partition])
            {
                if (signals.Token.IsCancellationRequested)
                {
                    throw new CliException(
                        ExitCode.Failed, $"The command was interrupted with {Progress}. Run it again to continue.");
                }

                next = await MoveAsync(partition, next, ends[partition]);
                await DeleteAsync(partition, next);
            }
        }
    }

    // Moves some dead letters, and returns the offset that follows them.
    private async Task<long> MoveAsync(StreamPartition partition, long from, long end)
    {
        Dictionary<StreamPartition, Fetched> all = await run.Client.FetchAsync(
            new Dictionary<StreamPartition, long> { [partition] = from }, MaxBytes, TimeSpan.FromSeconds(1), run.Stop);
        if (!all.TryGetValue(partition, out Fetched? fetched)) { return from; }
        long next = Math.Min(fetched.Next, end);
        var records = new List<(StreamPartition, StreamRecord)>();
        foreach (StreamRecord letter in fetched.Batches
            .SelectMany(batch => StreamFetch.Decode(partition, batch.Header, batch.Bytes.Span))
            .Where(letter => letter.Offset >= from && letter.Offset < end))
        {
            long now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
            var unpacked = DeadLetterRecords.Unpack(letter, now);
            string? objection = unpacked is var (to, _, content)
                ? (await TargetAsync(to.Topic)).ObjectionTo(content, to.Number, now)
                : "is no dead letter, or was too large to be copied.";
            if (records.Count == MaxRecords || (objection is not null && records.Count > 0))
            {
                next = letter.Offset;
                break;
            }

            if (objection is not null) { throw Stuck(partition, letter.Offset, objection); }
            (StreamPartition origin, string group, StreamRecord record) = unpacked!.Value;
            if (!isConfirmed && _checked.Add((origin.Topic, group))) { await CheckAsync(origin.Topic, group); }
            records.Add((origin, record));
        }

        if (records.Count == 0) { return next; }
        try
        {
            await _producer.CommitAsync(records, Group, partition, next, run.Stop);
        }
        catch (StreamException e) when (e.Error is not (StreamError.ProducerFenced or StreamError.InvalidProducerEpoch))
        {
            await _producer.BeginAsync(run.Stop); // The open transaction would block the topic's consumers.
            throw;
        }

        _moved += records.Count;
        return next;
    }

    private CliException Stuck(StreamPartition partition, long offset, string objection) => new(
        ExitCode.Precondition,
        TerminalText.Clean(
            $"{partition}: the record at offset {offset} {objection} To discard it, run 'quorate stream reset-offsets "
            + $"{Group} --topic {topic} --partition {partition.Number} --to-offset {offset + 1} --yes'. Then redrive "
            + $"again. So far, {Progress}."));

    private async ValueTask<RedriveTarget> TargetAsync(string name) =>
        _targets.GetValueOrDefault(name) ?? (_targets[name] = await RedriveTarget.ReadAsync(run, name));

    private async Task CheckAsync(string origin, string group)
    {
        var others = new List<string>();
        foreach (string other in (await run.Client.GroupNamesAsync(run.Stop)).Where(name => name != group))
        {
            Dictionary<StreamPartition, long> offsets = await run.Client.CommittedAsync(other, null, run.Stop);
            if (offsets.Keys.Any(one => one.Topic == origin)) { others.Add(other); }
        }

        string effects = others.Count == 0 ? ""
            : $"The topic {origin} has other consumer groups: {string.Join(", ", others)}. Quorate's transaction "
                + "clients skip the redriven records there, but a Kafka client gets them a second time. ";
        if (_targets[origin].IsCompacted)
        {
            effects += $"The topic {origin} is compacted, so a redriven record replaces any newer record of its key. ";
        }

        if (effects.Length > 0)
        {
            throw new CliException(ExitCode.Usage, TerminalText.Clean($"{effects}Add --yes to confirm."));
        }
    }

    private Task<bool> DeleteAsync(StreamPartition partition, long before) => run.Client.AskAsync(
        new DeleteRecordsRequest
        {
            Topics = [new() { Name = topic, Partitions = [new() { Index = partition.Number, Offset = before }] }],
            TimeoutMs = 30_000,
        },
        1,
        response =>
        {
            KafkaClient.Demand(response.Topics[0].Partitions[0].Error, $"{partition}");
            return true;
        },
        run.Stop);
}
