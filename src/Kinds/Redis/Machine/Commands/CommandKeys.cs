using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>The keys that a command names, and what it does with each: by the table, and by its options where they decide.</summary>
public static class CommandKeys
{
    private static readonly KeyPlaces Set = KeyPlaces.Parse("@1:0/1 OW")[0];
    private static readonly KeyPlaces GetBits = KeyPlaces.Parse("@1:0/1 RO")[0];
    private static readonly KeyPlaces Sorted = KeyPlaces.Parse("STORE(2):0/1 OW")[0];

    /// <summary>Finds them. No key that the command uses is missed, however its words are chosen: rights are judged by it.</summary>
    /// <returns>The places of the words that are keys, in the order of the table.</returns>
    public static List<(int Place, KeyPlaces Keys)> Of(CommandSpec spec, Arguments words)
    {
        if (spec.Keys is [{ Keyword: null, IsCounted: false, Last: 0, Limit: <= 1, Access.Length: > 0 } only])
        {
            return only.Begin < words.Count ? [(only.Begin, UseOf(spec, words, only))] : [];
        }

        var found = new List<(int, KeyPlaces)>();
        var places = new List<int>();
        foreach (KeyPlaces keys in spec.Keys)
        {
            if (keys.Access.Length == 0) { continue; }
            KeyPlaces used = UseOf(spec, words, keys);
            places.Clear();
            if (spec.Name is "xread" or "xreadgroup") { used.Find(words, FindStreams(words), places); }
            else if (used is { Keyword: not null, Last: 0 }) { FindBehindEach(words, used, places); }
            else { used.Find(words, places); }
            foreach (int place in places) { found.Add((place, used)); }
        }

        return found;
    }

    private static KeyPlaces UseOf(CommandSpec spec, Arguments words, KeyPlaces keys) => spec.Name switch
    {
        "set" when !Has(words, 3, "GET"u8) => Set,
        "bitfield" when !Has(words, 2, "SET"u8) && !Has(words, 2, "INCRBY"u8) => GetBits,
        "sort" when keys.IsUnknown && keys.IsWritten => Sorted,
        _ => keys,
    };

    // A group or a consumer may have the name of an option.
    private static int FindStreams(Arguments words)
    {
        int i = 1;
        while (i < words.Count && !Ascii.EqualsIgnoreCase(words[i], "STREAMS"u8))
        {
            i += Ascii.EqualsIgnoreCase(words[i], "GROUP"u8) ? 3 : Ascii.EqualsIgnoreCase(words[i], "NOACK"u8) ? 1 : 2;
        }

        return i + 1;
    }

    // An option may be given twice, or its name may be the value of another.
    private static void FindBehindEach(Arguments words, KeyPlaces keys, List<int> found)
    {
        for (int i = keys.Begin + 1; i < words.Count; i++)
        {
            if (Ascii.EqualsIgnoreCase(words[i - 1], keys.Keyword)) { found.Add(i); }
        }
    }

    private static bool Has(Arguments words, int from, ReadOnlySpan<byte> option)
    {
        for (int i = from; i < words.Count; i++)
        {
            if (Ascii.EqualsIgnoreCase(words[i], option)) { return true; }
        }

        return false;
    }
}
