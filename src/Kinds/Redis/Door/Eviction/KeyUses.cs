using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>When the keys of a cache were used last on this node, and how often lately: about, since keys may share a place, and in as much memory whatever they are.</summary>
/// <remarks>How often is a number that grows the slower the larger it is, and shrinks by one a minute: "LFU" in Redis' documentation of eviction.</remarks>
internal sealed class KeyUses(DoorScheduler scheduler)
{
    private const int Places = 1 << 18;
    private const uint New = 5; // What a key begins with, so that it is not the first to go.
    private const double Slowness = 10;

    private const int Moment = 10; // Milliseconds: of keys that are used by the thousand in a second the last ones are to stay.
    private const uint MostMoments = 0xFFFFFF; // Two days; then it begins anew.
    private const uint MomentsOfMinute = 60_000 / Moment;

    private readonly uint[] _uses = new uint[Places]; // The moment, then how often in the lowest 8 bits.

    private uint Now => (uint)(scheduler.CoarseMilliseconds / Moment) & MostMoments;

    /// <summary>A key is used.</summary>
    public void Note(int database, ReadOnlySpan<byte> key)
    {
        ref uint place = ref PlaceOf(database, key);
        uint often = OftenOf(place);
        if (often < byte.MaxValue && Random.Shared.NextDouble() * ((Math.Max(0, often - (double)New) * Slowness) + 1) < 1) { often++; }
        place = (Now << 8) | often;
    }

    /// <summary>How much a key is worth keeping: the least goes first.</summary>
    public long WorthOf(in EvictionCandidate key, EvictionPolicy policy)
    {
        uint place = PlaceOf(key.Database, key.Key);
        return policy switch
        {
            EvictionPolicy.AllKeysLfu or EvictionPolicy.VolatileLfu => ((long)OftenOf(place) << 32) - AgeOf(place),
            EvictionPolicy.AllKeysRandom or EvictionPolicy.VolatileRandom => Random.Shared.Next(),
            EvictionPolicy.VolatileTtl => key.Deadline,
            _ => -(long)AgeOf(place),
        };
    }

    private uint AgeOf(uint place) => place == 0 ? MostMoments : (Now - (place >> 8)) & MostMoments;

    private uint OftenOf(uint place)
    {
        uint often = place & 0xFF;
        uint minutes = AgeOf(place) / MomentsOfMinute;
        return place == 0 ? New : often > minutes ? often - minutes : 0;
    }

    private ref uint PlaceOf(int database, ReadOnlySpan<byte> key) =>
        ref _uses[unchecked(Crc32C.Compute(key) + (uint)database) % Places];
}
