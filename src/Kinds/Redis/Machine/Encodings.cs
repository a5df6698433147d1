namespace Quorate.Redis.Machine;

/// <summary>How Redis would keep a value in memory. Some tools show it; nothing here depends on it.</summary>
internal static class Encodings
{
    private const int MostEmbedded = 44;
    private const int MostIntegers = 512;

    /// <summary>The name, as OBJECT ENCODING tells it.</summary>
    public static ReadOnlySpan<byte> Of(Dataset data, Entry entry) => entry.Head.Type switch
    {
        KeyType.String when Numbers.TryInteger(entry.Body, out _) => "int"u8,
        KeyType.String => entry.StringLength <= MostEmbedded ? "embstr"u8 : "raw"u8,
        KeyType.List => entry.Head.HasGrown ? "quicklist"u8 : "listpack"u8,
        KeyType.Set when entry.Head.Count <= MostIntegers && HasIntegersOnly(data, entry) => "intset"u8,
        KeyType.Set or KeyType.Hash => entry.Head.HasGrown ? "hashtable"u8 : "listpack"u8,
        KeyType.SortedSet => entry.Head.HasGrown ? "skiplist"u8 : "listpack"u8,
        KeyType.Json or KeyType.Bloom => "raw"u8,
        _ => "stream"u8,
    };

    private static bool HasIntegersOnly(Dataset data, Entry entry)
    {
        using FieldMap.Walk walk = new FieldMap(data, entry).All();
        while (walk.Next())
        {
            if (!Numbers.TryInteger(walk.Field, out _)) { return false; }
        }

        return true;
    }
}
