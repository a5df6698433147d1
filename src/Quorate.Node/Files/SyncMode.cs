namespace Quorate.Node.Files;

/// <summary>The durability that a sync provides.</summary>
internal enum SyncMode
{
    /// <summary>A sync also flushes the drive's cache, so the data survives a power loss.</summary>
    Durable,

    /// <summary>
    /// Like <see cref="Durable"/>, except that on macOS the data may stay in the drive's cache. For temporary
    /// directories.
    /// </summary>
    Temporary,

    /// <summary>
    /// A sync does nothing, so the data survives a process crash but not a power loss. For test clusters.
    /// </summary>
    None,
}
