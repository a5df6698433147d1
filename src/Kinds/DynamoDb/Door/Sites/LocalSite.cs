using System.Collections.Concurrent;
using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.DynamoDb.Door.Storage;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Sites;
using Quorate.Node;
using Quorate.Raft;
using Quorate.Replication;
using ReadResult = Quorate.DynamoDb.Machine.Reads.ReadResult;

namespace Quorate.DynamoDb.Door.Sites;

/// <summary>Answers the questions to a site of which this member has a replica. Thread-safe.</summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="shard">The site.</param>
internal sealed class LocalSite(TableKeyspace keyspace, ShardId shard) : IDisposable
{
    /// <summary>A pull is answered after this time even without news, because it also carries receipts.</summary>
    public static readonly TimeSpan Heartbeat = TimeSpan.FromMilliseconds(500);

    // Relayed changes have usually reached the receiver already, so this many may wait for the heartbeat.
    private const int MaxWaitingRelays = 256;

    private static readonly ProposeResult Declined = new(RequestOutcome.NoShard, default);

    private readonly ulong _run = keyspace.Scheduler.NextRandom();
    private readonly Lock _gate = new();
    private Waiters<ShardId, long>? _waiters;
    private long _wanted;

    // The number of writes that have ended with an unknown outcome, and how many of them a later entry has followed.
    private long _unknown;
    private long _settled;

    public ShardId Shard => shard;

    public SiteWriters Writers { get; } = new(shard, keyspace.Scheduler);

    /// <summary>When this member, as the site's leader, last had all changes of each peer.</summary>
    public ConcurrentDictionary<ShardId, long> CaughtUpAt { get; } = new();

    /// <summary>The peers that the leader has caught up with, and that have answered ever since.</summary>
    public ConcurrentDictionary<ShardId, bool> Followed { get; } = new();

    /// <summary>False from a restart or a partition until the site has all changes of one of its peers.</summary>
    public bool IsCaughtUp =>
        keyspace.Current?.Sites is { } sites && (sites is [_] || sites.Any(site => Followed.ContainsKey(site.Shard)));

    /// <summary>The term in which this member leads the site, or 0.</summary>
    public long LeaderTerm =>
        keyspace.Node.StatusOf(shard) is { Role: Role.Leader } status ? (long)status.Term.Value : 0;

    // A site can lose state only when its process restarts, or in a recovery, which raises the term.
    private ulong Epoch => unchecked(_run + (2 * (keyspace.Node.StatusOf(shard)?.Term.Value ?? 0))) | 1;

    private long Wall => keyspace.Scheduler.GetUtcNow().ToUnixTimeMilliseconds() * TimeSpan.MicrosecondsPerMillisecond;

    private Waiters<ShardId, long> Waiters
    {
        get
        {
            lock (_gate)
            {
                return _waiters ??= new(keyspace.Node, keyspace.Scheduler, MarkOf, static (now, known) => now > known);
            }
        }
    }

    /// <summary>True for the questions that depend on what only the site's leader knows.</summary>
    public static bool NeedsLeader(SiteQuestion kind) =>
        kind is SiteQuestion.ProposeIfCaughtUp or SiteQuestion.ProposeAfter or SiteQuestion.Compare
            or SiteQuestion.ConfirmItems;

    public void Dispose() => _waiters?.Dispose();

