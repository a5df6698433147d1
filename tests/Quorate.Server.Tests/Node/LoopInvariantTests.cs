using Quorate.Core;
using Quorate.Node.Loop;
using Quorate.Node.Peers;
using Xunit;

namespace Quorate.Server.Tests.Node;

public sealed class LoopInvariantTests
{
    [Fact]
    public void Only_a_granted_helper_may_take_items_or_end_the_help()
    {
        var inbox = new Inbox(maxRequests: 10, maxRequestBytes: 1 << 20);

        Assert.Throws<InvariantException>(() => inbox.TakeInline());
        Assert.Throws<InvariantException>(() => inbox.EndInline(hasMore: false));
    }

    [Fact]
    public void A_loop_cannot_take_a_request_twice()
    {
        var guard = new LoopContext();
        PendingRead[] reads = [new(guard), new(guard)];
        Array.ForEach(reads, guard.Pending.Add);

        Assert.All(reads, read => Assert.Throws<InvariantException>(() => guard.Pending.Add(read)));
    }

    [Fact]
    public void A_sender_cannot_write_directly_while_other_frames_wait()
    {
        var queue = new SendQueue(maxLaneBytes: 1024);
        queue.TryAdd(LinkFrameKind.Node, [1], isSystem: false);
        queue.TryAdd(LinkFrameKind.Node, [2], isSystem: true);

        Assert.Throws<InvariantException>(() => queue.PrepareDirectSend());
    }
}
