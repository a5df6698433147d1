using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>The setting <c>notify-keyspace-events</c>.</summary>
/// <param name="Kinds">The classes of events that are published.</param>
/// <param name="ByKey">True to publish in the channel of the key.</param>
/// <param name="ByEvent">True to publish in the channel of the event.</param>
public sealed record EventChoice(EventKind Kinds, bool ByKey, bool ByEvent)
{
    /// <summary>The default, which publishes nothing.</summary>
    public static EventChoice None { get; } = new(EventKind.None, ByKey: false, ByEvent: false);

    /// <summary>True if events of one of these classes are published.</summary>
    public bool Has(EventKind kinds) => (Kinds & kinds) != 0 && (ByKey || ByEvent);

    /// <summary>Publishes the messages of an event, if its class is chosen.</summary>
    public void Publish(
        IChangeListener to, int database, ReadOnlySpan<byte> key, EventKind kind, ReadOnlySpan<byte> name)
    {
        if (!Has(kind)) { return; }
        if (ByKey) { to.Published(ChannelOf("keyspace", database, key), name, isSharded: false); }
        if (ByEvent) { to.Published(ChannelOf("keyevent", database, name), key, isSharded: false); }
    }

    /// <summary>Finds the key that a message reports. Returns false if its channel is not one of events.</summary>
    public static bool TryFindKey(ReadOnlySpan<byte> channel, ReadOnlySpan<byte> message, out ReadOnlySpan<byte> key)
    {
        bool isByKey = channel.StartsWith("__keyspace@"u8);
        key = isByKey ? channel[(channel.IndexOf((byte)':') + 1)..] : message;
        return isByKey || channel.StartsWith("__keyevent@"u8);
    }

    private static byte[] ChannelOf(string sort, int database, ReadOnlySpan<byte> suffix) =>
        [.. Encoding.ASCII.GetBytes($"__{sort}@{database}__:"), .. suffix];
}
