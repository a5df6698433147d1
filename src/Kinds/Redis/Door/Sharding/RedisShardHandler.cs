using Quorate.Core;
using Quorate.FrontDoors.Common;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>What sessions ask a group of their keyspace, here or at another member.</summary>
internal enum GroupQuestion : byte
{
    /// <summary>To do a command of the log. Gets the machine's reply.</summary>
    Run = RoutedNodeClient.Propose,

    /// <summary>The same, of one command that waits for keys: milliseconds that are left varuint | database u8 | protocol u8 | words | command of the log.</summary>
    Wait = 2,

    /// <summary>
    /// Who has changed keys last: database u8 | words of WATCH | <see cref="CommandBatch.LastSlot"/> varuint. That comes last, since members of the release before neither send
    /// nor read it. Gets whether the log must expire or mark a key first, u8 | versions varuint.
    /// </summary>
    Watch = 3,

    /// <summary>What <c>$</c> means in an XREAD: database u8 | words | <see cref="CommandBatch.LastSlot"/> varuint, as above. Gets the words.</summary>
    Resolve = 4,

    /// <summary>How much there is. Gets <see cref="KeyspaceFigures"/>.</summary>
    Count = 5,

    /// <summary><see cref="Wait"/> for a client that CLIENT UNBLOCK can find: client id u64 | the same body.</summary>
    WaitAsClient = 6,

    /// <summary>The values of keys; see <see cref="KeyExport"/>.</summary>
    Export = 7,

    /// <summary>Rows for a draft; see <see cref="RowFetch"/>.</summary>
    Rows = 8,

    /// <summary>Whether what a draft has read still holds; see <see cref="ReadCheck"/>.</summary>
    Confirm = 9,
}

/// <summary>Answers questions about groups that this node has: to its own sessions, and to the doors of members that lack them.</summary>
internal static class RedisShardHandler
{
    private const int MostReplyBytes = 4 * 1024 * 1024; // The rest is asked for again.

    /// <summary>Answers one.</summary>
    /// <param name="node">This node.</param>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="question">What is asked.</param>
    /// <param name="group">The group.</param>
    /// <param name="body">See <see cref="GroupQuestion"/>.</param>
    /// <param name="stop">Who waits for a key is to do so no longer, or elsewhere. What was begun comes to its end.</param>
    public static async ValueTask<ProposeResult> AnswerAsync(INodeClient node, RedisKeyspace keyspace, GroupQuestion question, ShardId group, ReadOnlyMemory<byte> body, CancellationToken stop)
    {
        try
        {
            if (question == GroupQuestion.Run) { return await RunAsync(node, keyspace, group, body).ConfigureAwait(false); }
            if (question is GroupQuestion.Wait or GroupQuestion.WaitAsClient)
            {
                (long clientId, int length) = question == GroupQuestion.Wait ? (0, 0) : ReadClientId(body.Span);
                return await WaitAsync(node, keyspace, group, body[length..], clientId, stop).ConfigureAwait(false);
            }

            ReadResult read = await node.ReadAsync(group, ReadLevel.Linearizable, CancellationToken.None).ConfigureAwait(false);
            if (read.View is not { } view) { return new(read.Outcome, default); }
            using (view)
            {
                long now = keyspace.Scheduler.GetUtcNow().ToUnixTimeMilliseconds();
                return new(RequestOutcome.Done, question switch
                {
                    GroupQuestion.Export => KeyExport.Answer(body.Span, view, read.Clock, now),
                    GroupQuestion.Rows => RowFetch.Answer(body.Span, view),
                    GroupQuestion.Confirm => ReadCheck.Answer(body, view, keyspace.DeletionsOf(group)),
                    _ => Look(question, body, view, read.Clock, now, node.Level),
                });
            }
        }
        catch (CorruptFileException damage)
        {
            keyspace.ReportDamage(damage, group);
            return new(RequestOutcome.NoShard, default);
        }
    }

