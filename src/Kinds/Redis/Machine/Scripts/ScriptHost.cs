using System.Globalization;
using System.Text;
using Quorate.Redis.Machine.Lua;
using ByteWriter = Quorate.Core.ByteWriter;

namespace Quorate.Redis.Machine;

/// <summary>
/// Runs scripts for a machine. Every replica runs them, so no clock ends one: what it may do is counted, alike everywhere. One that wants more is undone, and told which limit it
/// has met.
/// </summary>
internal sealed class ScriptHost
{
    private const int MaxLibraries = 1000; // In memory.
    private const long MaxLibraryBytes = 16 * 1024 * 1024; // Of their sources and values.
    private const long MaxKeptValueBytes = 4 * 1024 * 1024; // Of one library. Results depend on this number.
    private const long StepsOfCall = 200; // What a command costs at least, in instructions of Lua.
    private const long MaxWrittenBytes = 128 * 1024 * 1024; // So that a short loop cannot use up the disk's reserve.
    private const int StepsPerUnit = 64; // Of the pacer's work.
    private const int ArgumentOverhead = 72; // A Lua string and its place in KEYS or ARGV.
    private const int CompileFactor = 16; // The compiler's memory for each byte of source.

    // Some tenths of a second, for which the other clients of the keyspace wait.
    private static readonly LuaLimits Limits = new(Steps: 30_000_000, Bytes: 128L * 1024 * 1024);

    private static readonly LuaChunk Caller =
        LuaChunk.Compile("return redis.called_function()(KEYS, ARGV)"u8.ToArray(), "@user_function", out _)!;

    private readonly Version _version;
    private readonly LuaRuntime _runtime;
    private readonly Dictionary<string, LoadedLibrary> _libraries = new(StringComparer.Ordinal); // By their hashes.
    private readonly Arguments _words = new();
    private readonly ByteWriter _wordBytes = new();
    private readonly ByteWriter _replyBytes = new();
    private readonly ReplyWriter _reply;
    private CommandRunner? _runner; // Of the script that runs.
    private Pacer? _pacer;
    private (long Rows, long WrittenBytes) _before;
    private bool _isReadOnly;
    private bool _hasStoredData; // Whether a command has given the script more than a count or a status.
    private long _libraryBytes;
    private bool _hasShownGlobals; // The code of a library can ask for them, and then depends on the call.
    private Action<LibraryFunction, LuaValue>? _register; // While a library runs.
    private LuaValue _function; // Of it the one that is called.
    private LuaTable? _libraryGlobals; // What its code sees before a function is called.

    public ScriptHost(Dataset data, CompiledScripts? compiled = null)
    {
        Compiled = compiled ?? new();
        _version = RedisVersion.At(data.Level);
        _reply = new ReplyWriter(_replyBytes) { IsLegacy = data.IsLegacy };
        _runtime = new LuaRuntime(AddLibrary, data.IsLegacy)
        {
            Worked = (steps, bytes) => _pacer?.Spend((steps / StepsPerUnit) + (bytes / 1024)),
        };
    }

    /// <inheritdoc cref="Dataset.IsLegacy"/>
    public bool IsLegacy => _runtime.IsLegacy;

    /// <summary>The scripts that need not be compiled again.</summary>
    public CompiledScripts Compiled { get; }

    /// <summary>The number of instructions that one script may execute.</summary>
    public static long MostSteps => Limits.Steps;

    /// <summary>The bytes that the running script or library holds, about.</summary>
    public long HeldBytes => _pacer is null ? 0 : _runtime.AllocatedBytes + _replyBytes.Length;

    /// <summary>True if this host has the libraries that the scripts of an entry must see.</summary>
    public bool Fits(Dataset data) => IsLegacy == data.IsLegacy && _version == RedisVersion.At(data.Level);

    /// <summary>Refuses a source that is too large to compile, whether or not this member has it compiled.</summary>
    public static void CheckSize(Dataset data, int sourceBytes)
    {
        CommandMemory memory = data.Memory;
        if (memory.IsBounded && (long)sourceBytes * CompileFactor > memory.Limit) { throw memory.Exceeded(); }
    }

