using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>
/// Settings of one group, which override the brokers'. As in Kafka, they exist independently of the group. The command
/// that changes them is group | replaces all bool | names and values, where an empty value deletes. Reply: error u16.
/// </summary>
public static class GroupSettings
{
    /// <summary>Turns the name of a group's setting into that of the brokers' setting.</summary>
    public const string BrokerPrefix = "group.";

    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x29;

    /// <summary>All settings, by name.</summary>
    public static readonly ImmutableSortedDictionary<string, Setting> All =
        ImmutableArray.Create(BrokerSettings.ConsumerSession, BrokerSettings.ConsumerInterval)
            .Select(static name => BrokerSettings.All[name] with { Name = name[BrokerPrefix.Length..] })
            .ToImmutableSortedDictionary(static each => each.Name, static each => each, StringComparer.Ordinal);

    /// <summary>Returns the values that were set for a group.</summary>
    public static ImmutableSortedDictionary<string, string> Read(IStoreReader store, string group)
    {
        bool exists = store.TryGet(StreamRows.GroupSettings(group), out ReadOnlySpan<byte> value);
        var reader = new ByteReader(exists ? value : default);
        return Topic.ReadSettings(ref reader);
    }

    /// <summary>Returns the values that were set for the brokers, by the names that groups use.</summary>
    public static ImmutableSortedDictionary<string, string> Inherited(IStoreReader store) => BrokerSettings.Read(store)
        .Where(static pair => pair.Key.StartsWith(BrokerPrefix, StringComparison.Ordinal))
        .ToImmutableSortedDictionary(
            static pair => pair.Key[BrokerPrefix.Length..], static pair => pair.Value, StringComparer.Ordinal);

    /// <summary>Writes the command.</summary>
    public static void Write(ByteWriter to, string group, bool replacesAll, IReadOnlyDictionary<string, string> changes)
    {
        to.U8(Number);
        to.Text(group);
        to.Bool(replacesAll);
        Topic.WriteSettings(to, changes);
    }

    /// <summary>Returns the value that applies to a group, given the name of the brokers' setting.</summary>
    internal static int NumberOf(IStoreReader store, string group, string name)
    {
        string? own = Read(store, group).GetValueOrDefault(name[BrokerPrefix.Length..]);
        return Setting.TryNumber(own ?? BrokerSettings.Of(store, name), out long value)
            ? (int)Math.Clamp(value, 0, int.MaxValue)
            : 0;
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply) =>
        reply.U16((ushort)Change(ref command, state));

    private static StreamError Change(ref ByteReader command, StreamState state)
    {
        if (state.Level < FeatureLevel.Kafka4) { return StreamError.UnsupportedVersion; }
        (string group, bool replacesAll) = (command.Text(), command.Bool());
        ImmutableSortedDictionary<string, string> changes = Topic.ReadSettings(ref command);
        if (!command.AtEnd) { return StreamError.InvalidRequest; }
        if (group.Length is 0 or > GroupBook.MostNameCharacters) { return StreamError.InvalidGroupId; }
        ImmutableSortedDictionary<string, string> settings =
            (replacesAll ? changes : Read(state.Store, group).SetItems(changes))
            .RemoveRange(changes.Where(static pair => pair.Value.Length == 0).Select(static pair => pair.Key));
        var value = new ByteWriter();
        Topic.WriteSettings(value, settings);
        if (settings.IsEmpty) { state.Store.Delete(StreamRows.GroupSettings(group)); }
        else { state.Store.Put(StreamRows.GroupSettings(group), value.Written); }
        return StreamError.None;
    }
}
