using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Sites;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.DynamoDb.Door.Sites;

/// <summary>Holds a request back until its site knows what enough other sites know. See DESIGN.md.</summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="site">The site.</param>
internal sealed class SiteBarrier(TableKeyspace keyspace, LocalSite site)
{
    // Writes of one item that are under way together raise each other's stamps by a microsecond.
    private const long MarginMicroseconds = 10_000;
    private const int MaxAnnouncements = 3;

    // A stalled site that lacks more changes than these is unlikely to confirm a write in time.
    private const int MaxBacklog = 64;

    // A relayed change waits for one heartbeat. A site that needs longer leaves the request to another.
    private static readonly TimeSpan MaxCatchUp = 3 * LocalSite.Heartbeat;
    private static readonly TimeSpan RivalPause = TimeSpan.FromMilliseconds(10);

    private readonly long _start = keyspace.Scheduler.GetTimestamp();

    private TimeSpan Elapsed => keyspace.Scheduler.GetElapsedTime(_start);

    /// <summary>Returns true once the site has the versions that a read needs.</summary>
    public async Task<bool> PassReadAsync(SiteDemand demand) =>
        await GatherAsync(demand, new(default, 0, demand.Rows)).ConfigureAwait(false) is not null;

    /// <summary>Proposes a write once it is safe. It replies NotServing, Throttled or Claimed if it has not.</summary>
    /// <param name="demand">What the site must know.</param>
    /// <param name="wall">The wall clock in Unix microseconds.</param>
    /// <param name="propose">Proposes the write with the time for its stamps.</param>
    public async Task<ProposeResult> PassWriteAsync(
        SiteDemand demand, long wall, Func<long, ValueTask<ProposeResult>> propose)
    {
        long time = Math.Max(wall, site.Look(view => SiteVersions.NextTime(view, demand.Rows)));
        for (int round = 0; round < MaxAnnouncements; round++)
        {
            long announced = time = Math.Min(time, WriteStamp.MaxTime);
            site.Writers.Begin(demand.Rows, announced);
            try
            {
                if (await GatherAsync(demand, new(site.Shard, time, demand.Rows)).ConfigureAwait(false)
                    is not { } answers)
                {
                    return Refusal(ReplyStatus.NotServing);
                }

                if (answers.Exists(static one => one is not { IsWriting: false }) || Elapsed > SiteClient.Timeout)
                {
                    break;
                }

                // The write must beat those that other sites have announced, which may yet arrive.
                long latest = answers.Select(static one => one!.Latest)
                    .Append(site.Look(view => site.Latest(view, demand.Rows, except: site.Shard))).Max();
                if (time > latest + MarginMicroseconds)
                {
                    return await ClaimAsync(demand.Token).ConfigureAwait(false)
                        ?? await propose(time).ConfigureAwait(false);
                }

                time = latest + MarginMicroseconds + 1;
            }
            finally
            {
                site.Writers.End(demand.Rows, announced);
            }
        }

        return Refusal(ReplyStatus.Throttled);
    }

    /// <summary>Returns true once the site has a write, unless a concurrent one can replace it.</summary>
    public async Task<bool> ConfirmAsync(AppliedWrite write, CancellationToken stop)
    {
        if (!await site.AwaitBatchesAsync(write.Origin, write.HasReached, SiteClient.Timeout, stop)
            .ConfigureAwait(false))
        {
            return false;
        }

        if (write.Rows.IsEmpty) { return true; }

        // A site that has announced a later write may have missed this one. Its result decides.
        long earliest = write.Stamps.Min(static stamp => stamp.Time);
        if (site.Look(view => site.Announced(view, write.Rows, except: write.Origin)) is not { } rivals)
        {
            return false;
        }

        rivals.RemoveAll(one => one.Time <= earliest);
        foreach ((ShardId rival, long time) in rivals)
        {
            if (await HearAsync(rival, new(default, time, write.Rows)).ConfigureAwait(false)
                is not { IsWriting: false })
            {
                return false;
            }
        }

        return site.Look(view => write.SurvivesIn(view, hasRivals: rivals.Count > 0));
    }

