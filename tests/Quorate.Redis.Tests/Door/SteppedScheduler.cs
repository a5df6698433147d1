using Quorate.Core;
using Quorate.Doors.Common;

namespace Quorate.Redis.Tests.Door;

/// <summary>Runs a door within the steps of a clock, on a thread that has no synchronization context.</summary>
internal sealed class SteppedScheduler : DoorScheduler
{
    private readonly Prng _random = new(1);
    private readonly DateTimeOffset _started = DateTimeOffset.UtcNow;

    public FakeTime Clock { get; } = new();

    public override bool HasThreads => false;

    public override long TimestampFrequency => Clock.TimestampFrequency;

    public override long GetTimestamp() => Clock.GetTimestamp();

    public override DateTimeOffset GetUtcNow() => _started + Clock.Now;

    public override ulong NextRandom() => _random.Next();

    public override void Begin(Action work) => CreateTimer(_ => work(), null, TimeSpan.Zero, TimeSpan.Zero);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        Clock.CreateTimer(callback, state, dueTime, period);
}
