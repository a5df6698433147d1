using System.Net.Security;
using System.Text;
using Quorate.Fixtures;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Verbs;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests.Kafka;

/// <summary>The consumer of <c>stream consume</c>.</summary>
[Trait("Category", "Long")]
public sealed class StreamFetchTests
{
    private static readonly KindSample Kafka = KindSample.All.Single(static kind => kind.Name == "kafka");

    // After the restore, the old position is beyond the end, at the end, and among the new records.
    [Fact]
    public async Task A_consumer_continues_at_the_first_new_record_after_a_restore()
    {
        await using var cluster = new KindCluster([Kafka], "a");
        await cluster.CreateAsync();
        string address = cluster.UrlOf(Kafka, "a");
        Assert.True(AddressText.TryParse("", address, new(KafkaDoorKind.Scheme), out ServerUrl? url, out _));
        using var client = new StreamClient([url], new SslClientAuthenticationOptions(), null, Eventually.Deadline);
        CancellationToken stop = TestContext.Current.CancellationToken;
        StreamPartition partition = (await client.TopicAsync("t", makes: true, stop)).Partitions(0)[0];
        await WriteAsync("kept");
        string file = cluster.PathOf("kafka.dump");
        await cluster.RunAsync($"snapshot save {file} --keyspace kafka");
        await WriteAsync("lost1", "lost2");
        StreamFetch[] consumers = [new(client), new(client), new(client)];
        foreach (StreamFetch consumer in consumers)
        {
            consumer.Next[partition] = 0;
            Assert.Equal(["kept", "lost1", "lost2"], await ReadAsync(consumer));
        }

        await cluster.RunAsync("keyspace delete kafka --yes", $"restore {file} --keyspace kafka");
        List<string> written = [];
        foreach (StreamFetch consumer in consumers)
        {
            written.Add($"new{written.Count}");
            await WriteAsync(written[^1]);
            Assert.Empty(await ReadAsync(consumer));
            Assert.Equal(written, await ReadAsync(consumer));
        }

        Task WriteAsync(params string[] values) => new StreamProducer(client, "t").WriteAsync(
            new Dictionary<int, List<StreamRecord>>
            {
                [0] = [.. values.Select(static value => new StreamRecord(null, Encoding.ASCII.GetBytes(value)))],
            },
            stop);

        async Task<string[]> ReadAsync(StreamFetch consumer) =>
        [
            .. (await consumer.ReadAsync(TimeSpan.Zero, stop))
                .Select(static one => Encoding.ASCII.GetString(one.Record.Value!.Value.Span)),
        ];
    }
}
