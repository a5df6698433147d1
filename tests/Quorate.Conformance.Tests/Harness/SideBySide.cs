namespace Quorate.Conformance.Tests;

/// <summary>Overlaps independent parts of a test that mostly wait, for elections or for other processes.</summary>
internal static class SideBySide
{
    /// <summary>Starts each part on its own thread. All parts have ended when a failure is reported.</summary>
    public static Task RunAsync<T>(IEnumerable<T> parts, Func<T, Task> run) => Task.WhenAll(
        parts.Select(part => Task.Factory.StartNew(
            () => run(part), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).Unwrap()));
}
