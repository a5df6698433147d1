using Quorate.Core;
using Quorate.Doors.Seeding;
using Quorate.Kafka.Door.Apis;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Dashboard;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Seeding;

/// <summary>Reads the Kafka topics and broker settings of a seed file.</summary>
internal static class TopicSeed
{
    public static void Read(SeedNode section, KeyspaceSeed seed)
    {
        SeedStep? broker = section["configs"] is { Fields: [_, ..] } ? seed.Add(Configure(section)) : null;
        seed.Each(section.List("topics"), entry => seed.Add(Declare(entry, broker)));
    }

    private static SeedStep Configure(SeedNode section)
    {
        List<(string Name, string Value)> configs = ConfigsOf(section, isBroker: true);
        return new(section["configs"]!, "settings", "of the broker")
        {
            Settings = section["configs"]!.ToText(),
            Inspect = async link =>
            {
                SeedState state = SeedState.Same;
                await UseAsync(link, async client =>
                {
                    state = await CompareAsync(client, topic: null, configs, state, link.Stop).ConfigureAwait(false);
                    state = state with
                    {
                        MayDelete = state.MayDelete
                            && (await client.TopicsAsync(link.Stop).ConfigureAwait(false)).Count > 0,
                    };
                }).ConfigureAwait(false);
                return state;
            },
            Create = link => ChangeAsync(link, topic: null, configs),
            Update = link => ChangeAsync(link, topic: null, configs),
        };
    }

    private static List<(string Name, string Value)> ConfigsOf(SeedNode owner, bool isBroker) =>
    [
        .. owner.Map("configs").Select(one =>
            SettingRequests.ObjectionTo(isBroker ? BrokerSettings.All : TopicSettings.All, one.Name, one.Value.Text)
                is { } reason
                ? throw one.Value.Error(reason)
                : (one.Name, one.Value.Text)),
    ];

    private static Task<bool> ChangeAsync(SeedLink link, string? topic, List<(string Name, string Value)> configs) =>
        UseAsync(link, client => client.ChangeSettingsAsync(
            topic, configs.Select(static one => new StreamSetting(one.Name, one.Value, false)), link.Stop));

    private static async Task<SeedState> CompareAsync(
        KafkaClient client, string? topic, List<(string Name, string Value)> configs, SeedState state,
        CancellationToken stop)
    {
        List<StreamSetting> actual = await client.SettingsAsync(topic, stop).ConfigureAwait(false);
        return configs.Aggregate(state, (sum, one) => sum.Compare(
            one.Name, actual.Find(setting => setting.Name == one.Name)?.Value, one.Value,
            mayDelete: one.Name.Split('.').Any(static word => word is "retention" or "cleanup" or "compaction")));
    }

    private static SeedStep Declare(SeedNode entry, SeedStep? broker)
    {
        (string name, int? partitions) = (entry.Name, entry["partitions"]?.Number);
        if (CreateTopic.Objection(EmptyStore.Instance, name, partitions ?? 1) is not StreamError.None and var error)
        {
            throw entry.Error($"the topic '{name}' is invalid or reserved. {Objection.Of(error).Reason}");
        }

        List<(string Name, string Value)> configs = ConfigsOf(entry, isBroker: false);
        return new(entry, "topic", name)
        {
            After = broker,
            Settings = $"{partitions} {entry["configs"]?.ToText()}",
            Inspect = async link =>
            {
                SeedState state = SeedState.Missing;
                await UseAsync(link, async client => state = await InspectAsync(client, link).ConfigureAwait(false))
                    .ConfigureAwait(false);
                return state;
            },
            Create = link => UseAsync(link, client => client.CreateTopicAsync(name, partitions, configs, link.Stop)),
            Update = link => ChangeAsync(link, name, configs),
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
            return await CompareAsync(client, name, configs, state, link.Stop).ConfigureAwait(false);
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
