namespace Quorate.Redis.Machine.Lua;

/// <summary>What a coroutine is doing.</summary>
internal enum ThreadStatus
{
    Suspended,
    Running,
    Normal, // It has resumed another one.
    Dead,
}

/// <summary>A function that is being called.</summary>
internal struct Frame
{
    public LuaFunction Function;
    public int Slot; // Where the function lay, and its results go.
    public int Base; // The first register, or argument of a function of the host.
    public int Wanted; // How many results; below 0: all.
    public int Next; // The instruction to go on with.
    public int TailCalls; // Callers that have left their place to it.
}

/// <summary>A coroutine, or the script itself: a stack of values, and one of the functions that are being called.</summary>
/// <remarks>
/// Functions of Lua call each other within one <see cref="Execute"/>. Only what goes through C# nests on the process' stack: metamethods, comparisons of a sort,
/// pcall, resume. <see cref="MostNativeCalls"/> bounds it for all coroutines together.
/// </remarks>
internal sealed partial class LuaThread : LuaObject
{
    /// <summary>As LUAI_MAXCCALLS.</summary>
    public const int MostNativeCalls = 200;

    /// <summary>What a function of the host answers to leave the coroutine. Its arguments are what the resume answers.</summary>
    public const int Yields = -1;

    private const int MostFrames = 19_999; // LUAI_MAXCALLS, which counts one for the host.
    private const int FirstStack = 256;
    private const int FirstFrames = 8;
    private const int RoomForHost = 20; // Values that a function of the host may push without a question.

    public readonly LuaRuntime Runtime;
    public ThreadStatus Status;
    public LuaValue[] Stack;
    public int Top; // Behind the last value, where their number is not known from the instruction.
    private Frame[] _frames = new Frame[FirstFrames];
    private int _depth;
    private int _calls = -1; // Native calls when it was resumed: at any other number it cannot yield.
    private int _yielded; // Where the results of the yield go, and how many are wanted.
    private int _yieldWants;

    public LuaThread(LuaRuntime runtime, int stack = FirstStack)
        : base(runtime.NextId())
    {
        runtime.TakeBytes(300 + (16 * stack));
        Runtime = runtime;
        Stack = new LuaValue[stack];
    }

    private enum Started
    {
        Entered, // A function of Lua: to be executed.
        Done,
        Yielded,
    }

    /// <summary>Forgets everything, for the next script.</summary>
    public void Reset()
    {
        if (Stack.Length > FirstStack) { Stack = new LuaValue[FirstStack]; } else { Array.Clear(Stack); }
        if (_frames.Length > FirstFrames) { _frames = new Frame[FirstFrames]; } // What it takes to grow is counted, in each run alike.
        _depth = 0;
        Top = 0;
        Status = ThreadStatus.Running;
    }

    /// <summary>Calls the function at a place of the stack; the arguments are behind it, the results come in its place.</summary>
    /// <param name="slot">Where the function is.</param>
    /// <param name="count">Of arguments.</param>
    /// <param name="wanted">Results; below 0: all, up to <see cref="Top"/>.</param>
    public void Call(int slot, int count, int wanted)
    {
        if (++Runtime.NativeCalls >= MostNativeCalls) { throw Error("C stack overflow"); }
        if (Start(slot, count, wanted) == Started.Entered) { Execute(_depth); }
        Runtime.NativeCalls--;
    }

    /// <summary>The same; an error comes back as a value.</summary>
    public LuaErrorException? TryCall(int slot, int count, int wanted)
    {
        int depth = _depth;
        int calls = Runtime.NativeCalls;
        try
        {
            Call(slot, count, wanted);
            return null;
        }
        catch (LuaErrorException error)
        {
            _depth = depth;
            Runtime.NativeCalls = calls;
            Runtime.TakeSteps(LuaRuntime.StepsOfError);
            return error;
        }
    }

    /// <summary>Calls a function for one value, from anywhere: above all that is in use.</summary>
    public LuaValue Call(in LuaValue function, in LuaValue first, in LuaValue second, in LuaValue third = default, int count = 2, int wanted = 1)
    {
        int slot = FirstFree();
        EnsureStack(slot + 4);
        Stack[slot] = function;
        Stack[slot + 1] = first;
        Stack[slot + 2] = second;
        Stack[slot + 3] = third;
        int top = Top;
        Call(slot, count, wanted);
        Top = top;
        return Stack[slot];
    }

