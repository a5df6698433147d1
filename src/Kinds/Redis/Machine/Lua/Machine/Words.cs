namespace Quorate.Redis.Machine.Lua;

/// <summary>Strings that the interpreter itself looks up.</summary>
internal static class Words
{
    public static readonly LuaString Index = Of("__index"u8);
    public static readonly LuaString NewIndex = Of("__newindex"u8);
    public static readonly LuaString Call = Of("__call"u8);
    public static readonly LuaString Equal = Of("__eq"u8);
    public static readonly LuaString Less = Of("__lt"u8);
    public static readonly LuaString AtMost = Of("__le"u8);
    public static readonly LuaString Concat = Of("__concat"u8);
    public static readonly LuaString Length = Of("__len"u8);
    public static readonly LuaString Negate = Of("__unm"u8);
    public static readonly LuaString Text = Of("__tostring"u8);
    public static readonly LuaString Metatable = Of("__metatable"u8);
    public static readonly LuaString N = Of("n"u8);

    private static readonly LuaString[] Operators = [Of("__add"u8), Of("__sub"u8), Of("__mul"u8), Of("__div"u8), Of("__mod"u8), Of("__pow"u8)];

    /// <summary>The metamethod of an operator.</summary>
    public static LuaString Of(Op arithmetic) => Operators[arithmetic - Op.Add];

    private static LuaString Of(ReadOnlySpan<byte> text) => new(text.ToArray());
}
