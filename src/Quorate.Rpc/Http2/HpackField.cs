using System.Text;

namespace Quorate.Rpc.Http2;

/// <summary>The headers that anything here looks at.</summary>
internal enum HeaderName : byte
{
    Other,
    Method,
    Scheme,
    Authority,
    Path,
    ContentType,
    GrpcEncoding,
    GrpcTimeout,
    HasLeader,
    Token,
    Authorization,
    Keyspace,
    TraceParent,
    ReadLevel,
    User,
    OwnLease,
    Client,
}

/// <summary>A header as the tables of HPACK keep it. Its text is made once, however many requests refer to it.</summary>
internal sealed class HpackField(byte[] name, byte[] value)
{
    // RFC 7541, 4.1.
    private const int OverheadBytes = 32;

    private string? _text;

    /// <summary>Its name as it came.</summary>
    public byte[] NameBytes { get; } = name;

    /// <summary>Its name if it is known.</summary>
    public HeaderName Name { get; } = NameOf(name);

    /// <summary>False if no request may have it. It is in the table nevertheless, since the other side has it there.</summary>
    public bool IsWellFormed { get; } = IsField(name, value);

    /// <summary>What it costs in a table.</summary>
    public int Size => NameBytes.Length + value.Length + OverheadBytes;

    /// <summary>Its value as it came.</summary>
    public ReadOnlySpan<byte> ValueBytes => value;

    /// <summary>Its value; a byte that is no ASCII is a question mark.</summary>
    public string Text => _text ??= Encoding.ASCII.GetString(value);

    /// <summary>A header's name, if it is one of the known.</summary>
    public static HeaderName NameOf(ReadOnlySpan<byte> name) => name.Length switch
    {
        0 => HeaderName.Other,
        _ when name[0] == (byte)':' => name.SequenceEqual(":method"u8) ? HeaderName.Method
            : name.SequenceEqual(":path"u8) ? HeaderName.Path
            : name.SequenceEqual(":scheme"u8) ? HeaderName.Scheme
            : name.SequenceEqual(":authority"u8) ? HeaderName.Authority
            : HeaderName.Other,
        5 when name.SequenceEqual("token"u8) => HeaderName.Token,
        9 when name.SequenceEqual("hasleader"u8) => HeaderName.HasLeader,
        11 when name.SequenceEqual("traceparent"u8) => HeaderName.TraceParent,
        12 when name.SequenceEqual("content-type"u8) => HeaderName.ContentType,
        12 when name.SequenceEqual("grpc-timeout"u8) => HeaderName.GrpcTimeout,
        12 when name.SequenceEqual("quorate-read"u8) => HeaderName.ReadLevel,
        12 when name.SequenceEqual("quorate-user"u8) => HeaderName.User,
        13 when name.SequenceEqual("quorate-lease"u8) => HeaderName.OwnLease,
        13 when name.SequenceEqual("grpc-encoding"u8) => HeaderName.GrpcEncoding,
        13 when name.SequenceEqual("authorization"u8) => HeaderName.Authorization,
        14 when name.SequenceEqual("quorate-client"u8) => HeaderName.Client,
        16 when name.SequenceEqual("quorate-keyspace"u8) => HeaderName.Keyspace,
        _ => HeaderName.Other,
    };

    /// <summary>
    /// True of what may stand in a request (RFC 9113, 8.2.1 and 8.3): a name of visible ASCII without capital letters, a colon in front of the known ones
    /// only, and a value that is one line.
    /// </summary>
    public static bool IsField(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value) =>
        !name.IsEmpty && !name.ContainsAnyExceptInRange((byte)'!', (byte)'~') && !name.ContainsAnyInRange((byte)'A', (byte)'Z')
        && !name[1..].Contains((byte)':') && (name[0] != (byte)':' || NameOf(name) != HeaderName.Other)
        && !value.ContainsAny((byte)'\0', (byte)'\r', (byte)'\n');
}
