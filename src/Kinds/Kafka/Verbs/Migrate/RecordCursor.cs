using System.Diagnostics;
using Quorate.Cli;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Verbs.Migrate;

/// <summary>Reads the committed records in a range of offsets. It decodes one batch at a time.</summary>
internal static class RecordCursor
{
    private const int PauseMilliseconds = 100;

    /// <summary>Returns the records. It fails if a server returns none of them for the length of the timeout.</summary>
    public static async IAsyncEnumerable<StreamRecord> ReadAsync(
        StreamPartition partition, OffsetRange range, TimeSpan timeout,
        Func<Dictionary<StreamPartition, long>, Task<Dictionary<StreamPartition, Fetched>>> fetch)
    {
        var idle = Stopwatch.StartNew();
        for (long next = range.Start; next < range.End;)
        {
            Fetched? fetched = (await fetch(new() { [partition] = next })).GetValueOrDefault(partition);
            if (fetched is null || fetched.Next == next)
            {
                await WaitAsync(idle, timeout, partition);
                continue;
            }

            IEnumerable<StreamRecord> records =
                fetched.Batches.SelectMany(batch => StreamFetch.Decode(partition, batch.Header, batch.Bytes.Span));
            foreach (StreamRecord record in records)
            {
                if (record.Offset >= next && record.Offset < range.End) { yield return record; }
            }

            next = fetched.Next;
            idle.Restart();
        }
    }

    /// <summary>Pauses after an empty fetch, which a lagging replica or a client quota can cause.</summary>
    public static Task WaitAsync(Stopwatch idle, TimeSpan timeout, StreamPartition partition) => idle.Elapsed < timeout
        ? Task.Delay(PauseMilliseconds)
        : throw new CliException(ExitCode.Failed, $"{partition}: the server does not return the remaining records");
}
