using System.Text.Json.Nodes;
using System.Xml.Linq;
using Quorate.Amqp.Door.Sqs;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.StateMachines.Common;
using Xunit;

namespace Quorate.Amqp.Tests.Sns;

/// <summary>SNS, from its forms to the queues. Single quotes stand for double quotes.</summary>
public sealed class TopicTests : IDisposable
{
    private const string Topics = "arn:aws:sns:us-east-1:000000000000:", Sqs = "arn:aws:sqs:us-east-1:000000000000:";
    private const string Raw = "RawMessageDelivery=true";
    private const string Red = "MessageAttributes.entry.1.Name=color&MessageAttributes.entry.1.Value.DataType=String"
        + "&MessageAttributes.entry.1.Value.StringValue=red";

    private readonly TestDoor _door = new();
    private string _topic = "news";

    public TopicTests() => Call("CreateTopic&Name=news");

    private TestQueues Queues => _door.Queues;

    public void Dispose() => _door.Dispose();

    [Fact]
    public void One_command_reaches_the_queues_whose_filters_match()
    {
        Subscribe("wrapped");
        Subscribe("red", Raw, "FilterPolicy={'color':['red']}");
        Subscribe("large", Raw, "FilterPolicy={'n':[{'numeric':['>',5]}]}", "FilterPolicyScope=MessageBody");
        Queues.Reopen();
        int before = _door.Proposals;
        string id = Call($"Publish&Subject=s&Message={{'n':1}}&{Red}", "MessageId");
        Assert.Equal(before + 1, _door.Proposals);
        Assert.Equal(
            $"{{'Type':'Notification','MessageId':'{id}','TopicArn':'{Topics}news','Subject':'s','Message':"
            + @"'{\'n\':1}','Timestamp':'2027-01-15T08:00:01.000Z',"
            + "'MessageAttributes':{'color':{'Type':'String','Value':'red'}}}",
            Ready("wrapped"));
        Call("Publish&Message={'n':6}");
        Assert.Equal(("{'n':1}", "{'n':6}"), (Ready("red"), Ready("large")));
        Assert.Equal(("color", 0), (First("red").Fields.Single().Name, First("wrapped").Fields.Count));
        Assert.Distinct([id, First("red").Id, First("wrapped").Id]);
    }

    [Fact]
    public void An_envelope_carries_what_SQS_cannot()
    {
        const string Text = "\u0001\n\\\uFFFF\uFFFD😀";
        Subscribe("q");
        Call($"Publish&Message={Uri.EscapeDataString(Text)}");
        Assert.True(SqsText.IsText(Queues.MessageOf(Queues.Entries("q")[0]).Body));
        Assert.Equal(Text, (string?)JsonNode.Parse(Queues.Ready("q"))!["Message"]);
        Subscribe("raw", Raw);
        Assert.Equal("400 InvalidParameter", Call("Publish&Message=%01"));
    }

    [Fact]
    public void A_queue_that_refuses_a_message_fails_it_for_all_unless_it_has_a_dead_letter_queue()
    {
        Queues.Declare("dead");
        Queues.Declare("short", ("x-max-length", 1), ("x-overflow", "reject-publish"));
        Subscribe("all", Raw);
        string arn = Subscribe("short", Raw);
        string batch = string.Concat("12".Select(static n =>
            $"&PublishBatchRequestEntries.member.{n}.Id={n}&PublishBatchRequestEntries.member.{n}.Message={n}"));
        Assert.Equal("OverLimit", Call($"PublishBatch{batch}", "Code"));
        Call($"SetSubscriptionAttributes&SubscriptionArn={arn}&AttributeName=RedrivePolicy"
            + $"&AttributeValue={{'deadLetterTargetArn':'{Sqs}dead'}}");
        Call("Publish&Message=3");
        Queues.Run(static to => to.DeleteQueue("short"));
        Queues.Reopen();
        Call("Publish&Message=4");
        Queues.Declare("short");
        Call("Publish&Message=5");
        Assert.Equal(("1 3 4 5", "3 4", "5"), (Ready("all"), Ready("dead"), Ready("short")));
    }

    [Fact]
    public void A_FIFO_topic_deduplicates_for_five_minutes()
    {
        const string Publish = "Publish&Message=m&MessageGroupId=g&MessageDeduplicationId=d";
        Call($"CreateTopic&Name={_topic = "news.fifo"}{Attributes("FifoTopic=true")}");
        Subscribe("q.fifo", Raw);
        Subscribe("plain", Raw);
        Assert.Equal("400 InvalidParameter", Call("Publish&Message=m&MessageGroupId=g"));
        string first = Call(Publish, "PublishResult");
        _door.Run(299_000);
        Assert.Equal(first, Call(Publish, "PublishResult"));
        _door.Run(2000);
        Assert.NotEqual(first, Call(Publish, "PublishResult"));
        Assert.Equal((2L, "m m"), (Queues.Counts("q.fifo").Ready, Ready("plain")));
        Assert.Equal(("g", "d"), (First("q.fifo").Group, First("q.fifo").Deduplication));
    }

