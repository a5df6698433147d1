namespace Quorate.Redis.Machine;

/// <summary>Which group of a keyspace one is.</summary>
public enum GroupKind
{
    /// <summary>The only one.</summary>
    Only,

    /// <summary>The first of several: it knows the users.</summary>
    First,

    /// <summary>Another one. Who asks it says what his user may do.</summary>
    Other,
}
