namespace Quorate.Storage.Engine;

/// <summary>
/// Which unreferenced values are erased from the value files (blob files) after a full compaction. Erasing a value
/// means copying all live values of its file.
/// </summary>
public enum ValueErasure
{
    /// <summary>Only the unreferenced values in files with enough garbage for normal garbage collection.</summary>
    None,

    /// <summary>
    /// All unreferenced values, but only if the store has large values (see <see cref="EngineKeys.HeadLength"/>).
    /// </summary>
    Large,

    /// <summary>
    /// All unreferenced values, even if the store has only bulk values (see <see cref="EngineKeys.IsBulk"/>).
    /// </summary>
    All,
}
