using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Shards;

/// <summary>Asks a member for the last index of its Raft log of a shard.</summary>
internal sealed class LogEndQuery() : ShardQuery<long>(Code, consistency: null)
{
    public const byte Code = 16;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    public override int MinLevel => FeatureLevel.Kafka4;

    /// <summary>Returns the index, or -1 if the member does not answer in time.</summary>
    public static async Task<long> AskAsync(KafkaKeyspace keyspace, ShardStatus own, NodeId member)
    {
        if (member == keyspace.Node.Node) { return (long)own.LastIndex.Value; }
        using var time = new CancellationTokenSource(Timeout, keyspace.Scheduler);
        QueryResult<long> end = await keyspace.ShardClient
            .QueryMemberAsync(member, own.Shard, new LogEndQuery(), time.Token).ConfigureAwait(false);
        return end.IsDone ? end.Value : -1;
    }

    public override ValueTask<QueryResult<long>> RunAsync(QuerySource source) =>
        new(source.Node.StatusOf(source.Shard) is { } status ? Done((long)status.LastIndex.Value) : Declined);

    protected override void WriteAnswer(long answer, ByteWriter to) => to.VarUInt((ulong)answer);

    protected override long ReadAnswer(ref ByteReader from) => (long)from.VarUInt();
}
