using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Machine;
using Xunit;

namespace Quorate.Amqp.Tests;

/// <summary>What a client sees of the handshake, of errors and of the less common methods.</summary>
public sealed class ProtocolTests : IDisposable
{
    private static readonly byte[] WantsReply = [2, 0, 21, .. "amq.rabbitmq.reply-to"u8];

    private static readonly Dictionary<string, Action<WireClient>> Mistakes = new()
    {
        ["404 NOT_FOUND - no exchange 'x' in vhost '/'"] = static client => client.Publish("q", "", exchange: "x"),
        ["404 NOT_FOUND - no previously declared queue"] = static client => client.Get(""),
        ["406 PRECONDITION_FAILED - unknown delivery tag 7"] = static client => client.Ack(7),
        ["406 PRECONDITION_FAILED - channel is not transactional"] = static client => client.Send(Method.TxCommit),
        ["406 PRECONDITION_FAILED - cannot switch from confirm to tx mode"] =
            static client => client.Confirm().Send(Method.TxSelect),
        ["406 PRECONDITION_FAILED - message size 16777217 is larger than configured max size 16777216"] =
            static client => client.Send(Method.BasicPublish, static to => to.U32(0).U8(0)).Frames
                .Begin(FrameType.Header, 1).U16(60).U16(0).U64(16_777_217).U16(0).End(),
        ["406 PRECONDITION_FAILED - user_id property set to 'bob' but authenticated user was 'guest'"] =
            static client => client.Publish("q", "a", properties: [0, 16, 3, .. "bob"u8]),
        ["406 PRECONDITION_FAILED - fast reply consumer does not exist"] =
            static client => client.Publish("q", "a", properties: WantsReply),
        ["406 PRECONDITION_FAILED - reply consumer cannot acknowledge"] =
            static client => client.Consume("amq.rabbitmq.reply-to"),
        [$"404 NOT_FOUND - no queue '{new string('é', 115)}..."] = static client => client.Get(new string('é', 120)),
        ["501 FRAME_ERROR - frame size 4097 is larger than the maximum of 4096"] =
            static client => client.Frames.U8(1).U16(1).U32(4097),
        ["501 FRAME_ERROR - invalid frame end marker"] = static client => client.Frames.U8(8).U16(0).U32(0).U8(0),
        ["501 FRAME_ERROR - a field extends beyond its frame"] = static client => client.Send(Method.BasicAck),
        ["502 SYNTAX_ERROR - the properties of a message are malformed"] =
            static client => client.Publish("q", "a", properties: [128, 0]),
        ["504 CHANNEL_ERROR - expected 'channel.open'"] = static client => client.Declare("q", channel: 2),
        ["504 CHANNEL_ERROR - second 'channel.open' seen"] = static client => client.Send(Method.ChannelOpen),
        ["505 UNEXPECTED_FRAME - expected method frame, got non method frame instead"] =
            static client => client.Frames.Begin(FrameType.Body, 1).End(),
        ["505 UNEXPECTED_FRAME - unexpected frame type 8 on channel 1"] =
            static client => client.Frames.Begin(FrameType.Heartbeat, 1).End(),
        ["530 NOT_ALLOWED - attempt to reuse consumer tag 't'"] = static client => client.Consume("q").Consume("q"),
        ["540 NOT_IMPLEMENTED - immediate=true"] = static client => client.Publish("q", "a", bits: 2),
        ["540 NOT_IMPLEMENTED - prefetch_size!=0 (10)"] =
            static client => client.Send(Method.BasicQos, static to => to.U32(10).U16(0).U8(0)),
        ["540 NOT_IMPLEMENTED - active=false"] =
            static client => client.Send(Method.ChannelFlow, static to => to.U8(0)),
        ["540 NOT_IMPLEMENTED - requeue=false"] =
            static client => client.Send(Method.BasicRecover, static to => to.U8(0)),
    };

    private readonly TestDoor _door = new();

    public ProtocolTests() => _door.Change(static queues => queues.Declare("q"));

    public static TheoryData<string> Errors => [.. Mistakes.Keys];

    public void Dispose() => _door.Dispose();

