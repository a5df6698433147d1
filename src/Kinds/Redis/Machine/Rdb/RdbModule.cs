using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// A JSON document or a Bloom filter as Redis' modules serialize it: the id of the type and its version, then fields
/// that each begin with a tag, then a zero.
/// </summary>
/// <param name="Type">The type.</param>
/// <param name="Body">The body of the key's record.</param>
/// <param name="Layers">The bits of each layer of a filter.</param>
internal sealed record RdbModule(KeyType Type, ReadOnlyMemory<byte> Body, List<ReadOnlyMemory<byte>> Layers)
{
    private static readonly ulong TextJson = IdOf(KeyType.Json, 3);
    private static readonly ulong BinaryJson = IdOf(KeyType.Json, 4);
    private static readonly ulong Bloom = IdOf(KeyType.Bloom, 4);

    private enum Tag : byte
    {
        End,
        Signed,
        Unsigned,
        Float,
        Double,
        String,
    }

    /// <summary>Reads a value. Returns null, and skips the value, if Quorate cannot store it.</summary>
    /// <param name="input">Stands after the value's type.</param>
    /// <param name="maxBytes">The limit for the bits of a filter.</param>
    /// <param name="budget">Counts the work.</param>
    /// <param name="isUnknownVersion">True for a document or filter in a version that cannot be read.</param>
    public static RdbModule? Read(RdbInput input, int maxBytes, WorkBudget budget, out bool isUnknownVersion)
    {
        ulong id = input.Length();
        bool isJson = id == TextJson || id == BinaryJson;
        isUnknownVersion = !isJson && id != Bloom && (id >> 10 == Bloom >> 10 || id >> 10 == TextJson >> 10);
        RdbModule? value = isJson ? ReadJson(input, id == BinaryJson, budget)
            : id == Bloom ? ReadBloom(input, maxBytes, budget)
            : null;
        SkipFields(input);
        return input.Failed ? null : value;
    }

    /// <summary>Skips the remaining fields of any module's data.</summary>
    public static void SkipFields(RdbInput input)
    {
        var text = new ByteWriter();
        while (!input.Failed && (Tag)input.U8() is not Tag.End and var tag)
        {
            if (tag is Tag.Signed or Tag.Unsigned) { input.Length(); }
            else if (tag is Tag.Float or Tag.Double) { input.Raw(tag == Tag.Float ? 4 : 8); }
            else if (tag == Tag.String) { input.String(text, maxBytes: 0); }
            else { input.Fail(); }
        }
    }

    /// <summary>Writes a key's value without its type, in the steps of <see cref="RdbExport"/>.</summary>
    public static IEnumerable<ByteWriter> Write(Dataset data, Entry entry, ByteWriter to)
    {
        if (entry.Head.Type == KeyType.Json)
        {
            RdbOutput.Length(to, TextJson);
            to.U8((byte)Tag.String);
            RdbOutput.String(to, JsonPages.Read(data, entry, static length => ByteArrays.Allocate(length)).Span);
            to.U8((byte)Tag.End);
            yield break;
        }

        var filter = new BloomFilter(data, entry);
        (BloomHeader header, int offset) = (filter.Header, 0);
        RdbOutput.Length(to, Bloom);
        WriteIntegers(to, header.Items, header.Layers.Count, header.Options, header.Expansion);
        foreach (BloomLayer layer in header.Layers)
        {
            WriteIntegers(to, layer.Capacity);
            WriteDouble(to, layer.Error);
            WriteIntegers(to, layer.Hashes);
            WriteDouble(to, layer.BitsPerItem);
            WriteIntegers(to, layer.Bytes * 8, layer.Log2);
            to.U8((byte)Tag.String);
            RdbOutput.Length(to, (ulong)layer.Bytes);
            for (long left = layer.Bytes; left > 0; left -= RdbExport.StepBytes)
            {
                int count = (int)Math.Min(left, RdbExport.StepBytes);
                filter.Read(offset, to.Reserve(count));
                offset += count;
                yield return to;
            }

            WriteIntegers(to, layer.Items);
        }

        to.U8((byte)Tag.End);
    }

