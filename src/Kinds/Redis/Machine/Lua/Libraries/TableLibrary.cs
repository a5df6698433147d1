using System.Globalization;

namespace Quorate.Redis.Machine.Lua;

/// <summary><c>table</c>, with what 5.1 keeps of 5.0.</summary>
internal static class TableLibrary
{
    public static void AddTo(LuaRuntime runtime) => BaseLibrary.AddTable(
        runtime, "table",
        ("concat", Concat), ("foreach", ForEach), ("foreachi", ForEachIndex), ("getn", static call => call.Return((double)call.Table(0).Length)), ("insert", Insert),
        ("maxn", MaxN), ("remove", Remove), ("setn", static call => throw call.Error("'setn' is obsolete")), ("sort", Sort));

    private static int Concat(LuaCall call)
    {
        LuaTable table = call.Table(0);
        byte[] separator = call.Count > 1 && call[1].Object is not null ? call.Text(1) : [];
        long first = call.Whole(2, 1);
        long last = call.Whole(3, table.Length);
        var joined = new ByteWriter(call.Runtime);
        for (long i = first; i <= last; i++)
        {
            LuaValue value = table.Get((double)i);
            if (value.IsNumber) { joined.Write(value.Double, 14); }
            else if (value.Object is LuaString text) { joined.Write(text.Bytes); }
            else { throw call.Error(string.Create(CultureInfo.InvariantCulture, $"invalid value ({value.TypeName}) at index {i} in table for 'concat'")); }
            if (i < last) { joined.Write(separator); }
        }

        return call.Return(joined.ToValue());
    }

    private static int ForEach(LuaCall call)
    {
        LuaTable table = call.Table(0);
        if (call[1].Object is not LuaFunction) { throw call.TypeError(1, "function"); }
        LuaValue key = default;
        while (table.TryNext(ref key, out LuaValue value) && key.Object is not null)
        {
            LuaValue result = call.Thread.Call(call[1], key, value);
            if (result.Object is not null) { return call.Return(result); }
        }

        return LuaCall.Nothing;
    }

    private static int ForEachIndex(LuaCall call)
    {
        LuaTable table = call.Table(0);
        if (call[1].Object is not LuaFunction) { throw call.TypeError(1, "function"); }
        int last = table.Length;
        for (int i = 1; i <= last; i++)
        {
            LuaValue result = call.Thread.Call(call[1], new LuaValue((double)i), table.Get((double)i));
            if (result.Object is not null) { return call.Return(result); }
        }

        return LuaCall.Nothing;
    }

    private static int Insert(LuaCall call)
    {
        LuaTable table = call.Table(0);
        long end = table.Length + 1L;
        switch (call.Count)
        {
            case 2:
                call.Thread.RawSet(table, new LuaValue((double)end), call[1]);
                return LuaCall.Nothing;
            case 3:
                long place = call.Whole(1);
                if (place > end) { end = place; }
                Move(call, table, end, place, -1);
                call.Thread.RawSet(table, new LuaValue((double)place), call[2]);
                return LuaCall.Nothing;
            default: throw call.Error("wrong number of arguments to 'insert'");
        }
    }

    private static int Remove(LuaCall call)
    {
        LuaTable table = call.Table(0);
        long last = table.Length;
        long place = call.Whole(1, last);
        if (place < 1 || place > last) { return LuaCall.Nothing; }
        LuaValue removed = table.Get((double)place);
        Move(call, table, place, last, 1);
        call.Thread.RawSet(table, new LuaValue((double)last), default);
        return call.Return(removed);
    }

    // t[i] = t[i + step], from one place towards another.
    private static void Move(LuaCall call, LuaTable table, long from, long to, int step)
    {
        if (table.IsReadOnly) { throw call.Thread.Error("Attempt to modify a readonly table"); }
        call.Runtime.TakeSteps(Math.Abs(to - (double)from) >= int.MaxValue ? long.MaxValue / 2 : Math.Abs(to - from));
        for (long i = from; i != to; i += step) { table.Set(new LuaValue((double)i), table.Get((double)(i + step))); }
    }

    private static int MaxN(LuaCall call)
    {
        LuaTable table = call.Table(0);
        double greatest = 0;
        LuaValue key = default;
        while (table.TryNext(ref key, out _) && key.Object is not null)
        {
            call.Runtime.TakeSteps(1);
            if (key.IsNumber && key.Double > greatest) { greatest = key.Double; }
        }

        return call.Return(greatest);
    }

    private static int Sort(LuaCall call)
    {
        LuaTable table = call.Table(0);
        int length = table.Length;
        if (call[1].Object is not (null or LuaFunction)) { throw call.TypeError(1, "function"); }
        if (table.IsReadOnly && length > 1) { throw call.Thread.Error("Attempt to modify a readonly table"); }
        new Sorter(call, table).Sort(1, length);
        return LuaCall.Nothing;
    }

    /// <summary>Quicksort with the median of three, step for step as 5.1 has it: so equal elements end up in the same order as there, and wrong comparisons too.</summary>
    private readonly ref struct Sorter(LuaCall call, LuaTable table)
    {
        private readonly LuaCall _call = call;
        private readonly LuaValue _isLess = call[1];

        public void Sort(int low, int high)
        {
            while (low < high)
            {
                SwapIfLess(high, low);
                if (high - low == 1) { return; }
                int middle = low + ((high - low) / 2);
                if (!SwapIfLess(middle, low)) { SwapIfLess(high, middle); }
                if (high - low == 2) { return; }
                LuaValue pivot = Get(middle);
                Swap(middle, high - 1);
                int split = Split(low, high, pivot);
                Swap(high - 1, split);

                // The smaller side by recursion: its depth is the logarithm.
                if (split - low < high - split)
                {
                    Sort(low, split - 1);
                    low = split + 1;
                }
                else
                {
                    Sort(split + 1, high);
                    high = split - 1;
                }
            }
        }

        private int Split(int low, int high, in LuaValue pivot)
        {
            int i = low;
            int j = high - 1;
            while (true)
            {
                while (IsLess(Get(++i), pivot))
                {
                    if (i > high) { throw _call.Error("invalid order function for sorting"); }
                }

                while (IsLess(pivot, Get(--j)))
                {
                    if (j < low) { throw _call.Error("invalid order function for sorting"); }
                }

                if (j < i) { return i; }
                Swap(i, j);
            }
        }

        private LuaValue Get(int place) => table.Get((double)place);

        private bool SwapIfLess(int one, int other)
        {
            if (!IsLess(Get(one), Get(other))) { return false; }
            Swap(one, other);
            return true;
        }

        private void Swap(int one, int other)
        {
            LuaValue value = Get(one);
            table.Set(new LuaValue((double)one), Get(other));
            table.Set(new LuaValue((double)other), value);
        }

        private bool IsLess(in LuaValue left, in LuaValue right)
        {
            _call.Runtime.TakeSteps(4);
            return _isLess.Object is null ? _call.Thread.IsLess(left, right) : _call.Thread.Call(_isLess, left, right).IsTrue;
        }
    }
}
