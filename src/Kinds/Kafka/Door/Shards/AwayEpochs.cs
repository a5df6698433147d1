using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Shards;
using Quorate.Kafka.Door.Topics;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Shards;

/// <summary>The leader epochs of the shards that only other members hold. Thread-safe.</summary>
internal sealed class AwayEpochs(ShardClient shards, DoorScheduler scheduler)
{
    private static readonly TimeSpan Life = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<ShardId, int> _epochs = [];
    private readonly ConcurrentDictionary<ShardId, long> _askedAt = [];

    /// <summary>Returns the last known epoch, and asks again in the background so that Metadata never waits.</summary>
    public int Of(ShardId shard)
    {
        bool isRecent = _askedAt.TryGetValue(shard, out long asked) && scheduler.GetElapsedTime(asked) < Life;
        if (!isRecent && shards.Node.Level >= FeatureLevel.HistoryEpochs && shards.IsAway(shard))
        {
            _askedAt[shard] = scheduler.GetTimestamp();
            _ = AskAsync(shard);
        }

        return _epochs.GetValueOrDefault(shard);
    }

    private async Task AskAsync(ShardId shard)
    {
        QueryResult<int> epoch = await shards.QueryAsync(shard, new EpochQuery()).ConfigureAwait(false);
        if (epoch.IsDone) { _epochs.AddOrUpdate(shard, epoch.Value, (_, known) => Math.Max(known, epoch.Value)); }
    }
}

/// <summary>Asks for the leader epoch of a shard.</summary>
internal sealed class EpochQuery() : ShardQuery<int>(Code, ReadLevel.Local)
{
    public const byte Code = 17;

    public override ValueTask<QueryResult<int>> RunAsync(QuerySource source) => new(Done(LeaderEpoch.Of(source.View)));

    protected override void WriteAnswer(int answer, ByteWriter to) => to.VarUInt((ulong)answer);

    protected override int ReadAnswer(ref ByteReader from) => from.ReadCount(int.MaxValue);
}
