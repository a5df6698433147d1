using System.Diagnostics;
using Quorate.Cli;
using Quorate.Core;
using Quorate.Kafka.Door.Batches;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Verbs.Migrate;

/// <summary>Copies committed batches, without decompressing them, to the same offsets in the destination.</summary>
internal sealed class RecordCopy(MigrationSides sides)
{
    private const int PartitionsAtOnce = 16;

    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(5);

    private readonly Stopwatch _sinceReport = Stopwatch.StartNew();
    private long _records;

    /// <summary>The partitions to copy, and how far the destination has them.</summary>
    public Dictionary<StreamPartition, OffsetRange> Positions { get; } = [];

    /// <summary>Copies what the source has now, up to the first open transaction of each partition.</summary>
    public async Task CatchUpAsync(CancellationToken stop)
    {
        Dictionary<StreamPartition, OffsetRange> goals = await FindGoalsAsync(Positions.Keys, stop);
        var idle = Stopwatch.StartNew();
        while (goals.Count > 0)
        {
            bool hasMoved = false;
            try
            {
                // A batch above the fetch size comes only for the first partition of a request, so the order varies.
                foreach (StreamPartition[] some in goals.Keys.Shuffle().Chunk(PartitionsAtOnce).ToList())
                {
                    hasMoved |= await CopyAsync(some, goals, stop);
                    Report(goals);
                }
            }
            catch (StreamException e) when (e.Error == StreamError.OffsetOutOfRange)
            {
                goals = await FindGoalsAsync(goals.Keys, stop); // The source's retention was faster.
            }

            if (hasMoved || goals.Count == 0) { idle.Restart(); }
            else { await RecordCursor.WaitAsync(idle, sides.Timeout, goals.Keys.First()); }
        }
    }

    // Moves the start offsets, and returns the source's offsets for the partitions that lack records.
    private async Task<Dictionary<StreamPartition, OffsetRange>> FindGoalsAsync(
        IEnumerable<StreamPartition> partitions, CancellationToken stop)
    {
        Dictionary<StreamPartition, OffsetRange> goals = await sides.Source.RangesAsync(partitions, stop);
        foreach ((StreamPartition partition, OffsetRange goal) in goals)
        {
            OffsetRange copy = Positions[partition];
            if (goal.End < copy.End)
            {
                throw new CliException(
                    ExitCode.Precondition,
                    $"{partition} was truncated or created again in the source. Delete the topic in the destination, "
                    + "and run the command again.");
            }

            if (goal.Start > copy.End && copy.End > 0)
            {
                sides.Log($"{partition}: the source deleted offsets {copy.End} to {goal.Start - 1} before the copy");
            }

            if (goal.Start > copy.Start)
            {
                await ImportAsync(partition, new(goal.Start, Math.Max(goal.Start, copy.End)), [], stop);
            }
        }

        return goals.Where(goal => Positions[goal.Key].End < goal.Value.End).ToDictionary();
    }

    // Fetches once, and removes the goals that are reached. Returns false if nothing arrived.
    private async Task<bool> CopyAsync(
        StreamPartition[] partitions, Dictionary<StreamPartition, OffsetRange> goals, CancellationToken stop)
    {
        Dictionary<StreamPartition, long> from = partitions.ToDictionary(one => one, one => Positions[one].End);
        foreach ((StreamPartition partition, Fetched fetched) in await sides.Source.FetchAsync(from, stop))
        {
            while (Positions[partition].End < fetched.Next)
            {
                (byte[] batches, long end) = Pack(partition, fetched, Positions[partition].End);
                await ImportAsync(partition, Positions[partition] with { End = end }, batches, stop);
            }

            _records += fetched.Batches.Sum(static batch => (long)batch.Header.Count);
            if (fetched.Next >= goals[partition].End || fetched.Next >= fetched.HiddenFrom) { goals.Remove(partition); }
        }

        foreach (StreamPartition partition in partitions)
        {
            if (!sides.Source.Topics.ContainsKey(partition.Topic)) { goals.Remove(partition); }
        }

        return partitions.Any(partition => Positions[partition].End > from[partition]);
    }

    // Returns the batches for one request, and the offset that follows them.
    private static (byte[] Batches, long End) Pack(StreamPartition partition, Fetched fetched, long from)
    {
        var batches = new ByteWriter();
        foreach ((BatchHeader header, ReadOnlyMemory<byte> bytes) in fetched.Batches)
        {
            // Kafka's compaction keeps empty batches for the sequence numbers of their producers.
            if (header.Count == 0 || header.FirstOffset + header.LastDelta < from) { continue; }
            if (batches.Length > 0 && batches.Length + bytes.Length > ImportValidator.CommandBytes)
            {
                return (batches.ToArray(), from);
            }

            if (bytes.Length > TopicSettings.MaxBatchBytes)
            {
                throw new CliException(
                    ExitCode.Precondition,
                    $"{partition}: the batch at offset {header.FirstOffset} has {bytes.Length} bytes, and the limit is "
                    + $"{TopicSettings.MaxBatchBytes}. Leave the topic out with --topics.");
            }

            batches.Raw(bytes.Span);
            from = header.FirstOffset + header.LastDelta + 1;
        }

        return (batches.ToArray(), fetched.Next);
    }

    private async Task ImportAsync(StreamPartition partition, OffsetRange range, byte[] batches, CancellationToken stop)
    {
        var request = new ImportRecordsRequest
        {
            Topic = partition.Topic,
            Partition = partition.Number,
            ExpectedEnd = Positions[partition].End,
            Start = range.Start,
            End = range.End,
            Records = batches,
        };
        int attempts = 0;
        long end = await sides.Destination.AskAsync(
            request.ApiKey, version: 0,
            to =>
            {
                attempts++;
                to.Message(request, version: 0);
            },
            from => Confirm(from.Message<ImportRecordsResponse>(version: 0)),
            stop);
        Positions[partition] = range with { End = end };

        long Confirm(ImportRecordsResponse response)
        {
            // A retry finds the end offset at which an unconfirmed attempt has left the partition.
            if (response.Error != StreamError.OffsetOutOfRange)
            {
                KafkaClient.Demand(response.Error, partition.ToString(), response.ErrorMessage);
            }
            else if (attempts == 1 || response.End <= request.ExpectedEnd || response.End > request.End)
            {
                throw new CliException(
                    ExitCode.Precondition, $"another client has written to {partition} in the destination.");
            }

            return response.End;
        }
    }

    private void Report(Dictionary<StreamPartition, OffsetRange> goals)
    {
        if (_sinceReport.Elapsed < ReportInterval) { return; }
        _sinceReport.Restart();
        long left = goals.Sum(goal => goal.Value.End - Positions[goal.Key].End);
        sides.Log($"{_records} records copied, {left} offsets behind");
    }
}