    /// <summary>Runs a <see cref="SiteQuery"/>.</summary>
    public async ValueTask<ProposeResult> AnswerAsync(
        SiteQuestion kind, ReadOnlyMemory<byte> body, ForwardedRead? forwarded, CancellationToken stop) =>
        kind switch
        {
            _ when NeedsLeader(kind) && LeaderTerm == 0 => Declined,
            SiteQuestion.ProposeIfCaughtUp when !IsCaughtUp => Done(new TableReply(ReplyStatus.NotServing).Write),
            SiteQuestion.Propose or SiteQuestion.ProposeIfCaughtUp =>
                await ProposeAsync(body, Wall).ConfigureAwait(false),
            SiteQuestion.ProposeAfter when SiteDemand.Split(body) is var (demand, command) =>
                await ProposeAfterAsync(demand, command).ConfigureAwait(false),
            SiteQuestion.Read => await AnswerReadAsync(body, forwarded, stop).ConfigureAwait(false),
            SiteQuestion.ReadAfter when SiteDemand.Split(body) is var (demand, read) =>
                await new SiteBarrier(keyspace, this).PassReadAsync(demand).ConfigureAwait(false)
                    ? await AnswerReadAsync(read, forwarded, stop).ConfigureAwait(false)
                    : Declined,
            SiteQuestion.Compare when Fields.TryWhole(body.Span, CompareRequest.Read, out var asked) =>
                await CompareAsync(asked, stop).ConfigureAwait(false),
            SiteQuestion.Pull when Fields.TryWhole(body.Span, FeedRequest.Read, out var pull) =>
                await PullAsync(pull, stop).ConfigureAwait(false),
            SiteQuestion.Confirm or SiteQuestion.ConfirmItems
                when Fields.TryWhole(body.Span, AppliedWrite.Read, out var write) =>
                await new SiteBarrier(keyspace, this).ConfirmAsync(write, stop).ConfigureAwait(false)
                    ? new(RequestOutcome.Done, default)
                    : Declined,
            _ => Declined,
        };

    /// <summary>Runs a read. Returns null if this replica cannot.</summary>
    public async ValueTask<ReadResult?> ReadAsync(TableRead read, ForwardedRead? forwarded, CancellationToken stop)
    {
        var query = new ReadQuery(keyspace, read, ReadLevel.Linearizable, forwarded) { IsOfSite = true };
        return (await keyspace.ShardClient.QueryHereAsync(shard, query, stop: stop).ConfigureAwait(false)).Value;
    }

    /// <summary>Proposes a command once. Returns null if no reply arrives.</summary>
    public async ValueTask<TableReply?> TryProposeAsync(TableCommand command, SiteDemand? demand = null)
    {
        ProposeResult result = demand is null
            ? await ProposeAsync(command.ToBytes(), Wall).ConfigureAwait(false)
            : await ProposeAfterAsync(demand, command.ToBytes()).ConfigureAwait(false);
        return result.Outcome == RequestOutcome.Done ? TableReply.Decode(result.Reply.Span) : null;
    }

    /// <summary>Logs this member's epoch and roster unless the site has them. Returns false if that fails.</summary>
    /// <param name="tidies">True to purge what is due, too.</param>
    /// <param name="delivered">A position up to which the shared stream has got the site's changes, or 0.</param>
    public async ValueTask<bool> TendAsync(bool tidies = false, long delivered = 0)
    {
        if (keyspace.Current is not { } map || map.SiteOf(shard) is not { } site) { return false; }
        var roster = SiteRoster.Of(map);
        StreamMode mode =
            !keyspace.HasSiteQuorums() ? StreamMode.Unlogged : map.HasRegions ? StreamMode.Local : StreamMode.Shared;
        bool isDone = delivered == 0 && Look(view => SiteLinks.Of(view) is var links && !roster.Replaces(links.Roster)
            && view.TryGet(SiteRows.Epoch(Epoch), out _)
            && (mode == StreamMode.Unlogged || mode == ChangeHead.Of(view).Mode)
            && !(tidies && SiteBook.NeedsTidying(view, SiteHead.Of(view), links, Wall)));
        if (isDone) { return true; }
        var command = new TendSite(shard, site.IsAddedLater, roster) { Mode = mode, Delivered = delivered };
        return await TryProposeAsync(command).ConfigureAwait(false) is { Status: ReplyStatus.Ok };
    }

