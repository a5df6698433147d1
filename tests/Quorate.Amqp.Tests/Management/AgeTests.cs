using Quorate.Amqp.Machine;
using Quorate.Core;
using Xunit;
using static Quorate.Amqp.Tests.TestQueues;

namespace Quorate.Amqp.Tests.Management;

/// <summary>The figures by which an operator finds a stuck queue.</summary>
public sealed class AgeTests
{
    private readonly TestQueues _queues = new();

    private long Now => _queues.Now.ToUnixTimeMilliseconds();

    [Fact]
    public void The_oldest_message_is_found_behind_higher_priorities_and_keeps_its_age_when_it_returns()
    {
        _queues.Declare("q", ("x-max-priority", 9));
        _queues.Send("q", "old");
        _queues.Pass(3000);
        _queues.Run(static batch => Publish(batch, "", "q", "new", priority: 5));
        _queues.Run(static batch => batch.Receive("q", 2, 1000));
        _queues.Pass(1000);

        Assert.Equal(Now - 4000, QueueQueries.ReadySince(_queues.Store, _queues.Counts("q")));
    }

    [Fact]
    public void Each_consumer_of_a_channel_has_the_time_of_its_own_oldest_delivery()
    {
        TestClient client = _queues.Connect();
        foreach (int number in (int[])[1, 2])
        {
            _queues.Declare($"q{number}");
            _queues.Send($"q{number}", [.. Enumerable.Range(0, 40).Select(i => $"{number}.{i}")]);
            _queues.Pass(1000);
            client.Consume($"q{number}", number: number);
        }

        var held = new HeldMessages(_queues.Store);
        Assert.Equal([Now - 1000, Now], QueueQueries.Consumers(_queues.Store).Select(held.Since));
        long queue = _queues.Counts("q2").Id;
        Assert.Equal(Now, held.Since(queue));
        Assert.Equal("2.1 2.2", _queues.Bodies(held.Of(queue, held.Of(queue, 0, 1).Single().Delivery, 2)));
    }

    [Fact]
    public void A_delayed_exchange_counts_its_messages_across_an_upgrade_and_their_delay_is_no_age()
    {
        _queues.Level = FeatureLevel.FifthRelease - 1;
        _queues.Declare("q");
        _queues.Run(static batch =>
        {
            batch.DeclareExchange("e", "x-delayed-message", Traits.Durable, Table(("x-delayed-type", "fanout")));
            batch.Bind("e", "q", "");
            Publish(batch, "e", "", "before", Table(("x-delay", 1000)));
            Publish(batch, "", "q", "taken");
            batch.Receive("q", 1, 60_000);
        });
        Assert.All(
            _queues.Store.Records,
            static row => Assert.Equal(FeatureLevel.First, DumpedRows.LevelOf(row.Key, row.Value)));
        _queues.Level = FeatureLevel.FifthRelease;
        _queues.Run(static batch => Publish(batch, "e", "", "after", Table(("x-delay", 2000))));

        foreach (long left in (long[])[2, 1, 0])
        {
            Assert.Equal(left, QueueQueries.Delayed(_queues.Store, QueueQueries.Exchange(_queues.Store, "/", "e")!));
            _queues.Pass(1000);
        }

        Assert.Equal(Now - 2000, QueueQueries.ReadySince(_queues.Store, _queues.Counts("q")));
    }
}
