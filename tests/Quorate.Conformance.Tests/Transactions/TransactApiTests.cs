using Amazon.DynamoDBv2.Model;
using Quorate.Aws;
using Quorate.Client;
using Xunit;

namespace Quorate.Conformance.Tests.Transactions;

/// <summary>The typed methods of the .NET client's transactions, and its guards against lost data.</summary>
[Collection(nameof(ClientServer))]
public sealed class TransactApiTests(ClientServer server)
{
    private readonly QuorateClient _client = server.Client;
    private readonly string _key = server.Unique();

    private Dictionary<string, DynamoDbValue> Key => new() { ["id"] = _key };

    [Fact]
    public async Task Typed_Redis_commands_return_typed_results()
    {
        (string text, string hash, string list, string set, string ranks) =
            ($"{_key}t", $"{_key}h", $"{_key}l", $"{_key}s", $"{_key}z");
        object[] results = await _client.TransactAsync<object[]>(async transaction =>
        {
            RedisPart redis = transaction.Redis("redis");
            redis.Set(text, "x", TimeSpan.FromHours(1));
            redis.Set($"{_key}b", new byte[] { 255 });
            return
            [
                redis.Persist(text), redis.Expire(text, TimeSpan.FromHours(1)), redis.Increment(_key, 5),
                redis.Delete($"{_key}none"), redis.HashSet(hash, "a", "1"), redis.HashIncrement(hash, "b", 2),
                redis.HashDelete(hash, "a"), redis.ListRightPush(list, "b"), redis.ListLeftPush(list, "a"),
                redis.ListRightPush(list, "c"), redis.ListLeftPop(list), redis.ListRightPop(list),
                redis.SetAdd(set, "a"), redis.SetAdd(set, "b"), redis.SetRemove(set, "b"),
                redis.SortedSetAdd(ranks, "a", double.PositiveInfinity), redis.SortedSetIncrement(ranks, "b", 2),
                redis.SortedSetAdd(ranks, "c", 0.5), redis.SortedSetRemove(ranks, "b"),
            ];
        });
        Assert.Equal(
            "True True 5 False True 2 True 1 2 3 a c True True True True 2 True True", string.Join(' ', results));

        await _client.TransactAsync(async transaction =>
        {
            RedisPart redis = transaction.Redis("redis");
            Assert.Equal(("x", 5), (await redis.GetStringAsync(text), await redis.GetInt64Async(_key)));
            Assert.Equal((true, null), (await redis.ExistsAsync(text), await redis.GetAsync($"{_key}none")));
            await Assert.ThrowsAsync<InvalidOperationException>(() => redis.GetStringAsync($"{_key}b"));
            Assert.Equal("[b, 2]", $"{Assert.Single(await redis.HashGetAllAsync(hash))}");
            Assert.Equal(["b"], await redis.ListRangeAsync(list));
            Assert.Equal((1, true), (await redis.ListLengthAsync(list), await redis.SetContainsAsync(set, "a")));
            Assert.Equal(["a"], await redis.SetMembersAsync(set));
            Assert.Equal(["c", "a"], await redis.SortedSetRangeAsync(ranks));
            Assert.Equal(double.PositiveInfinity, await redis.SortedSetScoreAsync(ranks, "a"));
            Assert.Throws<ArgumentOutOfRangeException>(() => redis.Expire(text, TimeSpan.Zero));
        });
    }