    /// <summary>Stores the value in a key that has been renewed.</summary>
    public void Store(Dataset data, Entry entry)
    {
        if (Type == KeyType.Json)
        {
            JsonPages.Store(data, entry, Body.Span);
            return;
        }

        var filter = new BloomFilter(data, entry, BloomHeader.Read(Body.Span)!);
        filter.Save();
        int offset = 0;
        foreach (ReadOnlyMemory<byte> layer in Layers)
        {
            filter.Write(offset, layer.Span);
            offset += layer.Length;
        }
    }

    /// <summary>Returns the commands that create the value in an absent key.</summary>
    public IEnumerable<Arguments> ToCommands(byte[] key)
    {
        long cursor = 1;
        yield return Command(Body);
        foreach (ReadOnlyMemory<byte> layer in Layers)
        {
            for (int at = 0; at < layer.Length; at += BloomFilter.ChunkBytes)
            {
                ReadOnlyMemory<byte> chunk = layer[at..Math.Min(layer.Length, at + BloomFilter.ChunkBytes)];
                cursor += chunk.Length;
                yield return Command(chunk);
            }
        }

        Arguments Command(ReadOnlyMemory<byte> bytes)
        {
            var words = new WordList();
            words.Add(Type == KeyType.Json ? "JSON.SET"u8 : "BF.LOADCHUNK"u8);
            words.Add(key);
            if (Type == KeyType.Json) { words.Add("$"u8); }
            else { words.Add(cursor); }

            words.Add(bytes.Span);
            return words.Words;
        }
    }

    // Six bits for each letter of the type's name, and ten for the version.
    private static ulong IdOf(KeyType type, uint version)
    {
        ulong id = 0;
        foreach (byte letter in KeyTypes.Name(type))
        {
            id = (id << 6) | (uint)"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"u8.IndexOf(letter);
        }

        return (id << 10) | version;
    }

    private static RdbModule? ReadJson(RdbInput input, bool isBinary, WorkBudget budget)
    {
        ByteWriter saved = budget.NewBuffer();
        Expect(input, Tag.String).String(saved);
        try
        {
            ReadOnlyMemory<byte> text =
                JsonText.Parse(isBinary ? CborJson.Convert(saved.Written, budget) : saved.Written, budget).ToText();
            JsonText.CheckSize(text.Length);
            return new RdbModule(KeyType.Json, text, []);
        }
        catch (Exception e) when (e is JsonRefusalException or CommandLimitException)
        {
            input.HasSkipped |= e is CommandLimitException;
            return null;
        }
    }

    private static RdbModule? ReadBloom(RdbInput input, int maxBytes, WorkBudget budget)
    {
        (long items, long count) = (Integer(), Integer());
        var header = new BloomHeader(Integer(), Integer());
        var layers = new List<ReadOnlyMemory<byte>>();
        while (layers.Count < count && count <= BloomHeader.MaxLayers)
        {
            (long capacity, double error, long hashes, double perItem) = (Integer(), Double(), Integer(), Double());
            (long bits, long log2, ByteWriter bytes) = (Integer(), Integer(), budget.NewBuffer());
            Expect(input, Tag.String).String(bytes, Math.Max(0, maxBytes));
            if (bits != 8L * bytes.Length) { return null; }
            header.Layers.Add(new(capacity, error, perItem, hashes, bytes.Length, log2) { Items = Integer() });
            layers.Add(bytes.WrittenMemory);
            maxBytes -= bytes.Length;
        }

        return header.IsValid && header.Items == items ? new(KeyType.Bloom, header.ToBytes(), layers) : null;

        long Integer() => long.CreateSaturating(Expect(input, Tag.Unsigned).Length());

        double Double() => BitConverter.UInt64BitsToDouble(Expect(input, Tag.Double).U64());
    }

    private static RdbInput Expect(RdbInput input, Tag tag)
    {
        if ((Tag)input.U8() != tag) { input.Fail(); }
        return input;
    }

    private static void WriteIntegers(ByteWriter to, params ReadOnlySpan<long> values)
    {
        foreach (long value in values)
        {
            to.U8((byte)Tag.Unsigned);
            RdbOutput.Length(to, (ulong)value);
        }
    }

    private static void WriteDouble(ByteWriter to, double value)
    {
        to.U8((byte)Tag.Double);
        to.U64(BitConverter.DoubleToUInt64Bits(value));
    }
}
