using Quorate.Core;

namespace Quorate.DynamoDb.Machine.Sites;

/// <summary>The identity and the counters of a site. A shard that is not a site has the default value.</summary>
internal readonly record struct SiteHead
{
    private const byte Format = 1;

    public static ReadOnlySpan<byte> Row => [TableRows.OfShard, (byte)RowKind.SiteHead, 0, 0, 0, 0, 0, 0, 0, 0];

    public ShardId Id { get; init; }

    public ulong Epoch { get; init; }

    /// <summary>The last position of the feed.</summary>
    public long End { get; init; }

    /// <summary>The position that the site's latest own write got.</summary>
    public long LastWrite { get; init; }

    /// <summary>The time of the newest purged tombstone.</summary>
    public long Floor { get; init; }

    /// <summary>The position of the tombstone that was purged last.</summary>
    public long Purged { get; init; }

    /// <summary>The number of stored tombstones.</summary>
    public long Tombstones { get; init; }

    /// <summary>The number of conflicts that were ever recorded.</summary>
    public long Conflicts { get; init; }

    /// <summary>How many of those records have expired.</summary>
    public long ExpiredConflicts { get; init; }

    /// <summary>False until an added site has caught up with the others.</summary>
    public bool IsFilled { get; init; }

    /// <summary>True if the site's disk went back behind a tombstone that a peer has purged.</summary>
    public bool IsStale { get; init; }

    /// <summary>True if clients may read and write here.</summary>
    public bool IsServing => IsFilled && !IsStale;

    public static SiteHead Of(IStoreReader store) =>
        store.TryGet(Row, out ReadOnlySpan<byte> value) ? Fields.Whole(value, Read) : default;

    public static SiteHead Read(ref ByteReader from)
    {
        from.Require(from.U8() == Format);
        return new()
        {
            Id = new(from.VarUInt()),
            Epoch = from.U64(),
            End = from.Natural(),
            LastWrite = from.Natural(),
            Floor = from.Natural(),
            Purged = from.Natural(),
            Tombstones = from.Natural(),
            Conflicts = from.Natural(),
            ExpiredConflicts = from.Natural(),
            IsFilled = from.Bool(),
            IsStale = from.Bool(),
        };
    }

    public void Write(ByteWriter to)
    {
        to.U8(Format);
        to.VarUInt(Id.Value);
        to.U64(Epoch);
        to.Natural(End);
        to.Natural(LastWrite);
        to.Natural(Floor);
        to.Natural(Purged);
        to.Natural(Tombstones);
        to.Natural(Conflicts);
        to.Natural(ExpiredConflicts);
        to.Bool(IsFilled);
        to.Bool(IsStale);
    }
}
