using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Google.Protobuf.WellKnownTypes;
using Quorate.Client.Calls;
using Xunit;

namespace Quorate.Client.Tests;

/// <summary>The mistakes that a transaction refuses, and the failures that its consumer survives.</summary>
public sealed class TransactionGuardTests : IDisposable
{
    private const string Null = "200 {'committed':true,'parts':[{'results':[null,null,null]}]}";
    private const string Received =
        "200 {'cursor':'c','messages':[{'receipt':'r','value':'v','topic':'t','partition':0,"
        + "'offset':0,'acknowledge':{'if':[{'offset':null}],'then':[['commit']]}}]}";

    private readonly ScriptedTransport _servers = new();

    public void Dispose() => _servers.Dispose();

    [Theory]
    [InlineData("http://a:1,https://b:2", "http://a:1/ https://b:2/")]
    [InlineData("localhost:2379, [::1]:5,", "http://localhost:2379/ http://[::1]:5/")]
    public void A_connection_string_lists_endpoints(string text, string endpoints)
    {
        using var client = new QuorateClient(text);
        Assert.Equal(endpoints, string.Join(' ', client.Calls.Options.Endpoints));
    }

    [Theory]
    [InlineData("1.50", true)]
    [InlineData("-15E-1", true)]
    [InlineData("0.000", true)]
    [InlineData("1.00000000000000000000000000000001", false)]
    [InlineData("1e-40", false)]
    [InlineData("1e40", false)]
    public void A_number_is_never_rounded(string number, bool fits) => Assert.Equal(
        fits ? null : typeof(OverflowException),
        Record.Exception(() => DynamoDbValue.FromJson($$"""{"N":"{{number}}"}""").AsNumber())?.GetType());

    [Fact]
    public async Task Null_and_broken_strings_are_refused_unless_null_has_a_meaning()
    {
        using QuorateClient client = Client(static _ => Null);
        (string? noText, byte[]? noBytes, string half) = (null, null, "\U0001F600"[..1]);

        await client.TransactAsync(async transaction =>
        {
            Assert.Throws<ArgumentNullException>(() => transaction.Etcd("a").Put("k", noText!));
            Assert.Throws<ArgumentNullException>(() => transaction.Etcd("a").Put("k", noBytes!));
            Assert.Throws<ArgumentException>(() => transaction.Etcd("a").Put(half, "v"));
            Assert.Throws<ArgumentException>(() => transaction.Queues("q").Publish("", half, "v"));
            Assert.Throws<ArgumentException>(() => transaction.DynamoDb("d").Put("t", new() { ["id"] = half }));
            Assert.Throws<ArgumentException>(() => transaction.DynamoDb("d").Put("t", new() { [half] = 1 }));
            transaction.Kafka("k").Produce("t", noText, noBytes);
            transaction.Kafka("k").Partitioner = KafkaPartitioner.Murmur2;
            transaction.Kafka("k").Produce("t", "k", "");
        });

        Assert.Equal("[['produce','t',null,null,{}],['produce','t','k','',{'partitioner':'murmur2'}]]", Operations());
    }

    [Fact]
    public async Task Only_the_options_that_were_set_are_sent()
    {
        using QuorateClient client = Client(static _ => Null);

        await client.TransactAsync(async transaction =>
        {
            transaction.Queues("q").Publish("", "a", "", new());
            transaction.Queues("q").Publish(
                "", "b", "", new() { Mandatory = false, Group = "g", DeduplicationId = "d", Delay = new(1) });
        });

        Assert.True(new PublishOptions().Mandatory);
        Assert.Equal(
            "[['publish','','a','',{}],"
            + "['publish','','b','',{'mandatory':false,'group':'g','deduplicationId':'d','delaySeconds':1}]]",
            Operations());
    }

