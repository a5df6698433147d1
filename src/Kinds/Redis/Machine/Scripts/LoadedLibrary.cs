using Quorate.Redis.Machine.Lua;

namespace Quorate.Redis.Machine;

/// <summary>What the code of a library has registered when one interpreter ran it.</summary>
/// <param name="registered">The functions with their callbacks, in the order of registration.</param>
internal sealed class LoadedLibrary(List<(LibraryFunction Function, LuaValue Callback)> registered)
{
    private readonly Dictionary<string, (LibraryFunction Function, LuaValue Callback)[]> _byName = registered
        .GroupBy(static one => one.Function.Name, StringComparer.OrdinalIgnoreCase)
        .ToDictionary(static group => group.Key, static group => group.ToArray(), StringComparer.OrdinalIgnoreCase);

    public List<LibraryFunction> Functions { get; } = registered.ConvertAll(static one => one.Function);

    /// <summary>The bytes of the source.</summary>
    public required int Length { get; init; }

    /// <summary>The instructions that the code has taken.</summary>
    public required long Steps { get; init; }

    /// <summary>The bytes that the code has allocated.</summary>
    public required long Bytes { get; init; }

    /// <summary>The values that the callbacks use. If null, none are kept, and each call runs the code.</summary>
    public required KeptValues? Values { get; init; }

    /// <summary>Returns the functions of a name in any case. A call runs the last one.</summary>
    public (LibraryFunction Function, LuaValue Callback)[] Named(string name) => _byName.GetValueOrDefault(name, []);
}
