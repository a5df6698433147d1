using Quorate.Fixtures;
using Quorate.Kafka.Door.Fetching;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

public sealed class FetchSessionTests : IDisposable
{
    private readonly KafkaDoor _door = new();
    private readonly KafkaWire _consumer;
    private int _id;
    private int _epoch;

    public FetchSessionTests() => _consumer = _door.Connect();

    public void Dispose() => _door.Dispose();

    [Fact]
    public async Task Responses_name_only_the_partitions_that_have_news()
    {
        await OpenAsync();
        Assert.Equal("", await NextAsync(new()));
        await ProduceAsync("b");
        Assert.Equal("b+", await NextAsync(new()));
        Assert.Equal("b+", await NextAsync(new())); // The consumer has not moved on.
        Assert.Equal("", await NextAsync(new() { Topics = [At("b", 1)] }));
        await ProduceAsync("a");
        Assert.Equal("", await NextAsync(new() { Forgotten = [new() { Name = "a", Partitions = [0] }] }));
        Assert.Equal("a+ missing", await NextAsync(new() { Topics = [At("a", 0), At("missing", 0)] }));
        Assert.Equal("missing", await NextAsync(new() { Topics = [At("a", 1)] }));
    }

    [Fact]
    public async Task A_partition_that_the_request_omits_ends_the_wait()
    {
        await OpenAsync();
        int reads = 0;
        _door.Node.BeforeRead = () => Interlocked.Increment(ref reads);
        Task<string> waiting = NextAsync(new() { MinBytes = 1, MaxWaitMs = int.MaxValue });
        await Eventually.TrueAsync(() => Volatile.Read(ref reads) >= 2);
        await ProduceAsync("b");
        await Eventually.TrueAsync(() => waiting.IsCompleted);
        Assert.Equal("b+", await waiting);
    }

    [Fact]
    public async Task Partitions_take_turns_when_responses_are_small()
    {
        await OpenAsync();
        await ProduceAsync("a");
        await ProduceAsync("b");
        Assert.Equal("a+ b", await NextAsync(new() { MaxBytes = 1 }));
        Assert.Equal("b+ a", await NextAsync(new() { MaxBytes = 1 }));
    }

    [Fact]
    public async Task Only_the_next_request_of_the_same_connection_continues_a_session()
    {
        await OpenAsync();
        Assert.Equal(StreamError.FetchSessionIdNotFound, await ErrorAsync(_door.Connect(), 1));
        Assert.Equal(StreamError.InvalidFetchSessionEpoch, await ErrorAsync(_consumer, 2));
        Assert.Equal(StreamError.FetchSessionTopicIdError, await ErrorAsync(_consumer, 1, version: 13));
        Assert.Equal(StreamError.None, await ErrorAsync(_consumer, 1));
        Assert.Equal(StreamError.None, await ErrorAsync(_consumer, -1));
        Assert.Equal(StreamError.FetchSessionIdNotFound, await ErrorAsync(_consumer, 2));

        async Task<StreamError> ErrorAsync(KafkaWire wire, int epoch, short version = 12) =>
            (await wire.ExchangeAsync(new FetchRequest { SessionId = _id, SessionEpoch = epoch }, version)).Error;
    }

    [Fact]
    public async Task Beyond_the_limit_a_consumer_is_served_without_a_session_until_another_leaves()
    {
        const int Count = (FetchSessionLimit.MaxPartitions / 2) + 1;
        FetchRequest.Topic topic = At("t", 0);
        topic.Partitions = LazyList.Of(Count, static index => new FetchRequest.Partition { Index = index });
        var request = new FetchRequest { SessionEpoch = 0, Topics = [topic] };
        Assert.NotEqual(0, (await _consumer.ExchangeAsync(request, 12)).SessionId);
        FetchResponse second = await _door.Connect().ExchangeAsync(request, 12);
        Assert.Equal((0, Count), (second.SessionId, second.Topics[0].Partitions.Count));
        _consumer.Close();
        await _consumer.Ended;
        Assert.NotEqual(0, (await _door.Connect().ExchangeAsync(request, 12)).SessionId);
    }

    private static FetchRequest.Topic At(string name, long offset) =>
        new() { Name = name, Partitions = [new() { Offset = offset, MaxBytes = 1000 }] };

    private Task<ProduceAnswer> ProduceAsync(string topic) =>
        _door.Connect().ProduceAsync(topic, StreamsHarness.Batch("x"));

    private async Task OpenAsync()
    {
        await _consumer.CreateTopicAsync("a");
        await _consumer.CreateTopicAsync("b");
        Assert.Equal("a b", await NextAsync(new() { Topics = [At("a", 0), At("b", 0)] }));
    }

    // Returns the topics of the response, with a plus sign for records.
    private async Task<string> NextAsync(FetchRequest request)
    {
        (request.SessionId, request.SessionEpoch) = (_id, _epoch++);
        FetchResponse response = await _consumer.ExchangeAsync(request, 12);
        Assert.Equal(StreamError.None, response.Error);
        _id = response.SessionId;
        return string.Join(
            ' ', response.Topics.Select(static topic => topic.Name + (topic.Partitions[0].Records.IsEmpty ? "" : "+")));
    }
}
