namespace Quorate.Redis.Machine.Lua;

/// <summary>An error of Lua on its way to the next <c>pcall</c>. Made by <see cref="LuaCall.Error(string)"/>.</summary>
public sealed class LuaErrorException : Exception
{
    internal LuaErrorException(in LuaValue value, string source, int line)
    {
        Value = value;
        Source = source;
        Line = line;
    }

    /// <summary>What was raised: mostly a string, or a table with <c>err</c>.</summary>
    public LuaValue Value { get; }

    /// <summary>The line of Lua that it was raised in; -1 if it was not in Lua.</summary>
    public int Line { get; }

    /// <inheritdoc/>
    public override string Message => Value.ToString();
}

/// <summary>A script has used up what it may. No <c>pcall</c> catches it.</summary>
internal sealed class LuaLimitException(string limit) : Exception($"script used more {limit} than it may");
