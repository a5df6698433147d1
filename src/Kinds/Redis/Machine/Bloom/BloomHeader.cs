using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>One of the plain Bloom filters that a scalable filter consists of.</summary>
internal sealed record BloomLayer(long Capacity, double Error, double BitsPerItem, long Hashes, long Bytes, long Log2)
{
    // Redis uses these rounded values, and the sizes must agree with its own.
    private const double Ln2 = 0.693147180559945;
    private const double Ln2Squared = 0.480453013918201;
    private const int MaxHashes = 1100; // The smallest double needs 1,075.

    /// <summary>The number of items that were added to it.</summary>
    public long Items { get; set; }

    /// <summary>The number of bits in use. Old versions of RedisBloom rounded it to a power of two.</summary>
    public ulong Modulus => Log2 > 0 ? 1UL << (int)Log2 : (ulong)Bytes * 8;

    public bool IsValid => this is
    {
        Bytes: > 0 and <= BloomHeader.MaxBytes, Capacity: > 0 and <= BloomHeader.MaxItems, Error: > 0 and < 1,
        Items: >= 0 and <= BloomHeader.MaxItems, Hashes: > 0 and <= MaxHashes, Log2: >= 0 and < 64,
    } && Modulus <= (ulong)Bytes * 8 && Hashes == Math.Ceiling(Ln2 * BitsPerItem);

    /// <summary>Sizes a layer. The result is not valid if it would be too large.</summary>
    public static BloomLayer For(long capacity, double error)
    {
        double bitsPerItem = -ExactMath.Log(error) / Ln2Squared;
        long bits = (long)Math.Clamp(Math.Max(1, capacity) * bitsPerItem, 1, 16.0 * BloomHeader.MaxBytes);
        long hashes = long.CreateSaturating(Math.Ceiling(Ln2 * bitsPerItem));
        return new BloomLayer(capacity, error, bitsPerItem, hashes, (bits + 63) / 64 * 8, 0);
    }
}

/// <summary>Describes a scalable Bloom filter. Its encoding is the first chunk of BF.SCANDUMP.</summary>
internal sealed record BloomHeader(long Options, long Expansion)
{
    public const int MaxBytes = 512 * 1024 * 1024;
    public const int MaxLayers = 1024;
    public const int MaxExpansion = 32768;
    public const long MaxItems = 1L << 40;

    private const int NoRounding = 1;
    private const int Hashes64 = 4;
    private const int NoScaling = 8;

    public List<BloomLayer> Layers { get; } = [];

    public bool CanScale => (Options & NoScaling) == 0;

    public long Bytes => Layers.Sum(static layer => layer.Bytes);

    public long Items => Layers.Sum(static layer => layer.Items);

    public bool IsValid => Options is > 0 and < 2 * NoScaling && (Options & Hashes64) != 0
        && Expansion is >= 0 and <= MaxExpansion && Layers.Count is > 0 and <= MaxLayers
        && Layers.TrueForAll(static layer => layer.IsValid) && Bytes <= MaxBytes;

    /// <summary>Describes a new filter. The layers' error rates halve, so that they add up to the given one.</summary>
    public static BloomHeader Create(long capacity, double error, long expansion, bool canScale)
    {
        var header = new BloomHeader(NoRounding | Hashes64 | (canScale ? 0 : NoScaling), expansion);
        header.Add(BloomLayer.For(capacity, canScale ? error / 2 : error));
        return header;
    }

    /// <summary>Decodes a header, or returns null if it is not valid.</summary>
    public static BloomHeader? Read(ReadOnlySpan<byte> bytes)
    {
        var from = new ByteReader(bytes);
        (long total, uint count) = (Signed(from.U64()), from.U32());
        var header = new BloomHeader(from.U32(), from.U32());
        for (int i = 0; i < count && count <= MaxLayers; i++)
        {
            (long size, long bits, long items) = (Signed(from.U64()), Signed(from.U64()), Signed(from.U64()));
            double error = BitConverter.UInt64BitsToDouble(from.U64());
            double bitsPerItem = BitConverter.UInt64BitsToDouble(from.U64());
            (uint hashes, long capacity) = (from.U32(), Signed(from.U64()));
            if (bits != (Int128)size * 8) { return null; }
            header.Layers.Add(new BloomLayer(capacity, error, bitsPerItem, hashes, size, from.U8()) { Items = items });
        }

        return from.AtEnd && header.IsValid && header.Items == total ? header : null;

        static long Signed(ulong value) => long.CreateSaturating(value);
    }

    /// <summary>Adds the next layer.</summary>
    public void Grow() => Add(BloomLayer.For(Layers[^1].Capacity * Expansion, Layers[^1].Error / 2));

    /// <summary>Encodes the header.</summary>
    public byte[] ToBytes()
    {
        var to = new ByteWriter();
        to.U64((ulong)Items);
        to.U32((uint)Layers.Count);
        to.U32((uint)Options);
        to.U32((uint)Expansion);
        foreach (BloomLayer layer in Layers)
        {
            to.U64((ulong)layer.Bytes);
            to.U64((ulong)layer.Bytes * 8);
            to.U64((ulong)layer.Items);
            to.U64(BitConverter.DoubleToUInt64Bits(layer.Error));
            to.U64(BitConverter.DoubleToUInt64Bits(layer.BitsPerItem));
            to.U32((uint)layer.Hashes);
            to.U64((ulong)layer.Capacity);
            to.U8((byte)layer.Log2);
        }

        return to.ToArray();
    }

    /// <summary>Returns the bytes from an offset to the end of its layer, or 0 if no layer has the offset.</summary>
    public long LeftInLayer(long offset)
    {
        long end = 0;
        foreach (BloomLayer layer in Layers)
        {
            end += layer.Bytes;
            if (offset >= 0 && offset < end) { return end - offset; }
        }

        return 0;
    }

    private void Add(BloomLayer layer)
    {
        Layers.Add(layer);
        if (IsValid) { return; }
        throw new CommandLimitException("ERR a Bloom filter can have at most 512 MiB and 1024 sub-filters");
    }
}
