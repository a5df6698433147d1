namespace Quorate.Core;

/// <summary>
/// The prefix of a value that is stored in the SST file itself. The engine may keep a large value in a separate value
/// file (a blob file, in RocksDB's terms), and the prefix is available without reading that file.
/// </summary>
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
    /// The prefix. For a value in a value file, the prefix has at least the length that
    /// <see cref="IStateMachine.HeadLength"/> returned. The prefix may be longer on some replicas than on others, so
    /// results must not depend on its length.
    /// </summary>
    public ReadOnlySpan<byte> Bytes { get; } = bytes;

    /// <summary>The length of the whole value.</summary>
    public int Length { get; } = length;

    /// <summary>True if <see cref="Bytes"/> is the whole value.</summary>
    public bool IsWhole => Bytes.Length == Length;
}
