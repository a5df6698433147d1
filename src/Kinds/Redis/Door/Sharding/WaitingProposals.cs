using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>Proposes commands that wait for room at a busy replica, which would otherwise refuse them.</summary>
internal static class WaitingProposals
{
    /// <summary>Proposes a command to any shard.</summary>
    public static async ValueTask<ProposeResult> ProposeOrWaitAsync(
        this ShardClient client, ShardId shard, ReadOnlyMemory<byte> command)
    {
        ProposeResult result = await client.ProposeAsync(shard, command).ConfigureAwait(false);
        if (result.Outcome != RequestOutcome.TooBusy) { return result; }
        return await client.ProposeAsync(shard, Ordered(command)).ConfigureAwait(false);
    }

    /// <summary>Proposes a command to this member's replica only.</summary>
    public static async ValueTask<ProposeResult> ProposeHereOrWaitAsync(
        this ShardClient client, ShardId shard, ReadOnlyMemory<byte> command)
    {
        ProposeResult result = await client.ProposeHereAsync(shard, command).ConfigureAwait(false);
        if (result.Outcome != RequestOutcome.TooBusy) { return result; }
        return await client.ProposeHereAsync(shard, Ordered(command)).ConfigureAwait(false);
    }

    private static ProposalBuffers Ordered(ReadOnlyMemory<byte> command)
    {
        var buffers = new ProposalBuffers { Order = new ProposalOrder() };
        buffers.Command.Raw(command.Span);
        return buffers;
    }
}
