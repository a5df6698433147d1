using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.DynamoDb.Door.Storage;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Sites;
using Quorate.DynamoDb.Machine.Transactions;
using Quorate.Replication;

namespace Quorate.DynamoDb.Door.Sites;

/// <summary>Commits a write at one site, and waits until W sites have it.</summary>
internal static class SiteWrites
{
    /// <summary>Returns what a site must know before it applies a write, or null if it need ask no other.</summary>
    public static SiteDemand? DemandOf(
        TableKeyspace keyspace, Keyspace map, int quorum, IEnumerable<byte[]> rows, bool reads) =>
        quorum > 1 && keyspace.HasSiteQuorums() ? new(RequestQuorums.BeforeWrite(map, quorum, reads), [.. rows]) : null;

    /// <summary>Returns Ok or ConditionFailed, and throws the client's error otherwise.</summary>
    /// <param name="call">The request.</param>
    /// <param name="writes">The writes of the command.</param>
    /// <param name="command">The command.</param>
    public static async Task<TableReply> WriteAsync(
        TableCall call, ImmutableArray<TableWrite> writes, TableCommand command)
    {
        SiteClient sites = call.Keyspace.Sites;
        for (var retry = new SiteRetry(call); ;)
        {
            Keyspace map = call.Keyspace.Require();
            int quorum = RequestQuorums.OfWrite(call, map);
            SiteDemand? demand = DemandOf(
                call.Keyspace, map, quorum, writes.Select(static one => one.Table.RowOf(one.Write.Item)),
                reads: writes.Any(static one => one.Write.NeedsInvocation));
            if (demand is not null && command is TransactItems all)
            {
                demand = demand with { Token = all.Invocation };
            }

            ShardId? preferred = call.Keyspace.PreferredSite(map, quorum, writes[0].Slot);
            ShardId? holder = null;
            RequestOutcome refusal = RequestOutcome.NoShard;
            string problem = demand is null
                ? "No site is available for the write."
                : $"The write was not applied, because no site could reach the required {demand.Sites} sites.";
            foreach ((ShardId site, bool skipsIfBehind) in Attempts(sites, map, preferred))
            {
                if (retry.IsOverdue) { break; }
                if (holder is not null && holder != site) { continue; }
                ReadOnlyMemory<byte> question = QuestionOf(command, demand, skipsIfBehind);
                QueryResult<ReadOnlyMemory<byte>> result =
                    await sites.AskAsync(site, question, default).ConfigureAwait(false);
                (call.Shard, call.Times) = (site, result.Times);

                // A busy site keeps its writes, because load alone must not cause conflicts.
                if (result.Outcome is RequestOutcome.Unknown or RequestOutcome.TooBusy or RequestOutcome.OverQuota)
                {
                    throw DynamoDbException.Of(result.Outcome);
                }

                if (result.Outcome == RequestOutcome.NoSpace) { refusal = result.Outcome; }
                if (result.Outcome != RequestOutcome.Done) { continue; }
                var reply = TableReply.Decode(result.Value.Span);
                if (reply.Status == ReplyStatus.Claimed) { holder = ClaimToken.HolderIn(reply); }
                if (reply.Status == ReplyStatus.Claimed || SiteRetry.IsUnready(reply.Status)) { continue; }
                if (reply.Status == ReplyStatus.Throttled)
                {
                    problem = reply.Message.Length > 0
                        ? reply.Message
                        : "The write was not applied, because another site may be writing the same items.";
                    break;
                }

                if (reply.Checked().Status == ReplyStatus.Ok && quorum > 1)
                {
                    await ConfirmAsync(sites, map, Applied(site, writes, reply), quorum).ConfigureAwait(false);
                }

                return reply;
            }

            if (holder is { } away) { throw InProgress(away); }
            if (refusal == RequestOutcome.NoSpace) { throw DynamoDbException.Of(refusal); }
            await retry.PauseOrThrowAsync(problem).ConfigureAwait(false);
        }
    }

