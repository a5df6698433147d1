using System.Text;
using Quorate.Amqp.Door.Sqs;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Transactions;
using Xunit;

namespace Quorate.Amqp.Tests.Transactions;

/// <summary>The rules of queues and exchanges that a published message must obey.</summary>
public sealed partial class QueuePartTests
{
    private const string Once = "{'group':'g','deduplicationId':'d'}";

    private static readonly (string, string) Fifo = (SqsAttributes.FifoQueue, "true");

    [Theory]
    [InlineData("'','fifo','m'", "requires the option \"group\"")]
    [InlineData("'amq.direct','fifo','m',{'mandatory':false}", "requires the option \"group\"")]
    [InlineData("'','fifo','m',{'group':'g'}", "requires the option \"deduplicationId\"")]
    [InlineData("'','fifo','m',{'group':'g','deduplicationId':'d','delaySeconds':1}", "cannot delay single")]
    [InlineData("'later','fifo','m',{'group':'g','deduplicationId':'d','headers':{'x-delay':5}}", "cannot delay")]
    [InlineData("'later','sqs','m',{'delaySeconds':1,'headers':{'x-delay':5}}", "Use only the header x-delay")]
    [InlineData("'','sqs','m',{'deduplicationId':'d'}", "reaches no FIFO queue")]
    [InlineData("'','sqs','LONG.'", "have 1025 bytes")]
    [InlineData("'','sqs','LONG',{'headers':{'h':'v'}}", "have 1032 bytes")]
    [InlineData("'later','sqs','LONG.',{'headers':{'x-delay':5}}", "MaximumMessageSize is 1024")]
    [InlineData("'','limited','LONG.'", "MaximumMessageSize is 1024")]
    [InlineData("'','sqs',''", "SQS needs a body")]
    [InlineData(@"'amq.direct','sqs','\u0001'", "SQS needs a body")]
    [InlineData("'','sqs',{'base64':'/w=='}", "SQS needs a body")]
    [InlineData("'','sqs','m',{'headers':{'a b':1}}", "SQS needs headers")]
    [InlineData("'','sqs','m',{'headers':{'a':''}}", "SQS needs headers")]
    [InlineData(
        "'','sqs','m',{'headers':{'a':1,'b':1,'c':1,'d':1,'e':1,'f':1,'g':1,'h':1,'i':1,'j':1,'k':1}}", "at most 10")]
    [InlineData("'inner','sqs','m'", "cannot publish to internal exchange")]
    public void A_message_that_breaks_a_rule_of_its_queue_refuses_the_part(string arguments, string reason)
    {
        Create("fifo", Fifo);
        Create("sqs", ("MaximumMessageSize", "1024"));
        _queues.Declare("limited");
        _queues.Run(static batch => batch.ChangeQueue("limited", SqsAttributes.Table(("MaximumMessageSize", "1024"))));
        _queues.Run(static batch => batch.DeclareExchange("inner", "direct", Traits.Internal));
        DeclareLater();
        foreach (string exchange in (string[])["amq.direct", "later", "inner"])
        {
            Bind(exchange, "fifo");
            Bind(exchange, "sqs");
        }

        string answer = Decide($"{Ack},{Forward},['publish',{Expand(arguments)}]");
        Assert.StartsWith("Invalid", answer, StringComparison.Ordinal);
        Assert.Contains(reason, answer, StringComparison.Ordinal);
        Assert.Equal(("1", ""), (_client.Bodies, _queues.Ready("out")));
    }

    [Fact]
    public void Delayed_and_alternate_exchanges_need_no_option()
    {
        DeclareLater();
        Bind("later", "out");
        Bind("amq.fanout", "out");
        _queues.Run(static batch => batch.DeclareExchange(
            "first", "direct", Traits.Durable, TestQueues.Table(("alternate-exchange", "amq.fanout"))));

        Assert.Equal(
            "Done {'queues':1} {'queues':1}",
            Decide("['publish','later','out','late',{'headers':{'x-delay':500}}],['publish','first','k','now']"));
        Assert.Equal("now", _queues.Ready("out"));
        _queues.Pass(501);
        Assert.Equal("now late", _queues.Ready("out"));
    }

