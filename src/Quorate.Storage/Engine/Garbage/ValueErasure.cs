namespace Quorate.Storage.Engine;

/// <summary>Which dead values a full compaction removes from the disk, whatever that costs.</summary>
public enum ValueErasure
{
    /// <summary>Only those whose files are worth a rewrite.</summary>
    None,

    /// <summary>All, if the store has large values.</summary>
    Large,

    /// <summary>All, even in a store that has only bulk values.</summary>
    All,
}