    [Fact]
    public async Task Calls_in_the_wrong_order_are_refused()
    {
        using QuorateClient client = Client(static _ => Null);

        await client.TransactAsync(async transaction =>
        {
            (EtcdPart keys, DynamoDbPart tables) = (transaction.Etcd("a"), transaction.DynamoDb("d"));
            await keys.GetAsync("k");
            Assert.Throws<InvalidOperationException>(() => keys.LogIn("u", "p"));
            Assert.Throws<InvalidOperationException>(() => $"{keys.Delete("k")}");
            keys.Require(Compare.Missing("k"));
            Assert.Throws<InvalidOperationException>(() => keys.Put("k", "v"));
            tables.Put("t", new() { ["id"] = 1 });
            tables.Require("t", new() { ["id"] = 1.0m }, "attribute_not_exists(id)");
            Assert.Throws<InvalidOperationException>(() => tables.Put("t", new() { ["id"] = 1 }));
            _servers.OnCall = static (_, _) => Task.FromResult<object>(Answer("200 {'committed':true}"));
        });
    }

    [Fact]
    public async Task A_callback_that_is_unfinished_or_has_aborted_commits_nothing()
    {
        var never = new TaskCompletionSource<object>();
        _servers.OnCall = (_, _) => never.Task;
        using QuorateClient client = _servers.Client();

        await Assert.ThrowsAsync<InvalidOperationException>(() => client.TransactAsync(async transaction =>
        {
            transaction.Etcd("a").Put("k", "v");
            _ = transaction.Etcd("a").GetAsync("other");
        }));
        await Assert.ThrowsAsync<InvalidOperationException>(() => client.TransactAsync(async one => PutAsync(one)));
        await Assert.ThrowsAsync<InvalidOperationException>(
            () => client.RunTransactionAsync(one => Task.FromResult(PutAsync(one))));
        await Assert.ThrowsAsync<TransactionAbortedException>(() => client.TransactAsync(async transaction =>
        {
            transaction.Etcd("a").Put("k", "v");
            Assert.Throws<TransactionAbortedException>(() => transaction.Abort("caught"));
        }));

        Assert.Equal("[['get','other']]", Operations());

        async Task PutAsync(QuorateTransaction transaction)
        {
            transaction.Etcd("a").Put("k", "v");
            await never.Task;
        }
    }

    [Fact]
    public async Task A_nested_transaction_or_consumer_sends_nothing_and_fails_the_outer_one()
    {
        using QuorateClient client = Client(static _ => Null);
        using QuorateClient other = _servers.Client();
        Func<Task>[] mistakes =
        [
            () => other.TransactAsync(Put),
            () => Task.Run(() => other.RunTransactionAsync(Put)),
            () => other.ConsumeAsync(MessageSource.Queue("q", "q"), static (_, one) => Put(one)),
        ];

        foreach (Func<Task> mistake in mistakes)
        {
            await Assert.ThrowsAsync<NestedTransactionException>(() => client.TransactAsync(async transaction =>
            {
                await Put(transaction);
                await Record.ExceptionAsync(mistake);
            }));
        }

        Assert.Empty(_servers.All);
    }

    [Fact]
    public async Task A_transaction_is_not_nested_if_it_is_independent_or_starts_after_the_callback()
    {
        using QuorateClient client = Client(static _ => Null);
        var ended = new TaskCompletionSource();
        Task later = Task.CompletedTask;

        await client.TransactAsync(
            async _ =>
            {
                later = LaterAsync();
                await client.TransactAsync(Put, new() { Independent = true });
            },
            default);
        ended.SetResult();
        await later;

        Assert.Equal(2, _servers.All.Count);

        async Task LaterAsync()
        {
            await ended.Task;
            await client.TransactAsync(Put);
        }
    }

    [Fact]
    public async Task A_pending_result_cannot_pass_for_a_value_inside_its_callback()
    {
        using QuorateClient client = Client(static _ => Null);

        PendingResult<Blob?> popped = await client.TransactAsync(async transaction =>
        {
            PendingResult<bool> isNew = transaction.Redis("r").SetAdd("s", "m");
            PendingReply<Blob?> first = transaction.Redis("r").ListLeftPop("l");
            PendingReply<RedisReply> set = transaction.Redis("r").Execute("SET", "k", "v", "NX");
            Func<object?>[] uses =
            [
                () => isNew.Value, () => isNew.HasValue, () => isNew.Equals(false), () => "is " + isNew,
                () => JsonSerializer.Serialize(isNew), () => first.HasValue, () => first.Equals(null), () => $"{first}",
                () => set.Equals(null),
            ];
            Assert.All(uses, static use => Assert.Throws<InvalidOperationException>(use));
            return first;
        });

        Assert.Equal((true, null), (popped.HasValue, popped.Value));
    }

