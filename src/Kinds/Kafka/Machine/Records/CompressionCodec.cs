namespace Quorate.Kafka.Machine.Records;

/// <summary>How the records of a batch are compressed, with Kafka's numbers.</summary>
public enum CompressionCodec
{
    /// <summary>They are not compressed.</summary>
    None = 0,

    /// <summary>A gzip stream.</summary>
    Gzip = 1,

    /// <summary>One Snappy block, or several behind the header of snappy-java.</summary>
    Snappy = 2,

    /// <summary>An LZ4 frame.</summary>
    Lz4 = 3,

    /// <summary>Zstandard frames.</summary>
    Zstd = 4,
}
