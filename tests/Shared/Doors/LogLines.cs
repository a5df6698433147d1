using System.Collections.Concurrent;
using Quorate.Node.Logging;

namespace Quorate.Fixtures;

/// <summary>A log that keeps its lines, and reports its errors to the test.</summary>
internal sealed class LogLines : INodeLog
{
    private readonly ConcurrentQueue<string> _lines = new();
    private readonly ErrorWatch _errors = ErrorWatch.Current;

    public IEnumerable<string> All => _lines;

    public void Write(LogSeverity severity, string name, params ReadOnlySpan<LogField> fields)
    {
        string line = $"{severity} {name}";
        foreach (LogField field in fields) { line += $" {field.Key}={field.Value}"; }
        if (severity == LogSeverity.Error) { _errors.Add(name, line); }
        _lines.Enqueue(line);
    }
}