    [Fact]
    public void Subscriptions_are_repeated_listed_in_pages_and_end_with_their_topic()
    {
        string arn = Subscribe("q", "FilterPolicy={'a':[1]}");
        Assert.Equal(arn, Subscribe("q", "FilterPolicy={ 'a': [1] }"));
        Assert.Equal("400 InvalidParameter", Subscribe("q", Raw));
        for (int i = 0; i < 100; i++) { Subscribe($"q{i}"); }
        string token = Call("ListSubscriptionsByTopic", "NextToken");
        Assert.Equal($"{Sqs}q99", Call($"ListSubscriptions&NextToken={token}", "Endpoint"));
        Call($"Unsubscribe&SubscriptionArn={arn}");
        Assert.Equal("404 NotFound", Call($"GetSubscriptionAttributes&SubscriptionArn={arn}"));
        Call("DeleteTopic");
        Assert.Empty(QueueQueries.Bindings(Queues.Store, "/"));
        Assert.Equal("404 NotFound", Call("Publish&Message=m"));
    }

    [Theory]
    [InlineData("Subscribe&Protocol=email&Endpoint=a@example.com")]
    [InlineData($"Subscribe&Protocol=sqs&Endpoint={Sqs}q.fifo")]
    [InlineData("Subscribe&Protocol=sqs&Endpoint=arn:aws:sqs:us-east-1:other-keyspace:q")]
    [InlineData("CreateTopic&Name=a.fifo")]
    [InlineData("SetTopicAttributes&AttributeName=KmsMasterKeyId&AttributeValue=k")]
    [InlineData("SetTopicAttributes&AttributeName=Policy&AttributeValue={'Statement':[{'Effect':'Deny'}]}")]
    [InlineData("SetTopicAttributes&AttributeName=TopicArn&AttributeValue=a")]
    [InlineData("Publish&Message=m&PhoneNumber=1")]
    public void What_cannot_be_honored_is_refused(string form) => Assert.Equal("400 InvalidParameter", Call(form));

    [Fact]
    public void The_work_of_filters_is_bounded()
    {
        string terms = string.Join(',', Enumerable.Repeat("{'cidr':'10.0.0.0/8'}", 150));
        Subscribe("q", $"FilterPolicy={{'a':[{terms}]}}", "FilterPolicyScope=MessageBody");
        Assert.Equal("200", Call($"Publish&Message={{'a':[{string.Join(',', new int[1000])}]}}"));
        Assert.Equal("400 InvalidParameter", Call($"Publish&Message={{'a':[{string.Join(',', new int[2000])}]}}"));
    }

    [Fact]
    public void A_full_keyspace_refuses_only_publishes()
    {
        _door.IsOverQuota = true;
        Assert.StartsWith(Topics, Subscribe("q"), StringComparison.Ordinal);
        Assert.Equal(("403 OverLimit", "200"), (Call("Publish&Message=m"), Call("DeleteTopic")));
    }

    [Fact]
    public void AMQP_neither_feeds_nor_reads_a_topic()
    {
        Subscribe("q");
        TestUsers.AssertRefused(Queues.Run(static to => to.Bind("news", "q", "")));
        TestUsers.AssertRefused(Queues.Run(static to => to.Bind("amq.fanout", "news", "", isToExchange: true)));
        TestUsers.AssertRefused(Queues.Run(static to => TestQueues.Publish(to, "news", "", "m")));
        Assert.Empty(HttpCall.Send(_door, "GET /api/definitions", "").Body!["exchanges"]!.AsArray());
        Queues.Run(static to => to.DeclareExchange(name: "taken", "fanout", Traits.Durable));
        Assert.Equal("400 InvalidParameter", Call("CreateTopic&Name=taken"));
    }

    [Fact]
    public void Topics_and_their_backups_need_the_feature_level()
    {
        byte[] key = Rows.Named(RowKind.Exchange, "/", "news");
        Assert.True(Queues.Store.TryGet(key, out ReadOnlySpan<byte> row) && DumpedRows.IsWellFormed(key, row));
        Assert.Equal(FeatureLevel.FifthRelease, DumpedRows.LevelOf(key, row));
        Queues.Level = FeatureLevel.FifthRelease - 1;
        Assert.Equal("400 InvalidAction", Call("CreateTopic&Name=other"));
        Assert.Equal(ReplyCode.SyntaxError, Queues.Run(static to => to.CreateTopic("other", default)).Code);
    }

