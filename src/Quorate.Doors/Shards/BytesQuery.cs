using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.Doors.Shards;

/// <summary>A query whose answer is encoded already, such as the reply of a machine. It is not copied.</summary>
internal abstract class BytesQuery(byte code, ReadLevel? consistency)
    : ShardQuery<ReadOnlyMemory<byte>>(code, consistency)
{
    /// <inheritdoc/>
    public sealed override QueryResult<ReadOnlyMemory<byte>> ResultOf(ProposeResult reply) =>
        new(reply.Outcome, reply.Reply) { Times = reply.Times };

    /// <inheritdoc/>
    public sealed override ReadOnlyMemory<byte> EncodeAnswer(ReadOnlyMemory<byte> answer) => answer;

    protected sealed override void WriteAnswer(ReadOnlyMemory<byte> answer, ByteWriter to) => to.Raw(answer.Span);

    protected sealed override ReadOnlyMemory<byte> ReadAnswer(ref ByteReader from) =>
        from.Raw(from.Remaining).ToArray();
}
