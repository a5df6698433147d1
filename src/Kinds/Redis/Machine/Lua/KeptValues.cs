namespace Quorate.Redis.Machine.Lua;

/// <summary>
/// The tables and variables that one run has created and later runs use, such as those of a library of functions. A run
/// may change them, and its changes are undone when it ends. Only what it changes is copied for that.
/// </summary>
internal sealed class KeptValues
{
    private KeptValues(int lastId) => LastId = lastId;

    /// <summary>The greatest id of these values. A later run numbers its own from there on.</summary>
    public int LastId { get; }

    /// <summary>Keeps all that some values of the last run refer to.</summary>
    /// <returns>Null if that includes state which cannot be restored, such as that of an iterator.</returns>
    public static KeptValues? TryKeep(LuaRuntime runtime, IEnumerable<LuaValue> roots)
    {
        var seen = new HashSet<object>(ReferenceEqualityComparer.Instance);
        var left = new Stack<LuaValue>(roots);
        while (left.TryPop(out LuaValue next))
        {
            if (next.Object is not LuaObject value || runtime.IsBuiltIn(value) || !seen.Add(value)) { continue; }
            if (value is LuaTable table) { table.Keep(left); }
            else if (value is not LuaClosure closure) { return null; }
            else
            {
                foreach (Cell cell in closure.Captured)
                {
                    cell.IsKept = true;
                    left.Push(cell.Value);
                }
            }
        }

        return new(runtime.LastId);
    }
}
