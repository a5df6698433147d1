namespace Quorate.Kafka.Schemas;

/// <summary>The number types in <c>connect.type</c>. Kafka Connect converts to them without a range check.</summary>
internal static class ConnectNumbers
{
    /// <summary>True if both types are known, and the reader's has fewer significant bits.</summary>
    public static bool Narrows(string? reader, string? writer) => Bits(reader) < Bits(writer);

    private static int? Bits(string? type) => type switch
    {
        "int8" => 8,
        "int16" => 16,
        "float32" => 24,
        "int32" => 32,
        "float64" => 53,
        "int64" => 64,
        _ => null,
    };
}
