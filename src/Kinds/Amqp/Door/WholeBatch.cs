using Quorate.Amqp.Machine;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.Amqp.Door;

/// <summary>Runs a batch without a connection to its end, although its queues may be behind.</summary>
internal static class WholeBatch
{
    /// <summary>Proposes again what the machine leaves for later. Each attempt does some of the awaited work.</summary>
    public static async ValueTask<ProposeResult> RunAsync(
        ReadOnlyMemory<byte> command, Func<ReadOnlyMemory<byte>, ValueTask<ProposeResult>> propose)
    {
        byte[] earlier = [];
        while (true)
        {
            ProposeResult result = await propose(command).ConfigureAwait(false);
            if (result.Outcome != RequestOutcome.Done || new BatchReply(result.Reply.Span).Status != BatchStatus.Done)
            {
                return earlier.Length == 0 ? result : new(RequestOutcome.Unknown, default);
            }

            if (BatchReply.FindLater(command.Span, result.Reply.Span) is not { } later)
            {
                return earlier.Length == 0
                    ? result
                    : result with { Reply = (byte[])[(byte)BatchStatus.Done, .. earlier, .. result.Reply.Span[1..]] };
            }

            earlier = [.. earlier, .. result.Reply.Span[1..later.DoneBytes]];
            command = later.Command;
        }
    }
}
