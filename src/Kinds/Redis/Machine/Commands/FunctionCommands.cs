using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>FUNCTION and FCALL: libraries of Lua that stay.</summary>
/// <remarks>Each call finds a library's variables as its code has left them, alike on every member.</remarks>
internal static class FunctionCommands
{
    public static readonly ImmutableArray<CommandSpec> Table =
    [
        new("fcall", -3, "Mostv", "0,0,0", "@2:n0+1 RW", "7.0", "slow scripting", static call => Run(call, isReadOnly: false)),
        new("fcall_ro", -3, "Morstv", "0,0,0", "@2:n0+1 RO", "7.0", "slow scripting", static call => Run(call, isReadOnly: true)),
        new("function", -2, "", "0,0,0", "-", "7.0", "slow", static call => call.Refuse(Errors.Syntax)),
        new("function|delete", 3, "sw", "0,0,0", "-", "7.0", "write slow scripting", Delete),
        new("function|dump", 2, "s", "0,0,0", "-", "7.0", "slow scripting", Dump),
        new("function|flush", -2, "sw", "0,0,0", "-", "7.0", "write slow scripting", Flush),
        new("function|help", 2, "lt", "0,0,0", "-", "7.0", "slow scripting", static call => Help.Write(
            call.Reply,
            "FUNCTION <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
            "LOAD [REPLACE] <FUNCTION CODE>", "    Create a new library with the given library name and code.",
            "DELETE <LIBRARY NAME>", "    Delete the given library.",
            "LIST [LIBRARYNAME PATTERN] [WITHCODE]", "    Return general information on all the libraries.",
            "STATS", "    Return information about the current function running.",
            "KILL", "    Kill the current running function.",
            "FLUSH [ASYNC|SYNC]", "    Delete all the libraries.",
            "DUMP", "    Return a serialized payload representing the current libraries, can be restored using FUNCTION RESTORE command",
            "RESTORE <PAYLOAD> [FLUSH|APPEND|REPLACE]", "    Restore the libraries represented by the given payload.")),
        new("function|kill", 2, "Bs", "0,0,0", "-", "7.0", "slow scripting", static call => call.Refuse("NOTBUSY No scripts in execution right now.")),
        new("function|list", -2, "s", "0,0,0", "-", "7.0", "slow scripting", List),
        new("function|load", -3, "msw", "0,0,0", "-", "7.0", "write slow scripting", Load),
        new("function|restore", -3, "msw", "0,0,0", "-", "7.0", "write slow scripting", Restore),
        new("function|stats", 2, "Bs", "0,0,0", "-", "7.0", "slow scripting", Stats),
    ];

    private static void Run(Call call, bool isReadOnly)
    {
        string name = Encoding.Latin1.GetString(call[1]);
        if (FunctionBook.LibraryOf(call.Data, name, out string? hash) is not { } library)
        {
            call.Refuse("ERR Function not found");
            return;
        }

        if (!ScriptCommands.TryKeys(call, out Range keys, "ERR Bad number of keys provided")) { return; }
        ScriptHost host = call.Runner.Scripts;
        byte[]? code = null;
        hash ??= ScriptBook.HashOf(Code());
        LoadedLibrary? loaded = host.FindLibrary(hash, call.Data) ?? host.Load(Code(), call.Data, out _);
        (LibraryFunction Function, Lua.LuaValue)[] named = loaded?.Named(name) ?? [];
        bool writes = Array.Exists(named, static one => (one.Function.Flags & ScriptFlags.NoWrites) == 0);
        if (!call.IsLegacy && named.Length > 0) { name = named[^1].Function.Name; }
        if (isReadOnly && writes) { call.Refuse(ScriptCommands.WritesInReadOnly); }
        else if (loaded is { Values: not null } && call.Data.Level >= FeatureLevel.FunctionState)
        {
            host.RunFunction(call, loaded, name, isReadOnly, keys);
        }
        else { host.RunWithLibrary(call, Code(), name, isReadOnly, keys); }

        byte[] Code() => code ??= FunctionBook.Find(call.Data, library)
            ?? throw new InvariantException("the library of a function is missing");
    }

