using System.Text;
using Quorate.Core;

namespace Quorate.Rpc.Http2;

/// <summary>Headers of a request, encoded so that no table is needed to read them.</summary>
internal sealed class HeaderBlock
{
    private readonly ByteWriter _block = new(256);

    /// <summary>The bytes.</summary>
    public ReadOnlySpan<byte> Written => _block.Written;

    /// <summary>Adds a header; without a value, nothing.</summary>
    /// <param name="name">In small letters, shorter than 127 bytes.</param>
    /// <param name="value">ASCII.</param>
    public void Add(ReadOnlySpan<byte> name, string? value)
    {
        if (value is null) { return; }
        Span<byte> room = _block.GetSpan(HpackWriter.Size(name.Length, value.Length));
        byte[] text = Encoding.ASCII.GetBytes(value);
        _block.Advance(HpackWriter.Write(room, name, text));
    }
}
