using System.Text;
using Quorate.Amqp.Door.Wire;
using Quorate.Core;

namespace Quorate.Amqp.Door.Connections;

/// <summary>Writes the state of a connection that leaves a member, or reads that of one that arrives.</summary>
/// <remarks>
/// Each part lists its state once, as <c>x = handover.Carry(x)</c>. On leaving, that writes the value and returns it.
/// On arriving, it returns what was written. The order of these calls is a format between members.
/// </remarks>
internal sealed class Handover
{
    /// <summary>The first byte of the state. It differs from that of an HTTP connection.</summary>
    public const byte Format = (byte)'A';

    private readonly ByteWriter? _written;
    private readonly Dictionary<object, int> _numbers = new(ReferenceEqualityComparer.Instance);
    private readonly List<object> _objects = [];
    private ReadOnlyMemory<byte> _unread;

    /// <summary>Begins to write.</summary>
    public Handover() => _written = new();

    /// <summary>Begins to read.</summary>
    public Handover(ReadOnlyMemory<byte> bytes) => _unread = bytes;

    /// <summary>True if it reads.</summary>
    public bool IsArriving => _written is null;

    /// <summary>What has been written, or what has yet to be read.</summary>
    public ReadOnlyMemory<byte> Bytes => _written?.WrittenMemory ?? _unread;

    public long Carry(long value)
    {
        _written?.VarInt(value);
        if (!IsArriving) { return value; }
        var reader = new ByteReader(_unread.Span);
        value = reader.VarInt();
        Advance(reader);
        return value;
    }

    public ReadOnlySpan<byte> Carry(ReadOnlySpan<byte> value)
    {
        _written?.Bytes(value);
        if (!IsArriving) { return value; }
        var reader = new ByteReader(_unread.Span);
        ReadOnlySpan<byte> bytes = reader.Bytes();
        Advance(reader);
        return bytes;
    }

    public int Carry(int value) => (int)Carry((long)value);

    public ulong Carry(ulong value) => unchecked((ulong)Carry((long)value));

    public bool Carry(bool value) => Carry(value ? 1 : 0) == 1;

    public string Carry(string? value) => Encoding.UTF8.GetString(Carry(Encoding.UTF8.GetBytes(value ?? "")));

    public string? CarryOptional(string? value) => Carry(value is not null) ? Carry(value) : null;

    /// <summary>Carries items. On arriving, the collection is empty, and the function gets default values.</summary>
    public void Carry<T>(ICollection<T> items, Func<T?, T> carry)
    {
        int count = Carry(items.Count);
        foreach (T item in items) { carry(item); }
        for (int i = 0; IsArriving && i < count; i++) { items.Add(carry(default)); }
    }

    /// <summary>Carries a reference. The object itself is carried with the first reference to it.</summary>
    /// <param name="item">The object, or null.</param>
    /// <param name="create">Carries what its constructor needs, and returns a new object.</param>
    /// <param name="fill">Carries the rest, which may refer to the object.</param>
    public T? CarryShared<T>(T? item, Func<T> create, Action<T> fill)
        where T : class
    {
        int number = Carry(item is null ? -1 : _numbers.GetValueOrDefault(item, _objects.Count));
        if (number < _objects.Count) { return number < 0 ? null : (T)_objects[number]; }
        T created = create();
        item ??= created;
        _numbers.Add(item, number);
        _objects.Add(item);
        fill(item);
        return item;
    }

    private void Advance(ByteReader reader) => _unread = reader.Failed
        ? throw new ProtocolException(ErrorCode.InternalError, "another member has handed over a malformed state")
        : _unread[reader.Offset..];
}
