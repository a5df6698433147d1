using Quorate.Core;
using Quorate.Node;
using Quorate.Node.Loop;
using Quorate.Replication;
using Xunit;

namespace Quorate.Server.Tests.Node;

/// <summary>Ordered commands whose replica leaves the node while they are in flight.</summary>
public sealed class ProposalOrderTests
{
    // Method: all commands leave before the first has its outcome, which the test then decides.
    [Theory]
    [InlineData(RequestOutcome.Done, 3, RequestOutcome.Done, RequestOutcome.Done)]
    [InlineData(RequestOutcome.Unknown, 1, RequestOutcome.Unknown, RequestOutcome.NoShard)]
    public async Task Each_goes_to_another_member_only_after_its_predecessor_was_applied(
        RequestOutcome first, int routedCount, RequestOutcome second, RequestOutcome third)
    {
        var answer = new TaskCompletionSource<ProposeResult>();
        var routed = new System.Collections.Concurrent.ConcurrentQueue<ulong>();
        var guard = new LoopContext
        {
            ProposalForwarder = (command, _) =>
            {
                routed.Enqueue(command.Identity.Sequence);
                return new(answer.Task);
            },
        };
        var order = new ProposalOrder();
        var results = new List<Task<ProposeResult>>();
        for (ulong sequence = 1; sequence <= 3; sequence++)
        {
            var proposal = new PendingProposal(guard);
            proposal.Begin(ShardId.First, new byte[1], new ProposalBuffers { Order = order }, CancellationToken.None);
            Assert.True(proposal.TryHandOff(new(7, sequence, LogIndex.Zero), wasSent: sequence < 3));
            results.Add(proposal.Task.AsTask());
        }

        answer.SetResult(new(first, default));
        Assert.Equal([first, second, third], (await Task.WhenAll(results)).Select(static result => result.Outcome));
        Assert.Equal(Enumerable.Range(1, routedCount).Select(static i => (ulong)i), routed);
    }
}
