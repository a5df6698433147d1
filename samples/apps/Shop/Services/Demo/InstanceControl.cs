using Polly.CircuitBreaker;
using Shop.Common;

namespace Shop.Demo;

internal sealed record Delay(int Milliseconds);

internal sealed record InstanceStatus(int DelayMilliseconds, long Requests, Dictionary<string, CircuitState> Breakers);

/// <summary>Lets the control panel slow this instance down and read its circuit breakers.</summary>
internal static class InstanceControl
{
    public static void MapInstanceControl(this WebApplication app, RouteGroupBuilder api)
    {
        int milliseconds = 0;
        long requests = 0;

        // A delayed request still runs after its caller has timed out and retried, as on an overloaded server.
        api.AddEndpointFilter(async (context, next) =>
        {
            await Task.Delay(milliseconds);
            object? result = await next(context);
            Interlocked.Increment(ref requests);
            return result;
        });
        app.MapGet("/demo", (Breakers breakers) => new InstanceStatus(milliseconds, requests, breakers.States()));
        app.MapPut("/demo/delay", (Delay delay) => { milliseconds = Math.Clamp(delay.Milliseconds, 0, 60_000); });
    }
}
