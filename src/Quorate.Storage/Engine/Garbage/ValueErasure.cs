namespace Quorate.Storage.Engine;

/// <summary>
/// Which unreferenced values are erased from the value files (blob files) after a full compaction. Erasing a value
/// means copying all live values of its file.
/// </summary>
public enum ValueErasure
{
    /// <summary>Only those in files with enough garbage for normal garbage collection.</summary>
    None,

    /// <summary>All, if the store separates values with <see cref="EngineKeys.HeadLength"/>.</summary>
    Large,

    /// <summary>All, even if the store separates values only with <see cref="EngineKeys.IsBulk"/>.</summary>
    All,
}
