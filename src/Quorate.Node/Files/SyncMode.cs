namespace Quorate.Node.Files;

/// <summary>The durability that a sync provides.</summary>
internal enum SyncMode
{
    /// <summary>A sync also flushes the drive's cache, so the data survives a power loss.</summary>
    Durable,

    /// <summary>
    /// For temporary directories. The same, except on macOS, where the data may stay in the drive's cache.
    /// </summary>
    Temporary,

    /// <summary>A sync does nothing, so the data survives only a crash of the process. For test clusters.</summary>
    None,
}
