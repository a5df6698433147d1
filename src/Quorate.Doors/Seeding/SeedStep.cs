namespace Quorate.Doors.Seeding;

/// <summary>One thing that a seed declares. A single request creates it, so a crash never leaves half of it.</summary>
/// <param name="at">Its place in the file.</param>
/// <param name="type">What it is, such as "queue". Clusters remember steps by their type, scope and name.</param>
/// <param name="name">Its name.</param>
internal sealed class SeedStep(SeedNode at, string type, string name)
{
    public SeedNode At => at;

    public string Type => type;

    public string Name => name;

    /// <summary>The keyspace that gets its requests.</summary>
    public string Keyspace { get; set; } = "";

    /// <summary>The table, bucket or virtual host within which its name is unique, if there is one.</summary>
    public string Scope { get; init; } = "";

    /// <summary>Its settings, without secrets. A starting member applies the step again if they were edited.</summary>
    public string Settings { get; init; } = "";

    /// <summary>The steps without which it cannot exist.</summary>
    public IReadOnlyList<SeedStep> Needs { get; set; } = [];

    /// <summary>A further step to which only its settings refer.</summary>
    public SeedStep? After { get; init; }

    /// <summary>True if it comes after all data and all other definitions. No step can need it.</summary>
    public bool FollowsData { get; init; }

    /// <summary>True for a definition that a savepoint counts, as it counts keys, items and objects.</summary>
    public bool IsEntry { get; init; }

    /// <summary>True if only a cluster that encrypts at rest accepts it.</summary>
    public bool NeedsEncryption { get; init; }

    /// <summary>Compares it with the cluster, and changes nothing.</summary>
    public required Func<SeedLink, Task<SeedState>> Inspect { get; init; }

    /// <summary>Creates it. If it exists, this may fail, but must not replace any data.</summary>
    public required Func<SeedLink, Task> Create { get; init; }

    /// <summary>Gives it the declared settings. Default: null, they cannot be changed.</summary>
    public Func<SeedLink, Task>? Update { get; init; }

    /// <inheritdoc/>
    public override string ToString() => Scope is "" or "/" ? $"{type} {name}" : $"{type} {name} in {Scope}";
}

/// <summary>The keys of a keyspace, the items of a table, or the objects of a bucket.</summary>
/// <param name="Owner">The keyspace, table or bucket.</param>
/// <param name="Entries">They may be too many for memory, and are enumerated several times.</param>
internal sealed record SeedData(SeedStep Owner, IEnumerable<SeedStep> Entries);

/// <summary>How a step compares with the cluster.</summary>
/// <param name="Exists">False if it is missing.</param>
/// <param name="Difference">What differs, or null.</param>
internal sealed record SeedState(bool Exists, string? Difference = null)
{
    public static SeedState Missing { get; } = new(false);

    public static SeedState Same { get; } = new(true);

    /// <summary>True if no update can remove the difference.</summary>
    public bool IsFixed { get; init; }

    /// <summary>True if the update could delete data, as a shorter retention does.</summary>
    public bool MayDelete { get; init; }

    /// <summary>Returns the state of something that has no settings.</summary>
    public static SeedState Of(bool exists) => exists ? Same : Missing;

    /// <summary>Returns the state of a key, an item or an object that exists.</summary>
    public static SeedState OfValue(bool isSame) => isSame ? Same : new(true, "it has another value");

    /// <summary>Adds the comparison of a setting. If the file does not declare it, any value is right.</summary>
    public SeedState Compare(string name, string? actual, string? wanted, bool isFixed = false, bool mayDelete = false)
    {
        if (wanted is null || (actual ?? "") == wanted) { return this; }
        string text = $"{name} is {Shown(actual)} in the cluster and {Shown(wanted)} in the file";
        return new(true, Difference is null ? text : $"{Difference}; {text}")
        {
            IsFixed = IsFixed || isFixed,
            MayDelete = MayDelete || mayDelete,
        };

        static string Shown(string? value) => string.IsNullOrEmpty(value) ? "unset" : value.ReplaceLineEndings(" ");
    }
}
