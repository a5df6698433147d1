using System.Text.Unicode;
using Quorate.Core;

namespace Quorate.DynamoDb.Machine.Values;

/// <summary>Checks the canonical encoding of values, and computes the sizes that DynamoDB counts.</summary>
internal static class ValueFormat
{
    /// <summary>The size that stands for malformed bytes.</summary>
    public const int Malformed = -1;

    /// <summary>What a list or map counts besides its elements.</summary>
    public const int ContainerBytes = 3;

    /// <summary>The most bytes that a type and a length take.</summary>
    public const int HeaderBytes = 11;

    /// <summary>Makes the reader fail, and returns a placeholder for what could not be read.</summary>
    public static T Fail<T>(ref ByteReader from, T placeholder)
    {
        from.Raw(-1);
        return placeholder;
    }

    /// <summary>Returns the size of a value that may have this many levels, its own included.</summary>
    public static int Measure(AttributeType type, ReadOnlySpan<byte> payload, int levels) => type switch
    {
        _ when levels == 0 => Malformed,
        AttributeType.S when Utf8.IsValid(payload) => payload.Length,
        AttributeType.N => Number.Measure(payload),
        AttributeType.B => payload.Length,
        AttributeType.BOOL when payload is [0 or 1] => 1,
        AttributeType.NULL when payload.IsEmpty => 1,
        AttributeType.L => MeasureList(payload, levels - 1),
        AttributeType.M when MeasureAttributes(payload, levels - 1, out int count) is >= 0 and int size =>
            ContainerBytes + count + size,
        AttributeType.SS or AttributeType.NS or AttributeType.BS =>
            MeasureSet(AttributeValue.ElementTypeOf(type), payload),
        _ => Malformed,
    };

    /// <summary>Returns the size of the names and values of an item or map.</summary>
    public static int MeasureAttributes(ReadOnlySpan<byte> payload, int levels, out int count)
    {
        var from = new ByteReader(payload);
        scoped ReadOnlySpan<byte> previous = [];
        int total = 0;
        for (count = 0; from.Remaining > 0; count++)
        {
            ReadOnlySpan<byte> name = Field(ref from);
            int size = Measure((AttributeType)from.U8(), Field(ref from), levels);
            bool isInOrder = count == 0 || previous.SequenceCompareTo(name) < 0;
            if (size < 0 || !isInOrder || !Utf8.IsValid(name)) { return Malformed; }
            total += name.Length + size;
            previous = name;
        }

        return from.Failed ? Malformed : total;
    }

    private static int MeasureList(ReadOnlySpan<byte> payload, int levels)
    {
        var from = new ByteReader(payload);
        int total = ContainerBytes;
        while (from.Remaining > 0)
        {
            int size = Measure((AttributeType)from.U8(), Field(ref from), levels);
            if (size < 0) { return Malformed; }
            total += 1 + size;
        }

        return from.Failed ? Malformed : total;
    }

    private static int MeasureSet(AttributeType elementType, ReadOnlySpan<byte> payload)
    {
        var from = new ByteReader(payload);
        scoped ReadOnlySpan<byte> previous = [];
        int total = 0;
        for (bool isFirst = true; isFirst || from.Remaining > 0; isFirst = false)
        {
            if (from.U8() != (byte)elementType) { return Malformed; }
            ReadOnlySpan<byte> element = Field(ref from);
            int size = Measure(elementType, element, levels: 1);
            if (size < 0 || (!isFirst && previous.SequenceCompareTo(element) >= 0)) { return Malformed; }
            total += size;
            previous = element;
        }

        return from.Failed ? Malformed : total;
    }

    // A padded length would give one value two encodings, which would then be unequal.
    private static ReadOnlySpan<byte> Field(scoped ref ByteReader from)
    {
        int start = from.Offset;
        int length = from.ReadCount(from.Remaining);
        bool isShortest = from.Offset - start == (int.Log2(length) / 7) + 1;
        return from.Raw(isShortest ? length : -1);
    }
}
