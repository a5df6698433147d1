namespace Quorate.Redis.Machine.Lua;

/// <content>What operators do when the fast way does not fit: other types, metatables, errors.</content>
internal sealed partial class LuaThread
{
    private const int LongestChain = 100; // Of tables behind tables: MAXTAGLOOP.

    public LuaValue Metamethod(in LuaValue value, LuaString name) => MetatableOf(value)?.Get(name) ?? default;

    public LuaTable? MetatableOf(in LuaValue value) => value.Object is LuaTable table ? table.Metatable : value.Object is LuaString ? Runtime.StringMetatable : null;

    /// <summary>The value of a key, by <c>__index</c> too.</summary>
    /// <param name="holder">Of any type.</param>
    /// <param name="key">Of any type.</param>
    /// <param name="register">Where <paramref name="holder"/> came from, for the words of an error; or -1.</param>
    public LuaValue Index(LuaValue holder, in LuaValue key, int register = -1)
    {
        for (int i = 0; i < LongestChain; i++)
        {
            LuaValue handler;
            if (holder.Object is LuaTable table)
            {
                LuaValue value = table.Get(key);
                if (value.Object is not null || table.Metatable is null) { return value; }
                handler = table.Metatable.Get(Words.Index);
                if (handler.Object is null) { return default; }
            }
            else
            {
                handler = Metamethod(holder, Words.Index);
                if (handler.Object is null) { throw TypeError(holder, "index", register); }
            }

            if (handler.Object is LuaFunction) { return Call(handler, holder, key); }
            holder = handler;
            register = -1;
        }

        throw Error("loop in gettable");
    }

    /// <summary>Sets the value of a key, by <c>__newindex</c> too.</summary>
    public void SetIndex(LuaValue holder, in LuaValue key, in LuaValue value, int register = -1)
    {
        for (int i = 0; i < LongestChain; i++)
        {
            LuaValue handler;
            if (holder.Object is LuaTable table)
            {
                if (table.IsReadOnly) { throw Error("Attempt to modify a readonly table"); }
                handler = table.Metatable is null || table.Get(key).Object is not null ? default : table.Metatable.Get(Words.NewIndex);
                if (handler.Object is null)
                {
                    RawSet(table, key, value);
                    return;
                }
            }
            else
            {
                handler = Metamethod(holder, Words.NewIndex);
                if (handler.Object is null) { throw TypeError(holder, "index", register); }
            }

            if (handler.Object is LuaFunction)
            {
                Call(handler, holder, key, value, count: 3, wanted: 0);
                return;
            }

            holder = handler;
            register = -1;
        }

        throw Error("loop in settable");
    }

    /// <summary>Sets a key, or says why it cannot be one.</summary>
    public void RawSet(LuaTable table, in LuaValue key, in LuaValue value)
    {
        if (table.IsReadOnly) { throw Error("Attempt to modify a readonly table"); }
        if (key.Object is null) { throw Error("table index is nil"); }
        if (key.IsNumber && double.IsNaN(key.Double)) { throw Error("table index is NaN"); }
        table.Set(key, value);
    }

    public LuaValue Arithmetic(Op op, in LuaValue left, in LuaValue right, int leftRegister, int rightRegister)
    {
        bool isLeft = LuaArithmetic.TryNumber(left, out double a);
        if (isLeft && LuaArithmetic.TryNumber(right, out double b)) { return new LuaValue(LuaArithmetic.Compute(op, a, b)); }
        LuaValue handler = Binary(left, right, Words.Of(op));
        if (handler.Object is not null) { return Call(handler, left, right); }
        throw isLeft ? TypeError(right, "perform arithmetic on", rightRegister) : TypeError(left, "perform arithmetic on", leftRegister);
    }

    public LuaValue Negate(in LuaValue value, int register)
    {
        if (LuaArithmetic.TryNumber(value, out double number)) { return new LuaValue(-number); }
        LuaValue handler = Metamethod(value, Words.Negate);
        return handler.Object is not null ? Call(handler, value, value) : throw TypeError(value, "perform arithmetic on", register);
    }

