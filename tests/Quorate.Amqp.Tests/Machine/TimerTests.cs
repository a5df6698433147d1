using Quorate.Amqp.Machine;
using Quorate.Core;
using Xunit;

namespace Quorate.Amqp.Tests;

public sealed class TimerTests
{
    private readonly TestQueues _queues = new();

    [Theory]
    [InlineData(FeatureLevel.FifthRelease - 1, false)]
    [InlineData(FeatureLevel.FifthRelease, true)]
    public void The_timer_of_a_canceled_deadline_changes_no_row(int level, bool isUnchanged)
    {
        _queues.Level = level;
        _queues.Declare("q", ("x-message-ttl", 1000));
        _queues.Send("q", "a");
        _queues.Run(static batch => batch.Purge("q"));
        string before = AllRows();
        Assert.NotNull(_queues.Machine.NextDeadline);
        _queues.Pass(2000);
        Assert.Equal(isUnchanged, before == AllRows());
    }

    [Fact]
    public void An_outage_expires_messages_before_any_timer_and_ends_no_lease()
    {
        _queues.Declare("q", ("x-message-ttl", 20_000));
        _queues.Send("q", [.. Enumerable.Repeat("old", 1500)]);
        TestClient client = _queues.Connect();
        _queues.Machine.OnEntryTime(_queues.Clock, HybridTime.FromUnixMilliseconds(0), _queues.Level, _queues.Store);
        _queues.Machine.FlushBufferedWrites(_queues.Store);
        _queues.Reopen();

        _queues.Machine.OnOutage(_queues.Clock, now: 30_000, long.MaxValue, _queues.Store);
        _queues.Send("q", "new");
        client.Consume("q");
        Assert.Equal("new", client.Bodies);
    }

    private string AllRows() => string.Join(
        ' ', _queues.Store.Records.Select(static row => Convert.ToHexString([.. row.Key, .. row.Value])));
}
