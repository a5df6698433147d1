namespace Quorate.Doors.Seeding;

/// <summary>A seed is invalid, or the cluster has refused a part of it. The message never contains a secret.</summary>
internal sealed class SeedException(string message, Exception? inner = null) : Exception(message, inner)
{
    private const int MaxShown = 20;

    /// <summary>True if the cluster was unavailable, so that a later attempt may succeed.</summary>
    public bool IsTransient { get; init; }

    /// <summary>Throws one exception with a line for each problem, if there are any.</summary>
    public static void ThrowIfAny(IReadOnlyCollection<string> problems)
    {
        if (problems.Count == 0) { return; }
        string more = problems.Count > MaxShown ? $"\nThere are {problems.Count - MaxShown} more errors." : "";
        throw new SeedException(string.Join('\n', problems.Take(MaxShown)) + more);
    }
}