    /// <summary>Returns the highest time that each site but one may have announced here for some items.</summary>
    public List<(ShardId Site, long Time)> Announced(IStoreReader view, ImmutableArray<byte[]> rows, ShardId except) =>
    [
        .. SitePromises.Of(view).In(LeaderTerm).Writers.Select(static one => (Site: one.Writer, Time: one.Forgotten))
            .Concat(Writers.Announced(rows)).Where(one => one.Site != except),
    ];

    /// <summary>Returns the highest of those times, or 0.</summary>
    public long Latest(IStoreReader view, ImmutableArray<byte[]> rows, ShardId except) =>
        Announced(view, rows, except).Select(static one => one.Time).DefaultIfEmpty().Max();

    /// <summary>Waits until a peer's batches have made a condition true. Returns false if they have not.</summary>
    public async Task<bool> AwaitBatchesAsync(
        ShardId peer, Func<IReadView, bool> condition, TimeSpan limit, CancellationToken stop)
    {
        long start = keyspace.Scheduler.GetTimestamp();
        while (!stop.IsCancellationRequested)
        {
            (bool isStale, bool holds, long turn) = Look<(bool, bool, long)>(view =>
                SiteHead.Of(view).IsStale ? (true, false, 0)
                : condition(view) ? (false, true, 0)
                : (false, false, MarkOf(view, peer)));
            TimeSpan left = limit - keyspace.Scheduler.GetElapsedTime(start);
            if (isStale || holds || left.TotalMilliseconds < 1) { return holds; }
            await WaitAsync(peer, turn, left, stop).ConfigureAwait(false);
        }

        return false;
    }

    /// <summary>Reads what this replica has applied. Returns the default value if it cannot be read.</summary>
    public T? Look<T>(Func<IReadView, T> read)
    {
        try
        {
            using IReadView? view = keyspace.ShardClient.OpenNow(shard);
            return view is null ? default : read(view);
        }
        catch (Exception failure) when (failure is CorruptFileException or DiskException)
        {
            if (failure is CorruptFileException damage) { keyspace.ReportDamage(damage, shard); }
            return default;
        }
    }

    private static ProposeResult Done(Action<ByteWriter> write)
    {
        var reply = new ByteWriter();
        write(reply);
        return new(RequestOutcome.Done, reply.WrittenMemory);
    }

    // The mark of the site itself is the position that peers should hurry to, and that of a peer counts its batches.
    private long MarkOf(IReadView view, ShardId site)
    {
        if (site != shard) { return SiteLinks.Of(view).Find(site)?.Turn ?? 0; }
        var head = SiteHead.Of(view);
        long wanted = Math.Min(head.End, Volatile.Read(ref _wanted));
        return Math.Max(Math.Max(head.LastWrite, wanted), head.End - MaxWaitingRelays);
    }

    private ValueTask<ProposeResult> ProposeAsync(ReadOnlyMemory<byte> command, long wall, long term = 0)
    {
        var wrapped = new ByteWriter(AtSite.MaxHeaderBytes + command.Length);
        new AtSite(Epoch, wall, command) { Term = term }.Write(wrapped);
        return keyspace.ShardClient.ProposeHereAsync(shard, wrapped.WrittenMemory);
    }

    private async ValueTask<ProposeResult> ProposeAfterAsync(SiteDemand demand, ReadOnlyMemory<byte> command)
    {
        if (demand.SkipsIfBehind && !IsCaughtUp) { return Done(new TableReply(ReplyStatus.NotServing).Write); }
        long term = LeaderTerm;
        if (term == 0) { return Declined; }
        return await new SiteBarrier(keyspace, this).PassWriteAsync(demand, Wall, Propose).ConfigureAwait(false);

        async ValueTask<ProposeResult> Propose(long time)
        {
            ProposeResult result = await ProposeAsync(command, time, term).ConfigureAwait(false);
            if (result.Outcome == RequestOutcome.Unknown) { Interlocked.Increment(ref _unknown); }
            return result;
        }
    }

