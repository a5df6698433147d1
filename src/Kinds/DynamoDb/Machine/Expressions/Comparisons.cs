using System.Collections.Immutable;
using System.Text;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Expressions;

/// <summary>The tests of two values. With a missing value or a wrong type, only "not equal" holds.</summary>
internal static class Comparisons
{
    // The library's search is faster, but can take the product of both lengths.
    private const int MaxPlainSearchBytes = 64;

    public static bool Holds(TestOperator test, AttributeValue? left, AttributeValue? right)
    {
        if (left is null || right is null) { return test == TestOperator.NotEqual; }
        return test switch
        {
            TestOperator.Equal => left.Equals(right),
            TestOperator.NotEqual => !left.Equals(right),
            TestOperator.Less => Order(left, right) < 0,
            TestOperator.LessOrEqual => Order(left, right) <= 0,
            TestOperator.Greater => Order(left, right) > 0,
            TestOperator.GreaterOrEqual => Order(left, right) >= 0,
            TestOperator.BeginsWith => AreSequences(left, right) && left.Bytes.Span.StartsWith(right.Bytes.Span),
            TestOperator.Contains => Contains(left, right),
            TestOperator.HasType => right.Type == AttributeType.S && Ascii.Equals(right.Bytes.Span, $"{left.Type}"),
            _ => false,
        };
    }

    public static bool IsBetween(AttributeValue? value, AttributeValue? lower, AttributeValue? upper) =>
        Holds(TestOperator.GreaterOrEqual, value, lower) && Holds(TestOperator.LessOrEqual, value, upper);

    public static bool Contains(AttributeValue whole, AttributeValue part)
    {
        if (AreSequences(whole, part)) { return ContainsBytes(whole.Bytes.Span, part.Bytes.Span); }
        return whole.IsSet
            ? AttributeValue.ElementTypeOf(whole.Type) == part.Type && whole.Elements.BinarySearch(part) >= 0
            : whole.Elements.Contains(part);
    }

    private static int? Order(AttributeValue left, AttributeValue right) =>
        left.IsKeyType && left.Type == right.Type ? left.CompareTo(right) : null;

    private static bool AreSequences(AttributeValue left, AttributeValue right) =>
        left.Type == right.Type && left.Type is AttributeType.S or AttributeType.B;

    // Knuth, Morris and Pratt, "Fast pattern matching in strings" (1977).
    private static bool ContainsBytes(ReadOnlySpan<byte> text, ReadOnlySpan<byte> pattern)
    {
        if (pattern.Length <= MaxPlainSearchBytes || pattern.Length > text.Length)
        {
            return text.IndexOf(pattern) >= 0;
        }

        int[] borders = new int[pattern.Length];
        for (int i = 1; i < pattern.Length; i++) { borders[i] = Extend(pattern, borders[i - 1], pattern[i]); }
        int matched = 0;
        for (int i = 0; i < text.Length && matched < pattern.Length; i++)
        {
            matched = Extend(pattern, matched, text[i]);
        }

        return matched == pattern.Length;

        int Extend(ReadOnlySpan<byte> wanted, int length, byte next)
        {
            while (length > 0 && wanted[length] != next) { length = borders[length - 1]; }
            return wanted[length] == next ? length + 1 : 0;
        }
    }
}
