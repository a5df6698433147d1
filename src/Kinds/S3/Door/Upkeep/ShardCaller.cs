using Quorate.Core;
using Quorate.FrontDoors.Common;
using Quorate.Node;
using Quorate.Replication;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>Sends commands and questions to an index or a volume, on this member or on another. Thread-safe.</summary>
internal sealed class ShardCaller(INodeClient node)
{
    private const string Door = "s3";

    /// <summary>Proposes a command once.</summary>
    public async ValueTask<ProposeResult> ProposeAsync(
        ShardId shard, ReadOnlyMemory<byte> command, CancellationToken stop)
    {
        if (!node.Shows(shard) && node.ShardCalls is { } calls)
        {
            byte[] body = [RoutedNodeClient.Propose, .. command.Span];
            var request = new ShardRequest(Door, shard, body, ChangesNothing: false);
            if (await calls.AskAsync(request, stop).ConfigureAwait(false) is { } answer) { return answer; }
        }

        return await node.ProposeAsync(shard, command, stop).ConfigureAwait(false);
    }

    /// <summary>Has one view of the shard answer a question. Returns null if no member could answer.</summary>
    public async ValueTask<T?> AskAsync<T>(
        ShardId shard, ByteWriter question, ValueDecoder<T> read, CancellationToken stop)
        where T : class
    {
        ProposeResult? answer = null;
        if (!node.Shows(shard) && node.ShardCalls is { } calls)
        {
            var request = new ShardRequest(Door, shard, question.WrittenMemory, ChangesNothing: true);
            answer = await calls.AskAsync(request, stop).ConfigureAwait(false);
        }

        ProposeResult result = answer
            ?? await ShardAnswers.QueryAsync(node, shard, question.WrittenMemory, stop).ConfigureAwait(false);
        if (result.Outcome != RequestOutcome.Done) { return null; }
        var reader = new ByteReader(result.Reply.Span);
        T value = read(ref reader);
        return reader.AtEnd ? value : null;
    }
}
