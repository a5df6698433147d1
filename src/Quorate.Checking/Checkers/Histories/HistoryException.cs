namespace Quorate.Checking.Checkers;

/// <summary>
/// The input is not a valid history for the model. This exception does not indicate a defect in the system under test.
/// </summary>
public sealed class HistoryException : Exception
{
    /// <summary>Creates the exception.</summary>
    /// <param name="line">The 1-based number of the invalid line, or 0 if no line number applies.</param>
    /// <param name="problem">A message that states the error, the violated rule and the fix.</param>
    /// <param name="inner">The cause, if any.</param>
    public HistoryException(int line, string problem, Exception? inner = null)
        : base(line > 0 ? $"line {line}: {problem}" : problem, inner)
    {
        Line = line;
        Problem = problem;
    }

    /// <summary>The 1-based number of the invalid line, or 0 if no line number applies.</summary>
    public int Line { get; }

    /// <summary>The message without the line number.</summary>
    public string Problem { get; }
}
