using System.Collections.Immutable;

namespace Quorate.Redis.Machine;

/// <summary>Streams: entries that are added, read and dropped. Groups of consumers are in <see cref="StreamGroupCommands"/>.</summary>
internal static class StreamCommands
{
    public static readonly ImmutableArray<CommandSpec> Table =
    [
        new("xadd", -5, "Fmw", "1,1,1", "@1:0/1 RW update", "5.0", "write stream fast", Add),
        new("xdel", -3, "Fw", "1,1,1", "@1:0/1 RW delete", "5.0", "write stream fast", Delete),
        new("xlen", 2, "Fr", "1,1,1", "@1:0/1 RO none", "5.0", "read stream fast", Length),
        new("xrange", -4, "r", "1,1,1", "@1:0/1 RO", "5.0", "read stream slow", static call => GetRange(call, isBackwards: false)),
        new("xread", -4, "brv", "0,0,0", "STREAMS:-1/1/2 RO", "5.0", "read stream slow blocking", StreamReads.Read),
        new("xrevrange", -4, "r", "1,1,1", "@1:0/1 RO", "5.0", "read stream slow", static call => GetRange(call, isBackwards: true)),
        new("xsetid", -3, "Fmw", "1,1,1", "@1:0/1 RW update", "5.0", "write stream fast", SetId),
        new("xtrim", -4, "w", "1,1,1", "@1:0/1 RW delete", "5.0", "write stream slow", Trim),
    ];

    private const string InvalidId = "ERR Invalid stream ID specified as stream command argument";
    private const string NotGreater = "ERR The ID specified in XADD is equal or smaller than the target stream top item";

    /// <summary>Reads an id that stands for one entry.</summary>
    public static bool TryId(Call call, int index, out StreamId id) => StreamId.TryParse(call[index], missing: 0, out id) || call.Refuse(InvalidId);

    /// <summary>Reads an end of a range: an id, with <c>(</c> before it if it is not included, or <c>-</c> or <c>+</c>.</summary>
    /// <param name="call">The call.</param>
    /// <param name="index">Where it stands.</param>
    /// <param name="isEnd">True for the greater end: there an id without its second part is the greatest.</param>
    /// <param name="id">The first or last one that is included.</param>
    public static bool TryBound(Call call, int index, bool isEnd, out StreamId id)
    {
        ReadOnlySpan<byte> text = call[index];
        bool isExcluded = text.Length > 1 && text[0] == (byte)'(';
        id = text.SequenceEqual("+"u8) ? StreamId.Max : default;
        if (text is [(byte)'+' or (byte)'-']) { return true; }
        if (!StreamId.TryParse(isExcluded ? text[1..] : text, isEnd ? ulong.MaxValue : 0, out id)) { return call.Refuse(InvalidId); }
        if (!isExcluded) { return true; }
        if (id == (isEnd ? default : StreamId.Max)) { return call.Refuse($"ERR invalid {(isEnd ? "end" : "start")} ID for the interval"); }
        id = new StreamId(isEnd ? id.Value - 1 : id.Value + 1);
        return true;
    }

    private static void Length(Call call)
    {
        if (call.TryOpen(1, KeyType.Stream, out Entry entry)) { call.Reply.Integer(entry.Head.Count); }
    }

    private static void Add(Call call)
    {
        if (!StreamTrimOptions.TryRead(call, out StreamTrimOptions options)) { return; }
        int fields = options.End + 1;
        if (call.Count <= fields || (call.Count - fields) % 2 != 0)
        {
            call.Refuse(Errors.Arity(call.Spec.Name));
            return;
        }

        if (StreamId.TryParse(call[options.End], 0, out StreamId given) && given == default)
        {
            call.Refuse("ERR The ID specified in XADD must be greater than 0-0");
            return;
        }

        if (!call.TryOpen(1, KeyType.Stream, out Entry entry)) { return; }
        if (!entry.IsThere && options.OnlyOld)
        {
            call.Reply.Null();
            return;
        }

        var stream = new StreamLog(call.Data, entry);
        if (!TryNextId(call, call[options.End], stream.Last, out StreamId id)) { return; }
        stream.Add(id, call.Words, fields);
        bool isTrimmed = options.Trim is { } trim && stream.Trim(trim) > 0;
        stream.Save();
        call.Notify(EventKind.Stream, "xadd"u8, entry);
        if (isTrimmed) { call.Notify(EventKind.Stream, "xtrim"u8, entry); }
        id.Reply(call.Reply);
    }

    private static bool TryNextId(Call call, ReadOnlySpan<byte> text, StreamId last, out StreamId id)
    {
        id = default;
        if (last == StreamId.Max) { return call.Refuse("ERR The stream has exhausted the last possible ID, unable to add more items"); }
        if (text.SequenceEqual("*"u8)) { id = new StreamId((ulong)call.Data.UnixTime, 0); }
        else if (!text.EndsWith("-*"u8))
        {
            return StreamId.TryParse(text, 0, out id) && (id > last || call.Refuse(NotGreater));
        }
        else
        {
            StreamId.TryNumber(text[..^2], out ulong milliseconds);
            id = new StreamId(milliseconds, 0);
            if (milliseconds < last.Milliseconds || (milliseconds == last.Milliseconds && last.Sequence == ulong.MaxValue)) { return call.Refuse(NotGreater); }
        }

        if (id <= last) { id = new StreamId(last.Value + 1); } // Whatever clocks do, ids never go back.
        return true;
    }

