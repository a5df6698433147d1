namespace Quorate.Redis.Machine;

/// <summary>XREAD and XREADGROUP. Neither waits: where there is nothing they answer null, and the door sends them again when something has come.</summary>
public static class StreamReads
{
    /// <summary>
    /// Makes an XREAD fit to be sent again: <c>$</c> becomes the last id of its stream as of now, so that it finds what comes from now on. To be done once, before it runs for
    /// the first time. XREADGROUP needs it not: a group knows how far it is.
    /// </summary>
    /// <param name="words">The command.</param>
    /// <param name="reader">Over a view as fresh as the client demands. If it <see cref="StructureReader.NeedsLog"/>, the log has to go on before this can be told.</param>
    /// <param name="database">The connection's.</param>
    /// <returns>The same words if there is nothing to replace.</returns>
    public static Arguments Resolve(Arguments words, StructureReader reader, int database)
    {
        int keys = 1;
        while (keys < words.Count && !System.Text.Ascii.EqualsIgnoreCase(words[keys], "STREAMS"u8)) { keys++; }
        int count = (words.Count - ++keys) / 2;
        byte[][]? resolved = null;
        for (int i = keys + count; count > 0 && i < words.Count; i++)
        {
            if (!words[i].SequenceEqual("$"u8)) { continue; }
            resolved ??= [.. Enumerable.Range(0, words.Count).Select(at => words[at].ToArray())];
            reader.Data.Begin();
            Entry entry = reader.Data.Open(database, words.Memory(i - count));
            StreamId last = entry.Head.Type == KeyType.Stream ? new StreamLog(reader.Data, entry).Last : default;
            resolved[i] = System.Text.Encoding.ASCII.GetBytes(last.ToString());
        }

        if (resolved is null) { return words; }
        var copy = new Arguments();
        copy.Set(resolved);
        return copy;
    }

    /// <summary>Returns the consumer group of an XREADGROUP; nothing if the command names none.</summary>
    public static ReadOnlySpan<byte> GroupOf(Arguments words)
    {
        ReadOnlySpan<byte> group = default;
        for (int i = 1; i + 2 < words.Count && !System.Text.Ascii.EqualsIgnoreCase(words[i], "STREAMS"u8); i++)
        {
            if (!System.Text.Ascii.EqualsIgnoreCase(words[i], "GROUP"u8)) { continue; }
            group = words[i + 1];
            i += 2;
        }

        return group;
    }

    /// <summary>XREAD.</summary>
    internal static void Read(Call call)
    {
        if (!StreamReadOptions.TryRead(call, out StreamReadOptions options)) { return; }
        var after = new StreamId[options.Streams];
        for (int i = 0; i < after.Length; i++)
        {
            call.Data.Begin();
            if (!call.TryOpen(options.FirstKey + i, KeyType.Stream, out Entry entry)) { return; }
            int id = options.FirstId + i;
            if (call[id].SequenceEqual("$"u8)) { after[i] = entry.IsThere ? new StreamLog(call.Data, entry).Last : default; }
            else if (!call.IsLegacy && call[id].SequenceEqual("+"u8))
            {
                StreamId last = entry.IsThere ? new StreamLog(call.Data, entry).LastEntry : default;
                after[i] = last == default ? default : new StreamId(last.Value - 1);
            }
            else if (call[id].SequenceEqual(">"u8))
            {
                call.Refuse("ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.");
                return;
            }
            else if (!StreamCommands.TryId(call, id, out after[i])) { return; }
        }

        int begin = call.Reply.BeginArray();
        int served = 0;
        for (int i = 0; i < after.Length; i++)
        {
            call.Data.Begin();
            Entry entry = call.Open(options.FirstKey + i);
            if (!entry.IsThere) { continue; }
            var stream = new StreamLog(call.Data, entry);
            if (!stream.HasBehind(after[i])) { continue; }
            BeginStream(call, options.FirstKey + i);
            StreamCommands.ReplyRange(call.Reply, stream, new StreamId(after[i].Value + 1), StreamId.Max, options.Most);
            served++;
        }

        EndStreams(call.Reply, begin, served);
    }

