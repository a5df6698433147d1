using Quorate.Kafka.Door.Wire;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>The ways in which the records of a topic go.</summary>
internal static class KafkaRemovals
{
    public static IEnumerable<Removal> All() =>
    [
        new("DeleteRecords", DeleteRecordsAsync),
        new("the default retention") { After = TimeSpan.FromDays(8) },
        new("retention.ms", static client => SetAsync(client, "retention.ms", "3600000"))
        {
            After = TimeSpan.FromHours(2),
        },
        new("retention.bytes", static client => SetAsync(client, "retention.bytes", "0"))
        {
            // A limit on the size never deletes the open segment, so the segments must be small.
            PrepareAsync = static client => SetAsync(client, "retention.bytes", "200000"),
        },
    ];

    private static async Task DeleteRecordsAsync(KindConnection client)
    {
        await client.SendAsync(KafkaSample.Request("DeleteRecords", static to =>
        {
            to.Count(1);
            to.String("list");
            to.Count(1);
            to.Int32(0);
            to.Int64(-1); // Up to the end offset.
            to.Int32(60_000);
        }));
        WireReader answer = await KafkaSample.AnswerAsync(client);
        _ = (answer.Int32(), answer.Count(), answer.String(), answer.Count(), answer.Int32(), answer.Int64());
        Assert.Equal(0, answer.Int16());
    }

    public static async Task SetAsync(KindConnection client, string setting, string value)
    {
        await client.SendAsync(KafkaSample.Request("AlterConfigs", to =>
        {
            to.Count(1);
            to.Int8(2); // A topic.
            to.String("list");
            to.Count(1);
            to.String(setting);
            to.String(value);
            to.Int8(0);
        }));
        WireReader answer = await KafkaSample.AnswerAsync(client);
        _ = (answer.Int32(), answer.Count());
        Assert.Equal(0, answer.Int16());
    }
}
