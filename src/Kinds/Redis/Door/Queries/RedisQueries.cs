using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>The table of all queries between members, and the queries that are plain functions of a view.</summary>
internal static class RedisQueries
{
    /// <summary>Decodes the requests of other members.</summary>
    public static QueryTable<RedisKeyspace> Table { get; } = Enum.GetValues<QueryCode>().Aggregate(
        new QueryTable<RedisKeyspace>(),
        static (table, code) => table.AddRaw((byte)code, (keyspace, body) => Decode(keyspace, code, body)));

    /// <inheritdoc cref="QueryCode.Page"/>
    public static BytesQuery Page(ReadOnlyMemory<byte> body) =>
        new ViewQuery(QueryCode.Page, () => body, source => StagedCopy.ReadPage(body.Span, source.View));

    /// <inheritdoc cref="QueryCode.Export"/>
    public static BytesQuery Export(RedisKeyspace keyspace, ReadOnlyMemory<byte> body) => new ViewQuery(
        QueryCode.Export, () => body,
        source => KeyExport.Answer(body.Span, source.View, source.Read.Clock, keyspace.UnixMilliseconds));

    /// <inheritdoc cref="QueryCode.Rows"/>
    public static BytesQuery Rows(RedisKeyspace keyspace, ReadOnlyMemory<byte> body, Func<int, bool>? admits = null) =>
        new ViewQuery(QueryCode.Rows, () => body, source => RowFetch.Answer(body.Span, source.View))
        {
            AdmitsReply = admits,
            Messages = keyspace.Messages,
        };

    /// <inheritdoc cref="QueryCode.Confirm"/>
    public static BytesQuery Confirm(RedisKeyspace keyspace, ReadCheck check) => new ViewQuery(
        QueryCode.Confirm, check.Question,
        source => new[] { (byte)check.Check(source.View, keyspace.DeletionsOf(source.Shard)) });

    private static ShardQuery? Decode(RedisKeyspace keyspace, QueryCode code, ReadOnlyMemory<byte> body) => code switch
    {
        QueryCode.Run => new CommandQuery(keyspace, body),
        QueryCode.RunScripts => new ScriptQuery(keyspace, body),
        QueryCode.Wait or QueryCode.WaitAsClient => WaitQuery.Decode(keyspace, code, body),
        QueryCode.Watch or QueryCode.Resolve => KeysQuery.Decode(keyspace, code, body),
        QueryCode.Count => CountQuery.Decode(keyspace, body.Span),
        QueryCode.Page => Page(body),
        QueryCode.Export => Export(keyspace, body),
        QueryCode.Turn or QueryCode.Notice => new TurnQuery(keyspace, code, body),
        QueryCode.Rows => Rows(keyspace, body),
        QueryCode.Confirm => ReadCheck.Decode(body) is { } check ? Confirm(keyspace, check) : null,
        QueryCode.Outbox => OutboxQuery.Decode(keyspace, body.Span),
        >= QueryCode.Command => new MemberQuery(keyspace, code, body),
        _ => null,
    };

    private sealed class ViewQuery(
        QueryCode code, Func<ReadOnlyMemory<byte>> encode, Func<QuerySource, ReadOnlyMemory<byte>> answer)
        : BytesQuery((byte)code, ReadLevel.Linearizable)
    {
        /// <summary>If set, the answer waits for the messages of the writes that it shows.</summary>
        public MessageOrder? Messages { get; init; }

        public override async ValueTask<QueryResult<ReadOnlyMemory<byte>>> RunAsync(QuerySource source) =>
            Messages is null || await Messages.TryCompleteReadAsync(source.Shard).ConfigureAwait(false)
                ? Done(answer(source))
                : new(RequestOutcome.NoLeader, default);

        protected override void Write(ByteWriter to) => to.Raw(encode().Span);
    }
}
