using Quorate.Core;
using Quorate.Doors.Shards;

namespace Quorate.Redis.Door;

/// <summary>The two messages between a <see cref="TurnForwarder"/> and a <see cref="GuestTurn"/>.</summary>
/// <remarks>
/// <code>
/// Turn    sender u64 | ticket u64 | n x script bytes | jobs to the end
///         answer: status u8 | error bytes | results, unless a Notice had them; or nothing to decline
/// Notice  ticket u64 | the attempt's driver u64 | its number varuint | its coordinator varuint | results
///         answer: may commit bool
/// </code>
/// <see cref="Machine.DraftJobCodec"/> has the format of each job and of its results.
/// </remarks>
/// <param name="keyspace">The keyspace.</param>
/// <param name="code">Turn or Notice.</param>
/// <param name="body">The message.</param>
internal sealed class TurnQuery(RedisKeyspace keyspace, QueryCode code, ReadOnlyMemory<byte> body)
    : BytesQuery((byte)code, consistency: null)
{
    /// <inheritdoc/>
    public override bool ChangesNothing => false;

    /// <inheritdoc/>
    public override int MinLevel => FeatureLevel.RedisForwardedDrafts;

    /// <inheritdoc/>
    public override async ValueTask<QueryResult<ReadOnlyMemory<byte>>> RunAsync(QuerySource source) => Done(
        code == QueryCode.Turn
            ? await keyspace.Forwarder.HostAsync(source.Shard, body.ToArray()).ConfigureAwait(false)
            : new[] { (byte)(keyspace.Forwarder.TryTakeNotice(body.Span) ? 1 : 0) });

    protected override void Write(ByteWriter to) => to.Raw(body.Span);
}
