using Quorate.Core;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Tests.Values;

/// <summary>Draws values from small alphabets, so that equal values and common prefixes are frequent.</summary>
internal sealed class RandomValues(ulong seed)
{
    public Prng Random { get; } = new(seed);

    public T Pick<T>(params T[] choices) => choices[Random.Below(choices.Length)];

    public T[] Many<T>(int min, int max, Func<T> draw) =>
        [.. Enumerable.Range(0, min + Random.Below(max - min + 1)).Select(_ => draw())];

    // The last two characters have opposite orders in UTF-8 and UTF-16.
    public string Text(int min) => string.Concat(Many(min, 3, () => Pick("\0", "a", "\"", "\uFF5E", "\U0001F600")));

    public decimal Decimal() =>
        new(Random.Below(Pick(3, 200, int.MaxValue)), 0, 0, Random.Chance(1, 2), (byte)Random.Below(Pick(2, 12)));

    public AttributeValue Value(AttributeType type, int levels = 0) => type switch
    {
        AttributeType.S => AttributeValue.String(Text(0)),
        AttributeType.N => AttributeValue.From(Number.Parse($"{Decimal()}E{Pick(0, 0, -119, 116)}")),
        AttributeType.B => AttributeValue.Binary(Many(0, 3, () => Pick<byte>(0, 1, 0xFF))),
        AttributeType.BOOL => AttributeValue.From(Random.Chance(1, 2)),
        AttributeType.NULL => AttributeValue.Null,
        AttributeType.L => AttributeValue.List(Many(0, levels, () => Any(levels - 1))),
        AttributeType.M => AttributeValue.Map(Item.Of(Many(0, levels, () => (Text(1), Any(levels - 1))))),
        _ => AttributeValue.Set(type, Many(1, 3, () => Value(AttributeValue.ElementTypeOf(type)))),
    };

    public AttributeValue Any(int levels) => Value(Pick(Enum.GetValues<AttributeType>()), levels);

    /// <summary>Replaces, inserts or removes a few bytes.</summary>
    public byte[] Damage(ReadOnlySpan<byte> bytes)
    {
        int at = Random.Below(bytes.Length + 1);
        byte[] noise = Many(0, 2, () => (byte)Random.Below(Pick(14, 256)));
        return [.. bytes[..at], .. noise, .. bytes[Math.Min(bytes.Length, at + Random.Below(3))..]];
    }
}