    [Fact]
    public void The_server_properties_name_the_cluster()
    {
        WireClient client = new WireClient(_door).Greet();
        client.Flush();
        byte[] greeting = client.ReadBytes();
        Assert.True(greeting.AsSpan().IndexOf("cluster_nameS\0\0\0\aquorate"u8) >= 0);
    }

    [Fact]
    public void A_returned_message_has_lost_its_blind_copies()
    {
        byte[] properties = [32, 0, 0, 0, 0, 9, 3, .. "BCCA"u8, 0, 0, 0, 0];
        WireClient client = WireClient.Open(_door).Publish("missing", "a", bits: 1, properties: properties);
        Assert.Equal([32, 0, 0, 0, 0, 0], client.Expect(Method.BasicReturn)[0].Properties);
    }

    [Fact]
    public void A_prefetch_limit_for_each_consumer_lifts_the_global_one()
    {
        _door.Change(static queues => queues.Send("q", "1", "2", "3"));
        var client = WireClient.Open(_door);
        client.Send(Method.BasicQos, static to => to.U32(0).U16(1).Bit(true)).Consume("q")
            .Expect(Method.BasicQosOk, Method.BasicConsumeOk, Method.BasicDeliver);
        client.Send(Method.BasicQos, static to => to.U32(0).U16(1).Bit(false)).Flush();
        Assert.Equal(2, client.Read().Count(static one => one.Method == Method.BasicDeliver));
    }

    [Theory]
    [MemberData(nameof(Errors))]
    public void A_mistake_gets_its_error_at_once(string error)
    {
        var client = WireClient.Open(_door);
        Mistakes[error](client);
        bool isOfChannel = error.StartsWith('4');
        Assert.Equal(error, client.Expect(isOfChannel ? Method.ChannelClose : Method.ConnectionClose)[0].Error);

        // A failed channel ignores requests until close-ok, and can then be opened again.
        client.Declare("ignored").Send(Method.ChannelCloseOk).Send(Method.ChannelOpen);
        if (isOfChannel) { client.Expect(Method.ChannelOpenOk); }
        else { client.Send(Method.ConnectionCloseOk, channel: 0).Expect(); }
        Assert.Equal(!isOfChannel, client.IsClosed);
        Assert.Null(QueueQueries.Queue(_door.Queues.Store, "/", "ignored"));
    }

    [Fact]
    public void The_limit_of_channels_is_on_their_count_and_not_on_their_numbers()
    {
        var client = WireClient.Open(_door);
        for (int n = 0; n < 2046; n++) { client.Send(Method.ChannelOpen, channel: (ushort)(ushort.MaxValue - n)); }
        client.Close(1).Send(Method.ChannelOpen, channel: 2).Flush();
        Assert.Equal(2047, client.Read().Count(static one => one.Method == Method.ChannelOpenOk));
        Assert.Equal(
            "530 NOT_ALLOWED - number of channels opened (2047) has reached the negotiated channel_max (2047)",
            client.Send(Method.ChannelOpen).Expect(Method.ConnectionClose)[0].Error);
    }

    [Fact]
    public void An_unknown_protocol_header_gets_ours()
    {
        var client = new WireClient(_door);
        client.Frames.Raw("AMQP\0\u0001\0\0"u8);
        client.Flush();
        Assert.Equal(Frame.ProtocolHeader.ToArray(), client.ReadBytes());
        Assert.True(client.IsClosed);
    }

    [Fact]
    public void A_client_has_little_memory_and_time_before_its_login()
    {
        (var large, var slow) = (new WireClient(_door), new WireClient(_door));
        large.Frames.Raw(Frame.ProtocolHeader).U8(1).U16(0).U32(8193);
        Assert.StartsWith("501", large.Expect(Method.ConnectionStart, Method.ConnectionClose)[1].Error);
        _door.Run(9999);
        Assert.False(slow.IsClosed);
        _door.Run(1);
        Assert.True(slow.IsClosed);
    }

    [Fact]
    public void An_unknown_virtual_host_is_refused() => Assert.Equal(
        "530 NOT_ALLOWED - vhost x not found",
        new WireClient(_door).Greet(host: "x")
            .Expect(Method.ConnectionStart, Method.ConnectionTune, Method.ConnectionClose)[2].Error);

