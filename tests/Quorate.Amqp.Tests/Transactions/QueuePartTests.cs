using System.Text;
using System.Text.Json;
using Quorate.Amqp.Door.Transactions;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.StateMachines;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;
using Quorate.StateMachines.Transactions;
using Xunit;
using Settlement = Quorate.Amqp.Machine.Settlement;

namespace Quorate.Amqp.Tests.Transactions;

/// <summary>Queue parts, from their JSON to the machine's state. Single quotes stand for double quotes.</summary>
public sealed partial class QueuePartTests
{
    private const string Forward = "['publish','','out','next']";

    private readonly TestQueues _queues = new();
    private readonly QueuePartPlanner _planner = new();
    private readonly TestClient _client;
    private PartRequest _request = new(Catalog.DefaultKeyspace, [], []);
    private ulong _attempts;

    public QueuePartTests()
    {
        _queues.Declare("in");
        _queues.Declare("out");
        _queues.Send("in", "1", "2");
        _client = _queues.Connect();
        _client.Consume("in", prefetch: 1);
        Ack = $"['ack','{_client.Held[0].Receipt}']";
    }

    private string Ack { get; }

    [Fact]
    public void An_acknowledgement_commits_once_and_makes_room_for_the_next_message()
    {
        long delivery = _client.Held[0].Delivery;
        Assert.Equal("Done null {'queues':1}", Decide($"{Ack},{Forward}"));
        Assert.Equal("ConditionFailed 1", Decide($"{Forward},{Ack}"));
        _client.Run(batch => batch.Settle(Settlement.Requeue, delivery));
        Assert.Equal(("2", "", "next"), (_client.Bodies, _queues.Ready("in"), _queues.Ready("out")));
    }

    [Fact]
    public void A_transaction_waits_for_a_queue_that_only_seems_full()
    {
        _queues.Reopen(StepBudgets.Of(1, 1));
        _queues.Declare("full", ("x-message-ttl", 100), ("x-max-length-bytes", 6), ("x-overflow", "reject-publish"));
        _queues.Send("full", "1", "2", "3", "4", "5", "6");
        _queues.Move(100);
        _queues.Timer();
        string steps = $"{Ack},['publish','','full','larger']";
        Assert.StartsWith("Conflict", Decide(steps), StringComparison.Ordinal);
        _queues.Pass(0);
        Assert.Equal("Done null {'queues':1}", Decide(steps));
    }

