using Quorate.Node.Logging;

namespace Quorate.Testing;

/// <summary>The lines of all nodes, in one order.</summary>
/// <param name="output">Gets each too; null: nobody.</param>
internal sealed class ClusterLog(Action<string>? output)
{
    private const int Most = 20_000; // Of a test that runs for hours, the last ones.

    private readonly LineFormatter _form = new(LogFormat.Logfmt, TimeProvider.System);
    private readonly Queue<string> _lines = new();

    /// <summary>The log of one node, whose name each line begins with.</summary>
    public INodeLog Of(string node) => new NodeLines(this, node);

    /// <inheritdoc/>
    public override string ToString()
    {
        lock (_lines) { return string.Join(Environment.NewLine, _lines); }
    }

    private void Add(string line)
    {
        lock (_lines)
        {
            if (_lines.Count == Most) { _lines.Dequeue(); }
            _lines.Enqueue(line);
            try
            {
                output?.Invoke(line);
            }
            catch (InvalidOperationException)
            {
                // xunit takes no more lines once the test has ended.
            }
        }
    }

    private sealed class NodeLines(ClusterLog log, string node) : INodeLog
    {
        public void Write(LogSeverity severity, string name, params ReadOnlySpan<LogField> fields) =>
            log.Add($"{node} {log._form.Render(severity, name, fields).TrimEnd('\n')}");
    }
}
