namespace Quorate.Fixtures;

/// <summary>One way in which data of a kind is deleted or expires. Each function fails if the server refuses.</summary>
/// <param name="Name">Names it in failures.</param>
/// <param name="RemoveAsync">Deletes the data, or makes it expire; null if it expires by itself.</param>
internal sealed record Removal(string Name, Func<KindConnection, Task>? RemoveAsync = null)
{
    /// <summary>The number of values that a test stores.</summary>
    public const int Values = 8;

    /// <summary>Runs before the values are stored.</summary>
    public Func<KindConnection, Task>? PrepareAsync { get; init; }

    /// <summary>Stores the value with a number. Default: it is appended to the sample's list.</summary>
    public Func<KindConnection, int, string, Task>? StoreAsync { get; init; }

    /// <summary>The time after which the data has expired.</summary>
    public TimeSpan After { get; init; }
}
