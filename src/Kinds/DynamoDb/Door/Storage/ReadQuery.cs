using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Sites;
using Quorate.DynamoDb.Machine.Streams;
using Quorate.Replication;

namespace Quorate.DynamoDb.Door.Storage;

/// <summary>Runs a <see cref="TableRead"/>. The request is: is linearizable bool | read.</summary>
internal sealed class ReadQuery(TableKeyspace keyspace, TableRead read, ReadLevel level, ForwardedRead? memory = null)
    : ShardQuery<ReadResult>(Code, level)
{
    public const byte Code = 2;

    /// <summary>True for a site's read of its own replica. A site has no locks, and may not be serving yet.</summary>
    public bool IsOfSite { get; init; }

    private bool IsLong => read is ScanPage or MeasureTable or CountRows or MeasureStreams or ListVersions;

    public static ReadQuery? Decode(TableKeyspace keyspace, ReadOnlySpan<byte> body, ForwardedRead memory) =>
        body is [var isLinearizable, .. var rest] && TableRead.Decode(rest) is { } read
            ? new(keyspace, read, isLinearizable == 0 ? ReadLevel.Local : ReadLevel.Linearizable, memory)
            : null;

    public override async ValueTask<QueryResult<ReadResult>> RunAsync(QuerySource source)
    {
        if (memory is not null) { await memory.ReserveAsync(read).ConfigureAwait(false); }
        if (IsOfSite && !SiteHead.Of(source.View).IsServing) { return Done(new(ReplyStatus.NotServing)); }
        return Done(IsLong ? await ScanAsync(source.View).ConfigureAwait(false) : Run(source.View));
    }

    protected override void Write(ByteWriter to)
    {
        to.Bool(Consistency?.Kind != ReadKind.Local);
        read.Write(to);
    }

    protected override void WriteAnswer(ReadResult answer, ByteWriter to) => answer.Write(to);

    protected override ReadResult ReadAnswer(ref ByteReader from) => ReadResult.Read(ref from);

    private ReadResult Run(IReadView view) =>
        read.Run(view, respectsLocks: !IsOfSite && Consistency?.Kind == ReadKind.Linearizable);

    private ValueTask<ReadResult> ScanAsync(IReadView view) =>
        keyspace.Scans.RunOnceAsync(() => Run(view), CancellationToken.None);
}