    private static void Delete(Call call)
    {
        if (!call.TryOpen(1, KeyType.Stream, out Entry entry)) { return; }
        var ids = new StreamId[call.Count - 2];
        for (int i = 0; i < ids.Length; i++)
        {
            if (entry.IsThere && !TryId(call, i + 2, out ids[i])) { return; }
        }

        int deleted = 0;
        if (entry.IsThere)
        {
            var stream = new StreamLog(call.Data, entry);
            foreach (StreamId id in ids) { deleted += stream.Remove(id) ? 1 : 0; }
            if (deleted > 0)
            {
                stream.Save();
                call.Notify(EventKind.Stream, "xdel"u8, entry);
            }
        }

        call.Reply.Integer(deleted);
    }

    private static void Trim(Call call)
    {
        if (!StreamTrimOptions.TryRead(call, out StreamTrimOptions options) || !call.TryOpen(1, KeyType.Stream, out Entry entry)) { return; }
        long trimmed = 0;
        if (entry.IsThere)
        {
            var stream = new StreamLog(call.Data, entry);
            trimmed = stream.Trim(options.Trim!.Value);
            if (trimmed > 0)
            {
                stream.Save();
                call.Notify(EventKind.Stream, "xtrim"u8, entry);
            }
        }

        call.Reply.Integer(trimmed);
    }

    private static void GetRange(Call call, bool isBackwards)
    {
        if (!TryBound(call, isBackwards ? 3 : 2, isEnd: false, out StreamId from) || !TryBound(call, isBackwards ? 2 : 3, isEnd: true, out StreamId to)) { return; }
        long most = long.MaxValue;
        for (int i = 4; i < call.Count; i += 2)
        {
            if (i + 1 == call.Count || !call.Is(i, "COUNT"u8))
            {
                call.Refuse(Errors.Syntax);
                return;
            }

            if (!call.TryInteger(i + 1, out most)) { return; }
        }

        if (!call.TryOpen(1, KeyType.Stream, out Entry entry)) { return; }
        if (!entry.IsThere) { call.Reply.Array(0); }
        else if (most <= 0) { call.Reply.NullArray(); }
        else { ReplyRange(call.Reply, new StreamLog(call.Data, entry), from, to, most, isBackwards); }
    }

    /// <summary>Answers the entries of a range, in an array.</summary>
    public static void ReplyRange(ReplyWriter reply, StreamLog stream, StreamId from, StreamId to, long most, bool isBackwards = false)
    {
        int begin = reply.BeginArray();
        long count = 0;
        using var walk = new StreamLog.Walk(stream, from, to, isBackwards);
        for (; count < most && walk.Next(); count++) { walk.Reply(reply); }
        reply.EndArray(begin, count);
    }

    private static void SetId(Call call)
    {
        if (!TryId(call, 2, out StreamId last)) { return; }
        long added = -1;
        StreamId? deleted = null;
        for (int i = 3; i < call.Count; i += 2)
        {
            bool isPair = i + 1 < call.Count;
            if (isPair && call.Is(i, "ENTRIESADDED"u8))
            {
                if (!call.TryInteger(i + 1, out added)) { return; }
                if (added < 0)
                {
                    call.Refuse("ERR entries_added must be positive");
                    return;
                }
            }
            else if (isPair && call.Is(i, "MAXDELETEDID"u8))
            {
                if (!TryId(call, i + 1, out StreamId id)) { return; }
                deleted = id;
                if (last < id)
                {
                    call.Refuse("ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
                    return;
                }
            }
            else
            {
                call.Refuse(Errors.Syntax);
                return;
            }
        }

        if (!call.TryOpen(1, KeyType.Stream, out Entry entry)) { return; }
        if (!entry.IsThere)
        {
            call.Refuse(Errors.NoSuchKey);
            return;
        }

        var stream = new StreamLog(call.Data, entry);
        if (!call.IsLegacy && last < stream.LastDeleted)
        {
            call.Refuse("ERR The ID specified in XSETID is smaller than current max_deleted_entry_id");
            return;
        }

        if (last < stream.LastEntry)
        {
            call.Refuse("ERR The ID specified in XSETID is smaller than the target stream top item");
            return;
        }

        if (added >= 0 && added < stream.Count)
        {
            call.Refuse("ERR The entries_added specified in XSETID is smaller than the target stream length");
            return;
        }

        stream.Last = last;
        stream.Added = added >= 0 ? Math.Min(added, StreamLog.MostCounted) : stream.Added;
        if (!call.IsLegacy && deleted == default(StreamId)) { deleted = null; }
        stream.LastDeleted = deleted ?? stream.LastDeleted;
        stream.Save();
        call.Notify(EventKind.Stream, "xsetid"u8, entry);
        call.Reply.Ok();
    }
}