    [Fact]
    public void A_subscription_needs_its_rights_for_as_long_as_it_delivers()
    {
        Queues.Declare("own");
        var users = new TestUsers(Queues);
        KeyspaceGrant own = TestUsers.Exact(KeyspaceRight.ReadWrite, "own");
        users.Grant("writer", own, TestUsers.Exact(KeyspaceRight.Write, "news"));
        users.Grant("reader", own, TestUsers.Exact(KeyspaceRight.Read, "news"));
        FieldTable foreign = SqsAttributes.Table((SnsSubscription.DeadLetterQueue, "foreign"));
        TestUsers.AssertRefused(users.As("writer", static to => to.Subscribe("news", "own", default)));
        TestUsers.AssertRefused(users.As("reader", static to => to.Subscribe("news", "foreign", default)));
        TestUsers.AssertRefused(users.As("reader", to => to.Subscribe("news", "own", foreign)));
        TestUsers.AssertRefused(users.As("reader", static to => to.DeleteTopic("news")));
        TestUsers.AssertRefused(users.As("reader", Publish));
        users.As("reader", static to => to.Subscribe("news", "own", default));
        users.As("writer", Publish);
        users.Grant("boss", new KeyspaceGrant("amqp", KeyspaceRight.Admin, ""));
        users.As("boss", static to => to.DeclareQueue("other", Traits.Durable));
        Assert.Equal("", users.As("boss", static to => to.Subscribe("news", "other", default)).Text);
        users.Grant("reader", own);
        Assert.Contains("is paused", users.As("writer", Publish).Text, StringComparison.Ordinal);
        Assert.Equal(1, Queues.Counts("own").Ready);
    }

    [Fact]
    public void The_dead_letter_route_of_a_subscription_from_before_the_lock_pauses_too()
    {
        Queues.Declare("dead");
        string arn = Subscribe("own", $"RedrivePolicy={{'deadLetterTargetArn':'{Sqs}dead'}}");
        var users = new TestUsers(Queues);
        KeyspaceGrant[] own = [.. "own dead".Split(' ').Select(name => TestUsers.Exact(KeyspaceRight.ReadWrite, name))];
        users.Grant("writer", TestUsers.Exact(KeyspaceRight.Write, "news"));
        users.Grant("reader", [.. own, TestUsers.Exact(KeyspaceRight.Read, "news")]);
        Assert.Equal("", users.As("writer", Publish).Text);
        users.Grant("reader", own);
        Assert.Contains($"{arn} is paused", users.As("writer", Publish).Text, StringComparison.Ordinal);
        Assert.Equal(new(arn, "reader", "read on 'news'"), Assert.Single(new RouteRights().Paused(Queues.Store, "/")));
    }

    [Fact]
    public void A_subscription_is_reported_if_only_its_dead_letter_route_blocks_the_topic()
    {
        Queues.Declare("dead");
        var users = new TestUsers(Queues);
        KeyspaceGrant[] kept =
            [TestUsers.Exact(KeyspaceRight.ReadWrite, "missing"), TestUsers.Exact(KeyspaceRight.ReadWrite, "news")];
        users.Grant("ann", [.. kept, TestUsers.Exact(KeyspaceRight.Write, "dead")]);
        FieldTable attributes = SqsAttributes.Table(
            (SnsSubscription.Endpoint, $"{Sqs}missing"), (SnsSubscription.DeadLetterQueue, "dead"));
        users.As("ann", to => to.Subscribe("news", "missing", attributes));
        users.Grant("ann", kept);
        Assert.Contains("is paused", users.As("ann", Publish).Text, StringComparison.Ordinal);
        Assert.Equal("write on 'dead'", Assert.Single(new RouteRights().Paused(Queues.Store, "/")).Lacks);
    }

    [Fact]
    public void A_publisher_learns_the_subscription_of_a_full_queue_that_it_may_not_see()
    {
        Queues.Declare("secret", ("x-max-length", 1), ("x-overflow", "reject-publish"));
        string arn = Subscribe("secret");
        var users = new TestUsers(Queues);
        users.Grant("writer", TestUsers.Exact(KeyspaceRight.Write, "news"));
        users.As("writer", Publish);
        Assert.Equal($"A queue of the subscription {arn} is full.", users.As("writer", Publish).Text);
    }

    private static void Publish(BatchWriter to) =>
        to.PublishToTopic("news", isBatch: false, new TopicMessage("m"u8.ToArray(), 1));

    private static string Attributes(params string[] pairs) => string.Concat(pairs.Select(static (pair, i) =>
        $"&Attributes.entry.{i + 1}.key={pair.Split('=')[0]}&Attributes.entry.{i + 1}.value={pair.Split('=')[1]}"));

    private string Ready(string queue) => Queues.Ready(queue).Replace('"', '\'');

    private SqsMessage First(string queue) => SqsMessage.Of(default, Queues.MessageOf(Queues.Entries(queue)[0]), queue);

    private string Subscribe(string queue, params string[] attributes)
    {
        Queues.Run(to => to.CreateQueue(queue, SqsAttributes.Table(("FifoQueue", queue.Contains('.') ? "true" : ""))));
        return Call($"Subscribe&Protocol=sqs&Endpoint={Sqs}{queue}{Attributes(attributes)}", "SubscriptionArn");
    }

    // Returns the texts of an element, or else the status with the code of an error.
    private string Call(string form, string? element = null)
    {
        (int status, string xml) = HttpCall.SendText(_door, "POST /", $"Action={form}&TopicArn={Topics}{_topic}");
        return status != 200 ? $"{status} {All("Code")}" : element is null ? "200" : All(element);

        string All(string name) => string.Join(' ', XDocument.Parse(xml)
            .Descendants(XName.Get(name, "http://sns.amazonaws.com/doc/2010-03-31/")).Select(static one => one.Value));
    }
}
