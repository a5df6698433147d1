using Quorate.Core;
using Quorate.Doors.Common;

namespace Quorate.Simulation.Etcd;

/// <summary>The clock of a simulated etcd service. A timer fires once, within the call that started it.</summary>
internal sealed class SimCallScheduler(SimCluster cluster, SimNode node, SimNodeClient client, Prng random)
    : DoorScheduler
{
    /// <inheritdoc/>
    public override bool HasThreads => false;

    /// <inheritdoc/>
    public override long TimestampFrequency => 1_000_000;

    /// <inheritdoc/>
    public override long GetTimestamp() => cluster.Now;

    /// <inheritdoc/>
    public override ulong NextRandom() => random.Next();

    /// <inheritdoc/>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        SimEtcdCall call = client.Running ?? throw new InvariantException("a timer belongs to no call");
        var timer = new CallTimer();
        call.Waiting++;
        node.Later((long)dueTime.TotalMicroseconds, () => client.Resume(call, () =>
        {
            call.Waiting--;
            if (!timer.IsDisposed) { callback(state); }
        }));
        return timer;
    }

    private sealed class CallTimer : ITimer
    {
        public bool IsDisposed { get; private set; }

        public bool Change(TimeSpan dueTime, TimeSpan period) =>
            throw new NotSupportedException("The etcd service changes no timer.");

        public void Dispose() => IsDisposed = true;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
