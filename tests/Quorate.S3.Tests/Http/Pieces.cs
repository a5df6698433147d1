using System.Text;
using Quorate.Core;
using Quorate.Doors.Http1;

namespace Quorate.S3.Tests.Http;

/// <summary>Delivers a text in pieces of random sizes, and overwrites each piece once it is no longer lent.</summary>
internal sealed class Pieces(string text, Prng random) : ByteSource
{
    private byte[] _lent = [];
    private int _offset;

    public override ValueTask<ReadOnlyMemory<byte>> PeekAsync()
    {
        Array.Clear(_lent);
        int length = Math.Min(text.Length - _offset, 1 + random.Below(30));
        return new(_lent = Encoding.Latin1.GetBytes(text, _offset, length));
    }

    public override void Consume(int count) => _offset += count;
}