    [Fact]
    public void A_message_waits_for_the_earlier_ones_of_its_group()
    {
        Create("fifo", Fifo, ("ContentBasedDeduplication", "true"));
        Send("fifo", "created", "1");
        Receipt first = Assert.Single(Receive("fifo")).Receipt;
        Decide("['publish','','fifo','paid',{'group':'g'}],['publish','','fifo','other',{'group':'h'}]");
        Assert.Equal("other", _queues.Bodies(Receive("fifo")));
        Decide($"['ack','{first}']");
        Assert.Equal("paid", _queues.Bodies(Receive("fifo")));
        Assert.Equal("Done {'queues':0}", Decide("['publish','','fifo','paid',{'group':'g'}]"));
    }

    [Fact]
    public void Transactions_and_SendMessage_deduplicate_each_other_for_five_minutes()
    {
        Create("fifo", Fifo);
        Send("fifo", "a", "sent");
        Assert.Equal("Done {'queues':0} {'queues':1} {'queues':0}", Decide(
            "['publish','','fifo','b',{'group':'g','deduplicationId':'sent'}],"
            + $"['publish','','fifo','c',{Once}],['publish','','fifo','d',{Once}]"));
        _queues.Reopen();
        SqsSent duplicate = Send("fifo", "e", "d");

        List<Entry> received = Receive("fifo");
        var shown = SqsMessage.Of(received[^1], _queues.MessageOf(received[^1]));
        Assert.Equal(
            ("a c", "g", "d", SqsIds.TextOf(duplicate.Id), duplicate.Number),
            (_queues.Bodies(received), shown.Group, shown.Deduplication, shown.Id, received[^1].Message));
        _queues.Pass(300_000);
        Assert.Equal("Done {'queues':1}", Decide($"['publish','','fifo','f',{Once}]"));
    }

    [Fact]
    public void Each_queue_of_an_exchange_deduplicates_by_its_own_rule()
    {
        Create("all", Fifo);
        Create("groups", Fifo, ("DeduplicationScope", "messageGroup"));
        foreach (string queue in (string[])["all", "groups", "out"]) { Bind("amq.fanout", queue); }
        Assert.Equal("Done {'queues':3} {'queues':1} {'queues':2}", Decide(
            $"['publish','amq.fanout','','a',{Once}],['publish','amq.fanout','','b',{Once}],"
            + "['publish','amq.fanout','','c',{'group':'h','deduplicationId':'d'}]"));
        Assert.Equal(("a", "a c", "a b c"), (_queues.Ready("all"), _queues.Ready("groups"), _queues.Ready("out")));
    }

    [Fact]
    public void A_refused_part_leaves_no_deduplication_id()
    {
        Create("fifo", Fifo);
        const string Publish = $"['publish','','fifo','a',{Once}]";
        Assert.StartsWith("Invalid", Decide($"{Publish},['publish','','nowhere','b']"), StringComparison.Ordinal);
        Assert.Equal("Done {'queues':1}", Decide(Publish));
    }

    [Fact]
    public void A_delay_replaces_that_of_a_standard_queue_but_not_that_of_a_FIFO_queue()
    {
        Create("sqs", ("DelaySeconds", "2"));
        Create("fifo", Fifo, ("DelaySeconds", "2"));
        Decide(
            "['publish','','sqs','3',{'delaySeconds':3}],['publish','','sqs','2'],"
            + "['publish','','sqs','0',{'delaySeconds':0}],"
            + "['publish','','fifo','2',{'group':'g','deduplicationId':'d','delaySeconds':0}]");
        Assert.Equal(("0", ""), (_queues.Ready("sqs"), _queues.Ready("fifo")));
        _queues.Pass(2000);
        Assert.Equal(("2 0", "2"), (_queues.Ready("sqs"), _queues.Ready("fifo")));
        _queues.Pass(1000);
        Assert.Equal("3 2 0", _queues.Ready("sqs"));
    }

