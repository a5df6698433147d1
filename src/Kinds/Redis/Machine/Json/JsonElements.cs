using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>The elements of an array as slices of its canonical text. No element needs an object of its own.</summary>
internal sealed class JsonElements
{
    private const int RunBytes = 256;

    private readonly ReadOnlyMemory<byte> _text;
    private int _index;
    private int _offset = 1; // Of the element at _index.

    /// <summary>Counts the elements of an array.</summary>
    public JsonElements(ReadOnlyMemory<byte> text)
    {
        _text = text;
        int end = 1;
        Count = Skip(text.Span, ref end, int.MaxValue);
    }

    /// <summary>The number of elements.</summary>
    public int Count { get; }

    /// <summary>Writes an array that consists of values and slices.</summary>
    public static void Join(ByteWriter to, List<ReadOnlyMemory<byte>> parts)
    {
        to.U8((byte)'[');
        foreach (ReadOnlyMemory<byte> part in parts.Where(static part => !part.IsEmpty))
        {
            if (to.Length > 1) { to.U8((byte)','); }
            to.Raw(part.Span);
        }

        to.U8((byte)']');
    }

    /// <summary>Returns elements with the commas between them. A slice must not begin before the last ended.</summary>
    public ReadOnlyMemory<byte> Slice(int from, int end) =>
        from == end ? default : _text[OffsetOf(from)..(OffsetOf(end) - 1)];

    // Moves beyond elements and the comma or bracket after each. Returns how many there were.
    private static int Skip(ReadOnlySpan<byte> text, ref int at, int maxCount)
    {
        int count = 0;
        while (count < maxCount && at < text.Length - 1)
        {
            // Among numbers and literals, every comma ends an element.
            if (maxCount - count >= RunBytes && text[at] is not ((byte)'"' or (byte)'[' or (byte)'{'))
            {
                ReadOnlySpan<byte> run = text.Slice(at, Math.Min(RunBytes, text.Length - at));
                if (run.IndexOfAny("\"[{"u8) is >= 0 and int other) { run = run[..other]; }
                if (run.LastIndexOf((byte)',') is >= 0 and int last)
                {
                    (at, count) = (at + last + 1, count + run.Count((byte)','));
                    continue;
                }
            }

            at += JsonScan.LengthOf(text[at..]) + 1;
            count++;
        }

        return count;
    }

    private int OffsetOf(int index)
    {
        if (index == 0) { return 1; }
        if (index == Count) { return _text.Length; }
        _index += Skip(_text.Span, ref _offset, index - _index);
        Invariant.Holds(_index == index, $"the element {index} is wanted after the element {_index}");
        return _offset;
    }
}
