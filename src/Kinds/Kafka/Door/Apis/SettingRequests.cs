using System.Collections.Immutable;
using System.Globalization;
using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Apis;

/// <summary>What clients may ask settings of, with the numbers of org.apache.kafka.common.config.ConfigResource.Type.</summary>
internal enum SettingOwner : sbyte
{
    /// <summary>A topic, by its name.</summary>
    Topic = 2,

    /// <summary>A broker, by its number; without one, all. They have the same settings.</summary>
    Broker = 4,

    /// <summary>A consumer group, by its id.</summary>
    Group = 32,
}

/// <summary>Settings as clients name them.</summary>
internal static class SettingRequests
{
    // What the changes of another keyspace are like, in Kafka's words.
    private static readonly ImmutableSortedDictionary<string, string> OfChanges =
        ImmutableSortedDictionary<string, string>.Empty.Add("cleanup.policy", "compact").Add("retention.ms", "-1");

    /// <summary>The refusal of any other type of owner.</summary>
    public static Objection UnknownOwner =>
        new(StreamError.InvalidRequest, "Only topics, brokers and groups have settings.");

    /// <summary>Returns the resource whose ACLs protect an owner's settings.</summary>
    public static (AclResource Resource, string Name) ResourceOf(SettingOwner owner, string name) => owner switch
    {
        SettingOwner.Topic => (AclResource.Topic, name),
        SettingOwner.Group => (AclResource.Group, name),
        _ => (AclResource.Cluster, Acl.Cluster),
    };

    /// <summary>Why a setting cannot have a value; null if it can.</summary>
    public static string? ObjectionTo(ImmutableSortedDictionary<string, Setting> all, string name, string? value) =>
        !all.TryGetValue(name, out Setting? setting) ? $"There is no setting '{name}'."
        : setting.IsFixed ? $"{name} cannot be changed. {setting.Meaning}"
        : value is null ? $"{name} needs a value."
        : setting.Objection(value);

    /// <summary>Refuses a topic setting that members of an earlier release would ignore.</summary>
    public static Objection ObjectionToLevel(KafkaKeyspace keyspace, IEnumerable<string> names) =>
        keyspace.Node.Level < FeatureLevel.KeyHashes && names.Contains(TopicHash.SettingName, StringComparer.Ordinal)
            ? new(StreamError.InvalidConfig, $"{TopicHash.SettingName} can be set once all members are upgraded.")
            : default;

    /// <summary>Refuses an illegal topic name, or the id of no broker. An empty id means all brokers.</summary>
    public static Objection ObjectionToName(IStoreReader view, SettingOwner owner, string name)
    {
        if (owner == SettingOwner.Topic)
        {
            return TopicNames.IsLegal(name) ? default : Objection.Of(StreamError.InvalidTopic);
        }

        if (owner == SettingOwner.Group)
        {
            return name.Length > 0 ? default : new(StreamError.InvalidRequest, "The group id is empty.");
        }

        bool isKnown = name.Length == 0
            || (Setting.TryNumber(name, out long id) && StreamQueries.Brokers(view).Any(broker => broker.Number == id));
        return isKnown ? default : new(StreamError.InvalidRequest, "There is no broker with this id.");
    }

    /// <summary>What was set of a topic or of the brokers, and what there is to set; null if there is no such topic.</summary>
    public static SettingValues? Find(IStoreReader view, KafkaKeyspace keyspace, SettingOwner owner, string name)
    {
        if (owner == SettingOwner.Topic)
        {
            return StreamQueries.FindTopic(view, name) is { } topic
                ? new(WithLearnedHash(view, topic), topic.Settings, topic.Inherited)
                : keyspace.Changes.Find(name) is null ? null : new(TopicSettings.All, OfChanges, OfChanges.Clear());
        }

        if (owner == SettingOwner.Group)
        {
            return new(GroupSettings.All, GroupSettings.Read(view, name), GroupSettings.Inherited(view));
        }

        Setting copies = BrokerSettings.All[BrokerSettings.Copies] with { Default = Administration.CopiesOf(keyspace).ToString(CultureInfo.InvariantCulture) };
        return new(BrokerSettings.All.SetItem(BrokerSettings.Copies, copies), OfTopic: null, BrokerSettings.Read(view));
    }

    // The hash that the server has learned appears as the default of its setting.
    private static ImmutableSortedDictionary<string, Setting> WithLearnedHash(IStoreReader view, Topic topic)
    {
        const string Name = TopicHash.SettingName;
        KeyHashes seen = topic.Settings.ContainsKey(Name) ? KeyHashes.None : TopicHash.Of(view, topic).Seen;
        return seen is KeyHashes.None or KeyHashes.Both ? TopicSettings.All : TopicSettings.All.SetItem(
            Name, TopicSettings.All[Name] with { Default = seen == KeyHashes.Crc32 ? "crc32" : "murmur2" });
    }
}
