using System.Text;

namespace Quorate.Redis.Machine.Lua;

/// <summary>A function of the host is being called: its arguments, and the ways to answer. Good only until it returns.</summary>
public readonly ref struct LuaCall
{
    internal readonly LuaThread Thread;
    internal readonly int First; // Where the arguments begin on the stack. The function lies before them, and results go there.

    internal LuaCall(LuaThread thread, int first, int count)
    {
        Thread = thread;
        First = first;
        Count = count;
    }

    /// <summary>How many arguments there are.</summary>
    public int Count { get; }

    /// <summary>True if the call is a statement, which discards the results.</summary>
    public bool IsStatement { get; internal init; }

    /// <summary>Where strings and tables are made.</summary>
    public LuaRuntime Runtime => Thread.Runtime;

    /// <summary>An argument, from 0; nil if there are fewer.</summary>
    public LuaValue this[int index] => index < Count ? Thread.Stack[First + index] : default;

    /// <summary>To be returned by a function that answers nothing.</summary>
    public const int Nothing = 0;

    /// <summary>Answers one value.</summary>
    public int Return(in LuaValue value)
    {
        Thread.Stack[First - 1] = value;
        return 1;
    }

    /// <summary>Answers two values.</summary>
    public int Return(in LuaValue first, in LuaValue second)
    {
        Thread.EnsureStack(First + 1);
        (Thread.Stack[First - 1], Thread.Stack[First]) = (first, second);
        return 2;
    }

    /// <summary>Answers a number.</summary>
    public int Return(double number) => Return(new LuaValue(number));

    /// <summary>Answers true or false.</summary>
    public int Return(bool value) => Return(new LuaValue(value));

    /// <summary>Answers a string, which is counted for the script.</summary>
    public int Return(ReadOnlySpan<byte> text) => Return(Runtime.NewString(text));

    /// <summary>Answers so many values: the caller fills them in. The arguments are gone.</summary>
    public Span<LuaValue> ReturnMany(int count)
    {
        Thread.EnsureStack(First + count);
        return Thread.Stack.AsSpan(First - 1, count);
    }

    /// <summary>An error with the line that called, as <c>luaL_error</c> gives it. To be thrown.</summary>
    /// <param name="message">One byte for each character.</param>
    public LuaErrorException Error(string message) => Thread.Error(new LuaValue(Encoding.Latin1.GetBytes(Thread.Where(1) + message)));

    /// <summary>An error with any value. To be thrown.</summary>
    public LuaErrorException Error(in LuaValue value) => Thread.Error(value);

    /// <summary>An argument is wrong. To be thrown.</summary>
    /// <param name="index">From 0.</param>
    /// <param name="reason">Stands in parentheses behind the function's name.</param>
    public LuaErrorException ArgumentError(int index, string reason)
    {
        (string name, bool isMethod) = Thread.CalledAs();
        if (isMethod && index == 0) { return Error($"calling '{name}' on bad self ({reason})"); }
        return Error($"bad argument #{(isMethod ? index : index + 1)} to '{name}' ({reason})");
    }

    internal LuaErrorException TypeError(int index, string expected) =>
        ArgumentError(index, $"{expected} expected, got {(index < Count ? this[index].TypeName : "no value")}");

    internal void NeedValue(int index)
    {
        if (index >= Count) { throw ArgumentError(index, "value expected"); }
    }

    /// <summary>An argument that must be a table.</summary>
    public LuaTable Table(int index) => this[index].Object as LuaTable ?? throw TypeError(index, "table");

    /// <summary>An argument that must be a number, or read as one.</summary>
    public double Number(int index) => LuaArithmetic.TryNumber(this[index], out double number) ? number : throw TypeError(index, "number");

    /// <summary>The same; <paramref name="missing"/> if it is nil.</summary>
    public double Number(int index, double missing) => this[index].Object is null ? missing : Number(index);

    /// <summary>An argument that must be a number, cut towards zero. What has no room is the least integer, as on the x86.</summary>
    public long Whole(int index) => ToWhole(Number(index));

    /// <summary>The same; <paramref name="missing"/> if it is nil.</summary>
    public long Whole(int index, long missing) => this[index].Object is null ? missing : Whole(index);

    /// <summary>An argument that must be a string or a number.</summary>
    public byte[] Text(int index) => LuaArithmetic.TextOf(this[index]) ?? throw TypeError(index, "string");

    internal static long ToWhole(double number) => number is >= -9223372036854775808.0 and < 9223372036854775808.0 ? (long)number : long.MinValue;
}
