using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Replication;
using Quorate.StateMachines.Common;
using Xunit;
using static Quorate.Amqp.Tests.TestQueues;

namespace Quorate.Amqp.Tests;

/// <summary>The limits of a keyspace let its backlog be drained.</summary>
public sealed class GuardTests
{
    private readonly TestQueues _queues = new();

    [Fact]
    public void A_worker_starts_at_the_limit_of_the_topology()
    {
        _queues.Declare("q");
        _queues.Send("q", "job");
        int key = 0;
        for (int size = 1 << 20; size > 0; size /= 4)
        {
            FieldTable arguments = Table(("a", new string('x', size)));
            while (_queues.Run(batch => batch.Bind("amq.direct", "q", $"{key}", arguments)).Text.Length == 0) { key++; }
        }

        TestClient worker = _queues.Connect();
        Assert.Contains("reached its limit", worker.Run(static batch => batch.DeclareQueue("r", Traits.Durable)).Text);
        worker.Run(static batch =>
        {
            batch.DeclareQueue("events", Traits.AutoDelete);
            batch.DeclareQueue("replies", Traits.Exclusive);
            batch.Bind("amq.fanout", "events", "");
            batch.Consume(1, "tag", "q");
        });
        Assert.Equal("job", worker.Bodies);
    }

    [Fact]
    public void A_full_disk_allows_a_redrive_and_a_move_task()
    {
        using var door = new TestDoor();
        door.Queues.Declare("dead");
        door.Queues.Declare("q");
        door.Queues.Run(static to => to.ChangeQueue("q", SqsAttributes.Table(("RedrivePolicy", "1\ndead"))));
        door.Queues.Send("dead", "a", "b");
        var batch = new BatchWriter("/", KvCaller.Nobody);
        batch.Redrive("dead", "q", most: 1);
        Assert.Equal(Outcome.Done, door.Queues.Results(batch.Finish(withoutGrowth: true))[0].Outcome);

        door.Fate = command => door.Queues.Machine.UrgencyOf(command.Span) == CommandUrgency.Ordinary
            ? (RequestOutcome.NoSpace, false)
            : (RequestOutcome.Done, true);
        HttpCall.Send(
            door, "POST /", "{'SourceArn':'arn:aws:sqs:::dead','DestinationArn':'arn:aws:sqs:::q'}",
            "X-Amz-Target: AmazonSQS.StartMessageMoveTask\r\nContent-Type: application/x-amz-json-1.0\r\n");
        Assert.Equal("a b", door.Queues.Ready("q"));
    }

    [Fact]
    public void A_redrive_needs_no_quota()
    {
        var batch = new BatchWriter("/", KvCaller.Nobody);
        batch.Redrive("dead");
        Assert.False(_queues.Machine.NeedsQuota(batch.Finish().Span));
        Publish(batch, "", "q", "m");
        Assert.True(_queues.Machine.NeedsQuota(batch.Finish().Span));
    }
}
