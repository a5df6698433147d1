using System.Collections.Immutable;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Where a value comes from, with the numbers of Kafka's ConfigSource on the wire.</summary>
internal enum SettingSource : sbyte
{
    /// <summary>It was set for the topic.</summary>
    Topic = 1,

    /// <summary>It was set for all brokers.</summary>
    AllBrokers = 3,

    /// <summary>It is built in.</summary>
    Default = 5,

    /// <summary>It was set for the consumer group.</summary>
    Group = 8,
}

/// <summary>The settings of one topic or group, or of the brokers.</summary>
/// <param name="All">The settings that exist.</param>
/// <param name="OfTopic">The values that were set for the topic or group; null for the brokers.</param>
/// <param name="OfBrokers">The values that were set for all brokers, by the names in <paramref name="All"/>.</param>
internal sealed record SettingValues(
    ImmutableSortedDictionary<string, Setting> All, ImmutableSortedDictionary<string, string>? OfTopic,
    ImmutableSortedDictionary<string, string> OfBrokers)
{
    /// <summary>Returns the value in force, followed by those that it overrides.</summary>
    public IEnumerable<DescribeConfigsResponse.Synonym> OriginsOf(Setting setting)
    {
        bool isGroup = All == GroupSettings.All;
        string brokerName = isGroup ? GroupSettings.BrokerPrefix + setting.Name
            : TopicDefaults.BrokerNames.GetValueOrDefault(setting.Name) ?? setting.Name;
        if (OfTopic?.GetValueOrDefault(setting.Name) is { } own)
        {
            SettingSource source = isGroup ? SettingSource.Group : SettingSource.Topic;
            yield return new() { Name = setting.Name, Value = own, Source = (sbyte)source };
        }

        if (OfBrokers.GetValueOrDefault(setting.Name) is { } shared)
        {
            yield return new() { Name = brokerName, Value = shared, Source = (sbyte)SettingSource.AllBrokers };
        }

        yield return new() { Name = brokerName, Value = setting.Default, Source = (sbyte)SettingSource.Default };
    }
}
