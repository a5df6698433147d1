using System.Text;
using Quorate.Core;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Machine;

/// <summary>
/// The locks that transactions across shards hold. A key's lock is named 'k' and the key, and covers that name in all
/// databases. A part that calls a stored script or function takes a shared lock named 's'. The lock on
/// the whole shard covers both.
/// </summary>
internal static class KeyLocks
{
    /// <summary>The lock on the stored scripts and functions.</summary>
    public static ReadOnlySpan<byte> Scripts => "s"u8;

    /// <summary>The name of a key's lock.</summary>
    public static byte[] Of(ReadOnlySpan<byte> key) => [(byte)'k', .. key];

    /// <summary>True if a lock forbids a read or a write of a key.</summary>
    public static bool Blocks(IStoreReader store, ReadOnlySpan<byte> key, bool isWrite) =>
        LockTable.Blocks(store, Of(key), isWrite) || LockTable.Blocks(store, LockTable.WholeShard, isWrite);

    /// <summary>True if a command must wait. A command that writes counts as a write of all its keys.</summary>
    public static bool Blocks(IStoreReader store, CommandSpec spec, Arguments words)
    {
        switch (spec.Name)
        {
            case "flushdb" or "flushall" or "swapdb":
                return LockTable.Blocks(store, lower: default, upper: default, isWrite: true);
            case "script|flush" or "function|load" or "function|delete" or "function|flush" or "function|restore":
                return LockTable.Blocks(store, Scripts, isWrite: true)
                    || LockTable.Blocks(store, LockTable.WholeShard, isWrite: true);
        }

        if (HasPatterns(spec, words) && LockTable.Blocks(store, "k"u8, "l"u8, isWrite: false)) { return true; }
        bool isWrite = Writes(spec, words);
        foreach ((int place, _) in CommandKeys.Of(spec, words))
        {
            if (Blocks(store, words[place], isWrite)) { return true; }
        }

        return false;
    }

    /// <summary>True if a command may change its keys.</summary>
    public static bool Writes(CommandSpec spec, Arguments words) =>
        !spec.IsReadOnly && spec.Name != "watch"
        && (!spec.HasAny(CommandTraits.WritesOnlyWithStore) || words.Has("STORE"u8));

    /// <summary>True for a SORT that reads keys which it does not name.</summary>
    public static bool HasPatterns(CommandSpec spec, Arguments words)
    {
        if (spec.Name is not ("sort" or "sort_ro")) { return false; }
        for (int i = 3; i < words.Count; i++)
        {
            bool isPattern =
                Ascii.EqualsIgnoreCase(words[i - 1], "BY"u8) || Ascii.EqualsIgnoreCase(words[i - 1], "GET"u8);
            if (isPattern && words[i].Contains((byte)'*')) { return true; }
        }

        return false;
    }
}

/// <summary>A command has met a lock. Its transaction or script is undone, and the door sends it again.</summary>
internal sealed class KeyLockedException : Exception;
