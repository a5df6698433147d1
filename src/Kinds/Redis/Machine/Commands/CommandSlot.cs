using System.Globalization;
using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>
/// In which slot the keys of a command lie. In a spread keyspace what is done as a whole has its keys in one: also those that happen to be in one group are refused otherwise, or
/// a program would work by chance, until there are more groups.
/// </summary>
public static class CommandSlot
{
    /// <summary>It has no keys.</summary>
    public const int None = -1;

    /// <summary>They lie in several.</summary>
    public const int Several = -2;

    /// <summary>What is said of those that lie in several. Its first word and sentence are Redis'.</summary>
    public const string Crossed =
        "CROSSSLOT Keys in request don't hash to the same slot. This keyspace is spread over several groups: give keys that are used together one tag, as in {user1}:name and {user1}:age";

    /// <summary>What is said of those whose slot another group has.</summary>
    public const string Elsewhere = "TRYAGAIN another group has the slot of these keys; nothing was done";

    /// <summary>What is said of a command without keys that a transaction or a script cannot have, since each is done by one group.</summary>
    public static string AboutAll(CommandSpec spec) => $"ERR '{spec.Name}' is about all groups of this keyspace: send it alone, not in a transaction or a script";

    /// <summary>The slot at which a cursor of SCAN stands; 0 if it is none.</summary>
    public static int OfCursor(ReadOnlySpan<byte> cursor) =>
        ulong.TryParse(cursor, NumberStyles.None, CultureInfo.InvariantCulture, out ulong place) ? (int)Math.Min(place >> StoreRows.HashBits, KeySlot.Count - 1) : 0;

    /// <summary>The cursor that stands where a slot begins.</summary>
    public static long CursorAt(int slot) => (long)slot << StoreRows.HashBits;

    /// <summary>Finds it.</summary>
    public static int Of(CommandSpec spec, Arguments words)
    {
        if (spec.Keys.IsEmpty) { return None; }
        if (spec.Keys is [{ Keyword: null, IsCounted: false, Last: 0 } only]) { return only.Begin < words.Count ? KeySlot.Of(words[only.Begin]) : None; }
        int slot = None;
        foreach ((int place, _) in CommandKeys.Of(spec, words)) { slot = Join(slot, KeySlot.Of(words[place])); }
        if (spec.Name is not ("sort" or "sort_ro")) { return slot; }
        for (int i = 3; i < words.Count; i++)
        {
            if (Ascii.EqualsIgnoreCase(words[i - 1], "BY"u8) || Ascii.EqualsIgnoreCase(words[i - 1], "GET"u8)) { slot = Join(slot, OfPattern(words[i])); }
        }

        return slot;
    }

    /// <summary>Where keys of two slots lie.</summary>
    public static int Join(int one, int other) => one == None || one == other ? other : other == None ? one : Several;

    // Of all keys that SORT makes of it: none without a star, one if the tag has none.
    private static int OfPattern(ReadOnlySpan<byte> pattern)
    {
        if (!pattern.Contains((byte)'*')) { return None; }
        int open = pattern.IndexOf((byte)'{');
        int length = open < 0 ? -1 : pattern[(open + 1)..].IndexOf((byte)'}');
        return length > 0 && !pattern[..(open + 1 + length)].Contains((byte)'*') ? KeySlot.Of(pattern) : Several;
    }
}