    public LuaValue LengthOf(in LuaValue value, int register)
    {
        if (value.Object is LuaTable table) { return new LuaValue((double)table.Length); } // 5.1 does not ask tables' metatables.
        if (value.Object is LuaString text) { return new LuaValue((double)text.Bytes.Length); }
        LuaValue handler = Metamethod(value, Words.Length);
        return handler.Object is not null ? Call(handler, value, default) : throw TypeError(value, "get length of", register);
    }

    public bool AreEqual(in LuaValue left, in LuaValue right)
    {
        if (left.IsSame(right)) { return true; }
        if (left.Object is not LuaTable { Metatable: { } one } || right.Object is not LuaTable { Metatable: { } other }) { return false; }
        LuaValue handler = one.Get(Words.Equal);
        return handler.Object is not null && handler.IsSame(other.Get(Words.Equal)) && Call(handler, left, right).IsTrue;
    }

    public bool IsLess(in LuaValue left, in LuaValue right)
    {
        if (left.IsNumber && right.IsNumber) { return left.Double < right.Double; }
        if (left.Object is LuaString text && right.Object is LuaString other) { return text.Bytes.AsSpan().SequenceCompareTo(other.Bytes) < 0; }
        return TryCompare(left, right, Words.Less) ?? throw CompareError(left, right);
    }

    public bool IsAtMost(in LuaValue left, in LuaValue right)
    {
        if (left.IsNumber && right.IsNumber) { return left.Double <= right.Double; }
        if (left.Object is LuaString text && right.Object is LuaString other) { return text.Bytes.AsSpan().SequenceCompareTo(other.Bytes) <= 0; }
        return TryCompare(left, right, Words.AtMost) ?? !TryCompare(right, left, Words.Less) ?? throw CompareError(left, right);
    }

    /// <summary>Joins the values from one place of the stack to another; the result comes in the first one's.</summary>
    public void Concat(int first, int last)
    {
        while (last > first)
        {
            int from = last;
            long length = 0;
            for (; from >= first && TextLength(Stack[from]) is >= 0 and int bytes; from--) { length += bytes; }
            from++;
            if (from >= last)
            {
                LuaValue handler = Binary(Stack[last - 1], Stack[last], Words.Concat);
                if (handler.Object is null) { throw ConcatError(last - 1); }
                LuaValue joined = Call(handler, Stack[last - 1], Stack[last]);
                Stack[--last] = joined;
                continue;
            }

            Stack[from] = Join(from, last, length);
            last = from;
        }
    }

    // Numbers are counted as long as they can be.
    private static int TextLength(in LuaValue value) => value.Object is LuaString text ? text.Bytes.Length : value.IsNumber ? NumberText.MaxBytes : -1;

    private LuaValue Join(int first, int last, long most)
    {
        Runtime.TakeString(most);
        byte[] joined = Core.ByteArrays.Allocate(checked((int)most));
        int length = 0;
        foreach (ref readonly LuaValue value in Stack.AsSpan(first, last - first + 1))
        {
            if (value.Object is LuaString text)
            {
                text.Bytes.CopyTo(joined, length);
                length += text.Bytes.Length;
            }
            else { length += NumberText.Write(joined.AsSpan(length), value.Double, 14); }
        }

        return new LuaValue((object)new LuaString(length == joined.Length ? joined : joined[..length]));
    }

    private LuaErrorException ConcatError(int left)
    {
        int wrong = TextLength(Stack[left]) >= 0 ? left + 1 : left;
        return TypeError(wrong, "concatenate");
    }

    private LuaErrorException CompareError(in LuaValue left, in LuaValue right) =>
        Error(left.TypeName == right.TypeName ? $"attempt to compare two {left.TypeName} values" : $"attempt to compare {left.TypeName} with {right.TypeName}");

    private LuaValue Binary(in LuaValue left, in LuaValue right, LuaString name)
    {
        LuaValue handler = Metamethod(left, name);
        return handler.Object is null ? Metamethod(right, name) : handler;
    }

    // Both must have the same metamethod. Null: they do not.
    private bool? TryCompare(in LuaValue left, in LuaValue right, LuaString name)
    {
        LuaValue handler = Metamethod(left, name);
        return left.Type == right.Type && handler.Object is not null && handler.IsSame(Metamethod(right, name)) ? Call(handler, left, right).IsTrue : null;
    }
}
