namespace Quorate.Redis.Machine;

/// <summary>The arguments of HSETEX and HGETEX, which may come in any order.</summary>
internal struct HashFieldOptions
{
    /// <summary>The index of the first field.</summary>
    public int First;

    /// <summary>The index after the last field or value.</summary>
    public int End;

    /// <summary>The time of EX, PX, EXAT or PXAT.</summary>
    public Expiry? Expiry;

    /// <summary>True for KEEPTTL of HSETEX and for PERSIST of HGETEX.</summary>
    public bool HasTtlFlag;

    /// <summary>True for FXX, and false for FNX.</summary>
    public bool? FieldsMustExist;

    /// <summary>True for XX, and false for NX. Only Valkey has these options.</summary>
    public bool? KeyMustExist;

    /// <summary>Reads the arguments, or refuses the command.</summary>
    public static bool TryRead(Call call, bool isSet, out HashFieldOptions options)
    {
        options = default;
        for (int i = 2; i < call.Count; i++)
        {
            if (!options.TryTake(call, isSet, ref i)) { return false; }
        }

        return options.First > 0 || call.Refuse("ERR missing FIELDS argument");
    }

    // Reads one option, and leaves the index at its last word.
    private bool TryTake(Call call, bool isSet, ref int i)
    {
        if (call.Is(i, "FIELDS"u8)) { return TryTakeFields(call, wordsEach: isSet ? 2 : 1, ref i); }
        if (isSet && KeyMustExist is null && (call.Is(i, "XX"u8) || call.Is(i, "NX"u8)))
        {
            KeyMustExist = call.Is(i, "XX"u8);
            return true;
        }

        if (isSet && (call.Is(i, "FXX"u8) || call.Is(i, "FNX"u8)))
        {
            if (FieldsMustExist is not null) { return RefuseSecond(call, "FXX or FNX"); }
            FieldsMustExist = call.Is(i, "FXX"u8);
            return true;
        }

        bool hasTime = ExpiryOption.IsAt(call, i, out int unit, out bool isAbsolute);
        bool isFlag = call.Is(i, isSet ? "KEEPTTL"u8 : "PERSIST"u8);
        if (!hasTime && !isFlag) { return call.Refuse("ERR unknown argument: ", i); }
        if (Expiry is not null || HasTtlFlag)
        {
            return RefuseSecond(call, $"EX, PX, EXAT, PXAT or {(isSet ? "KEEPTTL" : "PERSIST")}");
        }

        HasTtlFlag = isFlag;
        if (isFlag) { return true; }
        if (++i == call.Count) { return call.Refuse("ERR missing expire time"); }
        Expiry = HashExpiryCommands.ReadTime(call, i, unit, isAbsolute);
        return Expiry is not null;
    }

    private bool TryTakeFields(Call call, int wordsEach, ref int i)
    {
        if (First > 0) { return call.Refuse("ERR FIELDS keyword specified multiple times"); }
        First = i + 2;
        if (First > call.Count) { return call.Refuse(Errors.Arity(call.Spec.Name)); }
        if (!Numbers.TryInteger(call[i + 1], out long count) || count is < 1 or > int.MaxValue)
        {
            return call.Refuse("ERR invalid number of fields");
        }

        if (count * wordsEach > call.Count - First) { return call.Refuse("ERR wrong number of arguments"); }
        End = First + ((int)count * wordsEach);
        i = End - 1;
        return true;
    }

    private static bool RefuseSecond(Call call, string options) =>
        call.Refuse($"ERR Only one of {options} arguments can be specified");
}
