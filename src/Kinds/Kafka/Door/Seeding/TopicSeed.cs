using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Seeding;
using Quorate.Kafka.Door.Apis;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Seeding;

/// <summary>Reads the Kafka topics of a seed file, and the settings of the broker and of consumer groups.</summary>
internal static class TopicSeed
{
    public static void Read(SeedNode section, KeyspaceSeed seed)
    {
        SeedStep? broker = section["configs"] is { Fields: [_, ..] } ? seed.Add(Configure(section)) : null;
        seed.Each(section.List("groups"), entry => seed.Add(ConfigureGroup(entry, broker)));
        seed.Each(section.List("topics"), entry =>
        {
            // Records get their partitions while the file is read.
            int? partitions = entry["partitions"]?.Number;
            if (entry["records"] is not null) { partitions ??= section["configs"]?["num.partitions"]?.Number ?? 1; }
            SeedStep topic = seed.Add(Declare(entry, partitions, broker));
            if (entry["records"] is not null) { seed.AddData(topic, RecordSeed.Read(entry, partitions!.Value)); }
        });
    }

    private static SeedStep Configure(SeedNode section)
    {
        var configs = new Configs(section, topic: null, SettingOwner.Broker, BrokerSettings.All);
        return new(section["configs"]!, "settings", "of the broker")
        {
            Settings = section["configs"]!.ToText(),
            Inspect = link => link.AskAsync(async client =>
            {
                SeedState state = await configs.CompareAsync(client, SeedState.Same, link.Stop).ConfigureAwait(false);
                return state with
                {
                    MayDelete =
                        state.MayDelete && (await client.TopicsAsync(link.Stop).ConfigureAwait(false)).Count > 0,
                };
            }),
            Create = configs.SetAsync,
            Update = configs.SetAsync,
        };
    }

    private static SeedStep ConfigureGroup(SeedNode entry, SeedStep? broker)
    {
        string name = entry.Name.Length > 0 ? entry.Name : throw entry.Error("the name is empty");
        var configs = new Configs(entry, name, SettingOwner.Group, GroupSettings.All);
        return new(entry, "settings", $"of the group {name}")
        {
            After = broker,
            Settings = entry["configs"]!.ToText(),
            Inspect = link => link.AskAsync(client => configs.CompareAsync(client, SeedState.Same, link.Stop)),
            Create = configs.SetAsync,
            Update = configs.SetAsync,
        };
    }

    private static SeedStep Declare(SeedNode entry, int? partitions, SeedStep? broker)
    {
        string name = entry.Name;
        if (CreateTopic.Objection(EmptyStore.Instance, name, partitions ?? 1) is not StreamError.None and var error)
        {
            throw entry.Error($"the topic '{name}' is invalid or reserved. {Objection.Of(error).Reason}");
        }

        var configs = new Configs(entry, name, SettingOwner.Topic, TopicSettings.All);
        return new(entry, "topic", name)
        {
            After = broker,
            Settings = $"{partitions} {entry["configs"]?.ToText()}",
            Inspect = link => link.AskAsync(client => InspectAsync(client, link)),
            Create = link =>
                link.ChangeAsync(client => client.CreateTopicAsync(name, partitions, configs.Values, link.Stop)),
            Update = configs.SetAsync,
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
            return await configs.CompareAsync(client, state, link.Stop).ConfigureAwait(false);
        }
    }

    // The field "configs" of an entry.
    private sealed class Configs(
        SeedNode entry, string? topic, SettingOwner owner, ImmutableSortedDictionary<string, Setting> known)
    {
        public List<(string Name, string Value)> Values { get; } =
        [
            .. entry.Map("configs").Select(one =>
                SettingRequests.ObjectionTo(known, one.Name, one.Value.Text) is { } reason
                    ? throw one.Value.Error(reason)
                    : (one.Name, one.Value.Text)),
        ];

        public Task SetAsync(SeedLink link) => link.ChangeAsync(client => client.ChangeSettingsAsync(
            topic, Values.Select(static one => new StreamSetting(one.Name, one.Value, false)), link.Stop, owner));

        public async Task<SeedState> CompareAsync(KafkaClient client, SeedState state, CancellationToken stop)
        {
            List<StreamSetting> actual = await client.SettingsAsync(topic, stop, owner).ConfigureAwait(false);
            return Values.Aggregate(state, (sum, one) => sum.Compare(
                one.Name, actual.Find(setting => setting.Name == one.Name)?.Value, one.Value,
                mayDelete: one.Name.Split('.').Any(static word => word is "retention" or "cleanup" or "compaction")));
        }
    }
}
