namespace Quorate.Redis.Machine.Lua;

/// <summary>A compiled script. Immutable: may be kept, and run by several threads.</summary>
public sealed class LuaChunk
{
    internal readonly Prototype Main;

    private LuaChunk(Prototype main) => Main = main;

    /// <summary>Compiles a script.</summary>
    /// <param name="source">Lua 5.1.</param>
    /// <param name="name">What errors call it: <c>@</c> and a name.</param>
    /// <param name="error">Why it is none, with the line; one byte for each character.</param>
    /// <returns>Null if it does not compile.</returns>
    public static LuaChunk? Compile(ReadOnlyMemory<byte> source, string name, out string? error)
    {
        try
        {
            error = null;
            return new LuaChunk(Parser.Compile(source.ToArray(), name, level: 0));
        }
        catch (LuaSyntaxException wrong)
        {
            error = wrong.Message;
            return null;
        }
    }
}