    /// <summary>Starts or continues the coroutine, until it returns or yields: its status says which.</summary>
    /// <param name="values">Its arguments, or what its yield answers.</param>
    /// <returns>What it returned or yielded.</returns>
    public ReadOnlySpan<LuaValue> Resume(ReadOnlySpan<LuaValue> values)
    {
        _calls = ++Runtime.NativeCalls;
        Status = ThreadStatus.Running;
        if (_depth == 0)
        {
            EnsureStack(values.Length + 1);
            values.CopyTo(Stack.AsSpan(1));
            Start(0, values.Length, -1);
        }
        else
        {
            EnsureStack(_yielded + values.Length);
            values.CopyTo(Stack.AsSpan(_yielded));
            Settle(_yielded, values.Length, _yieldWants);
        }

        Execute(1);
        Runtime.NativeCalls--;
        Status = _depth == 0 ? ThreadStatus.Dead : ThreadStatus.Suspended;
        return _depth == 0 ? Stack.AsSpan(0, Top) : Stack.AsSpan(_yielded + 1, Top - _yielded - 1);
    }

    /// <summary>Whether the function that runs may leave its coroutine: nothing of C# is in between.</summary>
    public bool CanYield => _calls == Runtime.NativeCalls;

    /// <summary>Whether it is the script, and no coroutine.</summary>
    public bool IsMain => _calls < 0;

    public void EnsureStack(int size)
    {
        if (size <= Stack.Length) { return; }
        int length = Math.Max(size, Stack.Length * 2);
        Runtime.TakeBytes(16L * length);
        Array.Resize(ref Stack, length);
    }

    /// <summary>The first place that no function uses.</summary>
    private int FirstFree()
    {
        if (_depth == 0) { return Top; }
        ref Frame frame = ref _frames[_depth - 1];
        return frame.Function is LuaClosure closure ? frame.Base + closure.Prototype.Registers : Top;
    }

    private Started Start(int slot, int count, int wanted)
    {
        object? function = Stack[slot].Object;
        if (function is LuaClosure closure)
        {
            Enter(closure, slot, count, wanted);
            return Started.Entered;
        }

        if (function is LuaBuiltin builtin) { return Run(builtin, slot, count, wanted); }
        LuaValue handler = Metamethod(Stack[slot], Words.Call);
        if (handler.Object is not LuaFunction) { throw TypeError(slot, "call"); }
        EnsureStack(slot + count + 2);
        Stack.AsSpan(slot, count + 1).CopyTo(Stack.AsSpan(slot + 1));
        Stack[slot] = handler;
        return Start(slot, count + 1, wanted);
    }

    private void Enter(LuaClosure closure, int slot, int count, int wanted)
    {
        Prototype prototype = closure.Prototype;
        int parameters = prototype.Parameters;
        int first = slot + 1;
        if (prototype.IsVararg)
        {
            first += count;
            EnsureStack(first + prototype.Registers);
            for (int i = 0; i < parameters; i++) { Stack[first + i] = i < count ? Stack[slot + 1 + i] : default; }
            Stack[first + parameters] = prototype.HasArgTable ? new LuaValue(ArgTable(slot + 1 + parameters, count - parameters)) : default;
        }
        else
        {
            EnsureStack(first + prototype.Registers);
            for (int i = count; i < parameters; i++) { Stack[first + i] = default; }
        }

        ref Frame frame = ref Push();
        frame.Function = closure;
        frame.Slot = slot;
        frame.Base = first;
        frame.Wanted = wanted;
        frame.Next = 0;
        frame.TailCalls = 0;
    }

    private LuaTable ArgTable(int first, int count)
    {
        count = Math.Max(count, 0);
        var table = new LuaTable(Runtime, count, 1);
        table.SetRange(1, Stack.AsSpan(first, count));
        table.Set(new LuaValue((object)Words.N), new LuaValue((double)count));
        return table;
    }

    private Started Run(LuaBuiltin builtin, int slot, int count, int wanted)
    {
        Top = slot + 1 + count;
        EnsureStack(Top + RoomForHost);
        ref Frame frame = ref Push();
        frame.Function = builtin;
        frame.Slot = slot;
        frame.Base = slot + 1;
        frame.TailCalls = 0;
        int results = builtin.Body(new LuaCall(this, slot + 1, count) { IsStatement = wanted == 0 });
        _depth--;
        if (results == Yields)
        {
            _yielded = slot;
            _yieldWants = wanted;
            return Started.Yielded;
        }

        Settle(slot, results, wanted);
        return Started.Done;
    }

    private ref Frame Push()
    {
        if (_depth == _frames.Length)
        {
            Runtime.TakeBytes(64L * _frames.Length);
            Array.Resize(ref _frames, _frames.Length * 2);
        }

        if (_depth >= MostFrames) { throw Error("stack overflow"); }
        return ref _frames[_depth++];
    }

    // So many results as are wanted: what is missing is nil.
    private void Settle(int slot, int count, int wanted)
    {
        if (wanted < 0) { Top = slot + count; }
        else
        {
            for (int i = count; i < wanted; i++) { Stack[slot + i] = default; }
        }
    }
}
