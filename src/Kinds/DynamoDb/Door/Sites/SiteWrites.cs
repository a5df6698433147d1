using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Door.Storage;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Items;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.DynamoDb.Door.Sites;

/// <summary>Commits a write at one site, and waits until W sites have it.</summary>
internal static class SiteWrites
{
    /// <summary>Returns the site that evaluates the writes of a slot while it is heard. Regions have none.</summary>
    public static ShardId? PreferredSite(this Keyspace map, int slot) =>
        map.HasRegions ? null : map.Sites[slot % map.Sites.Length].Shard;

    /// <summary>Returns Ok or ConditionFailed, and throws the client's error otherwise.</summary>
    public static async Task<TableReply> WriteAsync(TableCall call, int slot, TableCommand command)
    {
        SiteClient sites = call.Keyspace.Sites;
        for (var retry = new SiteRetry(call); ;)
        {
            Keyspace map = call.Keyspace.Require();
            int quorum = RequestQuorums.OfWrite(call, map);
            RequestOutcome refusal = RequestOutcome.NoShard;
            foreach ((ShardId site, SiteQuestion kind) in Attempts(sites, map, slot))
            {
                ReadOnlyMemory<byte> question = SiteClient.Question(kind, command.Write);
                ProposeResult result = await sites.AskAsync(site, question, default).ConfigureAwait(false);
                (call.Shard, call.Times) = (site, result.Times);

                // A busy site keeps its slots, because load alone must not cause conflicts.
                if (result.Outcome is RequestOutcome.Unknown or RequestOutcome.TooBusy or RequestOutcome.OverQuota)
                {
                    throw DynamoDbException.Of(result.Outcome);
                }

                if (result.Outcome == RequestOutcome.NoSpace) { refusal = result.Outcome; }
                if (result.Outcome != RequestOutcome.Done) { continue; }
                var reply = TableReply.Decode(result.Reply.Span);
                if (SiteRetry.IsUnready(reply.Status)) { continue; }
                if (reply.Checked().Status == ReplyStatus.Ok && quorum > 1)
                {
                    await ConfirmAsync(sites, map, site, reply, quorum).ConfigureAwait(false);
                }

                return reply;
            }

            if (refusal == RequestOutcome.NoSpace) { throw DynamoDbException.Of(refusal); }
            await retry.PauseOrThrowAsync("No site is available for the write.").ConfigureAwait(false);
        }
    }

    /// <inheritdoc cref="ITableStore.WriteBatchAsync"/>
    public static async Task<TableReply[]> WriteBatchAsync(TableCall call, ImmutableArray<TableWrite> writes)
    {
        Keyspace map = call.Keyspace.Require();
        var results = new TableReply[writes.Length];
        Array.Fill(results, new(ReplyStatus.Throttled));
        DynamoDbException?[] failures = await Task.WhenAll(Enumerable.Range(0, writes.Length)
            .GroupBy(place => map.PreferredSite(writes[place].Slot))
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
                    TableReply reply = await WriteAsync(call, writes[places[0]].Slot, batch).ConfigureAwait(false);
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

    // A site that has been away would apply an update to an old item, and so overwrite acknowledged writes.
    private static IEnumerable<(ShardId, SiteQuestion)> Attempts(SiteClient sites, Keyspace map, int slot)
    {
        List<ShardId> heard = sites.Heard(map, map.PreferredSite(slot));
        foreach (ShardId site in map.HasRegions ? [] : heard) { yield return (site, SiteQuestion.ProposeIfCaughtUp); }
        foreach (ShardId site in heard) { yield return (site, SiteQuestion.Propose); }
    }

    private static async Task ConfirmAsync(SiteClient sites, Keyspace map, ShardId origin, TableReply reply, int quorum)
    {
        ReadOnlyMemory<byte> question = SiteClient.Question(SiteQuestion.Confirm, to =>
        {
            to.VarUInt(origin.Value);
            to.Raw(reply.Payload.Span);
        });
        IEnumerable<Task<KeyspaceSite?>> others = map.Sites.Where(site => site.Shard != origin).Select(AskAsync);
        int confirmed = 1 + (await sites.GatherAsync(others, quorum - 1).ConfigureAwait(false)).Count;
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
