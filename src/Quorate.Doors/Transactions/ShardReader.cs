using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Shards;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.Transactions;

namespace Quorate.Doors.Transactions;

/// <summary>Runs the parts of read-only transactions on a replica, here or on another member. Thread-safe.</summary>
/// <param name="node">This member.</param>
/// <param name="scheduler">The clock.</param>
/// <param name="catalog">The kinds of keyspace.</param>
internal sealed class ShardReader(INodeClient node, DoorScheduler scheduler, Catalog catalog)
{
    /// <summary>The first byte of the question for a <see cref="ShardMark"/>. Nothing follows.</summary>
    public const byte MarkQuestion = 44;

    /// <summary>The first byte of a question that has a <see cref="PartRead"/>.</summary>
    public const byte ReadQuestion = 45;

    private const long MaxBriefBytes = 256 * 1024; // Parts that read more take turns, which bounds their memory.

    private readonly ShardClient _shards = ShardClient.ForAnyMember(node, DoorNames.Transactions);
    private readonly ScanScheduler _turns = new();

    /// <summary>False if the shard is on other members, which may not know these questions.</summary>
    public bool Reaches(ShardId shard) => node.Level >= FeatureLevel.RemoteShardReads || !_shards.IsAway(shard);

    /// <summary>Returns a moment that a shard has passed, or null if no replica answers. It needs no quorum.</summary>
    public async Task<ShardMark?> MarkAsync(ShardId shard) =>
        await _shards.QueryAsync(shard, new MarkQuery(this)).ConfigureAwait(false) is { IsDone: true } result
            ? result.Value
            : null;

    /// <summary>Runs a part on a linearizable view.</summary>
    public async Task<PartReading> ReadAsync(ShardId shard, PartRead read) =>
        (await _shards.QueryAsync(shard, new ReadQuery(this, read)).ConfigureAwait(false)).Value
        ?? new(ReadEnd.Answered, new(TransactionStatus.Unavailable));

    /// <summary>Answers another member.</summary>
    public ValueTask<ProposeResult> AnswerAsync(ShardId shard, ReadOnlySpan<byte> question, CancellationToken stop)
    {
        var from = new ByteReader(question);
        ShardQuery query =
            from.U8() == MarkQuestion ? new MarkQuery(this) : new ReadQuery(this, PartRead.Read(ref from));
        return from.AtEnd
            ? query.ServeAsync(_shards, shard, stop)
            : new(new ProposeResult(RequestOutcome.NoShard, default));
    }

    private Keyspace? KeyspaceOf(ShardId shard) =>
        shard == ShardId.First ? Catalog.DefaultKeyspace : node.Keyspaces.Find(shard);

    private IPartReader? ReaderOf(ShardId shard) =>
        KeyspaceOf(shard) is { } keyspace ? catalog.Find(keyspace.Machine)?.PartReader : null;

    // Returns null if this member does not know the shard's keyspace.
    private async ValueTask<PartReading?> RunAsync(PartRead read, QuerySource source)
    {
        if (KeyspaceOf(source.Shard) is not { } keyspace || ReaderOf(source.Shard) is not { } reader) { return null; }
        return !reader.RunsScript(read.Part) && Run(MaxBriefBytes) is { End: not ReadEnd.TooLong } brief
            ? brief
            : await _turns.RunOnceAsync(() => Run(long.MaxValue), CancellationToken.None).ConfigureAwait(false);

        PartReading Run(long maxBytes)
        {
            var now = HybridTime.FromUnixMilliseconds(scheduler.GetUtcNow().ToUnixTimeMilliseconds());
            var index = new LogIndex(source.View.AppliedIndex.Value + 1);
            var next = new CommittedCommand(index, now, payload: [], source.Read.Clock) { Level = node.Level };
            return read.Run(reader, source.View, keyspace.InitialSlotsOf(source.Shard), next, maxBytes);
        }
    }

    private sealed class MarkQuery(ShardReader owner) : ShardQuery<ShardMark>(MarkQuestion, ReadLevel.Local)
    {
        public override int MinLevel => FeatureLevel.RemoteShardReads;

        public override ValueTask<QueryResult<ShardMark>> RunAsync(QuerySource source) => new(
            owner.ReaderOf(source.Shard) is { } reader
                ? Done(new(source.View.AppliedIndex, reader.LayoutOf(source.View)))
                : Declined);

        protected override void WriteAnswer(ShardMark answer, ByteWriter to) => answer.Write(to);

        protected override ShardMark ReadAnswer(ref ByteReader from) => ShardMark.Read(ref from);
    }

    private sealed class ReadQuery(ShardReader owner, PartRead read)
        : ShardQuery<PartReading>(ReadQuestion, ReadLevel.Linearizable)
    {
        public override int MinLevel => FeatureLevel.RemoteShardReads;

        public override async ValueTask<QueryResult<PartReading>> RunAsync(QuerySource source) =>
            await owner.RunAsync(read, source).ConfigureAwait(false) is { } reading ? Done(reading) : Declined;

        protected override void Write(ByteWriter to) => read.Write(to);

        protected override void WriteAnswer(PartReading answer, ByteWriter to) => answer.Write(to);

        protected override PartReading ReadAnswer(ref ByteReader from) => PartReading.Read(ref from);
    }
}
