using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Replication;
using Quorate.Tests.FrontDoors;
using Quorate.Tests.Kafka.Machine;
using Xunit;

namespace Quorate.Tests.Kafka;

/// <summary>What a connection does with produce requests when the client leaves or the node fails one.</summary>
public sealed class ProduceConnectionTests : IDisposable
{
    private const string Topic = "orders";

    private readonly KafkaDoor _door = new();

    public void Dispose() => _door.Dispose();

    // Method: the client has sent everything and closed its connection before the door reads the first byte.
    [Fact]
    public async Task Requests_with_acks_0_are_stored_though_the_client_has_closed_its_connection()
    {
        await ConnectAsync();
        var request = new WireWriter();
        request.Begin();
        request.Int16(0);
        request.Int16(7);
        request.Int32(1);
        request.String("test");
        Write(request, acks: 0);
        request.End();
        byte[] sent = [.. Enumerable.Repeat(request.Bytes.ToArray(), 20).SelectMany(static bytes => bytes)];
        var input = new Pipe();
        await input.Writer.WriteAsync(sent, TestContext.Current.CancellationToken);
        await input.Writer.CompleteAsync();
        var connection = new DefaultConnectionContext("test")
        {
            Transport = new Ends(input.Reader, new Pipe().Writer),
            ConnectionClosed = new CancellationToken(canceled: true),
        };

        using var keyspace = new KafkaKeyspace(_door.Node, _door.Node.Keyspaces.Find(FakeNode.Shard)!.Name, _door.Log);
        await KafkaConnection.ServeAsync(connection, keyspace, "kafka", 1024, known: default, CancellationToken.None);
        Assert.Equal((StreamError.None, 20), await ProduceAsync(_door.Connect()));
    }

    [Theory]
    [InlineData(RequestOutcome.NoLeader, StreamError.NotEnoughReplicas)]
    [InlineData(RequestOutcome.NoSpace, StreamError.StorageError)]
    [InlineData(RequestOutcome.Unknown, StreamError.RequestTimedOut)]
    public async Task A_request_that_is_sent_after_a_failure_was_answered_is_served(
        RequestOutcome outcome, StreamError error)
    {
        KafkaWire wire = await ConnectAsync();
        _door.Node.Outcome = outcome;
        Assert.Equal(error, (await ProduceAsync(wire)).Error);
        _door.Node.Outcome = RequestOutcome.Done;
        Assert.Equal(StreamError.None, (await ProduceAsync(wire)).Error);
    }

    [Fact]
    public async Task A_timeout_ends_the_connection_while_the_leader_may_be_of_an_older_release()
    {
        KafkaWire wire = await ConnectAsync();
        (_door.Node.Level, _door.Node.Outcome) = (FeatureLevel.OrderedForwarding - 1, RequestOutcome.Unknown);
        Assert.Equal(StreamError.RequestTimedOut, (await ProduceAsync(wire)).Error);
        await wire.Ended.WaitAsync(TestContext.Current.CancellationToken);
    }

    private static void Write(WireWriter to, short acks)
    {
        to.String(null);
        to.Int16(acks);
        to.Int32(1000);
        to.List([Topic], static (topic, name) =>
        {
            topic.String(name);
            topic.Count(1);
            topic.Int32(0);
            topic.Blob(StreamsHarness.Batch("x"));
        });
    }

    private static async Task<(StreamError Error, long Offset)> ProduceAsync(KafkaWire wire)
    {
        WireReader answer = (await wire.CallAsync(0, 7, static to => Write(to, acks: -1)))!;
        Assert.Equal((1, Topic, 1, 0), (answer.Count(), answer.String(), answer.Count(), answer.Int32()));
        return ((StreamError)answer.Int16(), answer.Int64());
    }

    // A request for its metadata creates the topic.
    private async Task<KafkaWire> ConnectAsync()
    {
        KafkaWire wire = _door.Connect();
        await wire.CallAsync(3, 1, static to => to.List([Topic], static (each, name) => each.String(name)));
        return wire;
    }

    private sealed record Ends(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
