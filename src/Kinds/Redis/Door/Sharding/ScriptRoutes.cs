using System.Text;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>
/// Knows which scripts have used keys outside the slot that they declare. Thread-safe: a lost entry is found again.
/// </summary>
internal sealed class ScriptRoutes
{
    private const int Entries = 4096;

    private readonly Lazy<ulong[]> _table = new(static () => new ulong[Entries]);

    /// <summary>True for a command that runs a script or a function.</summary>
    public static bool Concerns(CommandSpec spec) => spec.HasAny(CommandTraits.Scripting) && !spec.Keys.IsEmpty;

    /// <summary>True if a script has needed another slot in its last run.</summary>
    public bool HasCrossed(Arguments words) =>
        _table.IsValueCreated && MurmurHash.Compute(words[1]) is var hash && Volatile.Read(ref EntryOf(hash)) == hash;

    /// <summary>Notes that a script has needed another slot.</summary>
    public void NoteCrossed(Arguments words) => Set(words, hasCrossed: true);

    /// <summary>Notes which slot a script has used in a draft.</summary>
    public void NoteDraft(CommandSpec spec, Arguments words, int used)
    {
        int declared = CommandSlot.Of(spec, words);
        if (declared >= 0 && used == declared && HasCrossed(words)) { Set(words, hasCrossed: false); }
    }

    // A client that has sent a script with EVAL calls it by its SHA-1 afterwards.
    private static ulong[] HashesOf(Arguments words) => CommandTable.Resolve(words)!.Name is "eval" or "eval_ro"
        ? [MurmurHash.Compute(words[1]), MurmurHash.Compute(Encoding.ASCII.GetBytes(RedisPart.HashOfScript(words[1])))]
        : [MurmurHash.Compute(words[1])];

    private void Set(Arguments words, bool hasCrossed)
    {
        foreach (ulong hash in HashesOf(words)) { Volatile.Write(ref EntryOf(hash), hasCrossed ? hash : 0); }
    }

    private ref ulong EntryOf(ulong hash) => ref _table.Value[(hash >> 32) % Entries];
}