    [Fact]
    public async Task A_later_change_of_an_argument_reaches_neither_a_read_nor_the_commit()
    {
        using QuorateClient client = Client(static _ => "200 {'committed':true}");

        await client.TransactAsync(async transaction =>
        {
            byte[] buffer = "v"u8.ToArray();
            transaction.Redis("r").Set(Blob.FromMemory(buffer), Blob.FromMemory(buffer));
            transaction.Etcd("a").Put(Blob.FromMemory(buffer), Blob.FromMemory(buffer));
            buffer[0] = (byte)'x';
            Assert.Equal("v", await transaction.Redis("r").GetStringAsync("v"));
            Assert.Equal("v", (await transaction.Etcd("a").GetAsync("v"))?.Value.ToString());
            transaction.Redis("r").Set("grade", 'A');
            Assert.Equal("A", ((DynamoDbValue)'A').AsString());
        });

        Assert.Equal("[['SET','v','v'],['SET','grade','A']]", Operations());
    }

    [Fact]
    public async Task What_a_transaction_cannot_honor_is_refused()
    {
        using QuorateClient client = Client(static _ => Null);
        Dictionary<string, DynamoDbValue> key = new() { ["id"] = 1 };

        await client.TransactAsync(async transaction =>
        {
            DynamoDbPart tables = transaction.DynamoDb("d");
            Assert.Throws<ArgumentException>(() => tables.PutIf("t", key, new() { ["id"] = 2 }, "n = n"));
            tables.Put("t", new(key) { ["address"] = DynamoDbValue.FromJson("""{"M":{}}"""), ["a.b"] = 1 });
            Assert.Single((await tables.GetAsync("t", key, "a.b"))!);
            await Assert.ThrowsAsync<ArgumentException>(() => tables.GetAsync("t", key, "address.city"));
            await Assert.ThrowsAsync<ArgumentException>(() => transaction.Redis("r").ReadAsync("ttl", "k"));
        });
        await Assert.ThrowsAsync<ArgumentException>(() => client.ConsumeAsync(
            MessageSource.Topic("k", "t", "g"), static (_, one) => Put(one), new() { VisibilityTimeout = new(1) }));
    }

    [Theory]
    [InlineData(0, Outcome.NothingHappened)]
    [InlineData(1, Outcome.Unknown)]
    public async Task A_cancellation_is_an_unknown_outcome_once_the_commit_was_sent(int requests, Outcome outcome)
    {
        using var stop = new CancellationTokenSource();
        _servers.OnCall = async (_, _) =>
        {
            await stop.CancelAsync();
            return await new TaskCompletionSource<object>().Task;
        };
        using QuorateClient client = _servers.Client();

        CallCanceledException end = await Assert.ThrowsAsync<CallCanceledException>(() => client.TransactAsync(
            async transaction =>
            {
                await Put(transaction);
                if (requests == 0) { await stop.CancelAsync(); }
            },
            stop.Token));

        Assert.Equal((requests, outcome), (_servers.All.Count, end.Outcome));
        Assert.Equal(outcome == Outcome.Unknown, end.Id is not null);
    }

    [Fact]
    public async Task A_read_does_not_outlive_its_transaction()
    {
        _servers.OnCall = static (_, _) => new TaskCompletionSource<object>().Task;
        using QuorateClient client = _servers.Client();
        Task read = Task.CompletedTask;

        await Assert.ThrowsAsync<TransactionAbortedException>(() => client.TransactAsync(async transaction =>
        {
            read = transaction.Etcd("a").GetAsync("k");
            transaction.Abort("no");
        }));

        await Assert.ThrowsAsync<InvalidOperationException>(() => read.WaitAsync(Eventually.Deadline));
    }

