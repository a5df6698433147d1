namespace Quorate.Fixtures;

/// <summary>The machine's clock, whose date a test can move ahead.</summary>
internal sealed class ShiftedDate : TimeProvider
{
    private int _minutes;

    public void Advance(int minutes) => Interlocked.Add(ref _minutes, minutes);

    public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddMinutes(Volatile.Read(ref _minutes));
}
