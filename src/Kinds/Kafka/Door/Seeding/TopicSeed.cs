using Quorate.Core;
using Quorate.Doors.Seeding;
using Quorate.Kafka.Door.Apis;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Dashboard;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Seeding;

/// <summary>Reads the Kafka topics of a seed file.</summary>
internal static class TopicSeed
{
    public static void Read(SeedNode section, KeyspaceSeed seed) =>
        seed.Each(section.List("topics"), entry => seed.Add(Declare(entry)));

    private static SeedStep Declare(SeedNode entry)
    {
        (string name, int? partitions) = (entry.Name, entry["partitions"]?.Number);
        if (CreateTopic.Objection(EmptyStore.Instance, name, partitions ?? 1) is not StreamError.None and var error)
        {
            throw entry.Error($"the topic '{name}' is invalid or reserved. {Objection.Of(error).Reason}");
        }

        List<(string Name, string Value)> configs = [];
        foreach ((string key, SeedNode value) in entry.Map("configs"))
        {
            string? reason = SettingRequests.ObjectionTo(TopicSettings.All, key, value.Text);
            configs.Add(reason is null ? (key, value.Text) : throw value.Error(reason));
        }

        return new(entry, "topic", name)
        {
            Settings = $"{partitions} {entry["configs"]?.ToText()}",
            Inspect = async link =>
            {
                SeedState state = SeedState.Missing;
                await UseAsync(link, async client => state = await InspectAsync(client, link).ConfigureAwait(false))
                    .ConfigureAwait(false);
                return state;
            },
            Create = link => UseAsync(link, client => client.CreateTopicAsync(name, partitions, configs, link.Stop)),
            Update = link => UseAsync(link, client => client.ChangeSettingsAsync(
                name, configs.Select(static one => new StreamSetting(one.Name, one.Value, false)), link.Stop)),
        };

        async Task<SeedState> InspectAsync(KafkaClient client, SeedLink link)
        {
            var request = new MetadataRequest { Topics = [new() { Name = name }], AllowsTopicCreation = false };
            (StreamError outcome, int count) = await client
                .AskAsync(request, 4, static all => (all.Topics[0].Error, all.Topics[0].Partitions.Count), link.Stop)
                .ConfigureAwait(false);
            if (outcome == StreamError.UnknownTopicOrPartition) { return SeedState.Missing; }
            KafkaClient.Demand(outcome, $"topic {name}");

            // More partitions would move keys to other partitions.
            SeedState state = SeedState.Same.Compare(
                "partitions", $"{count}", partitions is null ? null : $"{partitions}", isFixed: true);
            List<StreamSetting> actual = await client.SettingsAsync(name, link.Stop).ConfigureAwait(false);
            return configs.Aggregate(state, (sum, one) => sum.Compare(
                one.Name, actual.Find(setting => setting.Name == one.Name)?.Value, one.Value,
                mayDelete: one.Name.Split('.').Any(static word => word is "retention" or "cleanup" or "compaction")));
        }
    }

    private static Task<bool> UseAsync(SeedLink link, Func<KafkaClient, Task> use) => link.UseAsync(async connection =>
    {
        try
        {
            var client = new DoorClient(connection);
            if (!await client.TryLoginAsync(login: null, link.Stop).ConfigureAwait(false)) { throw SeedLink.Denied(); }
            await use(client).ConfigureAwait(false);
            return true;
        }
        catch (StreamException e)
        {
            throw KafkaClient.IsRetriable(e.Error) ? new IOException(e.Message, e) : new SeedException(e.Message, e);
        }
    });
}