    private static ProposeResult Refusal(ReplyStatus status, string message = "") =>
        new(RequestOutcome.Done, Fields.Encode(new TableReply(status) { Message = message }.Write));

    // Returns a refusal, or null if no other site can have run a transaction with this token.
    private async ValueTask<ProposeResult?> ClaimAsync(Invocation? token)
    {
        if (token is null) { return null; }
        if (keyspace.Current is not { } map) { return Refusal(ReplyStatus.NotServing); }
        ProposeResult result = await keyspace.ShardClient
            .ProposeHereAsync(map.Shard, new ClaimToken(token, site.Shard).ToBytes()).ConfigureAwait(false);
        return result.Outcome switch
        {
            RequestOutcome.Done when TableReply.Decode(result.Reply.Span).Status == ReplyStatus.Ok => null,
            RequestOutcome.Done or RequestOutcome.NoSpace or RequestOutcome.NoShard => result,
            _ => Refusal(
                ReplyStatus.Throttled, "The transaction was not applied, because no quorum has recorded its token."),
        };
    }

    // Returns null if too few sites answer. An element is null if another site that writes has not answered.
    private async Task<List<SiteComparison?>?> GatherAsync(SiteDemand demand, CompareRequest request)
    {
        SiteClient sites = keyspace.Sites;
        List<ShardId> peers = keyspace.Current is { } map ? sites.Heard(map) : [];
        peers.Remove(site.Shard);
        int needed = demand.Sites - 1;
        if (peers.Count < needed || !await site.TendAsync().ConfigureAwait(false)) { return null; }
        List<Task<SiteComparison?>> asked = peers.ConvertAll(peer => HearAsync(peer, request));
        List<SiteComparison> answers =
            await sites.GatherAsync(asked.Select(UnlessBehindAsync), needed).ConfigureAwait(false);
        if (answers.Count < needed) { return null; }
        if (request.Writer == default) { return [.. answers]; }

        // Two sites that write have a common site in their quorums, which has told one of them about the other.
        HashSet<ShardId> writers = [.. site.Writers.Recent(), .. answers.SelectMany(static one => one.Writers)];
        Task<SiteComparison?>[] rivals = [.. asked.Where((_, place) => writers.Contains(peers[place]))];
        List<SiteComparison> ofRivals = await sites.GatherAsync(rivals, rivals.Length).ConfigureAwait(false);
        return [.. answers, .. ofRivals, .. new SiteComparison?[rivals.Length - ofRivals.Count]];
    }

    private async Task<SiteComparison?> UnlessBehindAsync(Task<SiteComparison?> question)
    {
        SiteComparison? answer = await question.ConfigureAwait(false);
        return answer?.StalledAt is { } position && site.Look(SiteHead.Of).End - position > MaxBacklog ? null : answer;
    }

    // Returns a site's answer once this site has its versions, or null.
    private async Task<SiteComparison?> HearAsync(ShardId peer, CompareRequest request)
    {
        ReadOnlyMemory<byte> question = SiteClient.Question(SiteQuestion.Compare, request.Write);
        ImmutableArray<byte[]> rows = request.Rows;
        long start = keyspace.Scheduler.GetTimestamp();
        while (true)
        {
            QueryResult<ReadOnlyMemory<byte>> result =
                await keyspace.Sites.AskAsync(peer, question, default).ConfigureAwait(false);
            if (result.Outcome != RequestOutcome.Done) { return null; }
            SiteComparison answer = Fields.Whole(result.Value.Span, SiteComparison.Read);
            if (!answer.IsWriting)
            {
                bool isKnown = peer == site.Shard || await site
                    .AwaitBatchesAsync(peer, view => answer.Versions.AreKnownIn(view, peer, rows), MaxCatchUp, default)
                    .ConfigureAwait(false);
                return isKnown ? answer : null;
            }

            // Of two writers, the one with the higher id gives way, and the other one waits for that.
            if (peer.Value < request.Writer.Value || keyspace.Scheduler.GetElapsedTime(start) > MaxCatchUp)
            {
                return answer;
            }

            await keyspace.Scheduler.DelayAsync(RivalPause).ConfigureAwait(false);
        }
    }
}
