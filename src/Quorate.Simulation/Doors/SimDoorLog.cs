using Quorate.Core;
using Quorate.Node.Logging;

namespace Quorate.Simulation;

/// <summary>Traces the log of a door. A background task may fail only because of the disk.</summary>
internal sealed class SimDoorLog(SimCluster cluster, SimNode node, SimDoorNode door) : INodeLog
{
    /// <inheritdoc/>
    public void Write(LogSeverity severity, string name, params ReadOnlySpan<LogField> fields)
    {
        string text = string.Join(' ', fields.ToArray().Select(static one => $"{one.Key}={one.Value}"));
        if (name != "task-failed") { cluster.Log(node.Index, new(default, name, text)); }
        else if (!Names(nameof(DiskException)) && !Names(nameof(CorruptFileException)))
        {
            door.Fail(new InvalidOperationException($"A background task has failed: {text}"));
        }

        bool Names(string type) => text.Contains($".{type}: ", StringComparison.Ordinal);
    }
}
