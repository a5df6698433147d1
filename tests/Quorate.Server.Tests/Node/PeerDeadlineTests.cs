using System.Net.Sockets;
using Quorate.Node.Peers;
using Xunit;

namespace Quorate.Server.Tests.Node;

public sealed class PeerDeadlineTests
{
    [Fact]
    public void A_deadline_that_passes_inside_the_constructor_closes_the_connection()
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        using var connection = new PeerConnection(socket, TimeSpan.FromSeconds(5), new StalledCaller());
        Assert.True(connection.IsClosed && socket.SafeHandle.IsClosed);
    }

    // A timer fires before the call that starts it returns, as it does if the calling thread stalls.
    private sealed class StalledCaller : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = new EagerTimer(() => callback(state));
            timer.Change(dueTime, period);
            return timer;
        }
    }

    private sealed class EagerTimer(Action fire) : ITimer
    {
        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            if (dueTime != Timeout.InfiniteTimeSpan) { fire(); }
            return true;
        }

        public void Dispose()
        {
            // It holds nothing.
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
