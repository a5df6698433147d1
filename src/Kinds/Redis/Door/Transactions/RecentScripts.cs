using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Door;

/// <summary>
/// The scripts that this member's clients have recently sent to a sharded keyspace with EVAL. Thread-safe.
/// </summary>
/// <remarks>
/// Clients such as ioredis send EVAL once on each connection, and EVALSHA afterwards. EVAL stores its script in at most
/// one shard, so a later call would get NOSCRIPT, and a transaction would commit its other commands.
/// </remarks>
internal sealed class RecentScripts
{
    private const int MaxBytes = 4 * 1024 * 1024;
    private const int MaxCount = 1000;
    private const int HashDigits = 40;

    private readonly Lock _gate = new();
    private readonly OrderedDictionary<string, byte[]> _scripts = new(StringComparer.OrdinalIgnoreCase);
    private readonly HashSet<string> _unloaded = new(StringComparer.OrdinalIgnoreCase);
    private int _bytes;

    /// <summary>Keeps the script of an EVAL, and forgets all scripts at SCRIPT FLUSH.</summary>
    public void Note(CommandSpec spec, Arguments words)
    {
        if (spec.Name is "eval" or "eval_ro" && words[1].Length <= MaxBytes) { Add(words[1]); }
        if (spec.Name != "script|flush") { return; }
        lock (_gate)
        {
            _scripts.Clear();
            _unloaded.Clear();
            _bytes = 0;
        }
    }

    /// <summary>Does the same for commands that arrived before the keyspace became sharded.</summary>
    public void Note(CommandBatch batch) => batch.ForEach(words => Note(CommandTable.Resolve(words)!, words));

    /// <summary>Returns the EVAL that does the same as an EVALSHA, or null if the user can send none.</summary>
    public Arguments? Expand(Arguments words, AccessUser user)
    {
        if (HashIn(words) is not { } hash) { return null; }
        CommandSpec spec = CommandTable.Resolve(words)!;
        byte[]? script;
        lock (_gate) { _scripts.TryGetValue(hash, out script); }
        if (script is null) { return null; }
        var eval = new Arguments();
        eval.Set(
        [
            (spec.Name == "evalsha" ? "eval"u8 : "eval_ro"u8).ToArray(), script,
            .. Enumerable.Range(2, words.Count - 2).Select(i => words[i].ToArray()),
        ]);
        return (user.Judge(spec, words) ?? user.Judge(CommandTable.Resolve(eval)!, eval)) is null ? eval : null;
    }

    /// <summary>True if a command names a script that <see cref="LoadAsync"/> has not stored in all shards.</summary>
    public bool IsUnloaded(Arguments words)
    {
        lock (_gate)
        {
            return _unloaded.Count > 0
                && CallsOf(words).Any(call => HashIn(call) is { } hash && _unloaded.Contains(hash));
        }
    }

    /// <summary>
    /// Stores the scripts of an EVALSHA or SCRIPT EXISTS in all shards, once. A shard that fails answers NOSCRIPT.
    /// </summary>
    public async ValueTask LoadAsync(RedisKeyspace keyspace, Arguments words, AccessUser user)
    {
        foreach (Arguments call in CallsOf(words))
        {
            if (!IsUnloaded(call) || Expand(call, user) is not { } eval) { continue; }
            ReadOnlyMemory<byte> command = LoadCommand(eval[1]);
            Task[] loading =
            [
                .. keyspace.Shards.Select(
                    shard => keyspace.ShardClient.ProposeOrWaitAsync(shard, command).AsTask()),
            ];
            foreach (Task one in loading) { await one.ConfigureAwait(false); }
            lock (_gate) { _unloaded.Remove(HashIn(call)!); }
        }
    }

    /// <summary>Returns the log command that stores a script.</summary>
    public static ReadOnlyMemory<byte> LoadCommand(ReadOnlySpan<byte> script)
    {
        (var load, var batch, var command) = (new Arguments(), new CommandBatch(), new ByteWriter());
        load.Set("SCRIPT"u8.ToArray(), "LOAD"u8.ToArray(), script.ToArray());
        batch.Add(load);
        batch.Write(command, database: 0, protocol: 2, isTransaction: false);
        return command.WrittenMemory;
    }

    /// <summary>Expands every call for a draft, as far as the copies of the scripts stay small.</summary>
    public List<Arguments> Expand(List<Arguments> commands, AccessUser user)
    {
        long room = MaxBytes;
        return commands.ConvertAll(words =>
        {
            Arguments? eval = room > 0 ? Expand(words, user) : null;
            room -= eval is null ? 0 : eval[1].Length;
            return eval ?? words;
        });
    }

    /// <summary>Expands the first call of each script, which loads it for the later calls in the same shard.</summary>
    public CommandBatch ExpandFirstCalls(CommandBatch queued, AccessUser user)
    {
        var batch = new CommandBatch();
        var seen = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        long room = (TransactionLimits.MaxBytes / 2) - queued.Length;
        queued.ForEach(words =>
        {
            if (HashIn(words) is { } hash && seen.Add(hash) && Expand(words, user) is { } eval && eval.Length <= room)
            {
                room -= eval.Length;
                words = eval;
            }

            batch.Add(words);
        });
        return batch;
    }

    // SCRIPT EXISTS says for each hash whether an EVALSHA would find its script.
    private static IEnumerable<Arguments> CallsOf(Arguments words)
    {
        return CommandTable.Resolve(words)!.Name == "script|exists"
            ? Enumerable.Range(2, words.Count - 2).Select(CallOf)
            : [words];

        Arguments CallOf(int place)
        {
            var call = new Arguments();
            call.Set("EVALSHA"u8.ToArray(), words[place].ToArray(), "0"u8.ToArray());
            return call;
        }
    }

    private static string? HashIn(Arguments words) =>
        CommandTable.Resolve(words)!.Name is "evalsha" or "evalsha_ro" && words[1].Length == HashDigits
            ? Encoding.Latin1.GetString(words[1])
            : null;

    /// <summary>Keeps a script.</summary>
    public void Add(ReadOnlySpan<byte> script)
    {
        string hash = RedisPart.HashOfScript(script);
        lock (_gate)
        {
            if (_scripts.ContainsKey(hash)) { return; }
            _scripts.Add(hash, script.ToArray());
            _unloaded.Add(hash);
            _bytes += script.Length;
            while (_bytes > MaxBytes || _scripts.Count > MaxCount)
            {
                _bytes -= _scripts.GetAt(0).Value.Length;
                _unloaded.Remove(_scripts.GetAt(0).Key);
                _scripts.RemoveAt(0);
            }
        }
    }
}
