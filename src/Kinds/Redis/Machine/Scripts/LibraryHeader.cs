using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>The first line of a library: <c>#!lua name=mylib</c>.</summary>
internal static class LibraryHeader
{
    /// <summary>Reads a library's name.</summary>
    public static bool TryRead(ReadOnlySpan<byte> code, bool isLegacy, out string name, out string error)
    {
        name = "";
        int end = code.IndexOf((byte)'\n');
        if (!code.StartsWith("#!"u8)) { return Fail("ERR Missing library metadata", out error); }
        if (end < 0) { return Fail("ERR Invalid library metadata", out error); }
        string line = Encoding.Latin1.GetString(code[2..end]).TrimEnd('\r');
        if (line.Length == 0) { return Fail("ERR Missing library metadata", out error); }
        string[] words = line.Split(' ', StringSplitOptions.TrimEntries);
        bool isLua = words[0].Equals("lua", StringComparison.OrdinalIgnoreCase);
        string noEngine = $"ERR Engine '{words[0]}' not found";
        if (isLegacy && !isLua) { return Fail(noEngine, out error); }
        foreach (string word in words[1..].Where(static word => word.Length > 0))
        {
            if (!word.StartsWith("name=", StringComparison.OrdinalIgnoreCase)) { return Fail($"ERR Invalid metadata value given: {word}", out error); }
            if (name.Length > 0) { return Fail("ERR Invalid metadata value, name argument was given multiple times", out error); }
            name = word["name=".Length..].Trim('"');
        }

        bool isGiven = name.Length > 0 || (!isLegacy && line.Contains(" name=", StringComparison.OrdinalIgnoreCase));
        if (!isGiven) { return Fail("ERR Library name was not given", out error); }
        if (!IsName(name)) { return Fail("ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one character long", out error); }
        error = "";
        return isLua || Fail(noEngine, out error);
    }

    /// <summary>True if a library or a function may be called so.</summary>
    public static bool IsName(string name) => name.Length > 0 && name.All(static c => char.IsAsciiLetterOrDigit(c) || c == '_');

    private static bool Fail(string what, out string error)
    {
        error = what;
        return false;
    }
}
