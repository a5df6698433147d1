using Quorate.Doors.Common;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>
/// The keys whose transactions have lost a race on this member in the last seconds. Thread-safe: a wrong or lost entry
/// only chooses a slower route.
/// </summary>
/// <param name="clock">The clock.</param>
internal sealed class BusyKeys(DoorScheduler clock)
{
    private const int Entries = 1024;

    private static readonly TimeSpan KeptFor = TimeSpan.FromSeconds(10);

    private (ulong Hash, long Since)[]? _table;

    /// <summary>Notes the hashes of keys.</summary>
    public void Add(ulong[] keys)
    {
        (ulong, long)[] table = _table ??= new (ulong, long)[Entries];
        foreach (ulong key in keys) { table[key % Entries] = (key, clock.GetTimestamp()); }
    }

    /// <summary>True if the key with a hash is busy.</summary>
    public bool Has(ulong key) =>
        _table?[key % Entries] is { } entry && entry.Hash == key && clock.GetElapsedTime(entry.Since) < KeptFor;

    /// <summary>
    /// True for a blocking pop from a busy key. One transaction wakes it just as the next reads the key, so it would
    /// abort that one unless it joins it.
    /// </summary>
    public bool ArePoppedBy(CommandSpec spec, Arguments words) =>
        _table is not null && (spec.Flags & CommandFlags.Blocking) != 0 && spec.Name is not ("xread" or "xreadgroup")
        && CommandKeys.Of(spec, words).Exists(key => Has(MurmurHash.Compute(words[key.Place])));
}
