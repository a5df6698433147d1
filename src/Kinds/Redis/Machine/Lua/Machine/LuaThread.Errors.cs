using System.Globalization;
using System.Text;

namespace Quorate.Redis.Machine.Lua;

/// <content>The words of errors: where, and with what.</content>
internal sealed partial class LuaThread
{
    /// <summary>An error of the interpreter: with the line, if a function of Lua is running.</summary>
    public LuaErrorException Error(string message) => Error(new LuaValue(Encoding.Latin1.GetBytes(_depth == 0 || _frames[_depth - 1].Function is LuaBuiltin ? message : Where(0) + message)));

    public LuaErrorException Error(in LuaValue value)
    {
        // Redis' error handler asks for the function that raised it, and if that is not of Lua, for its caller.
        int frame = _depth - 1;
        if (frame > 0 && _frames[frame].Function is LuaBuiltin) { frame--; }
        return frame >= 0 && _frames[frame].Function is LuaClosure closure
            ? new LuaErrorException(value, closure.Prototype.Source, LineOf(frame, closure))
            : new LuaErrorException(value, "=[C]", -1);
    }

    /// <summary>Where a function is, as messages begin: <c>user_script:1: </c>; empty if it is not of Lua.</summary>
    /// <param name="level">0: the one that runs; 1: its caller.</param>
    public string Where(int level)
    {
        int frame = _depth - 1;
        for (; frame >= 0 && level > 0; frame--)
        {
            level -= 1 + _frames[frame].TailCalls;
            if (level < 0) { return ""; } // That one has left its place.
        }

        return frame >= 0 && _frames[frame].Function is LuaClosure closure
            ? string.Create(CultureInfo.InvariantCulture, $"{closure.Prototype.ChunkName}:{LineOf(frame, closure)}: ")
            : "";
    }

    /// <summary>How the running function of the host was called: its name, and whether as a method.</summary>
    public (string Name, bool IsMethod) CalledAs()
    {
        if (_depth < 2 || _frames[_depth - 2].Function is not LuaClosure closure || _frames[_depth - 1].TailCalls > 0) { return ("?", false); }
        int at = _frames[_depth - 2].Next - 1;
        Instruction call = closure.Prototype.Code[at];
        if (call.Op is not (Op.Call or Op.TailCall or Op.Iterate)) { return ("?", false); }
        (string Kind, string Name)? name = VariableNames.Find(closure.Prototype, at, call.A);
        return (name?.Name ?? "?", name?.Kind == "method");
    }

    // value at a place of the stack cannot do it.
    private LuaErrorException TypeError(int slot, string action) => TypeError(Stack[slot], action, slot - (_depth > 0 ? _frames[_depth - 1].Base : 0));

    // register: where the value came from; below 0 if from none.
    private LuaErrorException TypeError(in LuaValue value, string action, int register)
    {
        (string Kind, string Name)? name = null;
        if (register >= 0 && _depth > 0 && _frames[_depth - 1].Function is LuaClosure closure)
        {
            name = VariableNames.Find(closure.Prototype, _frames[_depth - 1].Next - 1, register);
        }

        return Error(name is { } known ? $"attempt to {action} {known.Kind} '{known.Name}' (a {value.TypeName} value)" : $"attempt to {action} a {value.TypeName} value");
    }

    private int LineOf(int frame, LuaClosure closure) => closure.Prototype.Lines[Math.Max(_frames[frame].Next - 1, 0)];
}

/// <summary>Finds out what a value in a register was called in the source.</summary>
internal static class VariableNames
{
    /// <param name="prototype">The function.</param>
    /// <param name="at">The instruction that uses the register.</param>
    /// <param name="register">The register.</param>
    public static (string Kind, string Name)? Find(Prototype prototype, int at, int register)
    {
        foreach (LocalName local in prototype.Locals)
        {
            if (local.Register == register && local.From <= at && at < local.To) { return ("local", local.Name); }
        }

        int setter = SetterOf(prototype, at, register);
        if (setter < 0) { return null; }
        Instruction instruction = prototype.Code[setter];
        return instruction.Op switch
        {
            Op.GetGlobal => ("global", prototype.Constants[instruction.C].ToString()),
            Op.GetField => ("field", prototype.Constants[instruction.C].ToString()),
            Op.GetIndex => ("field", "?"),
            Op.GetMethod => ("method", prototype.Constants[instruction.C].ToString()),
            Op.GetCaptured => ("upvalue", prototype.Captures[instruction.B].Name),
            Op.GetCell => Find(prototype, setter, instruction.B),
            Op.Move when instruction.B < instruction.A => Find(prototype, setter, instruction.B),
            _ => null,
        };
    }

    // The last instruction before that has set the register; jumps forward are followed.
    private static int SetterOf(Prototype prototype, int at, int register)
    {
        int setter = -1;
        for (int i = 0; i < at; i++)
        {
            Instruction instruction = prototype.Code[i];
            if (instruction.Op == Op.Jump && instruction.C > i && instruction.C <= at)
            {
                i = instruction.C - 1;
                continue;
            }

            if (Sets(instruction, register)) { setter = i; }
        }

        return setter;
    }

    private static bool Sets(in Instruction instruction, int register) => instruction.Op switch
    {
        Op.LoadNil => register >= instruction.A && register < instruction.A + instruction.B,
        Op.GetMethod => register == instruction.A || register == instruction.A + 1,
        Op.Call or Op.TailCall or Op.Varargs => register >= instruction.A,
        Op.Iterate => register >= instruction.A + 3,
        Op.Loop => register == instruction.A || register == instruction.A + 3,
        < Op.JumpIfTrueSet or Op.Jump or Op.NewCell or Op.SetCell or Op.SetCaptured or Op.SetGlobal or Op.SetField or Op.SetIndex or Op.SetList or Op.Return => false,
        _ => register == instruction.A,
    };
}
