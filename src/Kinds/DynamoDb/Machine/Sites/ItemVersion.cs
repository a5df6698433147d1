using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.DynamoDb.Machine.Sites;

/// <summary>The version of an item or a tombstone.</summary>
/// <param name="Stamp">The write that made it.</param>
/// <param name="Floor">The time of the newest purged tombstone when the item was created.</param>
/// <param name="Ancestors">The version vector: each other site's newest write that this one descends from.</param>
/// <param name="Counters">The state of the item's counters.</param>
/// <param name="Hops">How many sites this copy of a tombstone has passed that did not have the item.</param>
internal sealed record ItemVersion(
    WriteStamp Stamp, long Floor, ImmutableArray<(ShardId Site, long Time)> Ancestors, CounterSet Counters, int Hops)
{
    // Replaced sites leave entries behind. Dropping the oldest can only cause a needless conflict record.
    private const int MaxAncestors = 2 * KeyspaceSite.MaxCount;

    // It is added to the hops, and only from feature level 18 on.
    private const int ExpiryFlag = KeyspaceSite.MaxCount + 1;

    /// <summary>Stands for an item that a site does not have.</summary>
    public static ItemVersion None { get; } = new(default, 0, [], CounterSet.Empty, 0);

    /// <summary>True for the tombstone of an item that has expired.</summary>
    public bool IsExpiry { get; init; }

    public static ItemVersion Read(ref ByteReader from)
    {
        var version = new ItemVersion(
            WriteStamp.Read(ref from),
            from.Natural(),
            from.List(MaxAncestors, static (ref one) => (new ShardId(one.VarUInt()), one.Natural())),
            CounterSet.Read(ref from),
            from.ReadCount(ExpiryFlag + KeyspaceSite.MaxCount));
        return version.Hops < ExpiryFlag ? version : version with { Hops = version.Hops - ExpiryFlag, IsExpiry = true };
    }

    public void Write(ByteWriter to)
    {
        Stamp.Write(to);
        to.Natural(Floor);
        to.List(Ancestors, static (ancestor, writer) =>
        {
            writer.VarUInt(ancestor.Site.Value);
            writer.Natural(ancestor.Time);
        });
        Counters.Write(to);
        to.Natural(Hops + (IsExpiry ? ExpiryFlag : 0));
    }

    /// <summary>Returns the version of a write that replaces this one, and beats it whatever the clock says.</summary>
    public ItemVersion Next(SiteHead site, long wall)
    {
        long time = Math.Max(wall, Math.Max(Stamp.Time, Floor) + 1);
        var stamp = new WriteStamp(Math.Min(time, WriteStamp.MaxTime), site.Id, site.Epoch);
        if (Stamp == default || Stamp.Site == site.Id) { return this with { Stamp = stamp, Hops = 0 }; }
        IEnumerable<(ShardId, long)> older = Ancestors.Where(one => one.Site != site.Id).Take(MaxAncestors - 1);
        return this with { Stamp = stamp, Hops = 0, Ancestors = [(Stamp.Site, Stamp.Time), .. older] };
    }

    /// <summary>True if this version is a write, or was written with knowledge of it.</summary>
    public bool DescendsFrom(WriteStamp write) => write.Site == Stamp.Site
        ? write == Stamp || write.Time < Stamp.Time
        : Ancestors.Any(one => one.Site == write.Site && one.Time >= write.Time);

    /// <summary>True if merging another version into this one would change nothing.</summary>
    public bool Includes(ItemVersion other) => !other.Stamp.Beats(Stamp) && Counters.Includes(other.Counters);

    /// <summary>True if a site made the write, or added to one of the counters.</summary>
    public bool HasWriteOf(ShardId site) => Stamp.Site == site || Counters.Shares.Any(one => one.Opened.Site == site);

    /// <summary>The same for one epoch of a site.</summary>
    public bool HasWriteIn(ulong epoch) =>
        Stamp.Epoch == epoch || Counters.Shares.Any(one => one.Opened.Epoch == epoch);
}
