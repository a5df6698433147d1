using Quorate.Core;

namespace Quorate.Redis.Machine.Lua;

/// <summary>How much a script may do. The same on all replicas, as the result depends on it.</summary>
/// <param name="Steps">Instructions; functions of the libraries count as many as their work is worth.</param>
/// <param name="Bytes">All that is allocated, also what is garbage by then.</param>
public readonly record struct LuaLimits(long Steps, long Bytes);

/// <summary>How a script ended.</summary>
public enum LuaEnd
{
    /// <summary>It returned.</summary>
    Returned,

    /// <summary>It raised an error.</summary>
    Failed,

    /// <summary>It did more than its <see cref="LuaLimits"/> allow.</summary>
    Exhausted,
}

/// <summary>What a script answered.</summary>
/// <param name="End">How it ended.</param>
/// <param name="Value">The first value that it returned; of an error what was raised, mostly a string or a table with <c>err</c>.</param>
/// <param name="Source">Of an error: the name of the chunk that it was raised in, like <c>@user_script</c>.</param>
/// <param name="Line">Of an error: the line there.</param>
public readonly record struct LuaResult(LuaEnd End, LuaValue Value, string Source = "", int Line = 0);

/// <summary>Runs scripts, one after the other, each with its own state. One thread at a time may use it.</summary>
/// <remarks>What all scripts share, the libraries and those of the host, is read-only for them: so nothing is left of a script, and a start costs next to nothing.</remarks>
public sealed class LuaRuntime
{
    internal const int StepsOfError = 1000; // A raised error costs some microseconds.
    private const int Slice = 256;
    private const int StepsPerReport = 4096;
    private const int BytesPerReport = 64 * 1024;
    private const long MostStringBytes = 512 * 1024 * 1024;

    internal LuaTable Globals; // As the script sees them now.
    internal readonly LuaTable StringMetatable;
    internal readonly LuaFunction NextFunction;
    internal int NativeCalls;
    internal Prng Random = new(0);
    internal ulong? Rand48; // The state of math.random after math.randomseed.
    internal JsonSettings Json = new();
    internal readonly List<Action> AfterRun = []; // These restore the KeptValues that the script has changed.
    private readonly LuaThread _main;
    private readonly LuaTable _allGlobals;
    private readonly int _firstId;
    private long _steps = long.MaxValue;
    private long _bytes = long.MaxValue;
    private long _stepsAtStart;
    private long _bytesAtStart;
    private long _reportBelowSteps;
    private long _reportBelowBytes;
    private int _ids;

    /// <summary>Creates it with Lua's own libraries.</summary>
    /// <param name="addLibraries">Adds those of the host: with <see cref="NewTable"/>, <see cref="NewFunction"/> and <see cref="SetGlobal"/>.</param>
    /// <param name="isLegacy">See <see cref="IsLegacy"/>.</param>
    public LuaRuntime(Action<LuaRuntime>? addLibraries = null, bool isLegacy = false)
    {
        IsLegacy = isLegacy;
        Globals = _allGlobals = new LuaTable(this);
        StringMetatable = new LuaTable(this);
        BaseLibrary.AddTo(this);
        StringLibrary.AddTo(this);
        TableLibrary.AddTo(this);
        MathLibrary.AddTo(this);
        CoroutineLibrary.AddTo(this);
        JsonLibrary.AddTo(this);
        MessagePackLibrary.AddTo(this);
        BitLibrary.AddTo(this);
        StructLibrary.AddTo(this);
        NextFunction = (LuaFunction)Globals["next"].Object!;
        addLibraries?.Invoke(this);
        SetGlobal("KEYS", new LuaValue(false)); // Their places, so that no run has to make room for them: that would count for the first one only.
        SetGlobal("ARGV", new LuaValue(false));
        Globals.Protect();
        StringMetatable.Protect();
        _main = new LuaThread(this);
        _main.Reset();
        _firstId = _ids;
    }

    /// <summary>True if it runs the scripts of entries below <see cref="FeatureLevel.Redis8Replies"/>.</summary>
    public bool IsLegacy { get; }

    /// <summary>
    /// Gets the instructions and bytes that the running script has used since the last call. May throw.
    /// </summary>
    internal Action<long, long>? Worked { get; set; }

    /// <summary>The instructions that the running script has used.</summary>
    internal long StepsSoFar => _stepsAtStart - _steps;

    /// <summary>Makes a table. Within a script it is counted for it.</summary>
    public LuaTable NewTable(int arraySize = 0, int hashSize = 0) => new(this, arraySize, hashSize);

    /// <summary>Makes a string. Within a script it is counted for it.</summary>
    public LuaValue NewString(ReadOnlySpan<byte> text)
    {
        TakeString(text.Length);
        return new LuaValue(text);
    }

    /// <summary>Makes a function of the host.</summary>
    public LuaValue NewFunction(LuaBody body) => new((object)new LuaBuiltin(NextId(), body));

    /// <summary>Sets what all scripts see under a name; they cannot change it. Not while one runs.</summary>
    public void SetGlobal(string name, LuaValue value) => Globals[name] = value;

    /// <summary>Makes globals for scripts that are not to see those of all. Whatever else they ask for is an error. To be called by who adds libraries.</summary>
    public LuaTable NewGlobals()
    {
        LuaTable globals = NewTable();
        globals.Metatable = _allGlobals.Metatable;
        return globals;
    }

    /// <summary>From here on the script that runs sees all globals.</summary>
    public void ShowAllGlobals() => Globals = _allGlobals;

