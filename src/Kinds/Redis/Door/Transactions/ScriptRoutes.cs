using System.Text;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>How a command of a sharded keyspace may be batched with others.</summary>
internal enum Route : byte
{
    /// <summary>It runs in its shard, or across slots with the commands before it.</summary>
    Any,

    /// <summary>It runs in the shards, and joins no batch that runs across slots.</summary>
    Shards,

    /// <summary>It runs across slots.</summary>
    Across,

    /// <summary>It is a batch of its own.</summary>
    Alone,
}

/// <summary>
/// Remembers which scripts have used keys outside the slot that they declare. Thread-safe: a lost or wrong entry only
/// makes a script take a slower way.
/// </summary>
/// <remarks>
/// The shards run their parts of a pipeline in parallel. A script that turns out to need another slot would then run
/// after later commands, so only scripts that have always stayed in their slot share a batch.
/// </remarks>
internal sealed class ScriptRoutes
{
    private const int Entries = 4096;
    private const ulong StateBits = 3;

    private readonly Lazy<ulong[]> _table = new(static () => new ulong[Entries]);

    private enum State : byte
    {
        Unknown,
        Stays,
        Crossed, // In its last run.
        HasCrossed, // In an earlier run.
    }

    /// <summary>True for a command that runs a script or a function.</summary>
    public static bool Concerns(CommandSpec spec) => spec.HasAny(CommandTraits.Scripting) && !spec.Keys.IsEmpty;

    /// <summary>Returns the route of a script whose declared keys lie in at most one slot.</summary>
    public Route RouteOf(Arguments words) => StateOf(MurmurHash.Compute(words[1])) switch
    {
        State.Stays => Route.Shards,
        State.Crossed => Route.Across,
        _ => Route.Alone,
    };

    /// <summary>Notes that a script has run to its end in its shard.</summary>
    public void NoteStayed(Arguments words)
    {
        ulong[] hashes = HashesOf(words);
        if (Array.TrueForAll(hashes, hash => StateOf(hash) <= State.Stays)) { Set(hashes, State.Stays); }
    }

    /// <summary>Notes that a script has needed another slot.</summary>
    public void NoteCrossed(Arguments words) => Set(HashesOf(words), State.Crossed);

    /// <summary>Notes which slot a script has used in a draft.</summary>
    public void NoteDraft(CommandSpec spec, Arguments words, int used)
    {
        int declared = CommandSlot.Of(spec, words);
        if (declared >= 0 && used == declared) { Set(HashesOf(words), State.HasCrossed); }
    }

    // A client that has sent a script with EVAL calls it by its SHA-1 afterwards.
    private static ulong[] HashesOf(Arguments words) => CommandTable.Resolve(words)!.Name is "eval" or "eval_ro"
        ? [MurmurHash.Compute(words[1]), MurmurHash.Compute(Encoding.ASCII.GetBytes(RedisPart.HashOfScript(words[1])))]
        : [MurmurHash.Compute(words[1])];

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
