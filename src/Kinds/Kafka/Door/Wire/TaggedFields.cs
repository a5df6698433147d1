namespace Quorate.Kafka.Door.Wire;

/// <summary>Reads or writes the tagged fields that end a structure in the flexible versions.</summary>
internal sealed class TaggedFields
{
    private readonly short _version;
    private readonly List<(uint Tag, WireWriter Value)> _written = [];
    private (ulong Tag, WireReader Value)? _read;

    private TaggedFields(short version) => _version = version;

    /// <summary>Reads the tags of a structure.</summary>
    public static void Read(WireReader from, short version, ITaggedMessage message)
    {
        for (ulong left = from.VarUInt(); left > 0; left--)
        {
            message.DescribeTags(new(version) { _read = (from.VarUInt(), from.TagValue()) });
        }
    }

    /// <summary>Writes the tags of a structure.</summary>
    public static void Write(WireWriter to, short version, ITaggedMessage message)
    {
        var tags = new TaggedFields(version);
        message.DescribeTags(tags);
        tags._written.RemoveAll(static field => field.Value.Bytes.Length == 0); // This version lacks them.
        to.Bytes.VarUInt((ulong)tags._written.Count);
        foreach ((uint tag, WireWriter value) in tags._written)
        {
            to.Bytes.VarUInt(tag);
            to.Bytes.VarUInt((ulong)value.Bytes.Length);
            to.Bytes.Raw(value.Bytes.Written);
        }
    }

    /// <summary>Introduces one field. It is written only if it is set, which means that it lacks its default.</summary>
    public Fields Tag(uint tag, bool isSet)
    {
        if (_read is { } read) { return read.Tag == tag ? new(read.Value, _version) : default; }
        if (!isSet) { return default; }
        _written.Add((tag, new WireWriter { IsFlexible = true }));
        return new(_written[^1].Value, _version);
    }
}