    private static void Load(Call call)
    {
        bool replaces = false;
        int at = 2;
        for (; at < call.Count - 1; at++)
        {
            if (!call.Is(at, "REPLACE"u8))
            {
                call.Refuse($"ERR Unknown option given: {Encoding.Latin1.GetString(call[at])}");
                return;
            }

            replaces = true;
        }

        if (!call.IsLegacy && !replaces && LibraryHeader.TryRead(call[at], isLegacy: false, out string name, out _) &&
            FunctionBook.Find(call.Data, name) is not null)
        {
            call.Refuse(AlreadyExists(name));
            return;
        }

        if (!TryRead(call, call.Words.Memory(at), out Library? library)) { return; }
        if (Objection(call, [library], replaces) is { } objection)
        {
            call.Refuse(objection);
            return;
        }

        Put(call, library);
        call.Reply.Bulk(Encoding.Latin1.GetBytes(library.Name));
    }

    private static void Dump(Call call)
    {
        var dump = new ByteWriter();
        FunctionDump.Write(dump, FunctionBook.All(call.Data).Select(static library => library.Code));
        call.Reply.Bulk(dump.Written);
    }

    private static void Restore(Call call)
    {
        if (call.Count > 4)
        {
            call.Refuse("ERR unknown subcommand or wrong number of arguments for 'restore'. Try FUNCTION HELP.");
            return;
        }

        bool replaces = call.Count == 4 && call.Is(3, "REPLACE"u8);
        bool flushes = call.Count == 4 && call.Is(3, "FLUSH"u8);
        if (call.Count == 4 && !replaces && !flushes && !call.Is(3, "APPEND"u8))
        {
            call.Refuse("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
            return;
        }

        if (FunctionDump.Read(call.Words.Memory(2), call.Data.HasRedis8) is not { } codes)
        {
            call.Refuse("ERR DUMP payload version or checksum are wrong");
            return;
        }

        var libraries = new List<Library>();
        foreach (byte[] code in codes)
        {
            if (!TryRead(call, code, out Library? library)) { return; }
            libraries.Add(library);
        }

        if (!flushes && Objection(call, libraries, replaces) is { } objection)
        {
            call.Refuse(objection.Replace("'", "", StringComparison.Ordinal)); // As Redis has it here.
            return;
        }

        if (flushes) { FunctionBook.Clear(call.Data); }
        foreach (Library library in libraries) { Put(call, library); }
        call.Reply.Ok();
    }

    private static bool TryRead(Call call, ReadOnlyMemory<byte> code, [NotNullWhen(true)] out Library? library)
    {
        library = null;
        if (!LibraryHeader.TryRead(code.Span, call.IsLegacy, out string name, out string error) ||
            call.Runner.Scripts.Load(code, call.Data, out error) is not { } loaded)
        {
            call.Reply.Error(Encoding.Latin1.GetBytes(error));
            return false;
        }

        library = new Library(name, code, loaded.Functions);
        return true;
    }

    // Null: they can all be added.
    private static string? Objection(Call call, List<Library> libraries, bool replaces)
    {
        foreach (Library library in libraries)
        {
            if (!replaces && FunctionBook.Find(call.Data, library.Name) is not null) { return AlreadyExists(library.Name); }
            foreach (LibraryFunction function in library.Functions)
            {
                if (FunctionBook.LibraryOf(call.Data, function.Name, out _) is { } other
                    && libraries.TrueForAll(added => added.Name != other))
                {
                    return $"ERR Function {function.Name} already exists";
                }
            }
        }

        return null;
    }

    private static string AlreadyExists(string library) => $"ERR Library '{library}' already exists";

    private static void Put(Call call, Library library)
    {
        if (FunctionBook.Find(call.Data, library.Name) is not null) { FunctionBook.Remove(call.Data, library.Name); }
        FunctionBook.Add(call.Data, library.Name, library.Code.Span, library.Functions);
    }

    private static void Delete(Call call)
    {
        string library = Encoding.Latin1.GetString(call[2]);
        if (FunctionBook.Find(call.Data, library) is null)
        {
            call.Refuse("ERR Library not found");
            return;
        }

        FunctionBook.Remove(call.Data, library);
        call.Reply.Ok();
    }

    private static void Flush(Call call)
    {
        if (call.Count > 3)
        {
            call.Refuse("ERR unknown subcommand or wrong number of arguments for 'flush'. Try FUNCTION HELP.");
            return;
        }

        if (call.Count == 3 && !call.Is(2, "SYNC"u8) && !call.Is(2, "ASYNC"u8))
        {
            call.Refuse("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
            return;
        }

        FunctionBook.Clear(call.Data);
        call.Reply.Ok();
    }

    private static void List(Call call)
    {
        byte[]? pattern = null;
        bool withCode = false;
        for (int i = 2; i < call.Count; i++)
        {
            if (!withCode && call.Is(i, "WITHCODE"u8)) { withCode = true; }
            else if (pattern is null && call.Is(i, "LIBRARYNAME"u8))
            {
                if (++i == call.Count)
                {
                    call.Refuse("ERR library name argument was not given");
                    return;
                }

                pattern = call[i].ToArray();
            }
            else
            {
                call.Refuse($"ERR Unknown argument {Encoding.Latin1.GetString(call[i])}");
                return;
            }
        }

        var all = FunctionBook.All(call.Data);
        if (pattern is not null) { all.RemoveAll(library => !Glob.Matches(pattern, Encoding.Latin1.GetBytes(library.Name))); }
        call.Reply.Array(all.Count);
        foreach ((string name, byte[] code) in all) { WriteLibrary(call, name, code, withCode); }
    }

    private static void WriteLibrary(Call call, string name, byte[] code, bool withCode)
    {
        List<LibraryFunction> functions = FunctionsOf(call, code);
        call.Reply.Map(withCode ? 4 : 3);
        call.Reply.Bulk("library_name"u8);
        call.Reply.Bulk(Encoding.Latin1.GetBytes(name));
        call.Reply.Bulk("engine"u8);
        call.Reply.Bulk("LUA"u8);
        call.Reply.Bulk("functions"u8);
        call.Reply.Array(functions.Count);
        foreach (LibraryFunction function in functions)
        {
            call.Reply.Map(3);
            call.Reply.Bulk("name"u8);
            call.Reply.Bulk(Encoding.Latin1.GetBytes(function.Name));
            call.Reply.Bulk("description"u8);
            string? description = call.IsLegacy && function.Description is "" ? null : function.Description;
            if (description is null) { call.Reply.Null(); }
            else { call.Reply.Bulk(Encoding.Latin1.GetBytes(description)); }
            string[] flags = [.. ScriptHeader.NamesOf(function.Flags)];
            call.Reply.Bulk("flags"u8);
            call.Reply.Set(flags.Length);
            foreach (string flag in flags) { call.Reply.Simple(Encoding.ASCII.GetBytes(flag)); }
        }

        if (!withCode) { return; }
        call.Reply.Bulk("library_code"u8);
        call.Reply.Bulk(code);
    }

    private static void Stats(Call call)
    {
        var all = FunctionBook.All(call.Data);
        call.Reply.Map(2);
        call.Reply.Bulk("running_script"u8);
        call.Reply.Null();
        call.Reply.Bulk("engines"u8);
        call.Reply.Map(1);
        call.Reply.Bulk("LUA"u8);
        call.Reply.Map(2);
        call.Reply.Bulk("libraries_count"u8);
        call.Reply.Integer(all.Count);
        call.Reply.Bulk("functions_count"u8);
        call.Reply.Integer(all.Sum(library => FunctionsOf(call, library.Code).Count));
    }

    // A library that a legacy entry has loaded may fail under today's rules. FCALL then reports its error.
    private static List<LibraryFunction> FunctionsOf(Call call, byte[] code) =>
        call.Runner.Scripts.Load(code, call.Data, out _)?.Functions ?? [];

    private sealed record Library(string Name, ReadOnlyMemory<byte> Code, List<LibraryFunction> Functions);
}