    /// <summary>Instructions that the last run took.</summary>
    public long UsedSteps { get; private set; }

    /// <summary>Runs a script from the beginning.</summary>
    /// <param name="chunk">Compiled; may be run again, also by others.</param>
    /// <param name="keys">What it sees as <c>KEYS</c>.</param>
    /// <param name="arguments">What it sees as <c>ARGV</c>.</param>
    /// <param name="limits">Beyond these it is stopped, and no <c>pcall</c> helps.</param>
    /// <param name="seed">Of <c>math.random</c>.</param>
    /// <param name="globals">What it sees; null: all.</param>
    public LuaResult Run(
        LuaChunk chunk, ReadOnlySpan<LuaValue> keys, ReadOnlySpan<LuaValue> arguments, LuaLimits limits, ulong seed,
        LuaTable? globals = null) => Run(chunk, keys, arguments, limits, seed, globals, kept: null);

    /// <summary>Runs a script that may use values of an earlier run.</summary>
    internal LuaResult Run(
        LuaChunk chunk, ReadOnlySpan<LuaValue> keys, ReadOnlySpan<LuaValue> arguments, LuaLimits limits, ulong seed,
        LuaTable? globals, KeptValues? kept)
    {
        _steps = _stepsAtStart = limits.Steps;
        _bytes = _bytesAtStart = limits.Bytes;
        PlanReport();
        _ids = kept?.LastId ?? _firstId;
        NativeCalls = 0;
        Random = new Prng(seed);
        Rand48 = null;
        Json = new JsonSettings();
        try
        {
            SetGlobal("KEYS", ListOf(keys));
            SetGlobal("ARGV", ListOf(arguments));
            Globals = globals ?? _allGlobals;
            _main.Stack[0] = new LuaValue((object)new LuaClosure(NextId(), chunk.Main, []));
            _main.Top = 1;
            return _main.TryCall(0, 0, 1) is { } error
                ? new LuaResult(LuaEnd.Failed, error.Value, error.Source!, error.Line)
                : new LuaResult(LuaEnd.Returned, _main.Stack[0]);
        }
        catch (LuaLimitException limit)
        {
            return new LuaResult(LuaEnd.Exhausted, new LuaValue(limit.Message));
        }
        finally
        {
            Globals = _allGlobals;
            (UsedBytes, IsOutOfMemory) = (AllocatedBytes, _bytes < 0);
            UsedSteps = limits.Steps - Math.Max(0, _steps);
            _steps = _bytes = _bytesAtStart = long.MaxValue;
            _main.Reset(); // Otherwise every shard would keep the values of its last script alive.
            foreach (Action restore in AfterRun) { restore(); }
            AfterRun.Clear();
        }
    }

    internal int NextId() => ++_ids;

    /// <summary>The id of the newest table, function or coroutine.</summary>
    internal int LastId => _ids;

    /// <summary>True for a table or function of the libraries, which no script can change.</summary>
    internal bool IsBuiltIn(LuaObject value) => value.Id <= _firstId;

    /// <summary>How deep tables within tables may be read and written by recursion: the less, the more calls are on the process' stack already.</summary>
    internal int MostNested => Math.Min(1000, 1080 - (4 * NativeCalls));

    /// <summary>All that was allocated so far.</summary>
    internal long AllocatedBytes => _bytesAtStart - _bytes;

    internal void TakeBytes(long count)
    {
        _bytes -= count;
        if (_bytes < _reportBelowBytes) { Report(); }
    }

    /// <summary>Changes how many bytes the running script may allocate in all.</summary>
    internal void LimitBytes(long limit)
    {
        long change = limit - _bytesAtStart;
        (_bytesAtStart, _bytes, _reportBelowBytes) = (limit, _bytes + change, Math.Max(0, _reportBelowBytes + change));
        TakeBytes(0);
    }

    /// <summary>The bytes that the last script allocated.</summary>
    internal long UsedBytes { get; private set; }

    /// <summary>True if the last script was stopped because it allocated too much.</summary>
    internal bool IsOutOfMemory { get; private set; }

    /// <summary>To be asked before so long a string is made.</summary>
    internal void TakeString(long length)
    {
        if (length > MostStringBytes) { throw new LuaLimitException("memory"); }
        TakeBytes(56 + length);
    }

    internal void TakeSteps(long count)
    {
        _steps -= count;
        if (_steps < _reportBelowSteps) { Report(); }
    }

    internal int TakeSlice()
    {
        TakeSteps(Slice);
        return Slice - 1;
    }

    internal void ReturnSteps(int count) => _steps += count;

    private void Report()
    {
        if (_bytes < 0) { throw new LuaLimitException("memory"); }
        if (_steps < 0) { throw new LuaLimitException("instructions"); }
        long steps = Math.Max(0, _reportBelowSteps + StepsPerReport - _steps);
        long bytes = Math.Max(0, _reportBelowBytes + BytesPerReport - _bytes);
        PlanReport();
        Worked?.Invoke(steps, bytes);
    }

    private void PlanReport()
    {
        _reportBelowSteps = Math.Max(0, _steps - StepsPerReport);
        _reportBelowBytes = Math.Max(0, _bytes - BytesPerReport);
    }

    private LuaValue ListOf(ReadOnlySpan<LuaValue> values)
    {
        var table = new LuaTable(this, values.Length);
        table.SetRange(1, values);
        return new LuaValue(table);
    }
}