    [Fact]
    public void Amqplain_and_a_new_secret_are_accepted()
    {
        var client = new WireClient(_door);
        client.Frames.Raw(Frame.ProtocolHeader).Begin(0, Method.ConnectionStartOk).U32(0).Short("AMQPLAIN")
            .Long(TestQueues.Table(("LOGIN", "a"), ("PASSWORD", "b")).Bytes.Span).Short("en_US").End();
        client.Expect(Method.ConnectionStart, Method.ConnectionTune);
        WireClient.Open(_door).Send(Method.ConnectionUpdateSecret, static to => to.Long("c"u8).Short("why"), 0)
            .Expect(Method.ConnectionUpdateSecretOk);
    }

    [Fact]
    public void Heartbeats_come_every_half_interval_and_two_silent_intervals_end_the_connection()
    {
        var client = WireClient.Open(_door, heartbeat: 10);
        _door.Run(15_000);
        client.Frames.Begin(FrameType.Heartbeat, 0).End();
        client.Expect(Method.None, Method.None, Method.None);
        _door.Run(19_999);
        Assert.False(client.IsClosed);
        _door.Run(1);
        Assert.True(client.IsClosed);
        Assert.Empty(QueueQueries.Connections(_door.Queues.Store));
    }

    [Fact]
    public void Publishes_share_one_command_and_one_confirm_and_a_return_precedes_its_confirm()
    {
        var client = WireClient.Open(_door);
        int before = _door.Proposals;
        List<Received> answers = client.Confirm().Publish("q", "a").Publish("q", "b").Publish("none", "c", bits: 1)
            .Expect(Method.BasicAck, Method.BasicReturn, Method.BasicAck);
        Assert.Equal(((2UL, true), (3UL, false)), (answers[0].Tag, answers[2].Tag));
        Assert.Equal(("312 NO_ROUTE", "c"), (answers[1].Error, answers[1].Text));
        Assert.Equal(before + 1, _door.Proposals);
    }

    [Fact]
    public void A_delivery_that_comes_in_a_snapshot_is_sent()
    {
        var client = WireClient.Open(_door);
        client.Consume("q").Expect(Method.BasicConsumeOk);
        _door.Change(static queues => queues.Send("q", "logged"));
        Assert.Equal("logged", client.Expect(Method.BasicDeliver)[0].Text);
        _door.InstallSnapshot(static queues => queues.Send("q", "skipped"));
        Assert.Equal("skipped", client.Expect(Method.BasicDeliver)[0].Text);
    }

    [Fact]
    public void A_transaction_takes_effect_as_a_whole_or_not_at_all()
    {
        _door.Change(static queues => queues.Send("q", "old"));
        var client = WireClient.Open(_door);
        client.Send(Method.TxSelect).Get("q").Expect(Method.TxSelectOk, Method.BasicGetOk);
        client.Ack(1).Publish("q", "a").Send(Method.TxRollback).Expect(Method.TxRollbackOk);
        client.Ack(1).Publish("q", "b").Expect();
        Assert.Equal((0, 1), (_door.Queues.Counts("q").Ready, _door.Queues.Counts("q").Taken));
        client.Send(Method.TxCommit).Get("q").Expect(Method.TxCommitOk, Method.BasicGetOk);
        client.Ack(2).Publish("q", "c").Publish("q", "d", exchange: "x").Send(Method.TxCommit)
            .Expect(Method.ChannelClose);
        Received left = WireClient.Open(_door).Get("q").Get("q").Expect(Method.BasicGetOk, Method.BasicGetEmpty)[0];
        Assert.Equal(("b", true), (left.Text, left.Tag.Bit));
    }

    [Theory]
    [InlineData("x-max-length")]
    [InlineData("x-max-length-bytes")]
    public void A_transaction_that_does_not_fit_into_a_queue_acknowledges_nothing(string limit)
    {
        _door.Change(queues => queues.Declare("small", (limit, 1), ("x-overflow", "reject-publish")));
        _door.Change(static queues => queues.Send("q", "job"));
        var client = WireClient.Open(_door);
        client.Send(Method.TxSelect).Get("q").Expect(Method.TxSelectOk, Method.BasicGetOk);
        client.Ack(1).Publish("small", "a").Publish("small", "b").Send(Method.TxCommit);
        Assert.EndsWith("queue 'small' in vhost '/' is full", client.Expect(Method.ChannelClose)[0].Error);
        Assert.Equal(("job", ""), (_door.Queues.Ready("q"), _door.Queues.Ready("small")));
    }