    [Fact]
    public async Task A_whole_item_keeps_all_types_and_an_attribute_that_another_client_adds()
    {
        const string Digits = "12345678901234567890123456789012345678";
        Dictionary<string, AttributeValue> key = new() { ["id"] = new(_key) };
        await _client.TransactAsync(async transaction => transaction.DynamoDb("dynamodb").PutItem("items", new(key)
        {
            ["n"] = new() { N = Digits },
            ["b"] = new() { B = new([255]) },
            ["ss"] = new() { SS = ["b", "a"] },
            ["ns"] = new() { NS = ["2", "1"] },
            ["bs"] = new() { BS = [new([1])] },
            ["l"] = new() { L = [new() { NULL = true }, new() { BOOL = false }, new() { L = [] }, new() { M = [] }] },
        }));

        int runs = 0;
        await _client.TransactAsync(async transaction =>
        {
            Dictionary<string, AttributeValue> item =
                (await transaction.DynamoDb("dynamodb").GetItemAsync("items", key))!;
            if (++runs == 1)
            {
                await _client.TransactAsync(
                    async other => other.DynamoDb("dynamodb")
                        .UpdateItem("items", key, "SET added = :v", new() { [":v"] = new("theirs") }),
                    new() { Independent = true });
            }

            item["state"] = new("paid");
            transaction.DynamoDb("dynamodb").PutItem("items", item);
        });

        Dictionary<string, DynamoDbValue>? stored =
            await _client.TransactAsync(transaction => transaction.DynamoDb("dynamodb").GetAsync("items", Key));
        Assert.Equal(2, runs);
        Assert.Equal(
            "{'S':'theirs'} {'B':'/w=='} {'BS':['AQ==']} {'L':[{'NULL':true},{'BOOL':false},{'L':[]},{'M':{}}]} "
            + $"{{'N':'{Digits}'}} {{'NS':['1','2']}} {{'SS':['a','b']}} {{'S':'paid'}}",
            string.Join(' ', stored!.Where(one => one.Key != "id").Select(one => one.Value)).Replace('"', '\''));

        await _client.TransactAsync(async transaction =>
        {
            DynamoDbPart tables = transaction.DynamoDb("dynamodb");
            Dictionary<string, DynamoDbValue> some = (await tables.GetAsync("items", Key, "id", "n"))!;
            Assert.Throws<ArgumentException>(() => tables.Put("items", some));
            Assert.Throws<ArgumentException>(() => tables.PutItem("items", new(key) { ["x"] = new() }));
            tables.RequireItem("items", key, "attribute_exists(added)");
            tables.DeleteItem("items", key);
        });
        Assert.Null(await _client.TransactAsync(one => one.DynamoDb("dynamodb").GetItemAsync("items", key)));
    }

    [Fact]
    public async Task A_read_with_a_wrong_key_cannot_drop_the_put_of_another_item() =>
        await Assert.ThrowsAsync<RefusedException>(() => _client.TransactAsync(async transaction =>
        {
            DynamoDbPart tables = transaction.DynamoDb("dynamodb");
            tables.Put("items", new() { ["id"] = $"{_key}a", ["color"] = "red" });
            tables.Put("items", new() { ["id"] = $"{_key}b", ["color"] = "red" });
            await tables.GetAsync("items", new() { ["color"] = "red" });
        }));

    [Fact]
    public async Task A_delete_that_a_later_write_replaces_still_has_its_result()
    {
        await _client.Kv.PutAsync(_key, "old");
        PendingResult<bool>[] existed = await _client.TransactAsync<PendingResult<bool>[]>(async transaction =>
        {
            EtcdPart keys = transaction.Etcd("default");
            PendingResult<bool>[] first = [keys.Delete(_key), keys.Delete(_key), keys.Delete($"{_key}new")];
            keys.Put(_key, "1");
            keys.Put($"{_key}new", "1");
            return [.. first, keys.Delete($"{_key}new")];
        });

        Assert.Equal([true, false, false, true], existed.Select(static one => one.Value));
        Assert.Equal("1", (await _client.Kv.GetAsync(_key))!.Value.ToString());
    }

    [Fact]
    public async Task An_offset_without_a_condition_cannot_apply_a_record_twice()
    {
        await ApplyAsync();
        await Assert.ThrowsAsync<InvalidOperationException>(ApplyAsync);

        // A transaction without other effects can still move the group back.
        await _client.TransactAsync(async transaction => transaction.Kafka("kafka").CommitOffset(_key, "events", 0, 0));
        await ApplyAsync();
        Assert.Equal(2, await _client.TransactAsync(transaction => transaction.Redis("redis").GetInt64Async(_key)));

        Task ApplyAsync() => _client.TransactAsync(async transaction =>
        {
            transaction.Redis("redis").Increment(_key);
            transaction.Kafka("kafka").CommitOffset(_key, "events", 0, 1);
        });
    }

