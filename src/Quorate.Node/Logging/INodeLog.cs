using System.Globalization;

namespace Quorate.Node.Logging;

/// <summary>The severity of a log message.</summary>
public enum LogSeverity
{
    /// <summary>A normal change of state.</summary>
    Info,

    /// <summary>A condition that an operator should investigate, but not urgently.</summary>
    Warning,

    /// <summary>A condition that needs an operator's immediate attention.</summary>
    Error,
}

/// <summary>One field of a log message.</summary>
/// <param name="Key">A short, stable name in kebab-case.</param>
/// <param name="Value">Any text. The log quotes and escapes the value.</param>
public readonly record struct LogField(string Key, string Value)
{
    /// <summary>Creates a field with a number, formatted in the invariant culture.</summary>
    public LogField(string key, long value)
        : this(key, value.ToString(CultureInfo.InvariantCulture))
    {
    }
}

/// <summary>
/// Receives one log message for each change of state. An implementation is thread-safe, never throws, and never blocks
/// on its output.
/// </summary>
public interface INodeLog
{
    /// <summary>Writes a message.</summary>
    /// <param name="severity">The severity.</param>
    /// <param name="name">The event's name, in kebab-case. The name is stable, so that tools can count events.</param>
    /// <param name="fields">The details, which must never include secrets or stored values.</param>
    void Write(LogSeverity severity, string name, params ReadOnlySpan<LogField> fields);
}

/// <summary>A log that discards all messages.</summary>
public sealed class NoLog : INodeLog
{
    /// <summary>The shared instance.</summary>
    public static readonly NoLog Instance = new();

    /// <inheritdoc/>
    public void Write(LogSeverity severity, string name, params ReadOnlySpan<LogField> fields)
    {
    }
}
