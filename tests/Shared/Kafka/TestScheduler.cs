using Quorate.Doors.Common;

namespace Quorate.Fixtures;

/// <summary>A door's clock that a test moves. Background work runs at once, so no test waits for it.</summary>
internal sealed class TestScheduler : DoorScheduler
{
    public FakeTime Time { get; } = new();

    public override long TimestampFrequency => Time.TimestampFrequency;

    public override long GetTimestamp() => Time.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        Time.CreateTimer(callback, state, dueTime, period);

    public override void Begin(Action work) => work();
}