    private async ValueTask<ProposeResult> AnswerReadAsync(
        ReadOnlyMemory<byte> body, ForwardedRead? forwarded, CancellationToken stop) =>
        TableRead.Decode(body.Span) is { } read
        && await ReadAsync(read, forwarded, stop).ConfigureAwait(false) is { } result
            ? Done(result.Write)
            : Declined;

    private async ValueTask<ProposeResult> CompareAsync(CompareRequest request, CancellationToken stop)
    {
        (ShardId writer, long time, ImmutableArray<byte[]> rows) = request;
        long term = LeaderTerm;
        if (term == 0 || !Look(SiteHead.Of).IsServing) { return Declined; }
        if (writer != default) { Writers.Announce(writer, rows, time); }

        // The view is opened afterwards, so that it has every write that is no longer under way.
        bool isWriting = Writers.IsWriting(rows, until: writer == default ? time : long.MaxValue);
        ImmutableArray<ShardId> writers = Writers.Recent();
        if (!await PromiseAsync(new(term, writer, time)).ConfigureAwait(false)) { return Declined; }
        using IReadView? view = await OpenAsync(stop).ConfigureAwait(false);
        if (view is null || !SiteHead.Of(view).IsServing || SitePromises.Of(view).Term != term) { return Declined; }
        var versions = SiteVersions.Of(view, rows);
        if (rows.IsEmpty)
        {
            Volatile.Write(ref _wanted, versions.End.Position);
            Waiters.Check([shard]);
        }

        var answer = new SiteComparison(isWriting, Latest(view, rows, except: writer), writers, versions)
        {
            StalledAt = writer == default || KeepsUpWith(writer)
                ? null
                : SiteLinks.Of(view).Find(writer)?.Cursor.Position ?? 0,
        };
        return Done(answer.Write);
    }

    private bool KeepsUpWith(ShardId peer) => Followed.ContainsKey(peer) && CaughtUpAt.TryGetValue(peer, out long at)
        && keyspace.Scheduler.GetElapsedTime(at) < SiteClient.Timeout / 2;

    // A write whose outcome is unknown may still be in the log, so an entry has to follow it.
    private async ValueTask<bool> PromiseAsync(PromiseTimes promise)
    {
        long unknown = Volatile.Read(ref _unknown);
        if (unknown == Volatile.Read(ref _settled) && Look(promise.IsKeptIn)) { return true; }
        if (await TryProposeAsync(promise).ConfigureAwait(false) is not { Status: ReplyStatus.Ok }) { return false; }
        Volatile.Write(ref _settled, unknown);
        return true;
    }

    private async ValueTask<ProposeResult> PullAsync(FeedRequest request, CancellationToken stop)
    {
        FeedCursor cursor = request.Sender.Cursor;
        if (cursor.IsAtEnd && cursor.Seen.Last.Epoch == Look(SiteHead.Of).Epoch)
        {
            await WaitAsync(shard, cursor.Position, Heartbeat, stop).ConfigureAwait(false);
        }

        if (!await TendAsync().ConfigureAwait(false)) { return Declined; }
        using IReadView? view = await OpenAsync(stop).ConfigureAwait(false);
        if (view is null || request.Answer(view) is not { } batch) { return Declined; }
        bool isFull = keyspace.HasSiteQuorums() && keyspace.Node.Volumes.IsDiskFull;
        return Done((batch with { IsSenderFull = isFull }).Write);
    }

    private async ValueTask<IReadView?> OpenAsync(CancellationToken stop) =>
        (await keyspace.ShardClient.OpenAsync(shard, ReadLevel.Linearizable, stop: stop).ConfigureAwait(false)).View;

    private async Task WaitAsync(ShardId site, long mark, TimeSpan limit, CancellationToken stop)
    {
        using Waiters<ShardId, long>.Waiter waiter = Waiters.Wait(shard, [(site, mark)]);
        Waiters.Check([site]);
        await waiter.Arrived.WaitAsync(limit, keyspace.Scheduler, stop)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
