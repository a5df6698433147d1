using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Quorate.Client;

namespace Quorate.Lab.Lessons.Trials;

/// <summary>Runs a <see cref="BusyService"/> that writes to the cluster for each request that it works on.</summary>
internal static class Overload
{
    private const string Key = "lesson/overload";

    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1) / BusyService.TicksPerSecond;

    /// <summary>Runs the trial in the way <c>retry</c>, <c>back-off</c> or <c>refuse</c>.</summary>
    public static async Task<JsonObject> RunAsync(ImmutableArray<Uri> nodes, string way, CancellationToken stop)
    {
        var service = new BusyService(backsOff: way != "retry", refuses: way == "refuse");
        using var client = new QuorateClient([.. nodes.Select(static node => node.ToString())]);
        using var pace = new PeriodicTimer(Tick);
        while (!service.IsOver && await pace.WaitForNextTickAsync(stop))
        {
            await Task.WhenAll(Enumerable.Range(0, service.Tick()).Select(number =>
                UntilDoneAsync(() => client.Kv.PutAsync(Key, Trial.Text(number), cancellationToken: stop), stop)));
        }

        await UntilDoneAsync(() => client.Kv.DeleteAsync(Key, cancellationToken: stop), stop);
        return service.ToFacts(way switch { "retry" => "", "back-off" => "WithBackoff", _ => "WithRefusals" });
    }

    // The service's time stands still during an election.
    private static async Task UntilDoneAsync(Func<Task> write, CancellationToken stop)
    {
        for (; ; await Task.Delay(Tick, stop))
        {
            try
            {
                await write();
                return;
            }
            catch (QuorateException)
            {
                // The write is idempotent.
            }
        }
    }
}
