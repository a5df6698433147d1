using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;

namespace Quorate.Admin;

/// <summary>
/// Proposes the commands of a restore to a shard. A member without a replica has one with a replica propose them.
/// Question: FF FF FF FF 1A | command. Answer: the command's reply.
/// </summary>
/// <param name="node">This member.</param>
internal sealed class RestoreSender(INodeClient node)
{
    // No question of GroupDump begins so: it would ask for a shard whose number is above int.MaxValue.
    private static ReadOnlySpan<byte> Mark => [0xFF, 0xFF, 0xFF, 0xFF, 0x1A];

    /// <summary>True if another member's question is one for <see cref="AnswerAsync"/>.</summary>
    public static bool IsQuestion(ReadOnlySpan<byte> question) => question.StartsWith(Mark);

    /// <summary>Proposes another member's command.</summary>
    public static async ValueTask<ShardAnswer> AnswerAsync(
        INodeClient node, ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        ProposeResult result = await node.ProposeAsync(shard, question[Mark.Length..], stop).ConfigureAwait(false);
        return new(result.Outcome, result.Reply);
    }

    /// <summary>Proposes a step, and translates the reply.</summary>
    /// <param name="name">The keyspace, for errors.</param>
    /// <param name="shard">The shard.</param>
    /// <param name="step">An encoded <see cref="RestoreStep"/>.</param>
    /// <param name="stop">Stops waiting.</param>
    public async Task<(RestoreReply Reply, RpcError? Error)> StepAsync(
        string name, ShardId shard, ReadOnlyMemory<byte> step, CancellationToken stop)
    {
        ProposeResult result = await ProposeAsync(shard, step, stop).ConfigureAwait(false);
        if (result.Outcome != RequestOutcome.Done) { return (default, RpcErrors.Of(result.Outcome)); }
        RestoreReply reply = result.Reply.Span is [byte only] ? (RestoreReply)only : RestoreReply.TooEarly;
        return (reply, RestoreErrors.Of(reply, name));
    }

    /// <summary>Proposes any command that may take effect twice.</summary>
    public async ValueTask<ProposeResult> ProposeAsync(
        ShardId shard, ReadOnlyMemory<byte> command, CancellationToken stop)
    {
        if (!node.CanServe(shard) && node.ShardCalls is { } others)
        {
            byte[] question = [.. Mark, .. command.Span];
            var request = new ShardRequest(RpcServer.DoorName, shard, question, IsRetryable: true);
            if (await others.CallShardAsync(request, stop).ConfigureAwait(false) is { } answer) { return answer; }
        }

        return await node.ProposeAsync(shard, command, stop).ConfigureAwait(false);
    }
}