    [Fact]
    public async Task A_keyspace_of_another_kind_is_refused()
    {
        await _client.TransactAsync(async transaction => transaction.Redis("redis").Set(_key, "text"));
        RefusedException refusal = await Assert.ThrowsAsync<RefusedException>(
            () => _client.TransactAsync(transaction => transaction.Etcd("redis").GetAsync(_key)));
        Assert.Equal("The keyspace 'redis' is not an etcd keyspace.", refusal.Message);
    }

    [Fact]
    public async Task An_id_commits_once_and_any_client_can_resolve_it()
    {
        var options = new TransactionOptions { Id = $"order-{_key}" };
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => _client.ResolveAsync(options.Id));
        Assert.False(await _client.ResolveAsync(options.Id, DateTimeOffset.UtcNow));

        await _client.TransactAsync(async one => one.Redis("redis").Increment(_key), options);

        Assert.True(await _client.ResolveAsync(options.Id));
        await Assert.ThrowsAsync<AlreadyCommittedException>(
            () => _client.TransactAsync(async one => one.Redis("redis").Increment(_key, 5), options));
        await Assert.ThrowsAsync<AlreadyCommittedException>(
            () => _client.TransactAsync(async one => one.Abort("sold out"), options));
        Assert.Equal(1, await _client.TransactAsync(one => one.Redis("redis").GetInt64Async(_key)));
    }

    [Fact]
    public async Task A_large_value_and_a_JSON_document_can_be_read_and_changed()
    {
        string large = new('x', 2300 * 1024);
        await _client.TransactAsync(async transaction =>
        {
            transaction.Redis("redis").Set(_key, large);
            transaction.Redis("redis").Execute("JSON.SET", $"{_key}j", "$", "[1]");
        });

        PendingResult<RedisReply> length = await _client.TransactAsync(async transaction =>
        {
            RedisPart redis = transaction.Redis("redis");
            redis.Set(_key, await redis.GetStringAsync(_key) + await redis.ReadAsync("JSON.GET", $"{_key}j"));
            return redis.Execute("STRLEN", _key);
        });

        Assert.Equal(large.Length + 3, length.Value.AsInt64());
    }

    [Fact]
    public async Task The_port_of_another_protocol_is_no_unknown_outcome() =>
        await Task.WhenAll(server.OtherPorts.Select(static async port =>
        {
            using var client = new QuorateClient(new QuorateClientOptions
            {
                Endpoints = { port },
                CallTimeout = Eventually.Deadline,
                Rules = new() { WaitsForEndpoints = false },
            });
            UnavailableException failure = await Assert.ThrowsAsync<UnavailableException>(
                () => client.TransactAsync(static async one => one.Redis("redis").Increment("n")));
            Assert.Contains("--listen-client-urls", failure.Message, StringComparison.Ordinal);
        }));

    [Fact]
    public async Task The_examples_of_the_manual_commit()
    {
        server.CreateTopic("orders");
        server.CreateTopic("sales");
        string[] args = [$"{server.Endpoint.Authority}, {server.Endpoint}"];
        await _client.Kv.PutAsync("stock/12", "1");

        await TransactionSnippets.Readme(args);
        Assert.Equal(0, await TransactionSnippets.Guide(args));

        TransactionAbortedException abort =
            await Assert.ThrowsAsync<TransactionAbortedException>(() => TransactionSnippets.Guide(args));
        Assert.Equal("sold out", abort.Reason);
        Assert.Equal("paid", await _client.TransactAsync(one => one.Redis("redis").GetStringAsync("order:17")));
    }
}
