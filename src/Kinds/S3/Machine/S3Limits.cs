namespace Quorate.S3.Machine;

/// <summary>
/// The sizes and periods of the object store. The simulator makes them tiny. Only doors read them: a command carries
/// each value that its machine needs, so replicas cannot disagree.
/// </summary>
public sealed record S3Limits
{
    /// <summary>The limits of a server.</summary>
    public static S3Limits Default { get; } = new();

    /// <summary>The largest body that the index stores itself.</summary>
    public int InlineBytes { get; init; } = 32 * 1024;

    /// <summary>The largest chunk.</summary>
    public int ChunkBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>The smallest chunk that is erasure-coded. Smaller ones are replicated.</summary>
    public int MinCodedBytes { get; init; } = 1024 * 1024;

    /// <summary>The smallest part of a multipart upload, except for the last.</summary>
    public long MinPartBytes { get; init; } = 5 * 1024 * 1024;

    /// <summary>The size at which a volume is full, unless the disks are small.</summary>
    public long VolumeBytes { get; init; } = 16L * 1024 * 1024 * 1024;

    /// <summary>The number of chunks at which a volume is full.</summary>
    public int VolumeChunks { get; init; } = 65_536;

    /// <summary>The minimum length of an epoch.</summary>
    public TimeSpan Epoch { get; init; } = TimeSpan.FromHours(6);

    /// <summary>How long a body outlives its last reference, so that downloads can finish.</summary>
    public TimeSpan Grace { get; init; } = TimeSpan.FromMinutes(15);

    /// <summary>The number of events that may wait for one queue or topic. Further changes are refused.</summary>
    public long MaxPendingEvents { get; init; } = 1_000_000;

    /// <summary>The age at which an event is dropped if its queue or topic does not take it.</summary>
    public TimeSpan EventRetention { get; init; } = TimeSpan.FromDays(4);

    /// <summary>The length of a day in lifecycle rules.</summary>
    public TimeSpan Day { get; init; } = TimeSpan.FromDays(1);
}
