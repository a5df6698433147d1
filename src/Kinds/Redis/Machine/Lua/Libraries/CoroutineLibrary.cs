using System.Text;

namespace Quorate.Redis.Machine.Lua;

/// <summary><c>coroutine</c>.</summary>
internal static class CoroutineLibrary
{
    private const int SmallStack = 32;

    public static void AddTo(LuaRuntime runtime) => BaseLibrary.AddTable(
        runtime, "coroutine", ("create", Create), ("resume", Resume), ("running", Running), ("status", Status), ("wrap", Wrap), ("yield", Yield));

    private static int Create(LuaCall call) => call.Return(new LuaValue(New(call)));

    private static LuaThread New(LuaCall call)
    {
        if (call[0].Object is not LuaClosure) { throw call.ArgumentError(0, "Lua function expected"); }
        var thread = new LuaThread(call.Runtime, SmallStack);
        thread.Stack[0] = call[0];
        return thread;
    }

    private static LuaThread ThreadOf(LuaCall call) => call[0].Object as LuaThread ?? throw call.ArgumentError(0, "coroutine expected");

    private static int Resume(LuaCall call) => Continue(call, ThreadOf(call), 1, out int results) is { } error ? call.Return(new LuaValue(false), error) : results;

    // The results follow true, unless the coroutine was wrapped. Not null: what it was ended by.
    private static LuaValue? Continue(LuaCall call, LuaThread thread, int first, out int results)
    {
        results = 0;
        if (thread.Status != ThreadStatus.Suspended) { return new LuaValue($"cannot resume {NameOf(thread.Status)} coroutine"); }
        if (call.Runtime.NativeCalls >= LuaThread.MostNativeCalls) { return new LuaValue("C stack overflow"); }
        int calls = call.Runtime.NativeCalls;
        call.Thread.Status = ThreadStatus.Normal;
        try
        {
            ReadOnlySpan<LuaValue> values = thread.Resume(call.Thread.Stack.AsSpan(call.First + first, Math.Max(call.Count - first, 0)));
            results = values.Length + first;
            Span<LuaValue> own = call.ReturnMany(results);
            values.CopyTo(own[first..]);
            if (first > 0) { own[0] = new LuaValue(true); }
            return null;
        }
        catch (LuaErrorException error)
        {
            thread.Status = ThreadStatus.Dead;
            call.Runtime.NativeCalls = calls;
            call.Runtime.TakeSteps(LuaRuntime.StepsOfError);
            return error.Value;
        }
        finally
        {
            call.Thread.Status = ThreadStatus.Running;
        }
    }

    private static int Wrap(LuaCall call)
    {
        LuaThread thread = New(call);
        return call.Return(call.Runtime.NewFunction(inner =>
        {
            if (Continue(inner, thread, 0, out int results) is not { } error) { return results; }
            throw LuaArithmetic.TextOf(error) is { } text ? inner.Error(Encoding.Latin1.GetString(text)) : inner.Error(error);
        }));
    }

    private static int Yield(LuaCall call) =>
        call.Thread.CanYield ? LuaThread.Yields : throw call.Thread.Error("attempt to yield across metamethod/C-call boundary");

    private static int Running(LuaCall call) => call.Return(call.Thread.IsMain ? default : new LuaValue(call.Thread));

    private static int Status(LuaCall call) => call.Return(new LuaValue(NameOf(ThreadOf(call).Status)));

    private static string NameOf(ThreadStatus status) => status.ToString().ToLowerInvariant();
}
