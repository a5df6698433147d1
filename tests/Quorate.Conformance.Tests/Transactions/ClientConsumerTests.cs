using System.Collections.Concurrent;
using System.Diagnostics;
using Quorate.Client;
using Xunit;

namespace Quorate.Conformance.Tests.Transactions;

/// <summary><see cref="QuorateClient.ConsumeAsync"/> on one member.</summary>
[Collection(nameof(ClientServer))]
public sealed class ClientConsumerTests(ClientServer server) : IAsyncDisposable
{
    private readonly QuorateClient _client = server.Client;
    private readonly string _name = $"source{server.Unique()}";
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _consumers = [];

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_consumers);
        _stop.Dispose();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Two_consumers_share_the_messages_and_apply_each_once(bool isTopic)
    {
        MessageSource source = await CreateAsync(isTopic, partitions: 4);
        var handled = new ConcurrentDictionary<int, bool>();
        foreach (int consumer in new[] { 0, 1 })
        {
            Start(source, async (message, transaction) =>
            {
                handled[consumer] = true;

                // The consumers conflict on the counter.
                RedisPart redis = transaction.Redis("redis");
                redis.Set($"{_name}:count", (await redis.GetInt64Async($"{_name}:count") ?? 0) + 1);
                redis.ListRightPush(_name, message.Text);
            });
        }

        List<string> sent = [];
        await Eventually.TrueAsync(async () =>
        {
            string[] batch = [.. Enumerable.Range(sent.Count, 8).Select(static number => $"{number}")];
            sent.AddRange(batch);
            await SendAsync(isTopic, batch);
            await AppliedAsync(sent.Count);
            return handled.Count == 2;
        });

        Assert.Equal(sent.Order(), (await AppliedAsync(sent.Count)).Order());
        Assert.Equal(
            sent.Count, await _client.TransactAsync(one => one.Redis("redis").GetInt64Async($"{_name}:count")));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_poison_message_moves_to_the_dead_letters_and_the_others_keep_their_order(bool isTopic)
    {
        MessageSource source = await CreateAsync(isTopic);
        await SendAsync(isTopic, "a", "throws", "invalid", "flaky", "b");
        var attempts = new ConcurrentDictionary<string, int>();
        var deadLetters = new ConcurrentQueue<string>();
        Start(
            source,
            async (message, transaction) =>
            {
                int attempt = attempts.AddOrUpdate(message.Text, 1, static (_, count) => count + 1);
                transaction.Redis("redis").ListRightPush(_name, message.Text);
                if (message.Text == "invalid") { transaction.Redis("redis").Increment(_name); }
                if (message.Text == "throws" || (message.Text == "flaky" && attempt < 5))
                {
                    throw new FormatException();
                }
            },
            new() { RetryDelay = TimeSpan.FromMilliseconds(1), OnDeadLetter = (_, name) => deadLetters.Enqueue(name) });

        Assert.Equal(["a", "flaky", "b"], await AppliedAsync(3));
        Assert.Equal((5, 5, 2), (attempts["throws"], attempts["invalid"], deadLetters.Count));

        Start(
            isTopic ? MessageSource.Topic("kafka", deadLetters.First(), $"{_name}-repair")
                : MessageSource.Queue("amqp", deadLetters.First()),
            async (message, transaction) => transaction.Redis("redis").ListRightPush(_name, message.Text));
        Assert.Equal(["a", "flaky", "b", "throws", "invalid"], await AppliedAsync(5));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_handler_continues_the_trace_of_the_transaction_that_sent_the_message(bool isTopic)
    {
        MessageSource source = await CreateAsync(isTopic);
        Start(source, async (_, one) => one.Redis("redis").ListRightPush(_name, $"{Activity.Current?.TraceId}"));

        using Activity sender = new Activity("sender").Start();
        await SendAsync(isTopic, "a");

        Assert.Equal([$"{sender.TraceId}"], await AppliedAsync(1));
    }

    [Fact]
    public async Task A_record_moves_to_the_dead_letters_after_ten_crashes_but_not_after_ten_stops()
    {
        MessageSource source = await CreateAsync(isTopic: true);
        await SendAsync(isTopic: true, "killer", "next");
        for (int delivery = 1; delivery <= 10; delivery++)
        {
            using var life = new CancellationTokenSource(Eventually.Deadline);
            long? seen = null;
            await _client.ConsumeAsync(
                source,
                async (message, _) =>
                {
                    seen = message.Deliveries;
                    await life.CancelAsync();
                    life.Token.ThrowIfCancellationRequested();
                },
                cancellationToken: life.Token);
            Assert.Equal(1, seen);
        }

        // A crash leaves its attempt behind.
        HttpConsumer crashing = HttpConsumer.OfTopic(server.Endpoint, "kafka", _name);
        for (int i = 0; i < 10; i++) { await crashing.WriteAsync($"['attempt','{_name}','{_name}',0]"); }
        Start(source, async (one, transaction) => transaction.Redis("redis").ListRightPush(_name, one.Text));
        Assert.Equal(["next"], await AppliedAsync(1));
        Start(
            MessageSource.Topic("kafka", $"{_name}.dead-letters", $"{_name}-repair"),
            async (one, transaction) => transaction.Redis("redis").ListRightPush(_name, one.Text));
        Assert.Equal(["next", "killer"], await AppliedAsync(2));
    }

    [Fact]
    public async Task A_missing_keyspace_ends_the_consumer_and_keeps_the_message()
    {
        MessageSource source = await CreateAsync(isTopic: true);
        await SendAsync(isTopic: true, "a");

        RefusedException refusal = await Assert.ThrowsAsync<RefusedException>(() => _client
            .ConsumeAsync(source, async (_, transaction) => transaction.Redis("missing").Increment("n"))
            .WaitAsync(Eventually.Deadline));

        Assert.Equal(StatusCode.NotFound, refusal.Status);
        Start(source, async (message, transaction) => transaction.Redis("redis")
            .ListRightPush(_name, $"{message.Key} {message.Position!.Offset} {message.Timestamp is not null}"));
        Assert.Equal(["a 0 True"], await AppliedAsync(1));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Batches_apply_each_message_once_and_leave_out_a_poison_message(bool isTopic)
    {
        MessageSource source = await CreateAsync(isTopic, partitions: 3);
        string[] sent = [.. Enumerable.Range(0, 400).Select(static number => $"{number}")];
        foreach (string[] some in sent.Chunk(100)) { await SendAsync(isTopic, some); }
        var deadLetters = new ConcurrentQueue<string>();

        _consumers.Add(_client.ConsumeBatchAsync(
            source,
            async (batch, transaction) =>
            {
                if (batch.Any(static message => message.Text == "7")) { throw new FormatException(); }
                transaction.Redis("redis").Execute("RPUSH", [_name, .. batch.Select(static one => one.Value!.Value)]);
                transaction.Redis("redis").Increment($"{_name}:commits");
            },
            new() { MaxAttempts = 1, OnDeadLetter = (message, _) => deadLetters.Enqueue(message.Text) },
            cancellationToken: _stop.Token));

        Assert.Equal(sent.Except(["7"]).Order(), (await AppliedAsync(sent.Length - 1)).Order());
        Assert.Equal(["7"], deadLetters);
        long? commits = await _client.TransactAsync(one => one.Redis("redis").GetInt64Async($"{_name}:commits"));
        Assert.InRange(commits ?? 0, 4, sent.Length / 10);
    }

    [Fact]
    public async Task A_missing_table_ends_the_consumer_and_uses_up_no_deliveries()
    {
        MessageSource source = await CreateAsync(isTopic: true);
        await SendAsync(isTopic: true, "a");

        for (int start = 0; start < 2; start++)
        {
            RefusedException refusal = await Assert.ThrowsAsync<RefusedException>(() => _client
                .ConsumeAsync(source, async (_, one) => one.DynamoDb("dynamodb").Put("absent", new() { ["id"] = "a" }))
                .WaitAsync(Eventually.Deadline));
            Assert.Equal("table", refusal.Missing);
        }

        Start(source, async (one, transaction) => transaction.Redis("redis").ListRightPush(_name, $"{one.Deliveries}"));
        Assert.Equal(["1"], await AppliedAsync(1));
    }

    private void Start(
        MessageSource source, Func<ConsumedMessage, QuorateTransaction, Task> handler,
        ConsumerOptions? options = null) =>
        _consumers.Add(_client.ConsumeAsync(source, handler, options, _stop.Token));

    private async Task<MessageSource> CreateAsync(bool isTopic, int partitions = 1)
    {
        if (isTopic) { server.CreateTopic(_name, partitions); }
        else { await server.CreateQueueAsync(_name); }

        return isTopic ? MessageSource.Topic("kafka", _name, _name) : MessageSource.Queue("amqp", _name);
    }

    private Task SendAsync(bool isTopic, params string[] values) => _client.TransactAsync(async transaction =>
    {
        foreach (string value in values)
        {
            if (isTopic) { transaction.Kafka("kafka").Produce(_name, value, value); }
            else { transaction.Queues("amqp").Publish("", _name, value); }
        }
    });

    private async Task<string[]> AppliedAsync(int count)
    {
        string[] applied = [];
        await Eventually.TrueAsync(async () =>
        {
            if (_consumers.Find(static consumer => consumer.IsFaulted) is { } failed) { await failed; }
            PendingResult<RedisReply> list =
                await _client.TransactAsync(async one => one.Redis("redis").Execute("LRANGE", _name, "0", "-1"));
            applied = [.. list.Value.AsList().Select(static item => item.ToString())];
            return applied.Length >= count;
        });
        return applied;
    }
}
