using System.Globalization;
using Quorate.Fixtures;
using Quorate.Kafka.Door.Wire;
using Xunit;

namespace Quorate.Cli.Tests.Kinds.Ageing;

/// <summary>What the manual does with topics.</summary>
internal static class KafkaRecipes
{
    [Recipe("kafka", "transactions.md#run-a-transaction", "protocols/kafka.md#set-topic-retention")]
    public static async IAsyncEnumerable<Age> Retention(RecipeClient client)
    {
        RecipeClient redis = client.In("redis-plain");
        await KeepForeverAsync(client, "list");
        await CreateAsync(client, "orders");
        await client.CommitAsync(
            "order", redis.Part("['SET','order:17','paid']"), client.Part("['produce','orders','17','paid']"));
        await CreateAsync(client, $"big --retention {RecipeClient.BallastDays}d");
        foreach ((int i, string value) in client.Ballast.Index()) { await ProduceAsync(client, "big", i, value); }
        yield return Age.Day;
        await ExpectAsync(client, "orders", "paid");
        yield return Age.EightDays;
        await ExpectAsync(client, "orders");
        await ExpectAsync(client, "big", [.. client.Ballast]);
        yield return Age.Month;
        await ExpectAsync(client, "big");
        Assert.Equal("paid", await redis.CommitAsync(null, redis.Part("['GET','order:17']")));
    }

    [Recipe("kafka", "transactions.md#consume-a-record-exactly-once")]
    public static async IAsyncEnumerable<Age> ExactlyOnceConsumer(RecipeClient client)
    {
        RecipeClient redis = client.In("redis-sharded");
        await CreateAsync(client, "sales --retention 30d");
        await ProduceAsync(client, "sales", 0, "25");
        await ProduceAsync(client, "sales", 1, "30");
        await ExpectAsync(client, "sales", "25", "30");
        Assert.Equal("55", await ConsumeAsync());
        foreach (Age age in Enum.GetValues<Age>())
        {
            yield return age;
            Assert.Equal("55", await ConsumeAsync());
        }

        await ProduceAsync(client, "sales", 2, "5");
        await ExpectAsync(client, "sales", "5");
        Assert.Equal("60", await ConsumeAsync());

        async Task<string> ConsumeAsync()
        {
            string stored = await client.CommitAsync(null, client.Part("['offset','billing','sales',0]"));
            int next = stored == "" ? 0 : int.Parse(stored, CultureInfo.InvariantCulture);
            foreach (string sale in await RunAsync(client, $"consume sales --partition 0 --offset {next} --until-end"))
            {
                string offset = next == 0 ? "null" : $"{next}";
                string unmoved = $"{{'group':'billing','topic':'sales','partition':0,'offset':{offset}}}";
                await client.CommitAsync(
                    $"{Guid.NewGuid()}", client.Part($"['commit','billing','sales',0,{++next}]", unmoved),
                    redis.Part($"['INCRBY','{client.Keyspace}',{sale}]"));
            }

            return await redis.CommitAsync(null, redis.Part($"['GET','{client.Keyspace}']"));
        }
    }

    [Recipe("kafka", "protocols/kafka.md#check-consumer-lag")]
    public static async IAsyncEnumerable<Age> ConsumerGroup(RecipeClient client)
    {
        await CreateAsync(client, "mails");
        await ProduceAsync(client, "mails", 0, "welcome");
        await RunAsync(client, "consume mails --group mailer --from-beginning --count 1");
        yield return Age.Day;
        Assert.Matches("mails +0 +1 ", string.Concat(await RunAsync(client, "lag mailer")));
        yield return Age.EightDays;
        Assert.DoesNotMatch("mailer", string.Concat(await RunAsync(client, "groups")));
    }

    [Recipe("kafka")]
    public static async IAsyncEnumerable<Age> CompactedTopic(RecipeClient client)
    {
        await CreateAsync(client, "prices --config cleanup.policy=compact --config min.compaction.lag.ms=172800000");
        await ProduceAsync(client, "prices", 0, "old");
        await ProduceAsync(client, "prices", 1, "new");
        await ProduceAsync(client, "prices", 2, "last"); // A pass leaves out the last batch.
        yield return Age.Day;
        await ExpectAsync(client, "prices", "old", "new", "last");
        yield return Age.EightDays;
        await ExpectAsync(client, "prices", "new", "last");
    }