    /// <inheritdoc cref="ITableStore.WriteBatchAsync"/>
    public static async Task<TableReply[]> WriteBatchAsync(TableCall call, ImmutableArray<TableWrite> writes)
    {
        Keyspace map = call.Keyspace.Require();
        int quorum = RequestQuorums.OfWrite(call, map);
        var results = new TableReply[writes.Length];
        Array.Fill(results, new(ReplyStatus.Throttled));
        DynamoDbException?[] failures = await Task.WhenAll(Enumerable.Range(0, writes.Length)
            .GroupBy(place => call.Keyspace.PreferredSite(map, quorum, writes[place].Slot))
            .Select(places => WritePartAsync([.. places]))).ConfigureAwait(false);
        if (Array.Find(failures, static one => one?.Outcome == RequestOutcome.Unknown) is { } open) { throw open; }
        if (results.Any(static result => result.Status == ReplyStatus.Ok)) { return results; }
        throw Array.Find(failures, static one => one is not null) ?? Refusals.Of(results[0].Status, results[0].Message);

        async Task<DynamoDbException?> WritePartAsync(int[] places)
        {
            try
            {
                while (places.Length > 0)
                {
                    WriteBatch batch = ItemBatches.FirstCommand(writes, places);
                    ImmutableArray<TableWrite> part = [.. places[..batch.Writes.Length].Select(place => writes[place])];
                    TableReply reply = await WriteAsync(call, part, batch).ConfigureAwait(false);
                    foreach ((int place, TableReply result) in places.Zip(reply.Results)) { results[place] = result; }
                    places = places[batch.Writes.Length..];
                }

                return null;
            }
            catch (DynamoDbException failure)
            {
                return failure;
            }
        }
    }

    private static DynamoDbException InProgress(ShardId site) => new(
        "TransactionInProgressException",
        $"An earlier attempt may have run at site {site.Value}, which is not available. Retry with the same token.");

    // A site that has been away takes writes only if no other does, because it has many old items.
    private static IEnumerable<(ShardId, bool)> Attempts(SiteClient sites, Keyspace map, ShardId? preferred)
    {
        List<ShardId> heard = sites.Heard(map, preferred);
        foreach (ShardId site in preferred is null ? [] : heard) { yield return (site, true); }
        foreach (ShardId site in heard) { yield return (site, false); }
    }

    private static ReadOnlyMemory<byte> QuestionOf(TableCommand command, SiteDemand? demand, bool skipsIfBehind) =>
        demand is null
            ? SiteClient.Question(skipsIfBehind ? SiteQuestion.ProposeIfCaughtUp : SiteQuestion.Propose, command.Write)
            : (demand with { SkipsIfBehind = skipsIfBehind }).Question(SiteQuestion.ProposeAfter, command.Write);

    private static AppliedWrite Applied(ShardId origin, ImmutableArray<TableWrite> writes, TableReply reply)
    {
        var from = new ByteReader(reply.Payload.Span);
        var point = FeedPoint.Read(ref from);
        ReadOnlyMemory<byte>[] stamps = reply.Results.IsEmpty
            ? [reply.Payload[^from.Remaining..]]
            : [.. reply.Results.Select(static result => result.Payload)];
        (TableWrite Of, ReadOnlyMemory<byte> Stamp)[] items =
            [.. writes.Zip(stamps).Where(static one => !one.Second.IsEmpty && !OnlyCounts(one.First))];
        return new(
            origin, point, [.. items.Select(static one => one.Of.Table.RowOf(one.Of.Write.Item))],
            [.. items.Select(static one => Fields.Whole(one.Stamp.Span, WriteStamp.Read))]);
    }

    // An addition to a counter counts even if it loses, but the rest of its update would not.
    private static bool OnlyCounts(TableWrite write) => write.Write.Update is { } update
        && update.Paths.Any() && update.Paths.All(path => write.Table.Counters.Contains(path.Root));

    private static async Task ConfirmAsync(SiteClient sites, Keyspace map, AppliedWrite write, int quorum)
    {
        ReadOnlyMemory<byte> question =
            SiteClient.Question(write.Rows.IsEmpty ? SiteQuestion.Confirm : SiteQuestion.ConfirmItems, write.Write);

        // The write's own site is asked too, because it may be the only one in the quorum that knows of a rival.
        KeyspaceSite[] asked = [.. map.Sites.Where(site => !write.Rows.IsEmpty || site.Shard != write.Origin)];
        int confirmed = write.Rows.IsEmpty ? 1 : 0;
        confirmed += (await sites.GatherAsync(asked.Select(AskAsync), quorum - confirmed).ConfigureAwait(false)).Count;
        if (confirmed >= quorum) { return; }
        throw DynamoDbException.Of(
            RequestOutcome.Unknown,
            $"Only {confirmed} of the required {quorum} sites confirmed the write. It may still reach the others.");

        async Task<KeyspaceSite?> AskAsync(KeyspaceSite site) =>
            await sites.AskAsync(site.Shard, question, default).ConfigureAwait(false)
                is { Outcome: RequestOutcome.Done }
                ? site
                : null;
    }
}
