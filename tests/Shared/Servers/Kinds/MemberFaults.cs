using Quorate.Core;
using Quorate.Node;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>Faults of members of a cluster in this process.</summary>
internal static class MemberFaults
{
    /// <summary>Stalls main loops while a check runs, as a hung disk does. All other threads go on.</summary>
    public static async Task WhileStalledAsync(NodeRuntime[] nodes, Func<Task> check)
    {
        using var resumed = new ManualResetEventSlim();
        using var stalled = new SemaphoreSlim(0);
        Task stalls = Task.WhenAll(nodes.Select(node => node.CallAsync(_ =>
        {
            stalled.Release();
            DoorThread.BeforeBlocking();
            return resumed.Wait(3 * Eventually.Deadline);
        })));
        try
        {
            foreach (NodeRuntime _ in nodes) { Assert.True(await stalled.WaitAsync(Eventually.Deadline)); }
            await check();
        }
        finally
        {
            resumed.Set();
            await stalls;
        }
    }

    /// <summary>Pins the leadership of a shard to this member, whether it or one of the others leads now.</summary>
    public static Task LeadAsync(this NodeRuntime node, ShardId shard, params NodeRuntime[] others) =>
        Eventually.TrueAsync(
            async () => (await Task.WhenAll(
                others.Append(node).Select(one => one.TransferLeadershipAsync(shard, node.Node).AsTask()))).Contains(
                    true),
            $"the leadership of {shard}");
}

/// <summary>A wall clock that a test sets ahead or back.</summary>
internal sealed class WrongClock : TimeProvider
{
    private volatile int _seconds;

    public int Seconds { set => _seconds = value; }

    public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddSeconds(_seconds);
}
