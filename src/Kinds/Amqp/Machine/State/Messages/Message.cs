using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>A message as it is published and stored. All queues that it was routed to share it.</summary>
public readonly ref struct Message
{
    /// <summary>The exchange to which it was published.</summary>
    public ReadOnlySpan<byte> Exchange { get; init; }

    /// <summary>Its routing key.</summary>
    public ReadOnlySpan<byte> RoutingKey { get; init; }

    /// <summary>Its properties.</summary>
    public MessageProperties Properties { get; init; }

    /// <summary>Its body.</summary>
    public ReadOnlySpan<byte> Body { get; init; }

    /// <summary>What SQS records about it and AMQP clients do not see. Dead letters keep these bytes.</summary>
    public ReadOnlySpan<byte> Notes { get; init; }

    /// <summary>Its message group in a FIFO queue, or null.</summary>
    public string? Group { get; init; }

    /// <summary>The routing keys of the header <c>BCC</c>, which was removed.</summary>
    internal string[]? HiddenKeys { get; init; }

    /// <summary>True if it has been a dead letter, so that its header <c>x-death</c> is our own.</summary>
    public bool HasDied { get; internal init; }

    /// <summary>
    /// For a dead letter, the queues in which it has died since it was last rejected. It must not return to them.
    /// </summary>
    internal long[]? Visited { get; init; }

    /// <summary>Writes the message. The body comes last, so that more of it can be appended.</summary>
    public void Write(ByteWriter to)
    {
        to.Bytes(Exchange);
        to.Bytes(RoutingKey);
        to.Bytes(Properties.Bytes);
        to.Bytes(Notes);
        to.Text(Group ?? "");
        to.Bool(HasDied);
        to.VarUInt((ulong)(HiddenKeys?.Length ?? 0));
        foreach (string key in HiddenKeys ?? []) { to.Text(key); }
        to.VarUInt((ulong)(Visited?.Length ?? 0));
        to.Numbers(Visited);
        to.Raw(Body);
    }

    /// <summary>Reads what <see cref="Write"/> wrote, without a copy. Returns false if it is malformed.</summary>
    public static bool TryParse(ReadOnlySpan<byte> bytes, out Message message) =>
        TryRead(bytes, out message) && MessageProperties.TryParse(message.Properties.Bytes, out _);

    internal static Message Read(ReadOnlySpan<byte> stored) =>
        TryRead(stored, out Message message) ? message : throw Rows.Malformed();

    internal byte[] Encode()
    {
        var sizes = new ByteWriter();
        (this with { Body = default }).Write(sizes);
        byte[] bytes = ByteArrays.Allocate(sizes.Length + Body.Length);
        sizes.Written.CopyTo(bytes);
        Body.CopyTo(bytes.AsSpan(sizes.Length));
        return bytes;
    }

    private static bool TryRead(ReadOnlySpan<byte> bytes, out Message message)
    {
        var from = new ByteReader(bytes);
        message = new()
        {
            Exchange = from.Raw(from.ReadCount(QueueLimits.NameBytes)),
            RoutingKey = from.Raw(from.ReadCount(QueueLimits.NameBytes)),
            Properties = new(from.Bytes()),
            Notes = from.Bytes(),
            Group = from.Name() is { Length: > 0 } group ? group : null,
            HasDied = from.Bool(),
            HiddenKeys = ReadAll(ref from, static (ref one) => one.Text()),
            Visited = ReadAll(ref from, static (ref one) => one.VarInt()),
            Body = from.Raw(from.Remaining),
        };
        return from.AtEnd;
    }

    private static T[]? ReadAll<T>(scoped ref ByteReader from, RowReader<T> read)
    {
        int count = from.ReadCount(from.Remaining);
        T[]? items = count == 0 ? null : new T[count];
        for (int i = 0; i < count; i++) { items![i] = read(ref from); }
        return items;
    }
}
