namespace Quorate.Redis.Machine;

/// <summary>The option EX, PX, EXAT or PXAT of SET and GETEX. Redis reads its time after all other options.</summary>
internal struct ExpiryOption
{
    private int _timeAt;
    private int _unit;
    private bool _isAbsolute;

    /// <summary>True if the command has the option.</summary>
    public readonly bool IsGiven => _timeAt > 0;

    /// <summary>True if a word is one of the four options. The unit is in milliseconds.</summary>
    public static bool IsAt(Call call, int index, out int unit, out bool isAbsolute)
    {
        unit = call.Is(index, "EX"u8) || call.Is(index, "EXAT"u8) ? 1000 : 1;
        isAbsolute = call.Is(index, "EXAT"u8) || call.Is(index, "PXAT"u8);
        return unit == 1000 || isAbsolute || call.Is(index, "PX"u8);
    }

    /// <summary>Takes a word if it is such an option with its time. Only the same option may be repeated.</summary>
    public bool TryTake(Call call, int index)
    {
        if (index + 1 == call.Count || !IsAt(call, index, out int unit, out bool isAbsolute)) { return false; }
        if (IsGiven && (call.IsLegacy || unit != _unit || isAbsolute != _isAbsolute)) { return false; }
        (_timeAt, _unit, _isAbsolute) = (index + 1, unit, isAbsolute);
        return true;
    }

    /// <summary>Reads the time, or refuses the command. The expiry is null if the option is not given.</summary>
    public readonly bool TryRead(Call call, out Expiry? expiry)
    {
        expiry = IsGiven ? Expiry.Read(call, _timeAt, _unit, _isAbsolute) : null;
        return !IsGiven || expiry is not null;
    }
}
