using System.Security.Cryptography;
using Quorate.Node;
using Quorate.Node.Health;

namespace Quorate.Doors.Common;

/// <summary>Where clients go on who must not hold up whoever has called them, and the clock by which they wait: the thread pool and the system's. A simulation has others.</summary>
internal class DoorScheduler : TimeProvider
{
    /// <summary>For code that runs without a member. A member's code uses <see cref="Of"/>.</summary>
    public static DoorScheduler Pool { get; } = new();

    /// <summary>The time that a client's clock should show, against which its signatures are checked.</summary>
    public virtual DateTimeOffset ClientTime => GetUtcNow();

    /// <summary>False if the thread that calls is the only one, and may take its time.</summary>
    public virtual bool HasThreads => true;

    /// <summary>A monotonic clock that is cheap to read, and exact only to a few milliseconds.</summary>
    public virtual long CoarseMilliseconds => MemberClock.Real.Milliseconds;

    /// <summary>The same scheduler on the clock of <see cref="MemberClock.Connections"/>.</summary>
    public virtual DoorScheduler ForConnections => this;

    private protected virtual TimeProvider Upkeep => this;

    /// <summary>That of a real node, whose dates are the <see cref="INodeClient.AgreedTime"/>.</summary>
    public static DoorScheduler Of(INodeClient node) => new OfNode(node, node.Time);

    /// <summary>A random number, for ids and for the length of pauses.</summary>
    public virtual ulong NextRandom()
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        RandomNumberGenerator.Fill(bytes);
        return BitConverter.ToUInt64(bytes);
    }

    /// <summary>Waits. The caller continues on the thread of the timer.</summary>
    public Task DelayAsync(TimeSpan time, CancellationToken stop = default) => Task.Delay(time, this, stop);

    /// <summary>Waits about this long between passes of background work; see <see cref="CoalescingClock"/>.</summary>
    public Task NextPassAsync(TimeSpan period, CancellationToken stop) => Task.Delay(period, Upkeep, stop);

    /// <summary>Does it soon, never at once.</summary>
    public virtual void Begin(Action work) => ThreadPool.UnsafeQueueUserWorkItem(static next => next(), work, preferLocal: false);

    private sealed class OfNode(INodeClient node, MemberClock time) : DoorScheduler
    {
        public override DateTimeOffset ClientTime => node.AgreedTime.AddMilliseconds(-node.Time.SkippedMilliseconds);

        public override long CoarseMilliseconds => time.Milliseconds;

        public override DoorScheduler ForConnections =>
            time.Connections == time ? this : new OfNode(node, time.Connections);

        private protected override TimeProvider Upkeep => time.Coalescing;

        public override long GetTimestamp() => time.GetTimestamp();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            time.CreateTimer(callback, state, dueTime, period);

        public override DateTimeOffset GetUtcNow() => node.AgreedTime;
    }
}