    /// <summary>Compiles a script, or finds it compiled. Returns null if it does not compile.</summary>
    public CompiledScript? Compile(string hash, ReadOnlyMemory<byte> script, out string error)
    {
        error = "";
        if (Compiled.Find(hash) is { } known) { return known; }
        if (!ScriptHeader.TryRead(script, out ReadOnlyMemory<byte> body, out ScriptFlags flags, out error))
        {
            return null;
        }

        if (LuaChunk.Compile(body, "@user_script", out string? wrong) is { } chunk)
        {
            return Compiled.Add(hash, new(chunk, script.Length, script.Span.StartsWith("#!"u8), flags));
        }

        error = $"ERR Error compiling script (new function): {wrong}";
        return null;
    }

    /// <summary>Runs a script within a command, and writes its reply.</summary>
    /// <param name="call">The command.</param>
    /// <param name="chunk">The script.</param>
    /// <param name="name">What errors call it: its hash, or a function's name.</param>
    /// <param name="isReadOnly">True if it may not write.</param>
    /// <param name="keys">The range of words that are keys; what is behind them are the arguments.</param>
    public void Run(Call call, LuaChunk chunk, string name, bool isReadOnly, Range keys) =>
        Run(call, chunk, name, isReadOnly, keys, globals: null, kept: null);

    private void Run(
        Call call, LuaChunk chunk, string name, bool isReadOnly, Range keys, LuaTable? globals, KeptValues? kept)
    {
        (int start, int count) = keys.GetOffsetAndLength(call.Count);
        CommandMemory memory = call.Data.Memory;
        for (int i = start; i < call.Count; i++) { memory.Take(call[i].Length + ArgumentOverhead); }
        var words = new LuaValue[call.Count - start];
        for (int i = 0; i < words.Length; i++) { words[i] = new LuaValue(call[start + i]); }
        (CommandRunner? before, bool wasReadOnly, int database, CommandContext context, bool isAwaited) = (_runner, _isReadOnly, call.Data.Database, call.Runner.Context, call.Runner.IsAwaited);
        (_runner, _isReadOnly) = (call.Runner, isReadOnly);
        (_pacer, _before) = (call.Data.Pacer, call.Data.Counts);
        call.Runner.Context = CommandContext.Script;
        call.Runner.IsAwaited = true; // The script waits, on every member alike.
        (_reply.Protocol, _hasStoredData) = (2, false);
        bool ownsUndo = call.Runner.Scope is null; // Only in entries below FeatureLevel.AtomicRedis.
        if (ownsUndo) { call.Data.BeginUndo(isScope: true); }
        call.Data.Undo!.BeginScript();
        bool isKept = false;
        int notes = call.Runner.Denials.Count;
        try
        {
            long most = Math.Min(Limits.Steps, call.Runner.ScriptSteps);
            var limits = new LuaLimits(most, memory.IsBounded ? memory.Limit - memory.Used : Limits.Bytes);
            LuaResult result = _runtime.Run(
                chunk, words.AsSpan(0, count), words.AsSpan(count), limits, call.Random.Next(), globals, kept);
            call.Runner.ScriptSteps -= _runtime.UsedSteps;
            isKept = result.End != LuaEnd.Exhausted;
            if (memory.IsBounded && _runtime.IsOutOfMemory) { throw memory.Exceeded(); }
            if (!isKept && _runtime.UsedSteps >= most)
            {
                result = new(result.End, new LuaValue($"{result.Value} (the limit is {most})"));
            }

            if (!isKept && !ownsUndo) { throw new LimitReachedException($"ERR {result.Value}"); }
            bool hasWritten = call.Runner.Scope is { HasWritten: true };
            if (hasWritten && _hasStoredData && !result.Value.IsNil) { call.Runner.TakeJob(); }
            memory.Script = _runtime.UsedBytes;
            long room = memory.IsBounded ? memory.ReplyRoom : int.MaxValue;
            call.Reply.Restrict(call.Reply.Bytes.Length + room + ReplyWriter.MostHeadBytes);
            Write(call, result, name);
            if (memory.IsBounded && call.Reply.Size > room) { throw memory.Exceeded(); }
        }
        catch (LimitReachedException) when (!ownsUndo)
        {
            call.Runner.ScriptSteps = 0; // The rest of a pipeline waits for another entry.
            throw;
        }
        catch (LimitReachedException stopped)
        {
            if (call.Data.Head.IsSharded) { call.Runner.ScriptSteps -= _runtime.UsedSteps; } // Of others, older members do not count them.
            call.Reply.Error($"{stopped.Message}; nothing of it has happened");
        }
        finally
        {
            (_pacer, memory.Script) = (null, 0);
            _replyBytes.Clear(maxRetainedBytes: 64 * 1024);
            _wordBytes.Clear(maxRetainedBytes: 64 * 1024);
            call.Data.Undo!.EndScript();
            if (ownsUndo) { call.Data.EndUndo(isKept); }
            if (ownsUndo && !isKept) { call.Runner.ForgetUndone(notes); }
            call.Data.Database = database;
            (call.Runner.Context, call.Runner.IsAwaited) = (context, isAwaited);
            (_runner, _isReadOnly) = (before, wasReadOnly);
        }
    }

