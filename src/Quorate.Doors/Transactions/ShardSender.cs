using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Shards;
using Quorate.Node;
using Quorate.Node.Loop;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;

namespace Quorate.Doors.Transactions;

/// <summary>Encodes transaction commands for <see cref="ShardClient"/>, and decodes their replies.</summary>
internal static class ShardSender
{
    /// <summary>Sends a command once.</summary>
    /// <returns>The machine's reply, or a reply with the status Unavailable, NoSpace or Unknown.</returns>
    public static Task<TransactionReply> SendAsync(
        this INodeClient node, ShardId shard, TransactionCommand command, CancellationToken stop = default) =>
        node.SendAsync(new ShardCommand(shard, command), stop);

    /// <summary>Sends a command once, and takes a large reply only if the command admits it.</summary>
    public static async Task<TransactionReply> SendAsync(
        this INodeClient node, ShardCommand sent, CancellationToken stop = default)
    {
        var router = ShardClient.ForAnyMember(node, DoorNames.Transactions);
        router.BypassesSnapshots = true; // Other parts of the transaction hold locks meanwhile.
        ReadOnlyMemory<byte> command = sent.Command.Encode();
        ProposalBuffers? buffers = sent.AdmitsReply is null ? null : new() { AdmitsReply = sent.AdmitsReply };
        buffers?.Command.Raw(command.Span);
        ProposeResult result = buffers is null
            ? await router.ProposeAsync(sent.Shard, command, stop: stop).ConfigureAwait(false)
            : await router.ProposeAsync(sent.Shard, buffers, stop: stop).ConfigureAwait(false);
        return result.Outcome switch
        {
            RequestOutcome.Done => TransactionReply.Decode(result.Reply.Span),
            RequestOutcome.Unknown => new(TransactionStatus.Unknown),
            RequestOutcome.NoSpace or RequestOutcome.OverQuota => new(TransactionStatus.NoSpace),
            _ => new(TransactionStatus.Unavailable),
        };
    }

    /// <summary>Sends commands in parallel, and returns their replies in the same order.</summary>
    public static async Task<TransactionReply[]> SendAsync(
        this INodeClient node, ImmutableArray<ShardCommand> commands, CancellationToken stop = default)
    {
        Task<TransactionReply>[] sent = PostTogether(node, commands, stop);
        var replies = new TransactionReply[sent.Length];
        for (int i = 0; i < sent.Length; i++) { replies[i] = await sent[i].ConfigureAwait(false); }
        return replies;
    }

    // One turn of the loop then takes all commands, so they share their frames and their flush.
    private static Task<TransactionReply>[] PostTogether(
        INodeClient node, ImmutableArray<ShardCommand> commands, CancellationToken stop)
    {
        if (commands is [var only]) { return [node.SendAsync(only, stop)]; }
        (bool wasOpen, bool hadMore) = (ProposalBatcher.IsOpen, DoorThread.HasMoreRequests);
        ProposalBatcher.Begin();
        DoorThread.HasMoreRequests = true;
        try
        {
            return [.. commands.Select(one => node.SendAsync(one, stop))];
        }
        finally
        {
            DoorThread.HasMoreRequests = hadMore;
            if (!wasOpen) { ProposalBatcher.End(); }
        }
    }
}
