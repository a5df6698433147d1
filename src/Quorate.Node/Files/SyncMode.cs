namespace Quorate.Node.Files;

/// <summary>How far a sync takes the data.</summary>
internal enum SyncMode
{
    /// <summary>Through the drive's cache. The data survives a power loss.</summary>
    Durable,

    /// <summary>The same, except on macOS, where the data may stay in the drive's cache.</summary>
    Temporary,

    /// <summary>Nowhere. The data survives only the end of a process. For test clusters.</summary>
    None,
}
