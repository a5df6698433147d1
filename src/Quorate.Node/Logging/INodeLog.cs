using System.Globalization;

namespace Quorate.Node.Logging;

/// <summary>The severity of a log message.</summary>
public enum LogSeverity
{
    /// <summary>A normal change of state.</summary>
    Info,

    /// <summary>An operator should look at it eventually.</summary>
    Warning,

    /// <summary>An operator should look at it now.</summary>
    Error,
}

/// <summary>One field of a log message.</summary>
/// <param name="Key">A short, stable name in kebab-case.</param>
/// <param name="Value">Any text. The log quotes and escapes it.</param>
public readonly record struct LogField(string Key, string Value)
{
    /// <summary>Creates a field with a number, formatted in the invariant culture.</summary>
    public LogField(string key, long value)
        : this(key, value.ToString(CultureInfo.InvariantCulture))
    {
    }
}

/// <summary>
/// Receives one log message for each change of state. It is thread-safe, never throws, and never blocks on its output.
/// </summary>
public interface INodeLog
{
    /// <summary>Writes a message.</summary>
    /// <param name="severity">The severity.</param>
    /// <param name="name">The event's name. It is in kebab-case and stable, so that tools can count it.</param>
    /// <param name="fields">The details, which must never include secrets or stored values.</param>
    void Write(LogSeverity severity, string name, params ReadOnlySpan<LogField> fields);
}

/// <summary>A log that discards all messages.</summary>
public sealed class NoLog : INodeLog
{
    /// <summary>The one instance.</summary>
    public static readonly NoLog Instance = new();

    /// <inheritdoc/>
    public void Write(LogSeverity severity, string name, params ReadOnlySpan<LogField> fields)
    {
    }
}
