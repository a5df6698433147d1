using Quorate.Core;

namespace Quorate.DynamoDb.Machine.Sites;

/// <summary>Where the streams of a site's tables are. The numbers are stored.</summary>
internal enum StreamMode : byte
{
    /// <summary>Before feature level 18: in the site, and peers get only the latest version of an item.</summary>
    Unlogged = 0,

    /// <summary>In the site, as for a region.</summary>
    Local = 1,

    /// <summary>In the keyspace's first shard, to which all sites deliver.</summary>
    Shared = 2,
}

/// <summary>The state of a site's <see cref="ChangeLog"/>. All numbers are positions in the feed.</summary>
/// <param name="Mode">Where the streams are.</param>
/// <param name="Trimmed">The changes up to here are gone.</param>
/// <param name="Delivered">The stream has the changes up to here.</param>
/// <param name="Last">The newest change.</param>
internal readonly record struct ChangeHead(StreamMode Mode, long Trimmed, long Delivered, long Last)
{
    public static ReadOnlySpan<byte> Row => [TableRows.OfShard, (byte)RowKind.ChangeHead, 0, 0, 0, 0, 0, 0, 0, 0];

    public bool IsEmpty => Trimmed >= Last;

    public bool HasUndelivered => Delivered < Last;

    public static ChangeHead Of(IStoreReader store) =>
        store.TryGet(Row, out ReadOnlySpan<byte> value) ? Fields.Whole(value, Read) : default;

    public static ChangeHead Read(ref ByteReader from) =>
        new((StreamMode)from.ReadCount((int)StreamMode.Shared), from.Natural(), from.Natural(), from.Natural());

    public void Write(ByteWriter to)
    {
        to.Natural((int)Mode);
        to.Natural(Trimmed);
        to.Natural(Delivered);
        to.Natural(Last);
    }

    public bool MayHave(long position) => position > Trimmed && position <= Last;

    public bool CanTrim(long confirmed) => Math.Min(confirmed, Delivered) > Trimmed;

    /// <summary>Lowers a limit for purging, because a logged version must not outlive its item's tombstone.</summary>
    public long Bound(long purgeLimit) => IsEmpty ? purgeLimit : Math.Min(purgeLimit, Trimmed);
}