    [Fact]
    public async Task RunTransactionAsync_allows_an_async_void_method()
    {
        using QuorateClient client = Client(static _ => Null);
        Action log = static async () => await Task.Yield();
        Assert.True((await client.RunTransactionAsync(async _ => log())).Committed);
    }

    [Fact]
    public async Task A_callback_keeps_the_synchronization_context_of_its_caller()
    {
        using QuorateClient client = Client(static _ => Null);
        var outer = new SynchronizationContext();
        Assert.Same(outer, await Task.Run(() =>
        {
            SynchronizationContext.SetSynchronizationContext(outer);
            return client.TransactAsync(static async _ => SynchronizationContext.Current);
        }));
    }

    [Fact]
    public async Task A_consumer_counts_its_attempt_before_it_handles_a_record()
    {
        using var stop = new CancellationTokenSource();
        var received = JsonNode.Parse(Received["200 ".Length..].Replace('\'', '"'))!;
        received["messages"]![0]!["attempt"] = JsonNode.Parse("""{"if":[],"then":[["attempt"]]}""");
        using QuorateClient client = Client(path => path == "/v1/messages/receive" ? $"200 {received}" : Null);
        int requests = 0;
        await client.ConsumeAsync(
            MessageSource.Topic("k", "t", "g"),
            (_, _) =>
            {
                requests = _servers.All.Count;
                return stop.CancelAsync();
            },
            cancellationToken: stop.Token);
        Assert.Equal(2, requests);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_slow_handler_keeps_its_partitions_with_heartbeats(bool serverHasSessions)
    {
        using var stop = new CancellationTokenSource();
        using QuorateClient client = Client(path => path != "/v1/messages/receive" ? Null
            : !serverHasSessions && Requests()[^1]["sessionMs"] is not null ? "400 {}"
            : Received);

        await client.ConsumeAsync(
            MessageSource.Topic("k", "t", "g"),
            async (_, _) =>
            {
                await stop.CancelAsync();
                _servers.Time.Advance(TimeSpan.FromSeconds(2));
                await Eventually.TrueAsync(() => Task.FromResult(Heartbeats().Length == 1));
            },
            cancellationToken: stop.Token);

        JsonNode beat = Assert.Single(Heartbeats());
        Assert.Equal(("c", serverHasSessions ? 6000 : null), ((string?)beat["cursor"], (int?)beat["sessionMs"]));

        JsonNode[] Requests() =>
            [.. _servers.All.Select(static one => JsonNode.Parse(((BytesValue)one.Request).Value.Span)!)];

        JsonNode[] Heartbeats() => Array.FindAll(Requests(), static one => (int?)one["waitMs"] == 0);
    }

    [Fact]
    public async Task Work_that_a_callback_cannot_have_finished_is_refused()
    {
        using QuorateClient client = Client(static _ => Null);
        var later = new TaskCompletionSource();
        List<string> keys = ["a", "b"];
        Func<Task>[] mistakes =
        [
            () => client.TransactAsync(async one => keys.ForEach(async key => await PutAsync(one, key))),
            () => client.TransactAsync(async one =>
            {
                await Task.Yield();
                keys.ForEach(async key => await PutAsync(one, key));
            }),
            () => client.TransactAsync(async one => keys.Select(key => one.Redis("r").Increment(key))),
            () => client.TransactAsync(async one => keys.ConvertAll(key => PutAsync(one, key))),
            () => client.RunTransactionAsync(one => Task.FromResult(PutAsync(one, "a"))),
        ];

        foreach (Func<Task> mistake in mistakes) { await Assert.ThrowsAsync<InvalidOperationException>(mistake); }
        later.SetResult();
        Assert.Empty(_servers.All);

        async Task<bool> PutAsync(QuorateTransaction transaction, string key)
        {
            transaction.Etcd("a").Put(key, "first");
            await later.Task;
            transaction.Etcd("a").Put(key, "second");
            return true;
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_late_write_ends_the_consumer_unless_its_handler_had_failed(bool fails)
    {
        using var stop = new CancellationTokenSource();
        using QuorateClient client = Client(static path => path == "/v1/messages/receive" ? Received : Null);
        List<EtcdPart> runs = [];

        Exception? end = await Record.ExceptionAsync(() => client.ConsumeAsync(
            MessageSource.Topic("k", "t", "g"),
            async (_, transaction) =>
            {
                runs.Add(transaction.Etcd("a"));
                if (runs.Count == 1 && fails) { throw new FormatException(); }
                if (runs.Count == 2) { Assert.Throws<InvalidOperationException>(() => runs[0].Put("k", "v")); }
                if (runs.Count == 3) { await stop.CancelAsync(); }
            },
            new() { RetryDelay = TimeSpan.FromMilliseconds(1) }, stop.Token));

        Assert.Equal(fails ? 3 : 2, runs.Count);
        if (fails) { Assert.Null(end); }
        else { Assert.Contains("Partition = 0, Offset = 0", end?.Message, StringComparison.Ordinal); }
    }

    [Fact]
    public async Task A_false_condition_names_its_key_but_not_its_value()
    {
        using QuorateClient client = Client(static _ => "409 {'failed':[{'part':0,'condition':0}]}");

        ConditionFailedException failure = await Assert.ThrowsAsync<ConditionFailedException>(
            () => client.TransactAsync(async one => one.Etcd("a").Require(Compare.Value("k", Relation.Equal, "x"))));

        Assert.Equal("The condition on the value of the key 'k' is false in the keyspace 'a'.", failure.Reason);
    }

    [Fact]
    public async Task An_attempt_that_timed_out_gives_the_next_one_twice_the_time()
    {
        _servers.OnCall = static (_, number) =>
            number < 2 ? new TaskCompletionSource<object>().Task : Task.FromResult<object>(Answer(Null));
        using QuorateClient client = _servers.Client(static options =>
            (options.AttemptTimeout, options.CallTimeout) = (TimeSpan.FromMilliseconds(10), Eventually.Deadline));

        await client.TransactAsync(async transaction => transaction.Etcd("a").Put("k", "v"));

        Assert.Equal([10, 20, 40], _servers.All.Select(static one => one.Headers.Timeout!.Value.TotalMilliseconds));
    }

    [Theory]
    [InlineData("429 {}", false)]
    [InlineData("503 {}", false)]
    [InlineData("507 {}", false)]
    [InlineData("409 {'failed':[{'part':0,'condition':0}]}", false)]
    [InlineData("400 {}", true)]
    [InlineData("413 {}", true)]
    public async Task A_consumer_rejects_a_message_only_for_its_own_faults(string commit, bool isRejected)
    {
        using var stop = new CancellationTokenSource();
        using QuorateClient client = Client(path => path switch
        {
            "/v1/transactions" => commit,
            "/v1/messages/receive" => Received,
            _ => "200 {'deadLetters':'dead'}",
        });
        int runs = 0;

        await client.ConsumeAsync(
            MessageSource.Topic("k", "t", "g"),
            async (_, _) =>
            {
                if (++runs == 7) { await stop.CancelAsync(); }
            },
            new() { RetryDelay = TimeSpan.FromMilliseconds(1) }, stop.Token);

        Assert.Equal(isRejected, _servers.All.Any(static one => one.Path == "/v1/messages/reject"));
        Assert.Equal("/v1/messages/leave", _servers.All[^1].Path);
    }

    private static async Task Put(QuorateTransaction transaction) => transaction.Etcd("a").Put("k", "v");

    private static BytesValue Answer(string text, string path = "/v1/transactions") => TransactionRpc.AnswerOf(
        int.Parse(text[..3], provider: null), Encoding.UTF8.GetBytes(text[4..].Replace('\'', '"')),
        isTransaction: path == "/v1/transactions");

    // An answer is a status and a body, with single quotes for double ones.
    private QuorateClient Client(Func<string, string> answerOfPath)
    {
        _servers.OnCall = (asked, _) => Task.FromResult<object>(Answer(answerOfPath(asked.Path), asked.Path));
        return _servers.Client(static options => options.Rules = new RetryRules { MostPauses = 0 });
    }

    private string Operations() =>
        JsonNode.Parse(((BytesValue)Assert.Single(_servers.All).Request).Value.Span)!["parts"]![0]!["then"]!
            .ToJsonString().Replace('"', '\'');
}
