using System.Runtime.InteropServices;
using Quorate.Core;
using Quorate.Node;
using Quorate.Raft;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/*
 * A keyspace with several groups. Most batches are for one of them, and go there as in any keyspace; of others each group gets its part, all at the same time. A command sees all
 * before it on its connection that is about the same keys; between groups there is no order. Only the first group knows the users.
 *
 * A group may be split at any time. Each is asked as one that has certain slots, and does nothing if it has others by then: what is left is parted anew. Clients hear nothing of it.
 */
internal sealed partial class RedisSession
{
    /// <summary>True if it has asked who has which slots: then it is told where the leader of a key is, rather than served from here.</summary>
    public bool FollowsMap { get; set; }

    // Says which group does the batch; or does it, and says whether it was done or nobody knows.
    private async ValueTask<(bool? IsAnswered, ShardId Group)> SpreadAsync(ShardId first)
    {
        if (await ObjectionToUserAsync(first).ConfigureAwait(false) is { } refused)
        {
            RefuseAll(refused, _batch.Count);
            return (true, first);
        }

        Core.Keyspace keyspace = Keyspace.Spread!;
        KeyspaceGroup? only = FindOnlyGroup(keyspace);
        bool isElsewhere = FollowsMap && !(ReadsHere && !_isWriting) && (only is null || Keyspace.Node.StatusOf(only.Value.Shard)?.Role != Role.Leader);
        if (only is { } group && !isElsewhere)
        {
            _batch.TellsUser = group.Shard != first;
            _batch.LastSlot = LastSlotOf(group);
            return (null, group.Shard);
        }

        var spread = new SpreadBatch(keyspace, _isWriting, Protocol, (ulong)Keyspace.Scheduler.GetTimestamp())
        {
            User = Caller,
            Map = isElsewhere ? await ClusterMap.ReadAsync(Keyspace).ConfigureAwait(false) : null,
            TellsSlots = TellsSlots,
        };
        _batch.ForEach(spread.Add);
        if (spread.Denials.Count > 0) { Keyspace.Access.Log.Hold(UserName, spread.Denials); }
        return (await RunSpreadAsync(spread).ConfigureAwait(false), first);
    }

    private async ValueTask<bool> RunSpreadAsync(SpreadBatch spread)
    {
        while (true)
        {
            Task<bool>[] groups = [.. spread.Groups.Select(RunGroupAsync)];
            bool isKnown = true;
            foreach (Task<bool> group in groups) { isKnown &= await group.ConfigureAwait(false); }
            if (!isKnown) { return Fail(RequestOutcome.Unknown, replies: 0); }
            if (spread.TryAnswer(_reply)) { break; }
            if (!IsMute) { Output.Write(_bytes.Written); }
            _bytes.Clear();
            await Output.FlushAsync().ConfigureAwait(false);
        }

        if (!_hasScriptRead) { ForgetScripts(); }
        return true;
    }

    // A group does its part, until that is done or there is much to be sent. False: nobody knows what became of it.
    private async Task<bool> RunGroupAsync(GroupBatch group)
    {
        while (group.Batch.Count > 0 && group.Unsent < MostUnsent)
        {
            group.ForgetSent();
            RequestOutcome outcome;
            if (group.IsElsewhere)
            {
                if (!await RunPartedAsync(group).ConfigureAwait(false)) { return false; }
                continue;
            }

            if (group.IsWriting)
            {
                var command = new ByteWriter();
                group.Batch.Origin = Tracking?.Origin ?? 0;
                group.Batch.Write(command, Database, Protocol, isTransaction: false, Caller);
                ProposeResult result = await Keyspace.Node.ProposeAsync(group.Shard, command.WrittenMemory).ConfigureAwait(false);
                outcome = result.Outcome;
                if (outcome == RequestOutcome.Done)
                {
                    if (!group.Take(result.Reply.Span, out bool hasRead)) { return false; }
                    if (hasRead) { _hasScriptRead = true; }
                }
            }
            else
            {
                ReadResult read = await Keyspace.Node.ReadAsync(group.Shard, ReadLevel.Linearizable).ConfigureAwait(false);
                outcome = read.View is { } view ? Read(group, view, read.Clock) : read.Outcome;
            }

            if (outcome == RequestOutcome.Done) { continue; }
            if (ErrorOf(outcome) is not { } error) { return false; }
            _refusal = error;
            group.Refuse(error);
        }

        return true;
    }

