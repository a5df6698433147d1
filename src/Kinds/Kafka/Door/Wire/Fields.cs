using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Wire;

/// <summary>
/// The vocabulary of <see cref="IMessage.Describe"/>. Each method reads or writes one field, in the classic or the
/// flexible form. The default value does neither, and stands for a field that the version lacks.
/// </summary>
internal readonly struct Fields
{
    private readonly WireReader? _reader;
    private readonly WireWriter? _writer;
    private readonly short _version;

    /// <summary>Reads fields.</summary>
    public Fields(WireReader reader, short version) => (_reader, _version) = (reader, version);

    /// <summary>Writes fields.</summary>
    public Fields(WireWriter writer, short version) => (_writer, _version) = (writer, version);

    /// <summary>The next field exists in this version and later ones.</summary>
    public Fields From(int version) => _version >= version ? this : default;

    /// <summary>The next field exists in this version and earlier ones.</summary>
    public Fields UpTo(int version) => _version <= version ? this : default;

    /// <summary>A boolean.</summary>
    public void Bool(ref bool value)
    {
        if (_reader is not null) { value = _reader.Bool(); }
        else { _writer?.Bool(value); }
    }

    /// <summary>A signed integer of 8 bits.</summary>
    public void Int8(ref sbyte value)
    {
        if (_reader is not null) { value = _reader.Int8(); }
        else { _writer?.Int8(value); }
    }

    /// <summary>A signed integer of 16 bits.</summary>
    public void Int16(ref short value)
    {
        if (_reader is not null) { value = _reader.Int16(); }
        else { _writer?.Int16(value); }
    }

    /// <summary>A signed integer of 32 bits.</summary>
    public void Int32(ref int value)
    {
        if (_reader is not null) { value = _reader.Int32(); }
        else { _writer?.Int32(value); }
    }

    /// <summary>A signed integer of 64 bits.</summary>
    public void Int64(ref long value)
    {
        if (_reader is not null) { value = _reader.Int64(); }
        else { _writer?.Int64(value); }
    }

    /// <summary>An unsigned integer of 16 bits.</summary>
    public void UInt16(ref ushort value)
    {
        if (_reader is not null) { value = unchecked((ushort)_reader.Int16()); }
        else { _writer?.Int16(unchecked((short)value)); }
    }

    /// <summary>A floating-point number.</summary>
    public void Float64(ref double value)
    {
        if (_reader is not null) { value = BitConverter.Int64BitsToDouble(_reader.Int64()); }
        else { _writer?.Int64(BitConverter.DoubleToInt64Bits(value)); }
    }

    /// <summary>A UUID.</summary>
    public void Uuid(ref Guid value)
    {
        if (_reader is not null) { value = _reader.Uuid(); }
        else { _writer?.Uuid(value); }
    }

    /// <summary>An error code. One that the door writes also counts for the request's metrics.</summary>
    public void Error(ref StreamError value)
    {
        if (_reader is not null) { value = (StreamError)_reader.Int16(); }
        else { _writer?.Error(value); }
    }

    /// <summary>The time for which the client should pause, because of the keyspace's limits.</summary>
    public void ThrottleTime()
    {
        _reader?.Int32();
        _writer?.Int32(_writer.ThrottleMilliseconds);
    }

    /// <summary>A string.</summary>
    public void String(ref string value)
    {
        if (_reader is not null) { value = _reader.String(); }
        else { _writer?.String(value); }
    }

    /// <summary>A string, or null.</summary>
    public void NullableString(ref string? value)
    {
        if (_reader is not null) { value = _reader.NullableString(); }
        else { _writer?.String(value); }
    }

    /// <summary>Bytes. They refer to the request's buffer, so copy them before the first await.</summary>
    public void Bytes(ref ReadOnlyMemory<byte> value)
    {
        if (_reader is not null) { value = _reader.Bytes() ?? default; }
        else { _writer?.Blob(value.Span); }
    }

    /// <summary>Bytes that are copied when they are read.</summary>
    public void Bytes(ref byte[] value)
    {
        if (_reader is not null) { value = _reader.Bytes()?.ToArray() ?? []; }
        else { _writer?.Blob(value); }
    }

    /// <summary>A list of 32-bit integers.</summary>
    public void List(ref IReadOnlyList<int> value)
    {
        if (_reader is not null) { value = _reader.List(static from => from.Int32()); }
        else { _writer?.List(value, static (to, item) => to.Int32(item)); }
    }

    /// <summary>A list of 32-bit integers, or null.</summary>
    public void NullableList(ref IReadOnlyList<int>? value)
    {
        if (_reader is not null) { value = _reader.NullableList(static from => from.Int32()); }
        else { _writer?.List(value, static (to, item) => to.Int32(item)); }
    }

    /// <summary>A list of 64-bit integers.</summary>
    public void List(ref IReadOnlyList<long> value)
    {
        if (_reader is not null) { value = _reader.List(static from => from.Int64()); }
        else { _writer?.List(value, static (to, item) => to.Int64(item)); }
    }

    /// <summary>A list of strings.</summary>
    public void List(ref IReadOnlyList<string> value)
    {
        if (_reader is not null) { value = _reader.List(static from => from.String()); }
        else { _writer?.List(value, static (to, item) => to.String(item)); }
    }

    /// <summary>A list of strings, or null.</summary>
    public void NullableList(ref IReadOnlyList<string>? value)
    {
        if (_reader is not null) { value = _reader.NullableList(static from => from.String()); }
        else { _writer?.List(value, static (to, item) => to.String(item)); }
    }

    /// <summary>A list of UUIDs.</summary>
    public void List(ref IReadOnlyList<Guid> value)
    {
        if (_reader is not null) { value = _reader.List(static from => from.Uuid()); }
        else { _writer?.List(value, static (to, item) => to.Uuid(item)); }
    }

    /// <summary>A list of structures.</summary>
    public void List<T>(ref IReadOnlyList<T> value)
        where T : class, IMessage, new()
    {
        if (_reader is not null) { value = _reader.Messages<T>(_version) ?? []; }
        else { _writer?.Messages(value, _version); }
    }

    /// <summary>A list of structures, or null.</summary>
    public void NullableList<T>(ref IReadOnlyList<T>? value)
        where T : class, IMessage, new()
    {
        if (_reader is not null) { value = _reader.Messages<T>(_version); }
        else { _writer?.Messages(value, _version); }
    }

    /// <summary>A structure.</summary>
    public void Struct<T>(ref T value)
        where T : class, IMessage, new()
    {
        if (_reader is not null) { value = _reader.Message<T>(_version); }
        else { _writer?.Message(value, _version); }
    }

    /// <summary>A structure, or null.</summary>
    public void NullableStruct<T>(ref T? value)
        where T : class, IMessage, new()
    {
        if (_reader is not null) { value = _reader.Int8() < 0 ? null : _reader.Message<T>(_version); }
        _writer?.Int8((sbyte)(value is null ? -1 : 1));
        if (value is not null) { _writer?.Message(value, _version); }
    }
}
