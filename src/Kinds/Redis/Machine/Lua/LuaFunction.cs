namespace Quorate.Redis.Machine.Lua;

/// <summary>A function of the host: takes its arguments from <paramref name="call"/> and ends with one of its <c>Return</c> methods, or throws <c>call.Error(...)</c>.</summary>
/// <returns>How many results there are: what <c>Return</c> gave.</returns>
public delegate int LuaBody(LuaCall call);

/// <summary>What can be called.</summary>
public abstract class LuaFunction : LuaObject
{
    internal LuaFunction(int id)
        : base(id)
    {
    }
}

/// <summary>A function written in C#.</summary>
internal sealed class LuaBuiltin(int id, LuaBody body) : LuaFunction(id)
{
    public readonly LuaBody Body = body;
}

/// <summary>A function written in Lua, with the variables of outer functions that it uses.</summary>
internal sealed class LuaClosure(int id, Prototype prototype, Cell[] captured) : LuaFunction(id)
{
    public readonly Prototype Prototype = prototype;
    public readonly Cell[] Captured = captured;
}

/// <summary>A variable that inner functions use: it lives as long as they do.</summary>
internal sealed class Cell
{
    public LuaValue Value;

    /// <summary>True if it belongs to <see cref="KeptValues"/>, and the running script has not changed it.</summary>
    public bool IsKept;

    /// <summary>Lets the running script change a kept variable, and has it restored afterwards.</summary>
    public void Preserve(LuaRuntime runtime)
    {
        LuaValue old = Value;
        runtime.AfterRun.Add(() => (Value, IsKept) = (old, true));
        IsKept = false;
    }
}
