namespace Quorate.Redis.Machine;

/// <summary>The arithmetic of INCRBYFLOAT and HINCRBYFLOAT, by the rules of the entry's feature level.</summary>
internal static class FloatIncrement
{
    /// <summary>True if a text can be an operand.</summary>
    public static bool IsNumber(Call call, ReadOnlySpan<byte> text) =>
        call.IsLegacy ? Numbers.TryFloat(text, out _) : LongDouble.TryParse(text, call.Data, out _);

    /// <summary>Returns the text of the sum of two operands, or an empty text if the sum is not finite.</summary>
    public static string Add(Call call, ReadOnlySpan<byte> value, ReadOnlySpan<byte> increment)
    {
        if (call.IsLegacy) { return Numbers.Add(value, increment); }
        return LongDouble.TryParse(value, call.Data, out LongDouble left) &&
            LongDouble.TryParse(increment, call.Data, out LongDouble right) ? LongDouble.Add(left, right) : "";
    }
}
