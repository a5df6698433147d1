namespace Quorate.Etcd.Door;

/// <summary>
/// Walks the fields of a message where it lies (protobuf.dev, "Encoding"): numbers and bytes, which are all that etcd's requests have. Whatever else there is,
/// or is broken, fails it, and the general parser judges.
/// </summary>
internal ref struct ProtoFields(ReadOnlySpan<byte> message)
{
    private ReadOnlySpan<byte> _rest = message;

    /// <summary>The field's number and type, as the wire has them.</summary>
    public ulong Tag { get; private set; }

    /// <summary>Its value if it is a number.</summary>
    public ulong Number { get; private set; }

    /// <summary>Its value if it is bytes or a message.</summary>
    public ReadOnlySpan<byte> Bytes { get; private set; }

    /// <summary>True once something could not be read.</summary>
    public bool Failed { get; private set; }

    /// <summary>The tag of a field that is a number.</summary>
    public const int AsNumber = 0;

    /// <summary>The tag of a field that is bytes.</summary>
    public const int AsBytes = 2;

    /// <summary>Reads the next field. False at the end, and after a failure.</summary>
    public bool MoveNext()
    {
        if (_rest.IsEmpty || Failed) { return false; }
        Tag = VarInt();
        switch (Tag & 7)
        {
            case AsNumber:
                Number = VarInt();
                break;
            case AsBytes:
                ulong length = VarInt();
                if (length > (ulong)_rest.Length)
                {
                    Failed = true;
                    break;
                }

                Bytes = _rest[..(int)length];
                _rest = _rest[(int)length..];
                break;
            default:
                Failed = true;
                break;
        }

        return !Failed;
    }

    private ulong VarInt()
    {
        ulong value = 0;
        for (int i = 0; i < Math.Min(_rest.Length, 10); i++)
        {
            byte next = _rest[i];
            value |= (ulong)(next & 0x7F) << (7 * i);
            if (next >= 0x80) { continue; }
            _rest = _rest[(i + 1)..];
            return value;
        }

        Failed = true;
        return 0;
    }
}
