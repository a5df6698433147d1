using System.Collections.Immutable;
using System.Text;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>EVAL and its kin. They run in the log or in a draft, even if they only read.</summary>
internal static class ScriptCommands
{
    public const string WritesInReadOnly = "ERR Can not execute a script with write flag using *_ro command.";

    public static readonly ImmutableArray<CommandSpec> Table =
    [
        new("eval", -3, "Mostv", "0,0,0", "@2:n0+1 RW", "2.6", "slow scripting", static call => Evaluate(call, isReadOnly: false)),
        new("eval_ro", -3, "Morstv", "0,0,0", "@2:n0+1 RO", "7.0", "slow scripting", static call => Evaluate(call, isReadOnly: true)),
        new("evalsha", -3, "Mostv", "0,0,0", "@2:n0+1 RW", "2.6", "slow scripting", static call => EvaluateKnown(call, isReadOnly: false)),
        new("evalsha_ro", -3, "Morstv", "0,0,0", "@2:n0+1 RO", "7.0", "slow scripting", static call => EvaluateKnown(call, isReadOnly: true)),
        new("script", -2, "", "0,0,0", "-", "2.6", "slow", static call => call.Refuse(Errors.Syntax)),
        new("script|exists", -3, "s", "0,0,0", "-", "2.6", "slow scripting", Exists),
        new("script|flush", -2, "s", "0,0,0", "-", "2.6", "slow scripting", Flush),
        new("script|help", 2, "lt", "0,0,0", "-", "5.0", "slow scripting", static call => Help.Write(
            call.Reply,
            "SCRIPT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
            "EXISTS <sha1> [<sha1> ...]", "    Return information about the existence of the scripts in the script cache.",
            "FLUSH [ASYNC|SYNC]", "    Flush the Lua scripts cache. Very dangerous on replicas.",
            "KILL", "    Kill the currently executing Lua script.",
            "LOAD <script>", "    Load a script into the scripts cache without executing it.")),
        new("script|kill", 2, "Bs", "0,0,0", "-", "2.6", "slow scripting", static call => call.Refuse("NOTBUSY No scripts in execution right now.")),
        new("script|load", 3, "st", "0,0,0", "-", "2.6", "slow scripting", Load),
    ];

    /// <summary>Reads the number of keys behind a script or a function's name.</summary>
    public static bool TryKeys(Call call, out Range keys, string notANumber = Errors.NotAnInteger)
    {
        keys = default;
        if (!call.TryInteger(2, out long count, notANumber)) { return false; }
        if (count > call.Count - 3) { return call.Refuse("ERR Number of keys can't be greater than number of args"); }
        if (count < 0) { return call.Refuse("ERR Number of keys can't be negative"); }
        keys = 3..(3 + (int)count);
        return true;
    }

    private static void Evaluate(Call call, bool isReadOnly)
    {
        if (!TryKeys(call, out Range keys)) { return; }
        string hash = ScriptBook.HashOf(call[1]);
        if (Compile(call, hash, call.Words.Memory(1)) is not { } script || !HasRoom(call, script)) { return; }

        // Storing a script would change what another prepared part finds under its hash.
        if (!call.Runner.IsAcrossSlots && !call.Runner.IsOverQuota) { ScriptBook.Keep(call.Data, hash, call[1]); }
        Run(call, script, hash, isReadOnly, keys);
    }

    private static void EvaluateKnown(Call call, bool isReadOnly)
    {
        Range keys = default;
        if ((call.IsLegacy || call[1].Length == 40) && !TryKeys(call, out keys)) { return; }
        string hash = Encoding.Latin1.GetString(call[1]).ToLowerInvariant();
        if (hash.Length != 40 || !ScriptBook.Has(call.Data, hash, out ulong lastUse))
        {
            call.Runner.SeekScriptInFirstShard();
            call.Refuse("NOSCRIPT No matching script. Please use EVAL.");
            return;
        }

        CompiledScript? script = call.Runner.Scripts.Compiled.Find(hash);
        if (script is not null) { ScriptHost.CheckSize(call.Data, script.Length); }
        script ??= Compile(call, hash, ScriptBook.Find(call.Data, hash)
            ?? throw new InvariantException("a script that has been used is missing"));
        if (script is null || !HasRoom(call, script)) { return; }
        ScriptBook.Use(call.Data, hash, lastUse);
        Run(call, script, hash, isReadOnly, keys);
    }

    // A script with a shebang line may write unless that line says otherwise.
    private static void Run(Call call, CompiledScript script, string hash, bool isReadOnly, Range keys)
    {
        bool neverWrites = (script.Flags & ScriptFlags.NoWrites) != 0;
        if (isReadOnly && !call.IsLegacy && script.HasHeader && !neverWrites) { call.Refuse(WritesInReadOnly); }
        else { call.Runner.Scripts.Run(call, script.Chunk, hash, isReadOnly || neverWrites, keys); }
    }

    private static CompiledScript? Compile(Call call, string hash, ReadOnlyMemory<byte> source)
    {
        ScriptHost.CheckSize(call.Data, source.Length);
        CompiledScript? script = call.Runner.Scripts.Compile(hash, source, out string error);
        if (script is null) { call.Reply.Error(Encoding.Latin1.GetBytes(error)); }
        return script;
    }

    // One that says what it does is refused as a whole; of others the command that writes is.
    private static bool HasRoom(Call call, CompiledScript script) =>
        !script.HasHeader || (script.Flags & (ScriptFlags.AllowOom | ScriptFlags.NoWrites)) != 0
        || call.Runner.HasRoom() || call.Refuse(Errors.OutOfMemory);

    private static void Load(Call call)
    {
        string hash = ScriptBook.HashOf(call[2]);
        if (Compile(call, hash, call.Words.Memory(2)) is not { } script || !HasRoom(call, script)) { return; }
        ScriptBook.Keep(call.Data, hash, call[2]);
        call.Reply.Bulk(hash);
    }

    private static void Exists(Call call)
    {
        call.Reply.Array(call.Count - 2);
        for (int i = 2; i < call.Count; i++)
        {
            call.Reply.Integer(call[i].Length == 40
                && ScriptBook.Has(call.Data, Encoding.Latin1.GetString(call[i]).ToLowerInvariant(), out _));
        }
    }

    private static void Flush(Call call)
    {
        if (call.Count > 3 || (call.Count == 3 && !call.Is(2, "SYNC"u8) && !call.Is(2, "ASYNC"u8)))
        {
            call.Refuse("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
            return;
        }

        ScriptBook.Clear(call.Data);
        call.Reply.Ok();
    }
}
