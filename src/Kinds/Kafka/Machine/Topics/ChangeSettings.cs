using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.Kafka.Machine.Retention;
using Quorate.Kafka.Machine.Shards;

namespace Quorate.Kafka.Machine.Topics;

/// <summary>
/// Changes what is set of a topic, or of the brokers. topic, empty for the brokers | whether all else goes back to its default bool | changes, count varuint, each: name | how u8 |
/// value. Reply: error u16.
/// </summary>
public static class ChangeSettings
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x15;

    /// <summary>Writes the command.</summary>
    /// <param name="to">Gets it.</param>
    /// <param name="topic">Its name; empty: the brokers.</param>
    /// <param name="replacesAll">Whether what is not named goes back to its default.</param>
    /// <param name="changes">Known settings, with values that they can have.</param>
    public static void Write(ByteWriter to, string topic, bool replacesAll, IReadOnlyCollection<SettingChange> changes)
    {
        to.U8(Number);
        to.Text(topic);
        to.Bool(replacesAll);
        to.VarUInt((ulong)changes.Count);
        foreach (SettingChange change in changes)
        {
            to.Text(change.Name);
            to.U8((byte)change.How);
            to.Text(change.Value);
        }
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply) => reply.U16((ushort)Do(ref command, state));

    private static StreamError Do(ref ByteReader command, StreamState state)
    {
        string name = command.Text();
        bool replacesAll = command.Bool();
        Topic? topic = name.Length > 0 ? state.Topics.Find(state.Store, Encoding.UTF8.GetBytes(name)) : null;
        if (name.Length > 0 && topic is null) { return StreamError.UnknownTopicOrPartition; }
        ImmutableSortedDictionary<string, string> now = topic?.Settings ?? BrokerSettings.Read(state.Store);
        ImmutableSortedDictionary<string, string>.Builder settings = (replacesAll ? now.Clear() : now).ToBuilder();
        for (int left = command.ReadCount(command.Remaining); left > 0; left--)
        {
            Change(settings, new(command.Text(), (SettingOperation)command.U8(), command.Text()), topic);
        }

        if (!command.AtEnd) { return StreamError.InvalidRequest; }
        ImmutableSortedDictionary<string, string> defaults = TopicDefaults.Read(state.Store);
        if (topic is null)
        {
            BrokerSettings.Write(state.Store, settings.ToImmutable());
            if (state.Level >= FeatureLevel.Kafka4 && !defaults.SequenceEqual(TopicDefaults.Read(state.Store)))
            {
                TopicDefaults.Spread([], state);
            }

            return StreamError.None;
        }

        topic = new Topic(topic.Id, topic.Partitions, settings.ToImmutable()) { Name = name, Inherited = defaults };
        state.Topics.Put(state.Store, topic);
        TopicLog.NoteTopic(state, name, topic);
        Trimmer.LookAtTopic(state, topic);
        return StreamError.None;
    }

    private static void Change(
        ImmutableSortedDictionary<string, string>.Builder settings, SettingChange change, Topic? topic)
    {
        string now = settings.GetValueOrDefault(change.Name) ?? topic?.Inherited.GetValueOrDefault(change.Name)
            ?? (topic is null ? BrokerSettings.All : TopicSettings.All).GetValueOrDefault(change.Name)?.Default ?? "";
        string[] elements = now.Length == 0 ? [] : Setting.ElementsOf(now);
        string[] changed = Setting.ElementsOf(change.Value);
        switch (change.How)
        {
            case SettingOperation.Set:
                settings[change.Name] = change.Value;
                break;
            case SettingOperation.Delete:
                settings.Remove(change.Name);
                break;
            case SettingOperation.Append:
                settings[change.Name] = string.Join(',', elements.Union(changed));
                break;
            case SettingOperation.Subtract:
                settings[change.Name] = string.Join(',', elements.Except(changed));
                break;
        }
    }
}

/// <summary>A change of a setting.</summary>
/// <param name="Name">The setting.</param>
/// <param name="How">What to do with it.</param>
/// <param name="Value">Ignored if it is deleted.</param>
public readonly record struct SettingChange(string Name, SettingOperation How, string Value);

/// <summary>What can be done with a setting, with Kafka's numbers: org.apache.kafka.clients.admin.AlterConfigOp.OpType.</summary>
public enum SettingOperation
{
    /// <summary>It gets a value.</summary>
    Set = 0,

    /// <summary>It goes back to its default.</summary>
    Delete = 1,

    /// <summary>A list gets more elements.</summary>
    Append = 2,

    /// <summary>A list loses some.</summary>
    Subtract = 3,
}