    [Theory]
    [InlineData("requeued")]
    [InlineData("closed")]
    [InlineData("deleted")]
    public void A_receipt_is_stale_once_its_delivery_has_ended(string how)
    {
        if (how == "requeued") { _client.SettleAll(Settlement.Requeue); }
        else if (how == "closed") { _client.Run(static batch => batch.CloseConnection()); }
        else { _queues.Run(static batch => batch.DeleteQueue("in")); }

        Assert.Equal("ConditionFailed 0", Decide($"{Ack},{Forward}"));
        Assert.Equal("", _queues.Ready("out"));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1001)]
    public void An_SQS_receipt_counts_until_its_message_is_received_again(int milliseconds)
    {
        string first = Receive();
        _queues.Pass(1001);
        string second = Receive();
        _queues.Pass(milliseconds);
        Assert.Equal(
            ("ConditionFailed 0", "Done null", "ConditionFailed 0"), (Decide(first), Decide(second), Decide(second)));
        _queues.Pass(1001);
        Assert.Equal(("", 0, 1), (_queues.Ready("in"), _queues.Counts("in").Ready, _queues.Counts("in").Acknowledged));

        string Receive() =>
            $"['ack','{ReceiptOperations.Received(_queues.Run(static to => to.Receive("in", 1, 1000)))[0].Receipt}']";
    }

    [Fact]
    public void A_repeated_request_gets_its_outcome_although_its_receipt_and_queue_are_gone()
    {
        string operations = $"{Ack},['publish','','out','next',{{'mandatory':true}}]";
        string first = Decide(operations, id: "once");
        _queues.Run(static batch => batch.DeleteQueue("out"));
        _queues.Reopen();
        Assert.Equal(("Done null {'queues':1}", first), (first, Decide(operations, id: "once")));
    }

    [Theory]
    [InlineData("['publish','x','k','']", "Invalid A message cannot be published: no exchange 'x' in vhost '/'.")]
    [InlineData("['publish','','k','',{'mandatory':true}]", "Invalid A message is mandatory, but the queue 'k'")]
    [InlineData("['publish','','k','']", "Invalid A message is mandatory, but the queue 'k'")]
    [InlineData("['publish','amq.topic','k','']", "Invalid A message is mandatory, but the exchange")]
    [InlineData("['publish','later','k','',{'headers':{'x-delay':5}}]", "Invalid A message is mandatory, but the exch")]
    [InlineData("['publish','','out','',{'vhost':'v'}]", "Invalid The virtual host 'v' does not exist.")]
    [InlineData("['publish','','out','',{'expiration':'soon'}]", "Invalid A message cannot be published: invalid exp")]
    [InlineData("['publish','','short',''],['publish','','short','']", "NoSpace The queue 'short' is full.")]
    [InlineData("['publish','','short','123456']", "NoSpace The queue 'short' is full.")]
    [InlineData("ACK", "Invalid It acknowledges one receipt twice.")]
    public void A_refused_step_undoes_the_whole_part(string operation, string expected)
    {
        _queues.Declare("short", ("x-max-length", 1), ("x-max-length-bytes", 5), ("x-overflow", "reject-publish"));
        _queues.Run(static batch => batch.DeclareExchange(
            "later", "x-delayed-message", Traits.Durable, TestQueues.Table(("x-delayed-type", "direct"))));

        Assert.StartsWith(
            expected, Decide($"{Ack},{Forward},{(operation == "ACK" ? Ack : operation)}"), StringComparison.Ordinal);
        Assert.Equal(("1", "", ""), (_client.Bodies, _queues.Ready("out"), _queues.Ready("short")));
    }

    [Fact]
    public void An_automatic_acknowledgement_cannot_be_part_of_a_transaction()
    {
        _client.Run(static batch => batch.Consume(2, "automatic", "in", isAutoAck: true));
        Assert.Contains("Use manual", Decide($"['ack','{_client.Held[1].Receipt}']"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_message_has_its_properties_and_an_unroutable_one_reports_no_queue()
    {
        Assert.Equal("Done {'queues':0} {'queues':1}", Decide(
            "['publish','','nowhere','lost',{'mandatory':false}],['publish','','out',{'base64':'/w=='},"
            + "{'messageId':'m','priority':3,'expiration':500,'headers':{'s':'text','n':-7,'b':true}}]"));

        Message message = _queues.MessageOf(_queues.Entries("out")[0]);
        MessageProperties properties = message.Properties;
        Assert.Equal<byte[]>([255, (byte)'m', 3, 2], [
            .. message.Body, .. properties[MessageProperty.MessageId], .. properties[MessageProperty.Priority],
            .. properties[MessageProperty.DeliveryMode]]);
        Assert.Equal(
            ["s S text", "n l -7", "b t true"],
            properties.Headers.Fields().Select(static field => $"{field.Name} {field.Value.Type} {field.Value}"));
        _queues.Pass(501);
        Assert.Equal("", _queues.Ready("out"));
    }

    [Fact]
    public void Each_step_needs_its_grant()
    {
        Apply(
            new KvCommand.UserAdd("root", "p"u8.ToArray(), true), new KvCommand.UserGrantRole("root", "root"),
            new KvCommand.UserAdd("ann", "p"u8.ToArray(), true), new KvCommand.RoleAdd("work"),
            new KvCommand.UserGrantRole("ann", "work"));
        Receipt receipt = ReceiptOperations.Received(_queues.Run(static to => to.Receive("in", 1, 1000)))[0].Receipt;
        string operations = $"['ack','{receipt}'],{Forward}";
        Apply(new KvCommand.AuthEnable());

        Assert.Equal("Denied The keyspace requires a login.", Decide(operations));
        Assert.Equal("Denied The user may not read the queue of a receipt.", AsAnn());
        Apply(new KvCommand.RoleGrant("work", new(KvPermissionType.Read, "//in"u8.ToArray(), default)));
        Assert.Equal("Denied The user may not publish to 'out' in the virtual host '/'.", AsAnn());
        Apply(new KvCommand.RoleGrant("work", new(KvPermissionType.Write, "//out"u8.ToArray(), default)));
        Assert.Equal("Done null {'queues':1}", AsAnn());

        string AsAnn() => Decide(operations, new(KvCredential.Token, "ann", AuthQueries.State(_queues.Store).Revision));
    }

    [Fact]
    public void Only_a_publish_needs_space()
    {
        IShardTransactions book = _queues.Machine.Transactions;
        Assert.Equal((false, true), (book.NeedsQuota(Command(Ack)), book.NeedsQuota(Command($"{Ack},{Forward}"))));
        Apply(new KvCommand.Alarm(Raise: true, Member: 1, KvAlarmType.NoSpace));
        Assert.Equal(("NoSpace ", "Done null"), (Decide($"{Ack},{Forward}"), Decide(Ack)));
    }

    [Fact]
    public void A_truncated_part_is_refused()
    {
        ReadOnlyMemory<byte> part = Plan($"{Ack},{Forward}");
        for (int length = 0; length < part.Length; length++)
        {
            byte[] reply = _queues.Apply(Encode(new TransactionCommand.Decide(new(1, ++_attempts), 1, part[..length])));
            Assert.Equal(TransactionStatus.Invalid, TransactionReply.Decode(reply).Status);
        }
    }

    [Theory]
    [InlineData("['ack','abc']", "The receipt is malformed.")]
    [InlineData("['get','in']", "An operation is")]
    [InlineData("['publish','','out']", "An operation is")]
    [InlineData("['publish','','LONG','']", "The routing key can have at most 255 bytes.")]
    [InlineData("['publish','','out','',[]]", "The options of a message must be an object.")]
    [InlineData("['publish','','out','',{'mandatroy':true}]", "The option 'mandatroy' is unknown.")]
    [InlineData("['publish','','out','',{'mandatory':'true'}]", "must be true or false")]
    [InlineData("['publish','','out','',{'priority':256}]", "from 0 to 255")]
    [InlineData("['publish','','out','',{'type':'LONG'}]", "The type can have at most 255 bytes.")]
    [InlineData("['publish','','out','',{'headers':{'LONG':1}}]", "The name of a header")]
    [InlineData("['publish','','out','',{'headers':{'h':null}}]", "The header 'h' must be")]
    [InlineData("['publish','','out','',{'group':'a b'}]", "The option group must have 1 to 128")]
    [InlineData("['publish','','out','',{'deduplicationId':''}]", "The option deduplicationId must have 1 to 128")]
    [InlineData("['publish','','out','',{'delaySeconds':901}]", "from 0 to 900")]
    [InlineData("['publish','',['out'],'']", "A key or a name must be")]
    [InlineData("['publish','','out','',{'replyTo':'amq.rabbitmq.reply-to'}]", "needs an AMQP channel")]
    public void A_malformed_operation_is_explained(string operation, string expected) => Assert.Contains(
        expected,
        Assert.Throws<PartRefusedException>(
            () => Plan(operation.Replace("LONG", new('a', 256), StringComparison.Ordinal))).Message,
        StringComparison.Ordinal);

    private static byte[] Encode(TransactionCommand command) => command.Encode().ToArray();

    private void Apply(params KvCommand[] commands)
    {
        foreach (KvCommand command in commands)
        {
            (var bytes, var sent) = (new ByteWriter(), new ByteWriter());
            command.Encode(bytes);
            KvCommand.EncodeFrom(sent, KvCaller.Member, bytes.Written);
            _queues.Apply(sent.Written);
        }
    }

    private ReadOnlyMemory<byte> Plan(string operations, KvCaller? caller = null)
    {
        JsonElement json = JsonElement.Parse($"[{operations}]".Replace('\'', '"'));
        PartRequest request = _request with { Operations = [.. json.EnumerateArray()], Caller = caller };
        return Assert.Single(_planner.Plan(view: null!, request)).Part.Payload;
    }

    private byte[] Command(string operations, KvCaller? caller = null, string? id = null) =>
        Encode(new TransactionCommand.Decide(new(1, ++_attempts), Age: 1, Plan(operations, caller))
        {
            Client = id is null
                ? null
                : new(ClientId.Of(Encoding.UTF8.GetBytes(id), []), 0, default, TransactionStatus.Done, []),
        });

    // Returns the status, and then the results, the false conditions or the reason.
    private string Decide(string operations, KvCaller? caller = null, string? id = null)
    {
        var reply = TransactionReply.Decode(_queues.Apply(Command(operations, caller, id)));
        ReadOnlyMemory<byte> results = reply.Results[0].Bytes;
        IEnumerable<string> details = reply.Status switch
        {
            TransactionStatus.Done =>
                _planner.ResultsOf(results).Select(static one => one?.ToJsonString().Replace('"', '\'') ?? "null"),
            TransactionStatus.ConditionFailed => FailedConditions.Read(results.Span).Select(static one => $"{one}"),
            _ => [Encoding.UTF8.GetString(results.Span)],
        };
        return $"{reply.Status} {string.Join(' ', details)}";
    }
}
