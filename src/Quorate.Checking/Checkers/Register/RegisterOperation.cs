namespace Quorate.Checking.Checkers;

/// <summary>The effect, or possible effect, of an operation on a register.</summary>
internal enum RegisterKind
{
    /// <summary>A read, which observed a value.</summary>
    Read,

    /// <summary>A write. Its outcome is unknown if <see cref="RegisterOperation.IsUnknown"/> is true.</summary>
    Write,

    /// <summary>A successful compare-and-set, which observed the expected value and replaced it.</summary>
    Swap,

    /// <summary>A failed compare-and-set, which observed a value other than the expected one.</summary>
    Mismatch,

    /// <summary>A compare-and-set of unknown outcome. It may have succeeded, failed or never run.</summary>
    UnknownSwap,
}

/// <summary>
/// An operation on one register. Each distinct value of a key is mapped to an integer, and 0 means "no value".
/// </summary>
internal sealed record RegisterOperation
{
    /// <summary>The number that stands for "no value", which a register holds at the start.</summary>
    public const int NoValue = 0;

    /// <summary>
    /// The operation in the history. Null for a synthetic write (<see cref="CounterExample"/>) and for an operation
    /// that <c>LiveChecker</c> recorded against a running cluster.
    /// </summary>
    public required HistoryOperation? Source { get; init; }

    public required RegisterKind Kind { get; init; }

    /// <summary>The value that a read saw, or that a compare-and-set expects.</summary>
    public int Observed { get; init; }

    /// <summary>The value that a write or compare-and-set sets.</summary>
    public int Value { get; init; }

    public required long Invoked { get; init; }

    /// <summary>The time of the response, or <see cref="long.MaxValue"/> if the outcome is unknown.</summary>
    public required long Returned { get; init; }

    public bool IsUnknown => Returned == long.MaxValue;

    /// <summary>True if the operation may change the register.</summary>
    public bool MayWrite => Kind is RegisterKind.Write or RegisterKind.Swap or RegisterKind.UnknownSwap;

    /// <summary>True if the operation certainly observed the value <see cref="Observed"/>.</summary>
    public bool Observes => Kind is RegisterKind.Read or RegisterKind.Swap;

    /// <summary>
    /// Returns true if the operation is valid on a register that holds <paramref name="value"/>. Sets
    /// <paramref name="after"/> to the register's value after the operation.
    /// </summary>
    public bool TryApply(int value, out int after)
    {
        after = MayWrite ? Value : value;
        return Kind switch
        {
            RegisterKind.Write => true,
            RegisterKind.Mismatch => Observed != value,
            _ => Observed == value, // An UnknownSwap that fails has no effect, so it need not be linearized.
        };
    }
}
