using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Quorate.TestKit;

/// <summary>Passes the errors of a server that is embedded in a host to the test's <see cref="ErrorWatch"/>.</summary>
public sealed class WatchedLogs : ILoggerProvider, ILogger
{
    private readonly ErrorWatch _errors = ErrorWatch.Current;

    public ILogger CreateLogger(string categoryName) =>
        categoryName.StartsWith("Quorate", StringComparison.Ordinal) ? this : NullLogger.Instance;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Error;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        if (IsEnabled(logLevel)) { _errors.Add(eventId.Name ?? "", formatter(state, exception)); }
    }

    public void Dispose()
    {
    }
}