    /// <summary>Calls a function of a library whose values are kept. The library's code does not run.</summary>
    public void RunFunction(Call call, LoadedLibrary library, string name, bool isReadOnly, Range keys)
    {
        call.Data.Memory.Take(library.Bytes);
        foreach ((LibraryFunction function, LuaValue callback) in library.Named(name))
        {
            _function = callback;
            isReadOnly |= (function.Flags & ScriptFlags.NoWrites) != 0;
        }

        try
        {
            Run(call, Caller, name, isReadOnly, keys, _libraryGlobals, library.Values);
        }
        finally
        {
            _function = default;
        }
    }

    /// <summary>Runs the code of a library, and then one of its functions.</summary>
    public void RunWithLibrary(Call call, ReadOnlyMemory<byte> library, string name, bool isReadOnly, Range keys)
    {
        if (ChunkOf(library) is not { } chunk)
        {
            call.RefuseAtLimit("ERR the library of this function is too complex to be called");
            return;
        }

        _register = (function, body) =>
        {
            if (!function.Name.Equals(name, StringComparison.OrdinalIgnoreCase)) { return; }
            _function = body;
            _isReadOnly |= (function.Flags & ScriptFlags.NoWrites) != 0;
        };
        try
        {
            Run(call, chunk, name, isReadOnly, keys, _libraryGlobals, kept: null);
        }
        finally
        {
            _register = null;
            _function = default;
        }
    }

    /// <summary>Finds a library that has been loaded, and counts the same cost as <see cref="Load"/>.</summary>
    public LoadedLibrary? FindLibrary(string hash, Dataset? data)
    {
        if (!_libraries.TryGetValue(hash, out LoadedLibrary? known) || data is null) { return known; }
        CheckSize(data, known.Length);
        data.Cost += known.Steps;
        return known;
    }

    /// <summary>Runs a library's code to learn which functions it has. Returns null if it is refused.</summary>
    /// <param name="library">The code.</param>
    /// <param name="data">Bears the cost, which is the same whether this member has done it before or not; null: nobody does.</param>
    /// <param name="error">What is wrong with it.</param>
    public LoadedLibrary? Load(ReadOnlyMemory<byte> library, Dataset? data, out string error)
    {
        error = "";
        if (data is not null) { CheckSize(data, library.Length); }
        string hash = ScriptBook.HashOf(library.Span);
        if (FindLibrary(hash, data) is { } known) { return known; }
        LuaChunk? chunk = LuaChunk.Compile(library[library.Span.IndexOf((byte)'\n')..], "@user_function", out string? wrong);
        if (chunk is null)
        {
            error = $"ERR Error compiling function: {wrong}";
            return null;
        }

        List<(LibraryFunction Function, LuaValue Callback)> found = [];
        LuaResult result = RunLibrary(chunk, data?.Pacer, found);
        if (data is not null) { data.Cost += _runtime.UsedSteps; }
        if (result.End == LuaEnd.Exhausted)
        {
            error = $"ERR FUNCTION LOAD timeout: {result.Value}";
            return data?.Undo is null ? null : throw new LimitReachedException(error);
        }

        if (result.End != LuaEnd.Returned)
        {
            string reason = !IsLegacy ? ScriptFunctions.ErrorText(result.Value)
                : (result.Value.Table is { } table ? table["err"] : result.Value).ToString();
            error = $"ERR Error registering functions: {reason}";
            return null;
        }

        string? twice = found.GroupBy(static one => one.Function.Name)
            .FirstOrDefault(static group => group.Count() > 1)?.Key;
        string failed = IsLegacy ? "ERR Error registering functions:" : "ERR Error registering functions: ERR";
        error = found.Count == 0 ? "ERR No functions registered"
            : twice is not null ? $"{failed} Function already exists in the library"
            : found.Any(static one => !LibraryHeader.IsName(one.Function.Name))
                ? $"{failed} Library names can only contain letters, numbers, or underscores(_) and must be at least one character long"
                : "";
        return error.Length > 0 ? null : Keep(hash, library.Length, found);
    }