    // Reads, and polls that find nothing, are answered from a view, as a session does it.
    private static async ValueTask<ProposeResult> RunAsync(
        INodeClient node, RedisKeyspace keyspace, ShardId group, ReadOnlyMemory<byte> command, bool expectsWork = false)
    {
        if (ViewBatch.Of(command) is { } reads && (!reads.HasPolls || (!expectsWork && FindsNothing(reads))))
        {
            ReadResult read = await node.ReadAsync(group, ReadLevel.Linearizable).ConfigureAwait(false);
            if (read.View is not { } view) { return new(read.Outcome, default); }
            var reply = new ByteWriter();
            using MemoryClient member = keyspace.NewMemberClient();
            (reads.Room, reads.ConsumerPolls) = (new ShardReplyRoom(member.Replies, reply), keyspace.ConsumerPolls);
            using (view)
            {
                long now = keyspace.Scheduler.GetUtcNow().ToUnixTimeMilliseconds();
                if (reads.TryRun(view, read.Clock, now, (ulong)keyspace.Scheduler.GetTimestamp(), MostReplyBytes, reply)) { return new(RequestOutcome.Done, reply.WrittenMemory); }
            }

            if (reads.LacksRoom) { return new(RequestOutcome.TooBusy, default); }
        }

        return await RedisNodeClient.ProposeOrWaitAsync(node, group, command).ConfigureAwait(false);

        bool FindsNothing(ViewBatch polls) =>
            new PollProbe(keyspace).FindsNothing(group, polls.Batch, [.. polls.Specs], polls.Database);
    }

    // He stands in the queue of this node, behind and before clients who have come here.
    private static async ValueTask<ProposeResult> WaitAsync(
        INodeClient node, RedisKeyspace keyspace, ShardId group, ReadOnlyMemory<byte> body, long clientId,
        CancellationToken stop)
    {
        if (!TryReadWait(body, out long left, out int database, out int protocol, out Arguments words, out int length)) { return new(RequestOutcome.NoShard, default); }
        CommandSpec spec = CommandTable.Resolve(words)!;
        (string Name, ulong Made) sender = CommandBatch.SenderOf(body.Span[length..]);
        long begun = keyspace.Scheduler.GetTimestamp();
        using BlockedClients.Waiter waiter = keyspace.Blocked.Add(database, spec, words);
        for (bool isFirst = true; ; isFirst = false)
        {
            ProposeResult result = await RefusalAsync(node, keyspace, sender, database, words).ConfigureAwait(false)
                ?? await RunAsync(node, keyspace, group, body[length..], waiter.ExpectsWork).ConfigureAwait(false);
            if (result.Outcome != RequestOutcome.Done || result.Reply.Length < 2) { return result; }
            ReadOnlyMemory<byte> reply = result.Reply[1..];
            if (reply.Span[0] == (byte)'-') { waiter.PassOn(); }
            if (!isFirst && BlockedReply.InPlaceOf(reply.Span, spec, protocol) is { } other) { reply = other; }
            long rest = left - (long)keyspace.Scheduler.GetElapsedTime(begun).TotalMilliseconds;
            if (!BlockedReply.IsEmpty(reply.Span) || rest <= 0) { return new(RequestOutcome.Done, (byte[])[result.Reply.Span[0], .. reply.Span]); }

            // The group has left, or is about to: nobody here would hear what comes. What the node is asked to do all the same others do, so its answers do not tell.
            if (!node.Shows(group)) { return new(RequestOutcome.NoShard, default); }
            if (clientId != 0) { keyspace.Blocked.Name(waiter, clientId); }
            await waiter.WaitAsync(TimeSpan.FromMilliseconds(Math.Min(rest, int.MaxValue)), stop).ConfigureAwait(false);
            if (waiter.Reason is not { } reason) { continue; }
            if (reason.Length > 0) { reply = System.Text.Encoding.ASCII.GetBytes($"-{reason}\r\n"); }
            return new(RequestOutcome.Done, (byte[])[result.Reply.Span[0], .. reply.Span]);
        }
    }

