using Quorate.Core;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Streams;
using Quorate.Replication;

namespace Quorate.DynamoDb.Door.Storage;

/// <summary>Tells a refused writer how much of the quota streams take, and how to free it. Thread-safe.</summary>
/// <param name="keyspace">The keyspace.</param>
internal sealed class QuotaAdvice(TableKeyspace keyspace)
{
    private const long ReusedMilliseconds = 10_000;

    private Measurement? _last;

    /// <summary>Returns the error for a write at the quota.</summary>
    public async Task<DynamoDbException> RefusalAsync()
    {
        (Keyspace map, long now) = (keyspace.Require(), keyspace.Scheduler.CoarseMilliseconds);
        if (_last is not { } last || now - last.Time >= ReusedMilliseconds)
        {
            _last = last = new(now, MeasureAsync(map));
        }

        long bytes = await last.Bytes.ConfigureAwait(false);
        string advice = $"The keyspace has reached its quota of {map.QuotaBytes} bytes. Stream records take about "
            + $"{bytes} bytes before compression. They expire after 24 hours, and deleting items does not free them. "
            + "To free them now, disable their stream or delete their table. "
            + $"Or raise the quota with: quorate keyspace update {map.Name} --quota-bytes BYTES";
        return DynamoDbException.Of(RequestOutcome.OverQuota, bytes > 0 ? advice : null);
    }

    // Each region has its own streams, and the quota for itself.
    private async Task<long> MeasureAsync(Keyspace map)
    {
        if (keyspace.Node.Level < FeatureLevel.StreamQuotas) { return 0; }
        IEnumerable<ShardId> shards =
            map.HasRegions ? keyspace.Sites.Heard(map).Take(1) : map.HasSites ? [map.Shard] : map.Shards;
        ReadResult?[] results = await Task.WhenAll(shards.Select(ReadAsync)).ConfigureAwait(false);
        return results.Sum(static result => result?.Bytes ?? 0);

        Task<ReadResult?> ReadAsync(ShardId shard) =>
            keyspace.Shards.TryReadAsync(shard, new MeasureStreams(), ReadLevel.Local, CancellationToken.None).AsTask();
    }

    private sealed record Measurement(long Time, Task<long> Bytes);
}
