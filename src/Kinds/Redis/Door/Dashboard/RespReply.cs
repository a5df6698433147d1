using System.Collections.Immutable;
using System.Globalization;
using System.Text;

namespace Quorate.Redis.Door;

/// <summary>A reply of Redis' machine in RESP2, as values.</summary>
/// <param name="Kind">Its first byte.</param>
/// <param name="Text">The text of a line or a bulk string; null if it is null, or a list.</param>
/// <param name="Items">Those of a list.</param>
internal sealed record RespReply(byte Kind, byte[]? Text, ImmutableArray<RespReply> Items)
{
    /// <summary>It is a refusal.</summary>
    public bool IsError => Kind == (byte)'-';

    /// <summary>The number that it is; 0 if it is none.</summary>
    public long Number => long.TryParse(Text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number) ? number : 0;

    /// <summary>Reads one that was written here, so it is whole.</summary>
    public static RespReply Read(ReadOnlySpan<byte> bytes)
    {
        int at = 0;
        return Read(bytes, ref at);
    }

    /// <inheritdoc/>
    public override string ToString() => Encoding.UTF8.GetString(Text ?? []);

    private static RespReply Read(ReadOnlySpan<byte> bytes, ref int at)
    {
        byte kind = bytes[at++];
        int end = at + bytes[at..].IndexOf("\r\n"u8);
        ReadOnlySpan<byte> line = bytes[at..end];
        at = end + 2;
        if (kind is not ((byte)'$' or (byte)'*')) { return new(kind, line.ToArray(), []); }
        int count = int.Parse(line, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);
        if (count < 0) { return new(kind, null, []); }
        if (kind == (byte)'$')
        {
            byte[] text = bytes.Slice(at, count).ToArray();
            at += count + 2;
            return new(kind, text, []);
        }

        ImmutableArray<RespReply>.Builder items = ImmutableArray.CreateBuilder<RespReply>(count);
        for (int i = 0; i < count; i++) { items.Add(Read(bytes, ref at)); }
        return new(kind, null, items.MoveToImmutable());
    }
}