    [Recipe("kafka", "protocols/kafka.md#is-it-exactly-once")]
    public static async IAsyncEnumerable<Age> TransactionalId(RecipeClient client)
    {
        long first = await InitProducerAsync(client);
        Assert.Equal(first, await InitProducerAsync(client));
        yield return Age.Month;
        Assert.NotEqual(first, await InitProducerAsync(client));
    }

    [Recipe("kafka", "protocols/schema-registry.md#connect-a-client")]
    public static async IAsyncEnumerable<Age> Schemas(RecipeClient client)
    {
        string id = await client.Connection.RegisterAsync("order");
        foreach (Age age in Enum.GetValues<Age>())
        {
            yield return age;
            Assert.Equal("order", await client.Connection.TitleOfAsync(id));
            Assert.Equal(id, await client.Connection.RegisterAsync("order"));
        }

        await client.UntilAsync(async () => Assert.NotEqual(id, await client.Connection.RegisterAsync("refund")));
    }

    [Recipe("kafka-plain", "protocols/kafka.md#change-data-capture-cdc")]
    public static async IAsyncEnumerable<Age> ChangeTopics(RecipeClient client)
    {
        (RecipeClient etcd, RecipeClient redis) = (client.In("etcd-plain"), client.In("redis-plain"));
        await client.UntilAsync(() => client.Cluster.RunAsync("keyspace update etcd-plain --changes on"));
        await client.UntilAsync(() => client.Cluster.RunAsync("keyspace update redis-plain --changes on"));
        await client.CommitAsync("change", etcd.Part("['put','k','changed']"), redis.Part("['SET','k','changed']"));
        yield return Age.TenMinutes;
        await client.ExpectAsync(true, () => ShowsAsync(redis));
        yield return Age.EightDays;
        await client.ExpectAsync(false, () => ShowsAsync(redis));
        yield return Age.Month;
        await client.ExpectAsync(true, () => ShowsAsync(etcd));

        async Task<bool> ShowsAsync(RecipeClient source) =>
            (await RunAsync(client, $"consume changes.{source.Keyspace} --from-beginning --until-end"))
            .Contains("changed");
    }

    /// <summary>Runs a subcommand of <c>quorate stream</c>, and returns its lines.</summary>
    private static async Task<string[]> RunAsync(RecipeClient client, string command)
    {
        using StringWriter output = new(), errors = new();
        string broker = client.Cluster.UrlOf(client.Shape, RecipeClient.Member);
        int code = await CommandLine.RunAsync($"stream {command} -e {broker} --timeout 120".Split(' '), output, errors);
        Assert.True(code == 0, $"{command}: {errors}");
        return output.ToString().Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries);
    }

    private static async Task CreateAsync(RecipeClient client, string topic) =>
        await RunAsync(client, $"create {topic} --partitions 1");

    private static async Task ProduceAsync(RecipeClient client, string topic, int number, string value) =>
        await client.CommitAsync($"{topic}-{number}", client.Part($"['produce','{topic}','key','{value}']"));

    private static Task ExpectAsync(RecipeClient client, string topic, params string[] values) =>
        client.ExpectAsync(values, () => RunAsync(client, $"consume {topic} --from-beginning --until-end"));

    private static Task KeepForeverAsync(RecipeClient client, string topic) => client.UntilAsync(async () =>
    {
        WireReader answer = await CallAsync(client, "AlterConfigs", to =>
        {
            to.Count(1);
            to.Int8(2); // The resource is a topic.
            to.String(topic);
            to.Count(1);
            to.String("retention.ms");
            to.String("-1");
            to.Int8(0);
        });
        Assert.Equal(1, answer.Count());
        Assert.Equal(0, answer.Int16());
    });

    private static async Task<long> InitProducerAsync(RecipeClient client)
    {
        long producer = 0;
        await client.UntilAsync(async () =>
        {
            WireReader answer = await CallAsync(client, "InitProducerId", static to =>
            {
                to.String("processor");
                to.Int32(60_000);
            });
            Assert.Equal(0, answer.Int16());
            producer = answer.Int64();
        });
        return producer;
    }

    private static async Task<WireReader> CallAsync(RecipeClient client, string api, Action<WireWriter> write)
    {
        await client.Connection.SendAsync(KafkaSample.Request(api, write));
        WireReader answer = await KafkaSample.AnswerAsync(client.Connection);
        answer.Int32(); // The throttle time.
        return answer;
    }
}