    // The group was split: those that have its slots now do what it has not done.
    private async Task<bool> RunPartedAsync(GroupBatch group)
    {
        Core.Keyspace? now;
        for (int attempt = 0; (now = PartOf(group.Slots)) is null; attempt++)
        {
            if (Keyspace.Spread is { } believed && await Keyspace.WaitForSplitAsync(believed, attempt).ConfigureAwait(false)) { continue; }
            group.Refuse(_refusal = CommandSlot.Elsewhere);
            return true;
        }

        var parted = new SpreadBatch(now, group.IsWriting, Protocol, (ulong)Keyspace.Scheduler.GetTimestamp()) { User = Caller, TellsSlots = TellsSlots };
        group.Batch.ForEach(parted.Add);
        group.Batch.Clear();
        var reply = new ReplyWriter(group.Replies) { Protocol = Protocol };
        do
        {
            Task<bool>[] groups = [.. parted.Groups.Select(RunGroupAsync)];
            bool isKnown = true;
            foreach (Task<bool> one in groups) { isKnown &= await one.ConfigureAwait(false); }
            if (!isKnown) { return false; }
        }
        while (!parted.TryAnswer(reply));
        return true;
    }

    // The keyspace with those of its groups that have these slots; null if it is one, as far as is known.
    private Core.Keyspace? PartOf(SlotRange slots)
    {
        if (!Keyspace.TryFind(out _, out _) || Keyspace.Spread is not { } spread) { return null; }
        KeyspaceGroup[] groups = [.. spread.Groups.Where(group => group.Slots.First >= slots.First && group.Slots.Last <= slots.Last)];
        return groups.Length > 1 ? spread with { Groups = [.. groups] } : null;
    }

    // Older members do not know of it.
    private bool TellsSlots => Keyspace.Node.Level >= FeatureLevel.Splits;

    private int? LastSlotOf(in KeyspaceGroup group) => TellsSlots ? group.Slots.Last : null;

    private RequestOutcome Read(GroupBatch group, IReadView view, long clock)
    {
        using (view)
        {
            int begin = group.Replies.Length;
            try
            {
                long now = Keyspace.Scheduler.GetUtcNow().ToUnixTimeMilliseconds();
                var reader = new StructureReader(view, clock, now, (ulong)Keyspace.Scheduler.GetTimestamp(), Caller, isNew: false, KindOf(group.Batch), group.Batch.LastSlot);
                var reply = new ReplyWriter(group.Replies) { Protocol = Protocol };
                reader.Run(group.Batch, CollectionsMarshal.AsSpan(group.Specs)[^group.Batch.Count..], Database, reply, group.Sent + MostUnsent, out bool isDone);
                if (isDone) { group.Batch.Clear(); }
                group.IsWriting = reader.NeedsLog;
                group.IsElsewhere = reader.IsElsewhere;
                Keyspace.Counters.CountLooks(reader.Looks);
                if (reader.Denials.Count > 0) { Keyspace.Access.Log.Hold(UserName, reader.Denials); }
                return RequestOutcome.Done;
            }
            catch (CorruptFileException damage)
            {
                group.Replies.Truncate(begin);
                Keyspace.Node.Damaged(group.Shard, damage);
                return RequestOutcome.NoShard;
            }
        }
    }

    private GroupKind KindOf(CommandBatch batch) => Keyspace.Spread is null ? GroupKind.Only : batch.TellsUser ? GroupKind.Other : GroupKind.First;

    // Null: he may go on to groups that do not know him. A newcomer may have to show a password by now.
    private async ValueTask<string?> ObjectionToUserAsync(ShardId first)
    {
        if (!_isNew) { return null; }
        ReadResult read = await Keyspace.Node.ReadAsync(first, ReadLevel.Linearizable).ConfigureAwait(false);
        if (read.View is not { } view) { return ErrorOf(read.Outcome) ?? ErrorOf(RequestOutcome.NoLeader); }
        using (view)
        {
            if (new StructureReader(view, read.Clock, unixTime: 0, seed: 0, Caller, _isNew).IsNobody) { return new AccessDenial(AccessReason.User, "").Error; }
        }

        _isNew = false;
        return null;
    }

    // Null: there are several, or none of them alone.
    private KeyspaceGroup? FindOnlyGroup(Core.Keyspace keyspace)
    {
        KeyspaceGroup? only = null;
        bool isOne = true;
        _batch.ForEach(words =>
        {
            if (!isOne) { return; }
            int slot = SpreadBatch.SlotOf(CommandTable.Resolve(words)!, words);
            KeyspaceGroup? group = slot < 0 ? null : keyspace.GroupOf(slot);
            isOne = group is not null && (only ?? group) == group;
            only = group;
        });
        return isOne ? only : null;
    }

    // The group that has the keys of a command, by the keyspace as it is believed to be.
    private bool TryFindGroup(Arguments words, out KeyspaceGroup group, out Core.Keyspace? believed, out string objection)
    {
        (group, believed) = (default, null);
        if (!Keyspace.TryFind(out ShardId first, out objection)) { return false; }
        believed = Keyspace.Spread;
        int slot = believed is null ? 0 : CommandSlot.Of(CommandTable.Resolve(words)!, words);
        if (slot == CommandSlot.Several) { objection = CommandSlot.Crossed; }
        group = believed?.GroupOf(Math.Max(0, slot)) ?? new(first, default);
        return slot != CommandSlot.Several;
    }
}
