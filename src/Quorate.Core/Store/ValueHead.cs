namespace Quorate.Core;

/// <summary>The part of a value that is available without reading a value file.</summary>
/// <param name="bytes">The first bytes of the value.</param>
/// <param name="length">The length of the whole value.</param>
public readonly ref struct ValueHead(ReadOnlySpan<byte> bytes, int length)
{
    /// <summary>Creates the head of a value that is available in full.</summary>
    public ValueHead(ReadOnlySpan<byte> value)
        : this(value, value.Length)
    {
    }

    /// <summary>
    /// At least the bytes that <see cref="IStateMachine.HeadLength"/> names. Replicas differ in how many more there
    /// are, so no result may depend on that.
    /// </summary>
    public ReadOnlySpan<byte> Bytes { get; } = bytes;

    /// <summary>The length of the whole value.</summary>
    public int Length { get; } = length;

    /// <summary>True if <see cref="Bytes"/> is the whole value.</summary>
    public bool IsWhole => Bytes.Length == Length;
}
