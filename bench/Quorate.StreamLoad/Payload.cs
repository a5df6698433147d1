namespace Quorate.StreamLoad;

/// <summary>The keys and values of a load. All connections share one instance.</summary>
/// <param name="valueBytes">The size of a value.</param>
/// <param name="dataBytes">The size of all live values, or 0 if the load keeps everything that it writes.</param>
internal sealed class Payload(int valueBytes, long dataBytes)
{
    private const int PoolBytes = 4 << 20;

    // Random text is valid in JSON, and LZ4 and Snappy cannot compress it.
    private readonly byte[] _pool = new Random(1).GetItems(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"u8, PoolBytes + valueBytes);

    /// <summary>The size of a value.</summary>
    public int ValueBytes => valueBytes;

    /// <summary>The size of all live values, or 0 for no limit.</summary>
    public long DataBytes => dataBytes;

    /// <summary>Returns a key of 16 characters, drawn uniformly from as many keys as the data has values.</summary>
    public string NextKey() => $"{Random.Shared.NextInt64(Math.Max(1, dataBytes / valueBytes)):x16}";

    /// <summary>Returns a random value.</summary>
    public ReadOnlyMemory<byte> NextValue() => _pool.AsMemory(Random.Shared.Next(PoolBytes), valueBytes);
}
