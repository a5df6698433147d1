using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>What a script says of itself in its first line.</summary>
[Flags]
internal enum ScriptFlags
{
    None = 0,
    NoWrites = 1,
    AllowOom = 2,
    AllowStale = 4,
    NoCluster = 8,
    AllowCrossSlotKeys = 16,
}

/// <summary>The first line of a script: <c>#!lua name=mylib flags=no-writes,allow-stale</c>.</summary>
internal static class ScriptHeader
{
    private static readonly (string Name, ScriptFlags Flag)[] Flags =
    [
        ("no-writes", ScriptFlags.NoWrites), ("allow-oom", ScriptFlags.AllowOom), ("allow-stale", ScriptFlags.AllowStale), ("no-cluster", ScriptFlags.NoCluster),
        ("allow-cross-slot-keys", ScriptFlags.AllowCrossSlotKeys),
    ];

    /// <summary>Reads the line if there is one.</summary>
    /// <param name="memory">The script.</param>
    /// <param name="body">What is to be compiled: the line's end stays, so that errors name the right one.</param>
    /// <param name="flags">What it says.</param>
    /// <param name="error">Why it is refused.</param>
    public static bool TryRead(ReadOnlyMemory<byte> memory, out ReadOnlyMemory<byte> body, out ScriptFlags flags, out string error)
    {
        ReadOnlySpan<byte> script = memory.Span;
        (body, flags, error) = (memory, ScriptFlags.None, "");
        if (!script.StartsWith("#!"u8)) { return true; }
        int end = script.IndexOf((byte)'\n');
        if (end < 0)
        {
            error = "ERR Invalid script shebang";
            return false;
        }

        body = memory[end..];
        string[] words = Encoding.Latin1.GetString(script[..end]).TrimEnd('\r').Split(' ', StringSplitOptions.RemoveEmptyEntries);
        if (words[0] != "#!lua")
        {
            error = $"ERR Unexpected engine in script shebang: {words[0]}";
            return false;
        }

        foreach (string word in words[1..])
        {
            if (!word.StartsWith("flags=", StringComparison.Ordinal))
            {
                error = $"ERR Unknown lua shebang option: {word}";
                return false;
            }

            foreach (string flag in word["flags=".Length..].Split(',', StringSplitOptions.RemoveEmptyEntries))
            {
                if (TryFlag(flag, ref flags)) { continue; }
                error = $"ERR Unexpected flag in script shebang: {flag}";
                return false;
            }
        }

        return true;
    }

    /// <summary>False if what a command runs says of itself that it only reads.</summary>
    public static bool MayWrite(Dataset data, string command, Arguments words)
    {
        string name = Encoding.Latin1.GetString(words[1]);
        if (command == "fcall")
        {
            return FunctionBook.LibraryOf(data, name, out _) is not { } library
                || new ScriptHost(data).Load(FunctionBook.Find(data, library), data: null, out _) is not { } loaded
                || Array.Exists(loaded.Named(name), static one => (one.Function.Flags & ScriptFlags.NoWrites) == 0);
        }

        ReadOnlyMemory<byte> script = command == "eval" ? words.Memory(1) : command == "evalsha" ? ScriptBook.Find(data, name.ToLowerInvariant()) ?? [] : default;
        return command is "eval" or "evalsha" && TryRead(script, out _, out ScriptFlags flags, out _) && (flags & ScriptFlags.NoWrites) == 0;
    }

    /// <summary>Adds a flag by its name.</summary>
    public static bool TryFlag(string name, ref ScriptFlags flags)
    {
        foreach ((string known, ScriptFlags flag) in Flags)
        {
            if (known != name) { continue; }
            flags |= flag;
            return true;
        }

        return false;
    }

    /// <summary>Names of flags.</summary>
    public static IEnumerable<string> NamesOf(ScriptFlags flags) => Flags.Where(flag => (flags & flag.Flag) != 0).Select(static flag => flag.Name);
}
