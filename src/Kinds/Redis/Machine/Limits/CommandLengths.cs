namespace Quorate.Redis.Machine;

/// <summary>How long a command can take.</summary>
internal enum CommandLength
{
    /// <summary>It depends on the stored data, so the command begins as an attempt.</summary>
    Unknown,

    /// <summary>The size of the request bounds its work.</summary>
    Short,

    /// <summary>It runs in steps from the start.</summary>
    Long,
}

/// <summary>Classifies commands by their length. A wrong class costs time, but never changes a result.</summary>
internal static class CommandLengths
{
    private const int MaxShortWords = 4096;

    /// <summary>The class of a command with few words.</summary>
    public static CommandLength OfName(CommandSpec spec) => spec.Name switch
    {
        "function|load" or "function|restore" => CommandLength.Long,
        "set" or "setex" or "psetex" or "mset" or "msetnx" or "del" or "unlink" or "rename" or "setbit" or "setrange"
            or "bitfield" or "lset" or "lindex" or "lmove" or "rpoplpush" or "blmove" or "brpoplpush" or "blpop"
            or "brpop" or "geoadd" or "msetex" => CommandLength.Short,
        "xackdel" or "xdelex" or "dbsize" => CommandLength.Unknown,
        _ when (spec.Flags & CommandFlags.Fast) != 0 => CommandLength.Short,

        // Some commands without keys, such as FLUSHALL, work differently under an undo log.
        _ => spec.Keys.IsEmpty && !spec.IsReadOnly ? CommandLength.Short : CommandLength.Unknown,
    };

    /// <summary>The class of a command.</summary>
    /// <param name="spec">Its line in the table.</param>
    /// <param name="words">Its words.</param>
    /// <param name="isAtomic">See <see cref="CommandRunner.IsAtomic"/>.</param>
    public static CommandLength Of(CommandSpec spec, Arguments words, bool isAtomic)
    {
        if (words.Count > MaxShortWords) { return CommandLength.Long; }
        if (isAtomic && words.Count >= spec.ScopeFromWords) { return CommandLength.Unknown; }

        // A legacy script is stored before its undo log begins, so it cannot be an attempt. Its own limits are low.
        if (spec.Length == CommandLength.Unknown && spec.Group == "scripting") { return CommandLength.Short; }
        return spec.Name == "xadd" && TrimsExactly(words) ? CommandLength.Unknown : spec.Length;
    }

    // An option begins with a letter, and an approximate trim has a limit.
    private static bool TrimsExactly(Arguments words) =>
        words[2] is [>= (byte)'A', ..] && words[3] is not [(byte)'~'];
}
