using Quorate.Amqp.Door.Sqs;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.StateMachines.Common;
using Xunit;

namespace Quorate.Amqp.Tests.Transactions;

public sealed partial class QueuePartTests
{
    private const string News = "['publishToTopic','news','m']";

    [Fact]
    public void A_message_for_a_topic_commits_with_the_whole_part_or_not_at_all()
    {
        Assert.Equal("Invalid The topic 'news' does not exist.", Decide($"{Forward},{News}"));
        _queues.Declare("short", ("x-max-length", 1), ("x-overflow", "reject-publish"));
        Subscribe("out");
        Subscribe("short");
        Assert.Equal("NoSpace The queue 'short' is full.", Decide($"{Ack},{News},{News}"));
        Assert.Equal("NoSpace The queue 'short' is full.", Decide($"{News},['publish','','short','m']"));
        Assert.Equal("Done null {'queues':2} {'queues':1}", Decide($"{Ack},{News},{Forward}"));
        Assert.Equal("m next", _queues.Ready("out"));
    }

    [Fact]
    public void Filters_see_the_attributes_of_a_transaction_but_not_its_trace()
    {
        Subscribe("out", """{"n":[1.5],"list":["b"],"traceparent":[{"exists":false}]}""");
        _request = _request with { Trace = new("parent", "state") };
        Assert.Equal(
            "Done {'queues':0} {'queues':1}",
            Decide(News + ",['publishToTopic','news','m',{'attributes':{'n':1.5,'list':['a','b']}}]"));
        Assert.Equal(
            ["n", "list", "traceparent", "tracestate"],
            SqsMessage.Of(default, _queues.MessageOf(_queues.Entries("out")[0])).Fields.Select(static one => one.Name));
    }

    [Fact]
    public void A_message_for_a_topic_needs_the_right_and_the_feature_level()
    {
        Subscribe("out");
        new TestUsers(_queues).Grant("reader", TestUsers.Exact(KeyspaceRight.Read, "news"));
        Assert.Equal(
            "Denied The user may not publish to the topic 'news'.",
            Decide(News, new(KvCredential.Certificate, "reader", 0)));
        _request = _request with { Level = FeatureLevel.FifthRelease - 1 };
        Assert.Throws<PartRefusedException>(() => Plan(News));
    }

    private void Subscribe(string queue, string filter = "") => _queues.Run(batch =>
    {
        batch.CreateTopic("news", default);
        batch.Subscribe("news", queue, SqsAttributes.Table(("RawMessageDelivery", "true"), ("FilterPolicy", filter)));
    });
}
