using System.Buffers.Binary;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc.Http2;

namespace Quorate.Rpc.Routing;

/// <summary>One shard request on the calling member, through all its attempts.</summary>
internal sealed class ShardCall : IRoutedCall
{
    private const int HeadBytes = ShardResponse.HeadBytes;

    private readonly ShardRequest _question;
    private readonly ICallSender _sender;
    private bool _hasDelivered; // The caller has taken a part of the reply.

    public ShardCall(ShardRequest question, INodeClient node, IShardTransport transport, CancellationToken stop)
    {
        _question = question;
        Keyspace = node.Keyspaces.Find(question.Shard)?.Name ?? "";
        Path = ShardPath.Of(question.Door, node.Level);
        var body = new ByteWriter(16 + question.Body.Length);
        body.VarUInt(question.Shard.Value);
        body.Raw(question.Body.Span);
        Body = body.WrittenMemory;
        _sender = transport.SenderOf(this, stop);
    }

    /// <summary>The name of the door that is called.</summary>
    public string Door => _question.Door;

    /// <inheritdoc cref="ShardPath"/>
    public string Path { get; }

    /// <summary>The request: shard varuint | the door's own bytes.</summary>
    public ReadOnlyMemory<byte> Body { get; }

    /// <summary>The result, once a member has answered.</summary>
    public ProposeResult Answer { get; private set; }

    /// <inheritdoc/>
    public string Keyspace { get; }

    /// <inheritdoc/>
    public ShardId? Group => _question.Shard;

    /// <inheritdoc/>
    public NodeId Better { get; private set; }

    /// <inheritdoc/>
    public bool MayRepeat => _question.IsRetryable && !_hasDelivered;

    /// <inheritdoc/>
    public ValueTask<SentCallEnd> TryAsync(NodeId member) => _sender.TryAsync(member);

    /// <inheritdoc/>
    public ValueTask<bool> PauseAsync() => _sender.PauseAsync();

    /// <summary>Reads the <see cref="ShardResponse"/> of one attempt to its end.</summary>
    public async ValueTask<SentCallEnd> ReadAsync(IAnswerParts response)
    {
        var received = new ByteWriter();
        while (true)
        {
            AnswerPart part = await response.NextAsync().ConfigureAwait(false);
            if (!Admits(received, part.Body.Length)) { return SentCallEnd.GivenUp; }
            received.Raw(part.Body.Span);
            if (_question.OnReplyChunk is { } take && received.Length > HeadBytes)
            {
                _hasDelivered = true;
                await take(received.WrittenMemory[HeadBytes..]).ConfigureAwait(false);
                received.Truncate(HeadBytes);
            }

            response.Consumed(part.Body.Length);
            if (part.End == SentCallEnd.None) { continue; }
            if (part.End != SentCallEnd.Answered) { return part.End; }
            if (received.Length < HeadBytes) { return SentCallEnd.Broken; }
            Better = new(BinaryPrimitives.ReadUInt64LittleEndian(received.Written[1..]));
            Answer = new((RequestOutcome)received.Written[0], received.WrittenMemory[HeadBytes..]);
            return part.End;
        }
    }

    // The caller's memory budget must allow each growth of a large buffer.
    private bool Admits(ByteWriter received, int more)
    {
        if (received.Length + more <= received.Capacity) { return true; }
        int bytes = Math.Max(2 * received.Capacity, received.Length + more);
        return bytes <= RequestMemory.SmallBytes || _question.AdmitsReply?.Invoke(bytes) != false;
    }
}
