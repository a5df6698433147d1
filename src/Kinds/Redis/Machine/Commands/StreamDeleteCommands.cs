using System.Collections.Immutable;

namespace Quorate.Redis.Machine;

/// <summary>XDELEX and XACKDEL, which delete entries with regard to the consumer groups that refer to them.</summary>
internal static class StreamDeleteCommands
{
    public static readonly ImmutableArray<CommandSpec> Table =
    [
        new("xackdel", -6, "Fw", "1,1,1", "@1:0/1 RW update delete", "8.2", "write stream fast",
            static call => Run(call, acknowledges: true)),
        new("xdelex", -5, "Fw", "1,1,1", "@1:0/1 RW delete", "8.2", "write stream fast",
            static call => Run(call, acknowledges: false)),
    ];

    private const int NotFound = -1;
    private const int Deleted = 1;
    private const int StillReferenced = 2;
    private const long MaxLookups = 10_000_000; // Each id may be looked up in each group.

    private enum References
    {
        Keep,
        Delete,
        MustBeAcknowledged,
    }

    private static void Run(Call call, bool acknowledges)
    {
        if (!call.TryOpen(1, KeyType.Stream, out Entry entry)
            || !TryReadOptions(call, acknowledges ? 3 : 2, out References? references, out int first, out int count))
        {
            return;
        }

        var stream = new StreamLog(call.Data, entry);
        StreamGroup? own = acknowledges ? StreamGroup.Find(stream, call[2]) : null;
        if (!entry.IsThere || (acknowledges && own is null))
        {
            call.Reply.Array(count);
            for (int i = 0; i < count; i++) { call.Reply.Integer(NotFound); }
            return;
        }

        var ids = new StreamId[count];
        for (int i = 0; i < count; i++)
        {
            if (!StreamCommands.TryId(call, first + i, out ids[i])) { return; }
        }

        long before = stream.Count;
        Delete(call, stream, own, references ?? References.Keep, ids);
        if (stream.Count == before) { return; }
        stream.Save();
        call.Notify(EventKind.Stream, "xdel"u8, entry);
    }

    private static void Delete(Call call, StreamLog stream, StreamGroup? own, References references, StreamId[] ids)
    {
        List<StreamGroup> groups = references == References.Keep ? [] : StreamGroup.All(stream);
        if ((long)ids.Length * groups.Count > MaxLookups)
        {
            call.RefuseAtLimit("ERR the command has too many IDs for the stream's number of groups: send fewer IDs");
            return;
        }

        // A group caches its counters, so only one object may stand for it.
        groups.RemoveAll(group => own is not null && group.Name.SequenceEqual(own.Name));
        if (own is not null) { groups.Add(own); }
        long[] pending = [.. groups.Select(static group => group.Pending)];
        call.Reply.Array(ids.Length);
        foreach (StreamId id in ids) { call.Reply.Integer(DeleteOne(id)); }
        foreach (StreamGroup changed in groups.Where((group, i) => group.Pending != pending[i])) { changed.Save(); }

        int DeleteOne(StreamId id)
        {
            if (own?.TryAcknowledge(id) == false) { return NotFound; }
            if (references == References.MustBeAcknowledged
                && groups.Exists(group => group.Last < id || group.TryGetPending(id, out _)))
            {
                return StillReferenced;
            }

            if (references == References.Delete) { groups.ForEach(group => group.TryAcknowledge(id)); }
            return stream.Remove(id) || own is not null ? Deleted : NotFound;
        }
    }

    private static bool TryReadOptions(Call call, int from, out References? references, out int first, out int count)
    {
        (references, first, count) = (null, 0, 0);
        for (int i = from; i < call.Count; i++)
        {
            if (references is null && (references = ReferencesAt(call, i)) is not null) { continue; }
            if (!call.Is(i, "IDS"u8) || i + 1 == call.Count) { return call.Refuse(Errors.Syntax); }
            if (!Numbers.TryInteger(call[i + 1], out long number) || number < 1)
            {
                return call.Refuse("ERR Number of IDs must be a positive integer");
            }

            first = i + 2;
            if (number > call.Count - first)
            {
                return call.Refuse("ERR The `numids` parameter must match the number of arguments");
            }

            count = (int)number;
            i += count + 1;
        }

        return first > 0 || call.Refuse("ERR IDS option is required");
    }

    private static References? ReferencesAt(Call call, int index) =>
        call.Is(index, "KEEPREF"u8) ? References.Keep
        : call.Is(index, "DELREF"u8) ? References.Delete
        : call.Is(index, "ACKED"u8) ? References.MustBeAcknowledged
        : null;
}