    [Fact]
    public void A_transaction_that_fills_a_queue_by_requeuing_keeps_its_publish()
    {
        _door.Change(static queues => queues.Declare("small", ("x-max-length", 1), ("x-overflow", "reject-publish")));
        _door.Change(static queues => queues.Send("small", "old"));
        var client = WireClient.Open(_door);
        client.Send(Method.TxSelect).Get("small").Expect(Method.TxSelectOk, Method.BasicGetOk);
        client.Send(Method.BasicReject, static to => to.U64(1).Bit(true)).Publish("small", "new")
            .Send(Method.TxCommit).Expect(Method.TxCommitOk);
        Assert.Equal("old new", _door.Queues.Ready("small"));
    }

    [Theory]
    [InlineData(256, true)]
    [InlineData(1024, false)]
    public void The_limit_of_interleaved_messages_follows_the_memory_budget(long mebibytes, bool isRefused)
    {
        using var door = new TestDoor(mebibytes << 20);
        var client = WireClient.Open(door);
        byte[] part = new byte[4000];
        for (ushort channel = 2; channel <= 4; channel++)
        {
            client.Send(Method.ChannelOpen, static to => to.U8(0), channel).Expect(Method.ChannelOpenOk);
            client.Send(Method.BasicPublish, static to => to.U32(0).U8(0), channel).Frames
                .Begin(FrameType.Header, channel).U16(60).U16(0).U64(QueueLimits.BodyBytes).U16(0).End();
            client.Frames.Reserve(3000 * (part.Length + Frame.Overhead));
            for (int i = 0; i < 3000; i++) { client.Frames.Begin(FrameType.Body, channel).Raw(part).End(); }
        }

        client.Declare("q").Expect(isRefused ? Method.ConnectionClose : Method.QueueDeclareOk);
    }

    [Fact]
    public void A_direct_reply_reaches_its_channel()
    {
        (var client, var server) = (WireClient.Open(_door), WireClient.Open(_door));
        client.Consume("amq.rabbitmq.reply-to", isAutoAck: true).Publish("q", "ask", properties: WantsReply)
            .Expect(Method.BasicConsumeOk);
        string address = new FieldReader(server.Get("q").Expect(Method.BasicGetOk)[0].Properties.AsSpan(2)).Text();
        server.Declare(address, bits: 1).Publish(address, "answer").Expect(Method.QueueDeclareOk);
        Assert.Equal("answer", client.Expect(Method.BasicDeliver)[0].Text);
        client.Close(0).Expect(Method.ConnectionCloseOk);
        Assert.StartsWith("404", server.Declare(address, bits: 1).Expect(Method.ChannelClose)[0].Error);
    }

    [Fact]
    public void Recover_delivers_again_and_the_deletion_of_the_queue_cancels_the_consumer()
    {
        var client = WireClient.Open(_door);
        client.Consume("q").Publish("q", "a").Expect(Method.BasicConsumeOk, Method.BasicDeliver);
        client.Send(Method.BasicRecover, static to => to.U8(1));
        client.Flush();
        Assert.Equal((2UL, true), client.Read().Single(static one => one.Method == Method.BasicDeliver).Tag);
        _door.Change(static queues => queues.Run(static batch => batch.DeleteQueue("q")));
        client.Ack(2).Expect(Method.BasicCancel);
    }

    [Fact]
    public void A_consumer_timeout_closes_the_channel_and_returns_the_message()
    {
        _door.Change(static queues => queues.Declare("slow", ("x-consumer-timeout", 2000)));
        var client = WireClient.Open(_door);
        client.Consume("slow").Publish("slow", "a").Expect(Method.BasicConsumeOk, Method.BasicDeliver);
        _door.Run(2000);
        Assert.Contains("on channel 1 timed out", client.Expect(Method.ChannelClose)[0].Error);
        Assert.Equal(1, _door.Queues.Counts("slow").Ready);
    }
}
