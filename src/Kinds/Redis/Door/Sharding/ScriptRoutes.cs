using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>
/// Knows which scripts may use keys outside the slot that they declare. Thread-safe: a lost entry is found again.
/// </summary>
/// <param name="keyspace">The keyspace.</param>
internal sealed class ScriptRoutes(RedisKeyspace keyspace)
{
    private const int Entries = 4096;
    private const ulong StateBits = 3;

    private readonly Lazy<ulong[]> _table = new(static () => new ulong[Entries]);

    private enum State : byte
    {
        Unknown,
        Confined, // By its text.
        Unsure,
        Crossed, // In its last run.
    }

    /// <summary>True for a command that runs a script or a function.</summary>
    public static bool Concerns(CommandSpec spec) => spec.HasAny(CommandTraits.Scripting) && !spec.Keys.IsEmpty;

    /// <summary>Says which batches a script may join, if its declared keys lie in at most one slot.</summary>
    public Batching Classify(CommandSpec spec, Arguments words)
    {
        ulong hash = MurmurHash.Compute(words[1]);
        State state = StateOf(hash);
        if (state == State.Unknown) { Set([hash], state = Examine(spec, words)); }
        return state switch
        {
            State.Confined => Batching.InShards,
            State.Crossed => Batching.CrossSlot,
            _ => Batching.MayLeaveSlot,
        };
    }

    /// <summary>Notes that a script has needed another slot.</summary>
    public void NoteCrossed(Arguments words) => Set(HashesOf(words), State.Crossed);

    /// <summary>Notes which slot a script has used in a draft.</summary>
    public void NoteDraft(CommandSpec spec, Arguments words, int used)
    {
        int declared = CommandSlot.Of(spec, words);
        if (declared >= 0 && used == declared && StateOf(MurmurHash.Compute(words[1])) == State.Crossed)
        {
            Set(HashesOf(words), State.Unsure);
        }
    }

    // A client that has sent a script with EVAL calls it by its SHA-1 afterwards.
    private static ulong[] HashesOf(Arguments words) => CommandTable.Resolve(words)!.Name is "eval" or "eval_ro"
        ? [MurmurHash.Compute(words[1]), MurmurHash.Compute(Encoding.ASCII.GetBytes(RedisPart.HashOfScript(words[1])))]
        : [MurmurHash.Compute(words[1])];

    private State Examine(CommandSpec spec, Arguments words)
    {
        if (spec.Name is "fcall" or "fcall_ro") { return State.Unsure; }
        byte[]? script = spec.Name is "eval" or "eval_ro" ? words[1].ToArray() : FindScript(words);
        return script is null ? State.Unknown
            : ScriptShape.UsesOnlyDeclaredKeys(script) ? State.Confined
            : State.Unsure;
    }

    // SCRIPT LOAD stores a script in every shard, and this member has the first.
    private byte[]? FindScript(Arguments call)
    {
        if (keyspace.RecentScripts.Expand(call, AccessUser.Open) is { } eval) { return eval[1].ToArray(); }
        if (!keyspace.TryFind(out ShardId first, out _)) { return null; }
        using IReadView? view = keyspace.ShardClient.OpenNow(first);
        try
        {
            return view is null ? null : new StructureReader(view, clock: 0, unixTime: 0, seed: 0).FindScript(call[1]);
        }
        catch (CorruptFileException damage)
        {
            keyspace.ReportDamage(damage, first);
            return null;
        }
    }

    private State StateOf(ulong hash) =>
        Volatile.Read(ref EntryOf(hash)) is var entry && (entry | StateBits) == (hash | StateBits)
            ? (State)(entry & StateBits)
            : State.Unknown;

    private void Set(ulong[] hashes, State state)
    {
        foreach (ulong hash in hashes) { Volatile.Write(ref EntryOf(hash), (hash & ~StateBits) | (ulong)state); }
    }

    private ref ulong EntryOf(ulong hash) => ref _table.Value[(hash >> 32) % Entries];
}
