namespace Quorate.Checking.Checkers;

/// <summary>The input is not a valid history for the model. This says nothing about the system under test.</summary>
public sealed class HistoryException : Exception
{
    /// <summary>Creates the exception.</summary>
    /// <param name="line">The invalid line, from 1, or 0 if no single line is at fault.</param>
    /// <param name="problem">What is wrong, the rule, and what to do.</param>
    /// <param name="inner">The cause, if any.</param>
    public HistoryException(int line, string problem, Exception? inner = null)
        : base(line > 0 ? $"line {line}: {problem}" : problem, inner)
    {
        Line = line;
        Problem = problem;
    }

    /// <summary>The invalid line, from 1, or 0 if no single line is at fault.</summary>
    public int Line { get; }

    /// <summary>The message without the line number.</summary>
    public string Problem { get; }
}