    // A waiting command carries the permissions from its start, so the first shard must confirm each attempt.
    private static async ValueTask<ProposeResult?> RefusalAsync(
        INodeClient node, RedisKeyspace keyspace, (string Name, ulong Made) sender, int database, Arguments words)
    {
        await keyspace.LookAsync().ConfigureAwait(false);
        if (sender.Name == AccessUser.Default && keyspace.Access.IsOpen) { return null; }
        if (!keyspace.TryFind(out ShardId first, out _)) { return new ProposeResult(RequestOutcome.NoShard, default); }
        ReadResult read = await node.ReadAsync(first, ReadLevel.Linearizable).ConfigureAwait(false);
        using IReadView? view = read.View;
        if (view is null)
        {
            bool hasError = OutcomeErrors.Of(read.Outcome) is not null;
            return new ProposeResult(hasError ? read.Outcome : RequestOutcome.NoLeader, default);
        }

        AccessUser? user;
        try
        {
            user = new StructureReader(view, read.Clock, unixTime: 0, seed: 0).FindUser(sender.Name);
        }
        catch (CorruptFileException damage)
        {
            node.Damaged(first, damage);
            return new ProposeResult(RequestOutcome.NoShard, default);
        }

        AccessDenial? denial = user?.Made == sender.Made
            ? user.Judge(CommandTable.Resolve(words)!, words)
            : new AccessDenial(AccessReason.User, "");
        if (denial is null) { return null; }
        var reply = new ByteWriter();
        reply.U8((byte)database);
        new ReplyWriter(reply).Error(denial.Error);
        return new ProposeResult(RequestOutcome.Done, reply.WrittenMemory);
    }

    private static (long ClientId, int Length) ReadClientId(ReadOnlySpan<byte> body)
    {
        var reader = new ByteReader(body);
        return ((long)reader.U64(), reader.Offset);
    }

    private static bool TryReadWait(ReadOnlyMemory<byte> body, out long left, out int database, out int protocol, out Arguments words, out int length)
    {
        var reader = new ByteReader(body.Span);
        (left, database, protocol, words) = ((long)Math.Min(long.MaxValue, reader.VarUInt()), reader.U8(), reader.U8(), new Arguments());
        bool isRead = words.TryRead(body, ref reader) && CommandTable.Resolve(words) is not null;
        length = reader.Offset;
        return isRead;
    }

    // Nothing: the group has other slots than whoever asks believes.
    private static ReadOnlyMemory<byte> Look(
        GroupQuestion question, ReadOnlyMemory<byte> body, IReadView view, long clock, long now, int level)
    {
        var answer = new ByteWriter();
        if (question == GroupQuestion.Count)
        {
            var figures = new KeyspaceFigures();
            figures.Add(new StructureReader(view, clock, now, seed: 0));
            figures.Write(answer);
            return answer.WrittenMemory;
        }

        var reader = new ByteReader(body.Span);
        int database = reader.U8();
        var words = new Arguments();
        words.TryRead(body, ref reader);
        var group = new StructureReader(view, clock, now, seed: 0, lastSlot: reader.Remaining > 0 ? reader.Count(SlotRange.Count) : null);
        if (group.IsElsewhere) { return default; }
        bool isLocked = CommandTable.Resolve(words) is { } spec && group.IsLocked(spec, words);
        if (question == GroupQuestion.Resolve)
        {
            if (isLocked) { return default; } // The session asks again, as after a split.
            StreamReads.Resolve(words, group, database).Write(answer);
            return answer.WrittenMemory;
        }

        answer.U8(0);
        bool needsMarker = false;
        for (int i = 1; i < words.Count; i++)
        {
            answer.VarUInt(group.ChangeOf(database, words.Memory(i)).Value);
            needsMarker |= level >= FeatureLevel.AtomicRedis && group.NeedsMarker(database, words.Memory(i));
        }

        answer.Patch(0, 1)[0] = group.NeedsLog || needsMarker || isLocked ? (byte)1 : (byte)0;
        return answer.WrittenMemory;
    }
}
