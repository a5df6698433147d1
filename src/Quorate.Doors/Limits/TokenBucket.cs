namespace Quorate.Doors.Limits;

/// <summary>
/// A token bucket that holds one second of its rate, and that can be in debt. It keeps the sums of all tokens that were
/// earned and taken, so a place in its queue is a number, which stays valid when the rate changes. Not thread-safe.
/// </summary>
internal sealed class TokenBucket
{
    private double _earned;
    private double _taken;

    /// <summary>The tokens per second; 0 for no limit.</summary>
    public long Rate { get; private set; }

    /// <summary>Sets the rate. A new limit starts with a full bucket, and lifting one clears the debt.</summary>
    public void SetRate(long rate)
    {
        _earned = Rate == 0 || rate == 0 ? _taken + rate : Math.Min(_earned, _taken + rate);
        Rate = rate;
    }

    /// <summary>Adds the tokens of the time that has passed.</summary>
    public void Refill(TimeSpan time) => Add(time.TotalSeconds * Rate);

    /// <summary>Adds tokens, as far as the bucket has room.</summary>
    public void Add(double tokens) => _earned = Math.Min(_earned + tokens, _taken + Rate);

    /// <summary>Takes tokens, and returns the place at which the first of them is earned. The rest is debt.</summary>
    public double Take(long tokens)
    {
        if (Rate == 0) { return 0; }
        double place = _taken + Math.Min(tokens, 1);
        _taken += tokens;
        return place;
    }

    /// <summary>Returns the seconds until a place is reached, or 0 if it has been.</summary>
    public double SecondsUntil(double place) => place <= _earned || Rate == 0 ? 0 : (place - _earned) / Rate;
}
