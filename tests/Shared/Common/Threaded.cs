namespace Quorate.Fixtures;

/// <summary>Runs work on several threads at the same time.</summary>
internal static class Threaded
{
    /// <summary>Calls the work with each number below the count, on threads of their own that start together.</summary>
    public static async Task RunAsync(int count, Func<int, Task> work)
    {
        using var start = new Barrier(count);
        await Task.WhenAll(Enumerable.Range(0, count).Select(number => Task.Factory.StartNew(
            () =>
            {
                start.SignalAndWait();
                return work(number);
            },
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).Unwrap()));
    }

    /// <summary>The same, for work that awaits nothing.</summary>
    public static Task RunAsync(int count, Action<int> work) => RunAsync(count, number =>
    {
        work(number);
        return Task.CompletedTask;
    });
}
