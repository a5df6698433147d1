using Quorate.Core;
using Quorate.Raft;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Decides which commands of a session may share a batch, and which <see cref="Route"/> it takes.</summary>
/// <param name="session">The session.</param>
internal sealed class BatchRouter(RedisSession session)
{
    private Batching _batching;
    private bool _followsLeavingScript; // Whether a command follows a script that may leave its slot.

    /// <summary>True if the batch calls a script that only EVAL has sent, so that its shard may lack it.</summary>
    public bool CallsUnloadedScript { get; set; }

    /// <summary>Chooses the route of a batch.</summary>
    /// <param name="keyspace">The sharded keyspace.</param>
    /// <param name="batch">The commands that have not run yet.</param>
    /// <param name="isWriting">True if the batch may write.</param>
    /// <param name="shard">The shard of <see cref="Route.OneShard"/>.</param>
    public Route Choose(Keyspace keyspace, CommandBatch batch, bool isWriting, out KeyspaceGroup shard)
    {
        shard = default;

        // An ordinary client has sent a command with keys of several slots, such as mget, mset, del or rename.
        if (_batching == Batching.CrossSlot) { return Route.CrossSlot; }

        // A cluster client that has fetched the slot map belongs at the leader, except for reads after READONLY.
        bool needsLeader = session.FollowsMap && (isWriting || !session.ReadsHere);
        if (FindOnlyShard(keyspace, batch) is { } only)
        {
            shard = only;
            return needsLeader && !Leads(only.Shard) ? Route.Redirect : Route.OneShard;
        }

        // The shards would run in parallel, so a later command could overtake the script on an undeclared key.
        if (_followsLeavingScript) { return Route.CrossSlot; }
        if (_batching == Batching.Alone && EarlierRoutes.Takes(session, batch)) { return Route.EarlierCrossSlot; }
        return needsLeader ? Route.Redirect : Route.Scatter;
    }

    /// <summary>Says which batches a command may join, and notes whether it calls an unloaded script.</summary>
    public Batching Classify(CommandSpec spec, Arguments words)
    {
        if (!spec.MayCrossSlots && !spec.Keys.IsEmpty) { return Batching.Any; } // It has one key.
        if (!CrossSlotRunner.Serves(session)) { return Batching.InShards; }
        if (!CrossSlotRunner.Drafts(session)) { return EarlierRoutes.Classify(session, spec, words); }

        bool isScript = ScriptRoutes.Concerns(spec);
        CallsUnloadedScript |= isScript && session.Keyspace.RecentScripts.IsUnloaded(words);
        if (IsAtomicAcrossSlots(spec, words)) { return Batching.CrossSlot; }
        if (isScript) { return session.Keyspace.Scripts.Classify(spec, words); }
        if (!spec.Keys.IsEmpty) { return Batching.Any; }
        return Draft.Takes(spec) ? Batching.InShards : Batching.Alone;
    }

    /// <summary>True if a command may follow those in the batch.</summary>
    public bool MayJoin(Batching command) => _batching != Batching.Alone && command switch
    {
        Batching.Any => true,
        Batching.InShards or Batching.MayLeaveSlot => _batching != Batching.CrossSlot,
        Batching.CrossSlot => _batching == Batching.CrossSlot,
        _ => false,
    };

    /// <summary>Notes that a command has joined the batch.</summary>
    public void Add(Batching command)
    {
        if (_batching == Batching.MayLeaveSlot) { _followsLeavingScript = true; }
        else if (command != Batching.Any) { _batching = command; }
    }

    /// <summary>Begins the next batch.</summary>
    public void Clear() => (_batching, _followsLeavingScript) = (Batching.Any, false);

    // Returns the shard that can run the whole batch, if there is one.
    private static KeyspaceGroup? FindOnlyShard(Keyspace keyspace, CommandBatch batch)
    {
        KeyspaceGroup? only = null;
        bool isOne = true;
        batch.ForEach(words =>
        {
            if (!isOne) { return; }
            int slot = ScatteredBatch.SlotOf(CommandTable.Resolve(words)!, words);
            KeyspaceGroup? shard = slot < 0 ? null : keyspace.GroupOf(slot);
            isOne = shard is not null && (only ?? shard) == shard;
            only = shard;
        });
        return isOne ? only : null;
    }

    private bool IsAtomicAcrossSlots(CommandSpec spec, Arguments words)
    {
        if (spec.Spread == SpreadForm.Never) { return true; }
        if (!spec.MayCrossSlots || CommandSlot.Of(spec, words) != CommandSlot.Several) { return false; }

        // A cache that evicts keys scatters the writes that can be divided by key.
        return spec.Spread == SpreadForm.Whole || spec.IsReadOnly || !session.Keyspace.Evicts;
    }

    private bool Leads(ShardId shard) => session.Keyspace.Node.StatusOf(shard)?.Role == Role.Leader;
}
