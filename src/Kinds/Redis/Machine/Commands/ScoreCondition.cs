namespace Quorate.Redis.Machine;

/// <summary>The options of ZADD: when a member is added or changed, and what is answered.</summary>
internal readonly record struct ScoreCondition(bool OnlyNew, bool OnlyOld, bool OnlyGreater, bool OnlyLess, bool CountsChanged, bool Increments)
{
    /// <summary>Reads them.</summary>
    /// <param name="call">The call.</param>
    /// <param name="increments">True for ZINCRBY, which is ZADD INCR by another name.</param>
    /// <param name="condition">The options.</param>
    /// <param name="at">Where scores and members begin.</param>
    public static bool TryRead(Call call, bool increments, out ScoreCondition condition, out int at)
    {
        condition = new ScoreCondition { Increments = increments };
        for (at = 2; at < call.Count; at++)
        {
            if (call.Is(at, "NX"u8)) { condition = condition with { OnlyNew = true }; }
            else if (call.Is(at, "XX"u8)) { condition = condition with { OnlyOld = true }; }
            else if (call.Is(at, "GT"u8)) { condition = condition with { OnlyGreater = true }; }
            else if (call.Is(at, "LT"u8)) { condition = condition with { OnlyLess = true }; }
            else if (call.Is(at, "CH"u8)) { condition = condition with { CountsChanged = true }; }
            else if (call.Is(at, "INCR"u8)) { condition = condition with { Increments = true }; }
            else { break; }
        }

        int words = call.Count - at;
        if (words == 0 || words % 2 != 0) { return call.Refuse(Errors.Syntax); }
        if (condition.OnlyNew && condition.OnlyOld) { return call.Refuse("ERR XX and NX options at the same time are not compatible"); }
        if ((condition.OnlyNew && (condition.OnlyGreater || condition.OnlyLess)) || (condition.OnlyGreater && condition.OnlyLess))
        {
            return call.Refuse("ERR GT, LT, and/or NX options at the same time are not compatible");
        }

        return !condition.Increments || words == 2 || call.Refuse("ERR INCR option supports a single increment-element pair");
    }

    /// <summary>True if a member may get a score.</summary>
    public bool Allows(bool isThere, double old, double score) => isThere ? !OnlyNew && (!OnlyGreater || score > old) && (!OnlyLess || score < old) : !OnlyOld;
}