    // Whether the values are kept follows from the code alone, so all members decide alike.
    private LoadedLibrary Keep(string hash, int length, List<(LibraryFunction Function, LuaValue Callback)> found)
    {
        KeptValues? values = _hasShownGlobals || _runtime.UsedBytes > MaxKeptValueBytes ? null
            : KeptValues.TryKeep(_runtime, found.Select(static one => one.Callback));
        if (values is null) { found = found.ConvertAll(static one => (one.Function, default(LuaValue))); }
        long bytes = length + (values is null ? 0 : _runtime.UsedBytes);
        _libraryBytes += bytes;
        if (_libraries.Count >= MaxLibraries || _libraryBytes > MaxLibraryBytes)
        {
            _libraries.Clear();
            _libraryBytes = bytes;
        }

        return _libraries[hash] = new(found)
        {
            Length = length,
            Steps = _runtime.UsedSteps,
            Bytes = _runtime.UsedBytes,
            Values = values,
        };
    }

    private LuaResult RunLibrary(LuaChunk chunk, Pacer? pacer, List<(LibraryFunction, LuaValue)> found)
    {
        (_register, _pacer, _hasShownGlobals) = ((function, callback) => found.Add((function, callback)), pacer, false);
        try
        {
            return _runtime.Run(chunk, [], [], Limits, seed: 0, _libraryGlobals);
        }
        finally
        {
            (_register, _pacer) = (null, null);
        }
    }

    // A library with a last line that calls the function which is wanted.
    private LuaChunk? ChunkOf(ReadOnlyMemory<byte> library)
    {
        string key = "function " + ScriptBook.HashOf(library.Span);
        if (Compiled.Find(key) is { } known) { return known.Chunk; }
        ReadOnlyMemory<byte> body = library[library.Span.IndexOf((byte)'\n')..];
        LuaChunk? chunk = LuaChunk.Compile((byte[])[.. body.Span, .. "\nreturn redis.called_function()(KEYS, ARGV)"u8], "@user_function", out _)
            ?? LuaChunk.Compile( // Nothing may stand behind a return.
                (byte[])[.. "(function(...)"u8, .. body.Span, .. "\nend)(...)\nreturn redis.called_function()(KEYS, ARGV)"u8], "@user_function", out _);
        return chunk is null ? null : Compiled.Add(key, new(chunk, library.Length)).Chunk;
    }

