using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;
using Quorate.S3.Door.Upkeep;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Objects;

/// <summary>
/// Adapts the transfers of one keyspace to a lack of space, in which the collector skips grace periods. Downloads then
/// hold their content, and uploads wait until the garbage is gone. Thread-safe.
/// </summary>
internal sealed class SpaceGuard(S3Keyspace keyspace)
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RenewalPeriod = TimeSpan.FromSeconds(1);

    // A hold cannot be released, so it is short.
    private static readonly TimeSpan HoldPeriod = TimeSpan.FromSeconds(5);

    private volatile Judgement? _last;

    /// <summary>Waits a while if space is scarce and the collector has yet to free garbage.</summary>
    public async ValueTask WaitForCollectorAsync(ShardId index, CancellationToken stop)
    {
        long start = keyspace.Scheduler.GetTimestamp();
        while (LevelOf(index) == SpaceLevel.Scarce && keyspace.Scheduler.GetElapsedTime(start) < MaxWait
            && await HasGarbageAsync(index).ConfigureAwait(false))
        {
            await keyspace.Scheduler.DelayAsync(Poll, stop).ConfigureAwait(false);
        }
    }

    /// <summary>Holds content from the moment when space gets low, until the result is disposed of.</summary>
    /// <param name="index">The index.</param>
    /// <param name="content">Chunks or parts.</param>
    /// <param name="isStalled">True if the client has lost its claim to the content.</param>
    /// <param name="stop">Cancels the first hold.</param>
    /// <exception cref="S3Exception">Space is low already, and the content is gone.</exception>
    public async ValueTask<ITimer?> ProtectAsync(
        ShardId index, ContentRef content, Func<bool> isStalled, CancellationToken stop)
    {
        if (!keyspace.Scheduler.HasThreads) { return null; }

        // Once the grace period is skipped, only the hold keeps the content, even if there is room again.
        bool isHolding = LevelOf(index) != SpaceLevel.Plenty;
        if (isHolding && await HoldAsync(stop).ConfigureAwait(false) is { Outcome: RequestOutcome.Done } held
            && IndexReply.Read(held.Reply.Span).Status == IndexStatus.NoSuchKey)
        {
            throw ObjectReader.Gone();
        }

        return keyspace.Scheduler.CreateTimer(Renew, null, RenewalPeriod, RenewalPeriod);

        ValueTask<ProposeResult> HoldAsync(CancellationToken cancel) =>
            keyspace.ShardClient.ProposeHereAsync(index, new HoldContent(content, HoldPeriod).ToBytes(), stop: cancel);

        void Renew(object? state)
        {
            isHolding |= LevelOf(index) != SpaceLevel.Plenty;
            if (isHolding && !isStalled()) { _ = HoldAsync(CancellationToken.None).AsTask(); }
        }
    }

    // Simulated disks have no size that members report.
    private SpaceLevel LevelOf(ShardId index)
    {
        if (!keyspace.Scheduler.HasThreads) { return SpaceLevel.Plenty; }
        if (_last is { } last && keyspace.Scheduler.GetElapsedTime(last.At) < Poll) { return last.Level; }
        SpaceLevel level = keyspace.Node.Keyspaces.Find(index) is { Volumes.IsEmpty: false } map
            ? SpacePressure.Of(keyspace.Node.Volumes, map)
            : SpaceLevel.Plenty;
        _last = new(keyspace.Scheduler.GetTimestamp(), level);
        return level;
    }

    private async ValueTask<bool> HasGarbageAsync(ShardId index)
    {
        var read = await keyspace.ShardClient.OpenAsync(index, ReadLevel.Local).ConfigureAwait(false);
        using IReadView? view = read.View;
        return view is not null && (BodyQueries.HasGrace(view) || BodyQueries.Trash(view, max: 1).Count > 0);
    }

    private sealed record Judgement(long At, SpaceLevel Level);
}