    /// <summary>XREADGROUP.</summary>
    internal static void ReadGroup(Call call)
    {
        if (!StreamReadOptions.TryRead(call, out StreamReadOptions options)) { return; }
        var after = new StreamId?[options.Streams]; // Null: what was delivered to nobody yet.
        for (int i = 0; i < after.Length; i++)
        {
            call.Data.Begin();
            if (!call.TryOpen(options.FirstKey + i, KeyType.Stream, out Entry entry)) { return; }
            if (!entry.IsThere || StreamGroup.Find(new StreamLog(call.Data, entry), call[options.Group]) is null)
            {
                call.Reply.Error([.. "NOGROUP No such key '"u8, .. call[options.FirstKey + i], .. "' or consumer group '"u8, .. call[options.Group], .. "' in XREADGROUP with GROUP option"u8]);
                return;
            }

            int at = options.FirstId + i;
            if (call[at].SequenceEqual("$"u8) || (!call.IsLegacy && call[at].SequenceEqual("+"u8)))
            {
                char sign = (char)call[at][0];
                call.Refuse($"ERR The {sign} ID is meaningless in the context of XREADGROUP: you want to read the " +
                    "history of this consumer by specifying a proper ID, or use the > ID to get new messages. " +
                    $"The {sign} ID would just return an empty result set.");
                return;
            }

            if (call[at].SequenceEqual(">"u8)) { continue; }
            if (!StreamCommands.TryId(call, at, out StreamId id)) { return; }
            after[i] = id;
        }

        int begin = call.Reply.BeginArray();
        int served = 0;
        for (int i = 0; i < after.Length; i++)
        {
            call.Data.Begin();
            Entry entry = call.Open(options.FirstKey + i);
            var stream = new StreamLog(call.Data, entry);
            StreamGroup group = StreamGroup.Find(stream, call[options.Group])!;
            if (!call.Data.CanWrite)
            {
                StreamConsumer? known = group.FindConsumer(call[options.Group + 1]);
                bool hasWork = after[i] is null ? stream.HasBehind(group.Last) : known is { Pending: > 0 };
                if (hasWork || !group.TryNotePoll(known))
                {
                    call.Data.NeedsLog = true;
                    return;
                }

                if (after[i] is null) { continue; }
                BeginStream(call, options.FirstKey + i);
                call.Reply.Array(0);
                served++;
                continue;
            }

            if (after[i] is null && !stream.HasBehind(group.Last))
            {
                bool isSeen =
                    call.Data.Draft is not null && group.TryNotePoll(group.FindConsumer(call[options.Group + 1]));
                if (call.IsLegacy || isSeen) { continue; }
                StreamGroupCommands.Consumer(call, entry, group, call[options.Group + 1]); // It exists, and was seen.
                group.Save();
                continue;
            }

            BeginStream(call, options.FirstKey + i);
            StreamConsumer consumer = StreamGroupCommands.Consumer(call, entry, group, call[options.Group + 1]);
            if (after[i] is { } id) { ReplyPending(call, stream, group, consumer, id, options.Most); }
            else { ReplyNew(call.Reply, stream, group, consumer, options); }
            group.Save();
            served++;
        }

        EndStreams(call.Reply, begin, served);
    }

    private static void BeginStream(Call call, int key)
    {
        if (call.Reply.Protocol == 2) { call.Reply.Array(2); } // RESP3 has a map.
        call.Reply.Bulk(call[key]);
    }

    private static void EndStreams(ReplyWriter reply, int begin, int count)
    {
        if (count == 0) { reply.NullArray(); }
        else if (reply.Protocol == 2) { reply.EndArray(begin, count); }
        else { reply.EndMap(begin, count); }
    }