    [Theory]
    [InlineData("'LONG'", "traceparent=parent tracestate=state")]
    [InlineData("'m',{'headers':{'json':{'a': [1.5]}}}", "json={\"a\":[1.5]} traceparent=parent tracestate=state")]
    [InlineData("'m',{'headers':{'traceparent':'own'}}", "traceparent=own")]
    public void A_message_continues_the_trace_unless_it_has_its_own(string arguments, string expected)
    {
        Create("sqs", ("MaximumMessageSize", "1024"));
        _request = _request with { Trace = new("parent", "state") };
        Assert.Equal("Done {'queues':1}", Decide($"['publish','','sqs',{Expand(arguments)}]"));
        FieldTable headers = _queues.MessageOf(_queues.Entries("sqs")[0]).Properties.Headers;
        Assert.Equal(expected, string.Join(' ', headers.Fields().Select(static one => $"{one.Name}={one.Value}")));
    }

    [Fact]
    public void Before_the_upgrade_ends_a_part_has_no_terms_but_loses_no_message()
    {
        _request = _request with { Level = FeatureLevel.FifthRelease - 1 };
        DeclareLater();
        Assert.Null(Assert.IsType<PublishStep>(QueuePart.Decode(Plan(Forward))!.Steps[0]).Terms);
        Assert.Equal(
            "Invalid A message is mandatory, but the queue 'k' does not exist.", Decide("['publish','','k','']"));
        Assert.Equal("Done {'queues':1}", Decide("['publish','later','k','',{'headers':{'x-delay':5}}]"));
        Assert.Throws<PartRefusedException>(() => Plan($"['publish','','out','',{Once}]"));

        Create("fifo", Fifo);
        Decide("['publish','','fifo','m',{'group':'g'}]");
        Assert.Equal("g", Assert.Single(_queues.Entries("fifo")).Group);
    }

    [Fact]
    public void A_relayed_event_needs_no_group()
    {
        Create("fifo", Fifo);
        _request = _request with { IsRelayed = true };
        Assert.Equal("Done {'queues':1}", Decide("['publish','','fifo','event']"));
    }

    [Fact]
    public void A_relayed_event_keeps_its_trace_header_and_gets_an_id()
    {
        _request = _request with { IsRelayed = true };
        Assert.Equal("Done {'queues':1}", Decide("['publish','','out','event',{'trace':'Root=1'}]"));
        Entry entry = Assert.Single(_queues.Entries("out"));
        Assert.True(QueueQueries.TryReadMessage(_queues.Store, entry.Message, out Message stored));
        var message = Door.Sqs.SqsMessage.Of(entry, stored);
        Assert.Equal(("Root=1", 36), (message.Trace, message.Id.Length));
    }

    private static string Expand(string json) => json.Replace("LONG", new('a', 1024), StringComparison.Ordinal);

    private void Create(string queue, params (string, string)[] attributes) =>
        Assert.Equal("", _queues.Run(batch => batch.CreateQueue(queue, SqsAttributes.Table(attributes))).Text);

    private void DeclareLater() => _queues.Run(static batch => batch.DeclareExchange(
        "later", "x-delayed-message", Traits.Durable, TestQueues.Table(("x-delayed-type", "direct"))));

    private void Bind(string exchange, string queue) =>
        Assert.Equal("", _queues.Run(batch => batch.Bind(exchange, queue, key: queue)).Text);

    private SqsSent Send(string queue, string body, string deduplication)
    {
        ReadOnlyMemory<byte> encoded =
            new SqsMessage("id", []) { Group = "g" }.Encode(queue, Encoding.UTF8.GetBytes(body));
        var send = new SqsSend(Id: 1, encoded, body.Length) { Deduplication = deduplication };
        return Assert.Single(SqsMessageOperations.Sent(_queues.Run(batch => batch.Send(queue, send))));
    }

    private List<Entry> Receive(string queue) =>
        ReceiptOperations.Received(_queues.Run(batch => batch.ReceiveMessages(queue, 10, seconds: null)));
}
