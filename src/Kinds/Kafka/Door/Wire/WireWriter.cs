using System.Buffers.Binary;
using System.Text;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Wire;

/// <summary>Writes an answer; see <see cref="WireReader"/>.</summary>
internal sealed class WireWriter
{
    private static readonly Spares<ByteWriter> Large = new();

    /// <summary>What was written.</summary>
    public ByteWriter Bytes { get; private set; } = new();

    /// <summary>Holds the memory for lists, which a short request can make very long. Null: the caller does.</summary>
    public MemoryShare? Share { get; set; }

    /// <summary>Whether lengths are varints, and structures end with tags.</summary>
    public bool IsFlexible { get; set; }

    /// <summary>The value of the response's <c>throttle_time_ms</c>.</summary>
    public int ThrottleMilliseconds { get; set; }

    /// <summary>Receives each error code that is written, other than None.</summary>
    public Action<StreamError>? OnError { get; set; }

    /// <summary>Ends a connection whose response finds no memory. The protocol has no error code for that.</summary>
    public static MalformedRequestException NoMemory() =>
        new("other responses have used up the memory for its response (--request-memory-bytes)");

    /// <summary>Begins a frame.</summary>
    public void Begin()
    {
        Bytes.Clear();
        Int32(0);
    }

    /// <summary>Ends it: its length stands in front of it.</summary>
    public void End() => BinaryPrimitives.WriteInt32BigEndian(Bytes.Patch(0, 4), Bytes.Length - 4);

    /// <summary>Makes room for more bytes, in a spare buffer if the share can cover one.</summary>
    public void Enlarge(MemoryShare share, int moreBytes)
    {
        if (share.Bytes > 0 && Bytes.Capacity <= RequestMemory.SmallBytes && Large.Take() is { } spare)
        {
            if (share.TryGrow(spare.Capacity)) { MoveTo(spare); }
            else { Large.Add(spare, spare.Capacity, share.Client.Memory); }
        }

        Bytes.GetMemory(moreBytes);
    }

    /// <summary>Gives up a large buffer if what was written is small.</summary>
    public void Trim(MemoryClient client)
    {
        ByteWriter large = Bytes;
        if (large.Capacity <= client.SmallBytes || large.Length > client.SmallBytes) { return; }
        MoveTo(new ByteWriter(large.Length));
        if (large.Capacity > RequestMemory.SmallBytes) { Large.Add(large, large.Capacity, client.Memory); }
    }

    /// <summary>A signed byte.</summary>
    public void Int8(sbyte value) => Bytes.U8(unchecked((byte)value));

    /// <summary>One byte.</summary>
    public void Bool(bool value) => Bytes.Bool(value);

    /// <summary>Two bytes.</summary>
    public void Int16(short value) => BinaryPrimitives.WriteInt16BigEndian(Bytes.Reserve(2), value);

    /// <summary>Four bytes.</summary>
    public void Int32(int value) => BinaryPrimitives.WriteInt32BigEndian(Bytes.Reserve(4), value);

    /// <summary>Eight bytes.</summary>
    public void Int64(long value) => BinaryPrimitives.WriteInt64BigEndian(Bytes.Reserve(8), value);

    /// <summary>Sixteen bytes.</summary>
    public void Uuid(Guid value) => value.TryWriteBytes(Bytes.Reserve(16), bigEndian: true, out _);

    /// <summary>An error code.</summary>
    public void Error(StreamError value)
    {
        if (value != StreamError.None) { OnError?.Invoke(value); }
        Int16((short)value);
    }

    /// <summary>Text, or null.</summary>
    public void String(string? value)
    {
        int length = value is null ? -1 : Encoding.UTF8.GetByteCount(value);
        if (IsFlexible) { Length(length); }
        else { Int16(checked((short)length)); }
        if (value is not null) { Encoding.UTF8.GetBytes(value, Bytes.Reserve(length)); }
    }

    /// <summary>Bytes with their length.</summary>
    public void Blob(ReadOnlySpan<byte> value)
    {
        if (IsFlexible) { Length(value.Length); }
        else { Int32(value.Length); }
        Bytes.Raw(value);
    }

    /// <summary>How many elements follow; -1 for a list that is not there.</summary>
    public void Count(int count)
    {
        if (IsFlexible) { Length(count); }
        else { Int32(count); }
    }

    /// <summary>A list; who writes an element ends it with <see cref="Tags"/> if it is a structure.</summary>
    public void List<T>(IReadOnlyCollection<T>? items, Action<WireWriter, T> write)
    {
        Count(items?.Count ?? -1);
        foreach (T item in items ?? [])
        {
            if (Bytes.Length > RequestMemory.SmallBytes) { TakeMemory(); }
            write(this, item);
        }
    }

    /// <summary>Writes a message or a structure by its description.</summary>
    public void Message(IMessage message, short version)
    {
        message.Describe(new(this, version));
        if (IsFlexible && message is ITaggedMessage tagged) { TaggedFields.Write(this, version, tagged); }
        else { Tags(); }
    }

    /// <summary>Writes a list of structures, which may be null.</summary>
    public void Messages<T>(IReadOnlyList<T>? items, short version)
        where T : class, IMessage
    {
        int count = items?.Count ?? -1;
        Count(count);
        for (int i = 0; i < count; i++)
        {
            if (Bytes.Length > RequestMemory.SmallBytes) { TakeMemory(); }
            Message(items![i], version);
        }
    }

    /// <summary>Ends a structure: without tags of ours.</summary>
    public void Tags()
    {
        if (IsFlexible) { Bytes.U8(0); }
    }

    // The request has run, so it cannot wait. The next element may double the buffer.
    private void TakeMemory()
    {
        int limit = Share?.Client.Memory.MaxReplyBytes / 2 ?? int.MaxValue;
        if (Bytes.Length > limit)
        {
            throw new MalformedRequestException($"it asks for more than {limit} bytes (--request-memory-bytes)");
        }

        if (Share?.TryOverdraw(2L * Bytes.Capacity) == false) { throw NoMemory(); }
    }

    private void MoveTo(ByteWriter other)
    {
        other.Clear();
        other.Raw(Bytes.Written);
        Bytes = other;
    }

    private void Length(int length) => Bytes.VarUInt((ulong)(length + 1));
}
