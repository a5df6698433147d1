namespace Quorate.S3.Machine.Index;

/// <summary>The limits of the index's formats. A command that exceeds one is malformed.</summary>
public static class IndexLimits
{
    /// <summary>The maximum length of a key in UTF-8.</summary>
    public const int KeyBytes = 1024;

    /// <summary>The maximum length of a bucket's name, an ETag, a checksum or an access key.</summary>
    public const int NameBytes = 255;

    /// <summary>The maximum length of any other text, such as the value of a header.</summary>
    public const int TextBytes = 64 * 1024;

    /// <summary>The maximum length of an inline body or of a bucket's document.</summary>
    public const int ValueBytes = 1024 * 1024;

    /// <summary>The maximum length of a body.</summary>
    public const long BodyBytes = 5L * 1024 * 1024 * 1024;

    /// <summary>The maximum number of chunks in a body.</summary>
    public const int Chunks = 65_536;

    /// <summary>The highest part number.</summary>
    public const int Parts = 10_000;

    /// <summary>The maximum number of objects or bodies in one command, and of entries in one page.</summary>
    public const int Batch = 1000;

    /// <summary>The maximum number of buckets in a keyspace.</summary>
    public const int Buckets = 10_000;

    /// <summary>The latest time and the longest period: the end of the year 9999 in Unix milliseconds.</summary>
    public const long Milliseconds = 253_402_300_799_999;
}
