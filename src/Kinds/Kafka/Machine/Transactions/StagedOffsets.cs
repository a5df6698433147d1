using System.Buffers.Binary;
using Quorate.Core;
using Quorate.Kafka.Machine.Groups;

namespace Quorate.Kafka.Machine.Transactions;

/// <summary>The offsets that an open transaction is going to tell, of one group: they wait in a row of their own.</summary>
/// <remarks>
/// An offset that a plain commit has superseded has the complement of its partition's index. It is never committed, but
/// it still exposes a delayed request with a lower offset.
/// </remarks>
internal static class StagedOffsets
{
    /// <summary>Adds some; newer ones replace older ones of the same partition.</summary>
    public static void Add(StreamState state, string group, long producer, IEnumerable<ToldOffset> offsets)
    {
        List<ToldOffset> all = Read(state.Store, group, producer);
        foreach (ToldOffset offset in offsets)
        {
            int known = all.FindIndex(each => each.Topic == offset.Topic && each.Partition == offset.Partition);
            if (known >= 0)
            {
                all[known] = offset;
                continue;
            }

            all.RemoveAll(each => each.Topic == offset.Topic && each.Partition == ~offset.Partition);
            all.Add(offset);
            OffsetBook.Expect(state, group, offset.Topic, offset.Partition, more: 1);
        }

        Write(state.Store, group, producer, all);
    }

    /// <summary>Lets a plain commit win over the offsets that were staged before it, as in Kafka.</summary>
    public static void Supersede(StreamState state, string group, HashSet<(string, int)> partitions)
    {
        if (state.Level < FeatureLevel.SupersededOffsets) { return; }
        foreach (long producer in ProducersOf(state.Store, group))
        {
            List<ToldOffset> all = Read(state.Store, group, producer);
            for (int i = 0; i < all.Count; i++)
            {
                if (!partitions.Contains((all[i].Topic, all[i].Partition))) { continue; }
                OffsetBook.Expect(state, group, all[i].Topic, all[i].Partition, more: -1);
                all[i] = all[i] with { Partition = ~all[i].Partition };
            }

            Write(state.Store, group, producer, all);
        }
    }

    /// <summary>Whether any of these is behind what the group has told, or is going to tell.</summary>
    public static bool AreBehind(StreamState state, string group, long producer, List<ToldOffset> offsets)
    {
        List<ToldOffset> staged = Read(state.Store, group, producer);
        return offsets.Exists(offset => offset.Offset < OffsetBook.OffsetOf(state, group, offset.Topic, offset.Partition)
            || staged.Exists(each => each.Topic == offset.Topic && offset.Offset < each.Offset
                && (each.Partition == offset.Partition || each.Partition == ~offset.Partition)));
    }

    /// <summary>The transaction has ended: now they hold, or never will.</summary>
    /// <param name="state">The state.</param>
    /// <param name="group">The group.</param>
    /// <param name="producer">Whose transaction it was.</param>
    /// <param name="commits">Whether it is kept.</param>
    /// <param name="setsBack">Its client wanted to set an offset back. If not, what is behind by now came late, and another producer has gone on with the partition.</param>
    public static void End(StreamState state, string group, long producer, bool commits, bool setsBack)
    {
        foreach (ToldOffset offset in Read(state.Store, group, producer).Where(static each => each.Partition >= 0))
        {
            OffsetBook.Expect(state, group, offset.Topic, offset.Partition, more: -1);
            if (!setsBack && offset.Offset < OffsetBook.OffsetOf(state, group, offset.Topic, offset.Partition)) { continue; }
            if (commits) { OffsetBook.Commit(state, group, offset); }
            OffsetBook.Retain(state, group, offset.Topic, offset.Partition);
        }

        state.Store.Delete(StreamRows.StagedOffsets(group, producer));
    }

    private static List<long> ProducersOf(IStoreReader store, string group)
    {
        var all = new List<long>();
        using ICursor rows =
            store.OpenCursor(StreamRows.StagedOffsets(group, 0), StreamRows.StagedOffsets(group, long.MaxValue));
        for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next())
        {
            all.Add(BinaryPrimitives.ReadInt64BigEndian(rows.Key[^sizeof(long)..]));
        }

        return all;
    }

    private static void Write(IStoreWriter store, string group, long producer, List<ToldOffset> all)
    {
        var value = new ByteWriter();
        foreach (ToldOffset offset in all) { offset.Write(value); }
        store.Put(StreamRows.StagedOffsets(group, producer), value.Written);
    }

    private static List<ToldOffset> Read(IStoreReader store, string group, long producer)
    {
        var all = new List<ToldOffset>();
        if (!store.TryGet(StreamRows.StagedOffsets(group, producer), out ReadOnlySpan<byte> value)) { return all; }
        for (var reader = new ByteReader(value); reader.Remaining > 0;) { all.Add(ToldOffset.Read(ref reader)); }
        return all;
    }
}
