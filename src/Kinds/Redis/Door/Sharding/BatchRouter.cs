using Quorate.Core;
using Quorate.Raft;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>Decides which <see cref="Route"/> the commands of a session take, and prepares them for it.</summary>
/// <param name="session">The session.</param>
internal sealed class BatchRouter(RedisSession session)
{
    private Arguments Words => field ??= new();

    /// <summary>Chooses the route of a batch.</summary>
    /// <param name="keyspace">The sharded keyspace.</param>
    /// <param name="batch">The commands that have not run yet.</param>
    /// <param name="isWriting">True if the batch may write.</param>
    /// <param name="shard">The shard of <see cref="Route.OneShard"/>.</param>
    public Route Choose(Keyspace keyspace, CommandBatch batch, bool isWriting, out KeyspaceGroup shard)
    {
        int offset = 0;
        PipelineUnit first = ReadUnit(keyspace, batch, ref offset);
        bool isOneStep = true;
        while (isOneStep && offset < batch.Length)
        {
            isOneStep = first.SharesStepWith(ReadUnit(keyspace, batch, ref offset));
        }

        Words.Clear(default); // An idle connection must not keep a large batch alive.
        shard = first.Shard;

        // A cluster client's transaction follows other commands only if they were collected before a conversion.
        if (!session.IsCluster || first.IsTransaction || session.Batch.HasTransactions
            || session.Batch.HasClusterDrafts)
        {
            return isOneStep ? first.Route : Route.InOrder;
        }

        // A cluster client that has fetched the slot map belongs at the master, except for reads after READONLY.
        bool needsMaster = session.Map!.IsFollowed && (isWriting || !session.ReadsHere);
        if (isOneStep && first.Route == Route.OneShard && (!needsMaster || IsMaster(shard))) { return first.Route; }
        return needsMaster ? Route.Redirect : Route.Scatter;
    }

    /// <summary>Returns the commands and transactions of a batch, each with the route that it takes alone.</summary>
    public List<PipelineUnit> Divide(Keyspace keyspace, CommandBatch batch)
    {
        var units = new List<PipelineUnit>(batch.Count);
        for (int offset = 0; offset < batch.Length;) { units.Add(ReadUnit(keyspace, batch, ref offset)); }
        Words.Clear(default);
        return units;
    }

    /// <summary>Prepares a batch for the shard that runs all of it. Only the first shard knows the users.</summary>
    public ShardId Address(CommandBatch batch, in KeyspaceGroup to, ShardId first)
    {
        batch.TellsUser = to.Shard != first;
        batch.LastSlot = KeyRouting.LastSlotOf(session.Keyspace, to);
        return to.Shard;
    }

    /// <summary>Copies the subscriber counts to all shards if the batch needs them. Returns an error or null.</summary>
    /// <remarks>A cluster client's script or transaction counts its receivers in the shard of its keys.</remarks>
    public async ValueTask<string?> CopySubscriptionsAsync(CommandBatch batch) =>
        session.IsCluster && session.Keyspace.Subscriptions.LacksCopies && batch.First(batch.Count).Exists(MayCount)
        && !await session.Keyspace.Subscriptions.TryCopyAsync().ConfigureAwait(false)
            ? session.Replies.Explain(RequestOutcome.NoLeader)
            : null;

    private static bool MayCount(Arguments words) =>
        CommandTable.Resolve(words) is { } spec && (spec.Name == "publish" || ScriptRoutes.Concerns(spec));

    private PipelineUnit ReadUnit(Keyspace keyspace, CommandBatch batch, ref int offset)
    {
        (Arguments words, int begin, int count) = (Words, offset, 1);
        batch.Read(ref offset, words);
        CommandSpec spec = CommandTable.Resolve(words)!;
        int slot = ScatteredBatch.SlotOf(spec, words);
        Route route;
        if (PipelinedTransaction.Begins(words))
        {
            for (slot = CommandSlot.None; !PipelinedTransaction.Ends(words); count++)
            {
                batch.Read(ref offset, words);
                slot = CommandSlot.Join(slot, SlotInTransaction(CommandTable.Resolve(words)!, words));
            }

            route = slot == CommandSlot.Several ? Route.CrossSlot : Route.OneShard;
        }
        else
        {
            route = RouteOf(spec, words, slot);
        }

        KeyspaceGroup shard = keyspace.GroupOf(Math.Max(0, slot));
        bool mayDraft = session.IsCluster
            ? count == 1 && MayDraftAtClusterPort(spec, route, shard)
            : count > 1 || !spec.Keys.IsEmpty || spec.HasAny(CommandTraits.Publishes);
        return new(spec, route, shard, count, offset - begin, mayDraft);
    }

    // A draft would let a script or a command leave its slot, where the client must get CROSSSLOT. A command that must
    // get MOVED would run, and overtake the earlier commands for its key, which the client has yet to send again.
    private bool MayDraftAtClusterPort(CommandSpec spec, Route route, in KeyspaceGroup shard) =>
        session.Batch.HasClusterDrafts && !spec.Keys.IsEmpty
        && !spec.HasAny(CommandTraits.Scripting | CommandTraits.Publishes)
        && (route == Route.CrossSlot || (route == Route.OneShard && (!session.Map!.IsFollowed || IsMaster(shard))));

    private int SlotInTransaction(CommandSpec spec, Arguments words) =>
        (spec.Keys.IsEmpty && spec.Spread != SpreadForm.Whole) || LeavesSlot(spec, words)
            ? CommandSlot.Several
            : spec.Name == "publish" && !session.IsCluster ? 0 : CommandSlot.Of(spec, words);

    private Route RouteOf(CommandSpec spec, Arguments words, int slot)
    {
        if (session.Keyspace.BusyKeys.ArePoppedBy(spec, words) && !session.IsCluster) { return Route.CrossSlot; }
        if (slot >= 0) { return LeavesSlot(spec, words) ? Route.CrossSlot : Route.OneShard; }
        if (!CrossSlotRunner.Drafts(session) && !CrossSlotRunner.DraftsAtClusterPort(session, spec, words))
        {
            bool isWhole = spec.Spread == SpreadForm.Whole && WaitTime.Of(spec, words) is null;
            return isWhole && CrossSlotRunner.IsAllowed(session) ? Route.EarlierCrossSlot : Route.Scatter;
        }

        if (spec.Spread is SpreadForm.Whole or SpreadForm.Never) { return Route.CrossSlot; }
        if (slot == CommandSlot.Several)
        {
            // During an upgrade, a cache would evict too little for a transaction, and then refuse writes.
            bool evictsTooLittle = !spec.IsReadOnly && session.Keyspace.Configuration.Evicts
                && session.Keyspace.Node.Level < FeatureLevel.DraftEvictions;
            return evictsTooLittle ? Route.Scatter : Route.CrossSlot;
        }

        // SCAN needs no single moment, and a script that only some shards have loaded does no harm.
        return spec.Name is "scan" or "script|load" or "script|exists" || !Draft.Takes(spec)
            ? Route.Scatter
            : Route.AllShards;
    }

    private bool LeavesSlot(CommandSpec spec, Arguments words) =>
        ScriptRoutes.Concerns(spec) && CrossSlotRunner.Drafts(session) && session.Keyspace.Scripts.HasCrossed(words);

    private bool IsMaster(in KeyspaceGroup shard) => session.Keyspace.SlotMap.Known is { } map
        ? map.MasterOf(shard.Slots.First) == session.Member
        : session.Keyspace.Node.StatusOf(shard.Shard)?.Role == Role.Leader;
}