    private void Write(Call call, in LuaResult result, string name)
    {
        if (result.End == LuaEnd.Returned)
        {
            ScriptValues.Write(call.Reply, result.Value, IsLegacy ? call.Reply.Protocol : _reply.Protocol);
            return;
        }

        if (result.End == LuaEnd.Exhausted)
        {
            call.Reply.Error($"ERR {result.Value}; nothing of it has happened");
            return;
        }

        string text = !IsLegacy ? ScriptFunctions.ErrorText(result.Value)
            : result.Value.Table is { } table && table["err"] is { Type: LuaType.Text } error ? error.ToString()
            : "ERR " + result.Value;
        call.Reply.Error(Encoding.Latin1.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{text} script: {name}, on {result.Source}:{result.Line}.")));
    }

    private void AddLibrary(LuaRuntime runtime)
    {
        LuaTable redis = runtime.NewTable();
        redis["call"] = runtime.NewFunction(call => Execute(call, isProtected: false));
        redis["pcall"] = runtime.NewFunction(call => Execute(call, isProtected: true));
        redis["error_reply"] = runtime.NewFunction(static call => Single(call, "err"));
        redis["status_reply"] = runtime.NewFunction(static call => Single(call, "ok"));
        redis["sha1hex"] = runtime.NewFunction(Hash);
        redis["setresp"] = runtime.NewFunction(SetProtocol);
        redis["log"] = runtime.NewFunction(static call => call.Count < 2 ? throw Fail(call, "ERR redis.log() requires two arguments or more.")
            : call.Number(0) is < 0 or > 3 ? throw Fail(call, "ERR Invalid debug level.") : LuaCall.Nothing);
        redis["replicate_commands"] = runtime.NewFunction(static call => call.Return(true));
        redis["set_repl"] = runtime.NewFunction(static _ => LuaCall.Nothing);
        redis["breakpoint"] = runtime.NewFunction(static call => call.Return(false));
        redis["debug"] = runtime.NewFunction(static _ => LuaCall.Nothing);
        redis["acl_check_cmd"] = runtime.NewFunction(MayRun);
        foreach ((string name, int value) in ((string, int)[])[("REPL_NONE", 0), ("REPL_AOF", 1), ("REPL_SLAVE", 2), ("REPL_REPLICA", 2), ("REPL_ALL", 3)]) { redis[name] = new LuaValue(value); }

        if (!runtime.IsLegacy) { ScriptFunctions.AddTo(runtime, redis); }

        // A library's code sees next to nothing; its functions see what scripts do.
        LuaTable library = runtime.NewGlobals();
        library["register_function"] = runtime.NewFunction(Register);
        library["called_function"] = runtime.NewFunction(call =>
        {
            _hasShownGlobals = true;
            call.Runtime.ShowAllGlobals();
            return call.Return(_function);
        });
        library["log"] = redis["log"];
        foreach (LuaTable table in (ReadOnlySpan<LuaTable>)[redis, library])
        {
            table["REDIS_VERSION"] = new LuaValue(_version.ToString());
            table["REDIS_VERSION_NUM"] = new LuaValue((_version.Major << 16) | (_version.Minor << 8) | _version.Build);
            foreach ((string name, int value) in ((string, int)[])[("LOG_DEBUG", 0), ("LOG_VERBOSE", 1), ("LOG_NOTICE", 2), ("LOG_WARNING", 3)]) { table[name] = new LuaValue(value); }
        }

        runtime.SetGlobal("redis", new LuaValue(redis));
        _libraryGlobals = runtime.NewGlobals();
        _libraryGlobals["redis"] = new LuaValue(library);
        _libraryGlobals.Protect();
    }

    private int MayRun(LuaCall call)
    {
        if (_runner is null) { throw Fail(call, "ERR redis.acl_check_cmd can only be called inside a script invocation"); }
        if (ReadWords(call) is { } objection) { throw Fail(call, objection); }
        CommandSpec spec = CommandTable.Resolve(_words, _runner.Data.Level)
            ?? throw Fail(call, "ERR Invalid command passed to redis.acl_check_cmd()");
        if (!IsLegacy && !spec.Takes(_words.Count))
        {
            throw Fail(call, "ERR Wrong number of args for redis.acl_check_cmd()");
        }

        return call.Return(_runner.User?.Judge(spec, _words, _runner.Data.Level) is null);
    }

    private int Execute(LuaCall call, bool isProtected)
    {
        if (_runner is null) { throw Fail(call, "ERR redis.call can only be called inside a script invocation"); }
        if (ReadWords(call) is { } malformed) { return Refuse(call, Table(call, "err", malformed), isProtected); }
        if (CommandTable.FindForScript(_words, _isReadOnly, _runner.Data.Level, out CommandSpec? spec) is { } objection)
        {
            return Refuse(call, Counted(Table(call, "err", objection)), isProtected);
        }

        call.Runtime.TakeSteps(StepsOfCall + (_wordBytes.Length / 16));
        long cost = _runner.Data.Cost;
        _runner.Monitor?.Runs(_runner.Data.Database, spec!, _words);
        _runner.HasRead |= spec!.IsReadOnly;
        CommandMemory memory = _runner.Data.Memory;
        memory.Script = _runtime.AllocatedBytes;
        _runner.IsReplyUnused = call.IsStatement;
        _runner.Run(_words, spec, _reply);
        if (memory.IsBounded) { CheckLimits(_runner.Data, memory); }
        call.Runtime.TakeSteps((_runner.Data.Cost - cost) / 16);
        call.Runtime.TakeSteps(_replyBytes.Length / 16);
        int at = 0;
        LuaValue value = ScriptValues.Read(call.Runtime, _replyBytes.Written, ref at);
        bool isError = _replyBytes.Written[0] == (byte)'-';
        _hasStoredData |= !call.IsStatement && !isError && value.IsTrue
            && _replyBytes.Written[0] is not ((byte)':' or (byte)'+') && spec.Name is not ("time" or "xadd");
        _replyBytes.Clear(maxRetainedBytes: 64 * 1024);
        if (memory.IsBounded) { CheckLimits(_runner.Data, memory); }
        return isError ? Refuse(call, Counted(value), isProtected) : call.Return(value);
    }

    // The script may allocate what its commands have left, less the buffer of the reply that it is about to copy.
    private void CheckLimits(Dataset data, CommandMemory memory)
    {
        if (data.Counts.WrittenBytes - _before.WrittenBytes > MaxWrittenBytes
            && _runner!.Confinement is not { IsSettling: true })
        {
            throw new LimitReachedException("ERR script wrote more than its limit of 128 MiB");
        }

        if (data.Counts.Rows - _before.Rows > memory.MaxScriptRows)
        {
            throw CommandMemory.Exceeded($"reads or writes more than {memory.MaxScriptRows} elements in one script");
        }

        _runtime.LimitBytes(memory.Limit - memory.Held - memory.Working - (2L * _replyBytes.Length));
    }

    // Redis marks the error of a command as one that its statistics have counted, and scripts see the mark.
    private LuaValue Counted(in LuaValue error)
    {
        if (!IsLegacy) { error.Table!["ignore_error_stats_update"] = new LuaValue(true); }
        return error;
    }

    private string? ReadWords(LuaCall call)
    {
        if (call.Count == 0) { return "ERR Please specify at least one argument for this redis lib call"; }
        long size = 0;
        for (int i = 0; i < call.Count; i++) { size += call[i].Bytes.Length; }
        if (size > StringCommands.MostBytes)
        {
            const string TooLarge = "ERR the command is too large";
            return _runner?.Scope is null ? TooLarge : throw new LimitReachedException(TooLarge);
        }

        _wordBytes.Clear(maxRetainedBytes: 64 * 1024);
        Span<byte> digits = stackalloc byte[Numbers.MostDigits];
        Span<(int Start, int Length)> places = call.Count <= 64 ? stackalloc (int, int)[call.Count] : new (int, int)[call.Count];
        for (int i = 0; i < call.Count; i++)
        {
            int start = _wordBytes.Length;
            if (call[i].IsNumber)
            {
                double number = !IsLegacy && call[i].Number == 0 ? 0 : call[i].Number; // An argument is never -0.
                _wordBytes.Raw(digits[..FloatText.Write(number, IsLegacy, digits)]);
            }
            else if (call[i].Type == LuaType.Text) { _wordBytes.Raw(call[i].Bytes.Span); }
            else { return "ERR Lua redis lib command arguments must be strings or integers"; }
            places[i] = (start, _wordBytes.Length - start);
        }

        _words.Clear(_wordBytes.WrittenMemory);
        foreach ((int start, int length) in places) { _words.Add(start, length); }
        return null;
    }

    private static int Refuse(LuaCall call, in LuaValue error, bool isProtected) =>
        isProtected ? call.Return(error) : throw call.Error(error);

    internal static LuaErrorException Fail(LuaCall call, string error) => call.Error(Table(call, "err", error));

    internal static LuaValue Table(LuaCall call, string name, string value)
    {
        LuaTable table = call.Runtime.NewTable(0, 1);
        table[name] = call.Runtime.NewString(Encoding.Latin1.GetBytes(value));
        return new LuaValue(table);
    }

    private static int Single(LuaCall call, string name)
    {
        if (call.Count != 1 || call[0].Type != LuaType.Text) { return call.Return(Table(call, "err", "ERR wrong number or type of arguments")); }
        string text = call[0].ToString();
        bool needsWord = name == "err" && !text.Contains(' ', StringComparison.Ordinal);
        return call.Return(Table(call, name, needsWord ? "ERR " + text.TrimStart('-') : name == "err" ? text.TrimStart('-') : text));
    }

    private static int Hash(LuaCall call)
    {
        if (call.Count != 1) { throw Fail(call, "ERR wrong number of arguments"); }
        byte[] text = call.Runtime.IsLegacy ? call.Text(0) : LuaArithmetic.TextOf(call[0]) ?? [];
        call.Runtime.TakeSteps(text.Length / 16);
        return call.Return(new LuaValue(ScriptBook.HashOf(text)));
    }

    private int SetProtocol(LuaCall call)
    {
        if (call.Count != 1) { throw Fail(call, "ERR redis.setresp() requires one argument."); }
        double protocol = IsLegacy ? call.Number(0) : ScriptFunctions.IntegerOrZero(call, 0);
        if (protocol is not (2 or 3)) { throw Fail(call, "ERR RESP version must be 2 or 3."); }
        _reply.Protocol = (int)protocol;
        return LuaCall.Nothing;
    }

    private int Register(LuaCall call)
    {
        if (_register is not { } register) { throw Fail(call, "ERR redis.register_function can only be called on FUNCTION LOAD command"); }
        if (call.Count is < 1 or > 2) { throw Fail(call, "ERR wrong number of arguments to redis.register_function"); }
        LuaTable? named = call.Count == 1 ? call[0].Table : null;
        if (call.Count == 1 && named is null) { throw Fail(call, "ERR calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments)."); }
        (LibraryFunction function, LuaValue body) = named is null ? ReadTwo(call) : ReadNamed(call, named);
        register(function, body);
        return LuaCall.Nothing;
    }

    private static bool IsText(LuaCall call, in LuaValue value) =>
        value.Type == LuaType.Text || (value.IsNumber && !call.Runtime.IsLegacy);

    private static (LibraryFunction Function, LuaValue Body) ReadTwo(LuaCall call)
    {
        if (!IsText(call, call[0])) { throw Fail(call, "ERR first argument to redis.register_function must be a string"); }
        if (call[1].Type != LuaType.Function) { throw Fail(call, "ERR second argument to redis.register_function must be a function"); }
        return (new LibraryFunction(call[0].ToString(), ScriptFlags.None, Description: null), call[1]);
    }

    private static (LibraryFunction Function, LuaValue Body) ReadNamed(LuaCall call, LuaTable named)
    {
        (string? name, string? description, LuaValue body, ScriptFlags flags) = (null, null, default, ScriptFlags.None);
        LuaValue key = default;
        while (named.TryNext(ref key, out LuaValue value) && !key.IsNil)
        {
            string argument = IsText(call, key) ? key.ToString() : throw Fail(call, "ERR named argument key given to redis.register_function is not a string");
            switch (call.Runtime.IsLegacy ? argument : argument.ToLowerInvariant())
            {
                case "function_name":
                    name = IsText(call, value) ? value.ToString() : throw Fail(call, "ERR function_name argument given to redis.register_function must be a string");
                    break;
                case "description":
                    description = IsText(call, value) ? value.ToString() : throw Fail(call, "ERR description argument given to redis.register_function must be a string");
                    break;
                case "callback":
                    body = value.Type == LuaType.Function ? value : throw Fail(call, "ERR callback argument given to redis.register_function must be a function");
                    break;
                case "flags":
                    LuaTable list = value.Table ?? throw Fail(call, "ERR flags argument to redis.register_function must be a table representing function flags");
                    for (int i = 1; !list[i].IsNil; i++)
                    {
                        if (!ScriptHeader.TryFlag(list[i].ToString(), ref flags)) { throw Fail(call, "ERR unknown flag given"); }
                    }

                    break;
                default:
                    throw Fail(call, "ERR unknown argument given to redis.register_function");
            }
        }

        if (name is null) { throw Fail(call, "ERR redis.register_function must get a function name argument"); }
        return body.IsNil ? throw Fail(call, "ERR redis.register_function must get a callback argument") : (new LibraryFunction(name, flags, description), body);
    }
}
