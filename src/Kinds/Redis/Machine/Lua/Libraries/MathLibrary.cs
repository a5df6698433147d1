using Quorate.Core;

namespace Quorate.Redis.Machine.Lua;

/// <summary><c>math</c>: no result depends on the platform (<see cref="ExactMath"/>).</summary>
internal static class MathLibrary
{
    public static void AddTo(LuaRuntime runtime)
    {
        LuaTable math = BaseLibrary.AddTable(
            runtime, "math",
            ("abs", Of(Math.Abs)), ("acos", Of(ExactMath.Acos)), ("asin", Of(ExactMath.Asin)), ("atan", Of(ExactMath.Atan)), ("atan2", Of(ExactMath.Atan2)), ("ceil", Of(Math.Ceiling)),
            ("cos", Of(ExactMath.Cos)), ("cosh", Of(ExactMath.Cosh)), ("deg", Of(static x => x / (Math.PI / 180))), ("exp", Of(ExactMath.Exp)), ("floor", Of(Math.Floor)),
            ("fmod", Of(ExactMath.Fmod)), ("frexp", Frexp), ("ldexp", static call => call.Return(Math.ScaleB(call.Number(0), (int)Math.Clamp(call.Whole(1), -10_000, 10_000)))),
            ("log", Of(ExactMath.Log)), ("log10", Of(ExactMath.Log10)), ("max", static call => Best(call, static (x, best) => x > best)),
            ("min", static call => Best(call, static (x, best) => x < best)), ("mod", Of(ExactMath.Fmod)), ("modf", Modf), ("pow", Of(ExactMath.Pow)),
            ("rad", Of(static x => x * (Math.PI / 180))), ("random", NextRandom), ("randomseed", Seed), ("sin", Of(ExactMath.Sin)), ("sinh", Of(ExactMath.Sinh)), ("sqrt", Of(Math.Sqrt)),
            ("tan", Of(ExactMath.Tan)), ("tanh", Of(ExactMath.Tanh)));
        math["pi"] = new LuaValue(Math.PI);
        math["huge"] = new LuaValue(double.PositiveInfinity);
    }

    private static LuaBody Of(Func<double, double> function) => call => call.Return(function(call.Number(0)));

    private static LuaBody Of(Func<double, double, double> function) => call => call.Return(function(call.Number(0), call.Number(1)));

    private static int Best(LuaCall call, Func<double, double, bool> isBetter)
    {
        double best = call.Number(0);
        for (int i = 1; i < call.Count; i++)
        {
            double number = call.Number(i);
            if (isBetter(number, best)) { best = number; }
        }

        return call.Return(best);
    }

    private static int Frexp(LuaCall call)
    {
        double number = call.Number(0);
        if (number == 0 || !double.IsFinite(number)) { return call.Return(new LuaValue(number), new LuaValue(0.0)); }
        int exponent = Math.ILogB(number) + 1;
        return call.Return(new LuaValue(Math.ScaleB(number, -exponent)), new LuaValue((double)exponent));
    }

    private static int Modf(LuaCall call)
    {
        double number = call.Number(0);
        double whole = Math.Truncate(number);
        return call.Return(new LuaValue(whole), new LuaValue(double.IsInfinity(number) ? Math.CopySign(0, number) : Math.CopySign(number - whole, number)));
    }

    private static int NextRandom(LuaCall call)
    {
        double random = NextFraction(call.Runtime);
        if (call.Count == 0) { return call.Return(random); }
        if (call.Count > 2) { throw call.Error("wrong number of arguments"); }
        double low = call.Count == 1 ? 1 : call.Whole(0);
        double high = call.Whole(call.Count - 1);
        if (low > high) { throw call.ArgumentError(call.Count - 1, "interval is empty"); }
        return call.Return(Math.Floor(random * (high - low + 1)) + low);
    }

    // After math.randomseed, a script gets the sequence of POSIX's lrand48, as in Redis.
    private static double NextFraction(LuaRuntime runtime)
    {
        if (runtime.Rand48 is not { } state) { return (runtime.Random.Next() >> 11) * (1.0 / (1L << 53)); }
        runtime.Rand48 = state = unchecked((state * 0x5DEECE66D) + 0xB) & ((1UL << 48) - 1);
        return (state >> 17) % int.MaxValue / (double)int.MaxValue;
    }

    private static int Seed(LuaCall call)
    {
        if (call.Runtime.IsLegacy) { call.Runtime.Random = new Prng(unchecked((ulong)call.Whole(0))); }
        else { call.Runtime.Rand48 = ((ulong)unchecked((uint)call.Whole(0)) << 16) | 0x330E; }
        return LuaCall.Nothing;
    }
}
