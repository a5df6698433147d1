using Quorate.Kafka.Door;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

public sealed class CloseDeadlineTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_wait_for_memory_does_not_count_as_time_after_the_close(bool closesFirst)
    {
        var time = new FakeTime();
        using var gone = new CancellationTokenSource(Timeout.InfiniteTimeSpan, time);
        var deadline = new CloseDeadline(gone);
        if (closesFirst) { deadline.Start(); }
        deadline.Suspend();
        if (!closesFirst) { deadline.Start(); }
        time.Advance(10 * CloseDeadline.MaxTime);
        deadline.Resume();
        time.Advance(CloseDeadline.MaxTime / 2);
        Assert.False(gone.IsCancellationRequested);
        time.Advance(CloseDeadline.MaxTime);
        Assert.True(gone.IsCancellationRequested);
    }
}
