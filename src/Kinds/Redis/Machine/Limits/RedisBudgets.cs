namespace Quorate.Redis.Machine;

/// <summary>
/// How much work one step may do before the rest waits for another. Only simulations change these numbers, and alike on
/// all replicas.
/// </summary>
public sealed record RedisBudgets
{
    /// <summary>The budgets of a server.</summary>
    public static RedisBudgets Default { get; } = new();

    /// <summary>The bytes of commands in one batch.</summary>
    public int BatchBytes { get; init; } = 256 * 1024;

    /// <summary>The reads among the writes of one batch. Every replica computes their replies.</summary>
    public int RidingReads { get; init; } = 32;

    /// <summary>The commands and transactions of a pipeline in one draft.</summary>
    public int DraftedCommands { get; init; } = 1024;
}
