using System.Diagnostics;
using Quorate.Client.Calls;
using Quorate.Conformance.Tests.Faults;
using Xunit.Sdk;

namespace Quorate.Conformance.Tests;

/// <summary>Assertions about what a cluster comes to in its own time.</summary>
internal static class Eventually
{
    private static readonly TimeSpan BetweenLooks = TimeSpan.FromMilliseconds(100);

    /// <summary>Repeats assertions until they hold. After <see cref="Liveness.Bound"/> their failure is the test's.</summary>
    public static async Task HoldsAsync(Func<Task> assertions)
    {
        for (var watch = Stopwatch.StartNew(); ; await Task.Delay(BetweenLooks))
        {
            try
            {
                await assertions();
                return;
            }
            catch (Exception e) when (e is XunitException or RpcFailure && watch.Elapsed < Liveness.Bound)
            {
                // Not yet.
            }
        }
    }

    /// <inheritdoc cref="HoldsAsync(Func{Task})"/>
    public static Task HoldsAsync(Action assertions) => HoldsAsync(() =>
    {
        assertions();
        return Task.CompletedTask;
    });
}
