using Quorate.Core;

namespace Quorate.DynamoDb.Machine.Sites;

/// <summary>Identifies a write of an item. The write with the highest stamp wins.</summary>
/// <param name="Time">Unix microseconds, raised above every time that the site has seen for the item.</param>
/// <param name="Site">The site that accepted the write.</param>
/// <param name="Epoch">The site's epoch. After a rollback of its disk, a site can use a time again.</param>
internal readonly record struct WriteStamp(long Time, ShardId Site, ulong Epoch) : IComparable<WriteStamp>
{
    /// <summary>The highest time, which is far beyond the year 9999.</summary>
    public const long MaxTime = 1L << 60;

    public static WriteStamp Read(ref ByteReader from)
    {
        long time = from.Natural(MaxTime);
        return time == 0 ? default : new(time, new(from.VarUInt()), from.U64());
    }

    public void Write(ByteWriter to)
    {
        to.Natural(Time);
        if (Time == 0) { return; }
        to.VarUInt(Site.Value);
        to.U64(Epoch);
    }

    public int CompareTo(WriteStamp other) =>
        (Time, Site.Value, Epoch).CompareTo((other.Time, other.Site.Value, other.Epoch));

    public bool Beats(WriteStamp other) => CompareTo(other) > 0;
}
