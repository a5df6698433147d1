namespace Quorate.Redis.Machine;

/// <summary>What a key holds. The numbers are stored.</summary>
internal enum KeyType : byte
{
    None = 0,
    String = 1,
    List = 2,
    Set = 3,
    SortedSet = 4,
    Hash = 5,
    Stream = 6,
    Json = 7,
    Bloom = 8,
}

/// <summary>Names of types, as the command TYPE tells them.</summary>
internal static class KeyTypes
{
    /// <summary>The name.</summary>
    public static ReadOnlySpan<byte> Name(KeyType type) => type switch
    {
        KeyType.String => "string"u8,
        KeyType.List => "list"u8,
        KeyType.Set => "set"u8,
        KeyType.SortedSet => "zset"u8,
        KeyType.Hash => "hash"u8,
        KeyType.Stream => "stream"u8,
        KeyType.Json => "ReJSON-RL"u8,
        KeyType.Bloom => "MBbloom--"u8,
        _ => "none"u8,
    };
}
