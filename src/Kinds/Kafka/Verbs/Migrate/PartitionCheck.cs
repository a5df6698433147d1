using Quorate.Cli;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Verbs.Migrate;

/// <summary>Compares a partition of the destination with that of the source.</summary>
internal static class PartitionCheck
{
    private const int SampleOffsets = 100;
    private const int MaxAttempts = 10;

    /// <summary>Fails unless the records of the destination come from an earlier run of the migration.</summary>
    public static async Task DemandCopyAsync(MigrationSides sides, StreamPartition partition, CancellationToken stop)
    {
        if (await WithRangesAsync(sides, partition, IsCopyAsync, stop)) { return; }
        throw new CliException(
            ExitCode.Precondition,
            $"{partition} has records in the destination that the source does not have. Delete the topic in the "
            + "destination, or leave it out with --topics.");

        async Task<bool> IsCopyAsync(OffsetRange original, OffsetRange copy)
        {
            if (copy.End > original.End) { return false; }
            long first = Math.Max(original.Start, copy.Start);
            foreach (long start in new[] { Math.Max(first, copy.End - SampleOffsets), first }.Distinct())
            {
                OffsetRange range = copy with { Start = start };
                RecordComparison found = await RecordComparison.RunAsync(
                    sides.Originals(partition, range, stop), sides.Copies(partition, range, stop), isCompacted: false);
                if (found.Conflict is not null || found.Equal > 0) { return found.Conflict is null; }
            }

            return !await sides.Copies(partition, copy, stop).AnyAsync(stop);
        }
    }

    /// <summary>Compares all records, and adds the result to a report.</summary>
    public static async Task CompareAsync(
        MigrationSides sides, StreamPartition partition, bool isCompacted, MigrationReport report,
        UnlistedSchemas? unlisted, CancellationToken stop)
    {
        if (await WithRangesAsync(sides, partition, FindDifferenceAsync, stop) is { } difference)
        {
            report.Differences.Add($"{partition}: {difference}");
        }

        async Task<string?> FindDifferenceAsync(OffsetRange original, OffsetRange copy)
        {
            if (original.End != copy.End)
            {
                return $"the end offset is {original.End} in the source and {copy.End} in the destination. A producer "
                    + "is still running, or a transaction is open.";
            }

            OffsetRange range = copy with { Start = Math.Max(original.Start, copy.Start) };
            RecordComparison found = await RecordComparison.RunAsync(
                sides.Originals(partition, range, stop), sides.Copies(partition, range, stop), isCompacted,
                record => unlisted?.Note(partition.Topic, record));
            report.Records += found.Equal;
            report.Expired += range.Start - original.Start;
            return found.Conflict is { } conflict ? $"the records at offset {conflict} differ."
                : found.Missing is { } missing ? $"only one side has the record at offset {missing}." : null;
        }
    }

    // Starts again if retention deletes records while they are read.
    private static async Task<T> WithRangesAsync<T>(
        MigrationSides sides, StreamPartition partition, Func<OffsetRange, OffsetRange, Task<T>> check,
        CancellationToken stop)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return await check(
                    (await sides.Source.RangesAsync([partition], stop)).GetValueOrDefault(partition),
                    (await OffsetRange.ReadAsync(sides.Destination, [partition], stop))[partition]);
            }
            catch (StreamException e) when (e.Error == StreamError.OffsetOutOfRange && attempt < MaxAttempts)
            {
                sides.Log($"{partition}: the start offset has moved; comparing again");
            }
        }
    }
}