    private static void ReplyNew(ReplyWriter reply, StreamLog stream, StreamGroup group, StreamConsumer consumer, in StreamReadOptions options)
    {
        var delivered = new List<StreamId>();
        int begin = reply.BeginArray();
        using (var walk = new StreamLog.Walk(stream, new StreamId(group.Last.Value + 1), StreamId.Max))
        {
            while (delivered.Count < options.Most && walk.Next())
            {
                walk.Reply(reply);
                delivered.Add(walk.Id);
            }
        }

        reply.EndArray(begin, delivered.Count);
        foreach (StreamId id in delivered)
        {
            group.Advance(id);
            if (options.IsAcknowledged) { continue; }
            StreamConsumer? before = group.TryGetPending(id, out PendingEntry pending) ? group.FindConsumer(pending.Consumer) : null; // After XGROUP SETID it may be.
            group.Deliver(id, consumer, stream.Data.Clock, times: 1, before);
            consumer.Active = stream.Data.Clock;
        }
    }

    private static void ReplyPending(Call call, StreamLog stream, StreamGroup group, StreamConsumer consumer, StreamId after, long most)
    {
        var delivered = new List<(StreamId Id, PendingEntry Pending)>();
        if (after < StreamId.Max)
        {
            using var walk = new StreamGroup.PendingWalk(group, new StreamId(after.Value + 1), consumer);
            while (delivered.Count < most && walk.Next()) { delivered.Add((walk.Id, walk.Pending)); }
        }

        call.Reply.Array(delivered.Count);
        foreach ((StreamId id, PendingEntry pending) in delivered)
        {
            if (stream.TryReply(call.Reply, id)) { group.Deliver(id, consumer, stream.Data.Clock, pending.Times + 1, consumer); }
            else
            {
                call.Reply.Array(2);
                id.Reply(call.Reply);
                call.Reply.NullArray();
            }
        }
    }
}

/// <summary>The options of XREAD and XREADGROUP.</summary>
internal struct StreamReadOptions
{
    /// <summary>Where the first key stands.</summary>
    public int FirstKey;

    /// <summary>Where the first id stands.</summary>
    public int FirstId;

    /// <summary>Where the group's name stands, with the consumer's behind it.</summary>
    public int Group;

    /// <summary>Most entries of each stream.</summary>
    public long Most;

    /// <summary>True if what is delivered is not pending.</summary>
    public bool IsAcknowledged;

    /// <summary>How many streams there are.</summary>
    public readonly int Streams => FirstId - FirstKey;

    /// <summary>Reads them.</summary>
    public static bool TryRead(Call call, out StreamReadOptions options)
    {
        options = new() { Most = long.MaxValue };
        bool isGroup = call.Spec.Name == "xreadgroup";
        for (int i = 1; i < call.Count; i++)
        {
            int left = call.Count - i - 1;
            if (left > 0 && call.Is(i, "BLOCK"u8))
            {
                if (!WaitTime.Check(call, ++i, inSeconds: false)) { return false; }
            }
            else if (left > 0 && call.Is(i, "COUNT"u8))
            {
                if (!call.TryInteger(++i, out options.Most)) { return false; }
                if (options.Most <= 0) { options.Most = long.MaxValue; }
            }
            else if (left > 0 && call.Is(i, "STREAMS"u8))
            {
                if (left % 2 != 0)
                {
                    string others = isGroup ? " or '>'" : call.IsLegacy ? " or '$'" : ", '+', or '$'";
                    return call.Refuse($"ERR Unbalanced '{call.Spec.Name}' list of streams: " +
                        $"for each stream key an ID{others} must be specified.");
                }

                options.FirstKey = i + 1;
                options.FirstId = i + 1 + (left / 2);
                return !isGroup || options.Group > 0 || call.Refuse("ERR Missing GROUP option for XREADGROUP");
            }
            else if (left > 1 && call.Is(i, "GROUP"u8))
            {
                if (!isGroup) { return call.Refuse("ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead."); }
                options.Group = i + 1;
                i += 2;
            }
            else if (call.Is(i, "NOACK"u8))
            {
                if (!isGroup) { return call.Refuse("ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead."); }
                options.IsAcknowledged = true;
            }
            else { return call.Refuse(Errors.Syntax); }
        }

        return call.Refuse(Errors.Syntax);
    }
}
