using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Fixtures;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Replication;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>What a connection does with produce requests when the client leaves or the node fails one.</summary>
public sealed class ProduceConnectionTests : IDisposable
{
    private const string Topic = "orders";

    private readonly RequestMemory _memory = new(1024 * 1024);
    private readonly KafkaDoor _door;

    public ProduceConnectionTests() => _door = new(memory: _memory);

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

    [Fact(Timeout = 120_000)]
    public async Task Producers_whose_requests_exceed_the_memory_budget_are_all_served()
    {
        await ConnectAsync();
        var answers = await Task.WhenAll(Enumerable.Range(0, 8).Select(async _ =>
        {
            KafkaWire wire = _door.Connect();
            await ProduceAsync(wire, new string('x', 300_000));
            return await ProduceAsync(wire, new string('y', 900_000));
        })).WaitAsync(TestContext.Current.CancellationToken);
        Assert.All(answers, static answer => Assert.Equal(StreamError.None, answer.Error));
        Assert.Equal((StreamError.None, 16), await ProduceAsync(_door.Connect()));
        await Eventually.TrueAsync(() => _memory.Taken == 0);
    }

    [Fact]
    public async Task A_partly_received_request_holds_memory_until_its_client_leaves()
    {
        KafkaWire wire = _door.Connect();
        Task<byte[]?> answer = wire.SendAsync((byte[])[0, 3, 0, 0, .. new byte[100_000]]); // Of 192 KiB.
        await Eventually.TrueAsync(() => _memory.Taken > 100_000);
        wire.Close();
        Assert.Null(await answer);
        Assert.Equal(0, _memory.Taken);
    }

    [Fact]
    public async Task Stored_batches_are_acknowledged_although_other_replies_have_used_up_the_memory()
    {
        const int Batches = 2500;
        KafkaWire wire = await ConnectAsync();
        var gate = new TaskCompletionSource();
        _door.Node.Gate = gate.Task;
        Task<WireReader?> answer = wire.CallAsync(0, 7, static to => Write(to, acks: -1, batches: Batches));
        await Eventually.TrueAsync(() => _memory.Taken + _memory.Overdrawn > Batches * 60);
        using var other = new MemoryClient(_door.Keyspace, "other", static () => { });
        _memory.Add(_memory.Bytes);
        other.Replies.Overdraw(2 * _memory.Bytes);
        gate.SetResult();
        WireReader? stored = await answer;
        Assert.NotNull(stored);
        Assert.Equal((1, Topic, Batches), (stored.Count(), stored.String(), stored.Count()));
    }

    private static void Write(WireWriter to, short acks, string value = "x", int batches = 1)
    {
        to.String(null);
        to.Int16(acks);
        to.Int32(1000);
        to.List([Topic], (topic, name) =>
        {
            topic.String(name);
            topic.Count(batches);
            for (int i = 0; i < batches; i++)
            {
                topic.Int32(0);
                topic.Blob(StreamsHarness.Batch(value));
            }
        });
    }

    private static async Task<(StreamError Error, long Offset)> ProduceAsync(KafkaWire wire, string value = "x")
    {
        WireReader answer = (await wire.CallAsync(0, 7, to => Write(to, acks: -1, value)))!;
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
