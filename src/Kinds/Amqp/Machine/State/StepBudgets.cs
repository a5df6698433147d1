namespace Quorate.Amqp.Machine;

/// <summary>
/// How much work the machine does at once. Replicas must agree, so only tests and the simulator change the values.
/// </summary>
public sealed record StepBudgets
{
    /// <summary>The budgets of a real member.</summary>
    public static StepBudgets Default { get; } = new();

    /// <summary>The rows of returns, purges and dead letters in one command.</summary>
    internal int RowsPerCommand { get; init; } = 8000;

    /// <summary>A timer can come in every tick, so it does less than a command and leaves time for commands.</summary>
    internal int RowsPerTimer { get; init; } = 1000;

    /// <summary>The rows of a queue's first turn in a timer.</summary>
    internal int RowsPerTurn { get; init; } = 8;

    /// <summary>The rows that a sweep or a line of dead letters handles together.</summary>
    internal int RowsPerRead { get; init; } = 256;

    /// <summary>The messages that get a shorter retention period together.</summary>
    internal int RowsPerShortening { get; init; } = 500;

    /// <summary>The overdue rows that a command handles for the queues that it needs.</summary>
    internal int RowsPerCatchUp { get; init; } = 500;

    /// <summary>The messages that one step assigns or evicts.</summary>
    internal int MessagesPerStep { get; init; } = 4000;

    /// <summary>How many of them one queue has before the next queue's turn.</summary>
    internal int MessagesPerTurn { get; init; } = 64;

    /// <summary>The copies after which a command leaves the rest of its batch for later.</summary>
    internal int CopiesPerCommand { get; init; } = 5000;

    /// <summary>Returns budgets that end after about so many rows, and so many assignments or copies.</summary>
    public static StepBudgets Of(int rows, int messages) => new()
    {
        RowsPerCommand = rows,
        RowsPerTimer = rows + 2, // A sweep pays for its read before it moves a dead letter.
        RowsPerTurn = rows,
        RowsPerRead = rows,
        RowsPerShortening = rows,
        RowsPerCatchUp = rows,
        MessagesPerStep = messages,
        MessagesPerTurn = messages,
        CopiesPerCommand = messages,
    };
}
