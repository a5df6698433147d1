using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.DynamoDb.Door.Storage;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Sites;
using Quorate.FrontDoors.Common;
using Quorate.Node;
using Quorate.Replication;
using ReadResult = Quorate.DynamoDb.Machine.Reads.ReadResult;

namespace Quorate.DynamoDb.Door.Sites;

/// <summary>The first byte of a question to a site. Members exchange these numbers, so they never change.</summary>
internal enum SiteQuestion : byte
{
    /// <summary>A command follows.</summary>
    Propose = 0x40,

    /// <summary>A read follows.</summary>
    Read = 0x41,

    /// <summary>A <see cref="FeedRequest"/> follows. The answer waits for news.</summary>
    Pull = 0x42,

    /// <summary>Another site and a point of its feed follow. The answer waits until that write has arrived.</summary>
    Confirm = 0x43,

    /// <summary>A command follows. A site that may be far behind the others replies NotServing.</summary>
    ProposeIfCaughtUp = 0x44,
}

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
    private readonly Waiters<ShardId, long> _waiters =
        new(keyspace.Node, keyspace.Scheduler, (view, site) => MarkOf(view, shard, site), (now, known) => now > known);

    public ShardId Shard => shard;

    /// <summary>When this member, as the site's leader, last had all changes of each peer.</summary>
    public ConcurrentDictionary<ShardId, long> CaughtUpAt { get; } = new();

    /// <summary>The peers that the leader has caught up with, and that have answered ever since.</summary>
    public ConcurrentDictionary<ShardId, bool> Followed { get; } = new();

    /// <summary>False from a restart or a partition until the site has all changes of one of its peers.</summary>
    public bool IsCaughtUp =>
        keyspace.Current?.Sites is { } sites && (sites is [_] || sites.Any(site => Followed.ContainsKey(site.Shard)));

    // A site can lose state only when its process restarts, or in a recovery, which raises the term.
    private ulong Epoch => unchecked(_run + (2 * (keyspace.Node.StatusOf(shard)?.Term.Value ?? 0))) | 1;

    private long Wall => keyspace.Scheduler.GetUtcNow().ToUnixTimeMilliseconds() * TimeSpan.MicrosecondsPerMillisecond;

    public void Dispose() => _waiters.Dispose();

    public async ValueTask<ProposeResult> AnswerAsync(
        ReadOnlyMemory<byte> question, ForwardedRead? forwarded, CancellationToken stop)
    {
        ReadOnlyMemory<byte> body = question[1..];
        try
        {
            return (SiteQuestion)question.Span[0] switch
            {
                SiteQuestion.ProposeIfCaughtUp when !IsCaughtUp => Done(new TableReply(ReplyStatus.NotServing).Write),
                SiteQuestion.Propose or SiteQuestion.ProposeIfCaughtUp =>
                    await ProposeAsync(body).ConfigureAwait(false),
                SiteQuestion.Read when TableRead.Decode(body.Span) is { } read =>
                    await ReadAsync(read, forwarded, stop).ConfigureAwait(false) is { } result
                        ? Done(result.Write)
                        : Declined,
                SiteQuestion.Pull when Fields.TryWhole(body.Span, FeedRequest.Read, out var pull) =>
                    await PullAsync(pull, stop).ConfigureAwait(false),
                SiteQuestion.Confirm when Fields.TryWhole(body.Span, ReadWrite, out var write) =>
                    await ConfirmAsync(write.Origin, write.Point, stop).ConfigureAwait(false),
                _ => Declined,
            };
        }
        catch (Exception failure) when (failure is CorruptFileException or DiskException)
        {
            Report(failure);
            return Declined;
        }
    }

    /// <summary>Runs a read. Returns null if this replica cannot.</summary>
    public async ValueTask<ReadResult?> ReadAsync(TableRead read, ForwardedRead? forwarded, CancellationToken stop)
    {
        using IReadView? view = await OpenAsync(stop).ConfigureAwait(false);
        if (view is null) { return null; }
        if (forwarded is not null) { await forwarded.ReserveAsync(read).ConfigureAwait(false); }
        try
        {
            return !SiteHead.Of(view).IsServing ? new(ReplyStatus.NotServing)
                : read is ScanPage or MeasureTable or ListVersions
                    ? await keyspace.Scans.RunOnceAsync(Run, CancellationToken.None).ConfigureAwait(false)
                : Run();
        }
        catch (Exception failure) when (failure is CorruptFileException or DiskException)
        {
            Report(failure);
            return null;
        }

        ReadResult Run() => read.Run(view, respectsLocks: false);
    }

    /// <summary>Proposes a command once. Returns null if no reply arrives.</summary>
    public async ValueTask<TableReply?> TryProposeAsync(TableCommand command)
    {
        ProposeResult result = await ProposeAsync(command.ToBytes()).ConfigureAwait(false);
        return result.Outcome == RequestOutcome.Done ? TableReply.Decode(result.Reply.Span) : null;
    }

    /// <summary>Logs this member's epoch and roster unless the site has them. Returns false if that fails.</summary>
    /// <param name="tidies">True to purge what is due, too.</param>
    public async ValueTask<bool> TendAsync(bool tidies = false)
    {
        if (keyspace.Current is not { } map || map.SiteOf(shard) is not { } site) { return false; }
        var roster = SiteRoster.Of(map);
        bool isDone = Look(view => SiteLinks.Of(view) is var links && !roster.Replaces(links.Roster)
            && view.TryGet(SiteRows.Epoch(Epoch), out _)
            && !(tidies && SiteBook.NeedsTidying(view, SiteHead.Of(view), links, Wall)));
        return isDone || await TryProposeAsync(new TendSite(shard, site.IsAdded, roster)).ConfigureAwait(false)
            is { Status: ReplyStatus.Ok };
    }

    /// <summary>Reads what this replica has applied. Returns the default value if it cannot be read.</summary>
    public T? Look<T>(Func<IReadView, T> read)
    {
        try
        {
            using IReadView? view = keyspace.Shards.ReadNow(shard);
            return view is null ? default : read(view);
        }
        catch (Exception failure) when (failure is CorruptFileException or DiskException)
        {
            Report(failure);
            return default;
        }
    }

    private static (ShardId Origin, FeedPoint Point) ReadWrite(ref ByteReader from) =>
        (new(from.VarUInt()), FeedPoint.Read(ref from));

    // The mark of the site itself is the position that peers should hurry to, and that of a peer counts its batches.
    private static long MarkOf(IReadView view, ShardId self, ShardId site)
    {
        if (site != self) { return SiteLinks.Of(view).Find(site)?.Turn ?? 0; }
        var head = SiteHead.Of(view);
        return Math.Max(head.LastWrite, head.End - MaxWaitingRelays);
    }

    private static ProposeResult Done(Action<ByteWriter> write)
    {
        var reply = new ByteWriter();
        write(reply);
        return new(RequestOutcome.Done, reply.WrittenMemory);
    }

    private void Report(Exception failure)
    {
        if (failure is CorruptFileException damage) { keyspace.ReportDamage(damage, shard); }
    }

    private ValueTask<ProposeResult> ProposeAsync(ReadOnlyMemory<byte> command)
    {
        var wrapped = new ByteWriter(AtSite.HeaderBytes + command.Length);
        new AtSite(Epoch, Wall, command).Write(wrapped);
        return keyspace.Node.ProposeAsync(shard, wrapped.WrittenMemory);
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
        return view is not null && request.Answer(view) is { } batch ? Done(batch.Write) : Declined;
    }

    private async ValueTask<ProposeResult> ConfirmAsync(ShardId origin, FeedPoint write, CancellationToken stop)
    {
        long start = keyspace.Scheduler.GetTimestamp();
        while (!stop.IsCancellationRequested && !Look(SiteHead.Of).IsStale)
        {
            SitePeer? peer = Look(SiteLinks.Of)?.Find(origin);
            if (peer?.Cursor.Covers(write) == true) { return new(RequestOutcome.Done, default); }
            TimeSpan left = SiteClient.Timeout - keyspace.Scheduler.GetElapsedTime(start);
            if (left.TotalMilliseconds < 1) { break; }
            await WaitAsync(origin, peer?.Turn ?? 0, left, stop).ConfigureAwait(false);
        }

        return Declined;
    }

    private async ValueTask<IReadView?> OpenAsync(CancellationToken stop) =>
        (await keyspace.Node.ReadAsync(shard, ReadLevel.Linearizable, stop).ConfigureAwait(false)).View;

    private async Task WaitAsync(ShardId site, long mark, TimeSpan limit, CancellationToken stop)
    {
        using Waiters<ShardId, long>.Waiter waiter = _waiters.Wait(shard, [(site, mark)]);
        _waiters.Check([site]);
        await waiter.Arrived.WaitAsync(limit, keyspace.Scheduler, stop)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
