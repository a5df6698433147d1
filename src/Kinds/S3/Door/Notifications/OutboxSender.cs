using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Transactions;
using Quorate.Node.Logging;
using Quorate.S3.Door.Api.Handlers;
using Quorate.S3.Door.Upkeep;
using Quorate.S3.Machine.Events;
using Quorate.S3.Machine.Index;
using Quorate.StateMachines.Transactions;

namespace Quorate.S3.Door.Notifications;

/// <summary>Sends the events of one outbox in their order, one run at a time.</summary>
/// <param name="relay">The member's relay.</param>
/// <param name="map">The outbox's keyspace.</param>
internal sealed class OutboxSender(NotificationRelay relay, Keyspace map)
{
    private const int MaxBatchesOfRun = 32;
    private const int MaxKeyCharsOfBatch = 16 * 1024;

    private static readonly TimeSpan MinPause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(1);

    private int _batchSize = TransactionLimits.MaxOperations;
    private ulong _position; // The target has all events up to this number.
    private TimeSpan _pause;
    private long? _warnedAt;
    private bool _isReported;

    /// <summary>The current run, or the last one.</summary>
    public Task Running { get; set; } = Task.CompletedTask;

    /// <summary>The timestamp at which the last run ended.</summary>
    public long RanAt { get; private set; }

    /// <summary>True if the next run may begin.</summary>
    public bool IsDue => Running.IsCompleted && relay.Scheduler.GetElapsedTime(RanAt) >= _pause;

    /// <summary>Sends some batches, and removes what has arrived or expired. A deposed leader does no harm.</summary>
    public async Task RunAsync(Outbox outbox, CancellationToken stop)
    {
        await new ThreadChange(relay.Scheduler.HasThreads);
        string? problem = await SendAsync(outbox, stop).ConfigureAwait(false);
        if (_position >= outbox.First)
        {
            relay.Count(sent: await RemoveAsync(new(outbox.Key, _position), stop).ConfigureAwait(false));
        }
        else if (problem is not null)
        {
            await ExpireAsync(outbox, problem, stop).ConfigureAwait(false);
        }

        Report(outbox, problem);
        _pause = problem is null ? default : new(Math.Clamp(2 * _pause.Ticks, MinPause.Ticks, MaxPause.Ticks));
        RanAt = relay.Scheduler.GetTimestamp();
    }

    private async Task<string?> SendAsync(Outbox outbox, CancellationToken stop)
    {
        for (int i = 0; i < MaxBatchesOfRun && relay.Leads(map.Shard); i++)
        {
            stop.ThrowIfCancellationRequested();
            if (relay.Read(map.Shard, view => NextBatch(view, outbox)) is not [var (first, _, sender), ..] batch)
            {
                break;
            }

            if (sender is null)
            {
                return $"The rules of the bucket '{first.Bucket}' have no user who may read its objects. Grant that "
                    + "right, or set the rules again as a user who has it.";
            }

            BucketEvent[] events = [.. batch.Select(static one => one.Event)];
            var cursor = new RelayCursor(outbox.Key.ToBytes(), first.Number, events[^1].Number);
            RelayResult result = await relay.Targets
                .SendAsync(sender, [.. batch.Select(static one => EventJson.Of(one.Event, one.Region))], cursor, stop)
                .ConfigureAwait(false);
            if (result.Problem is null)
            {
                (_position, _pause) = (result.Position, default);
                _batchSize = Math.Min(2 * _batchSize, TransactionLimits.MaxOperations);
            }
            else if (result.IsTransient || events.Length == 1) { return result.Problem; }
            else { _batchSize = 1; } // A queue with a length limit may never have room for a whole batch.
        }

        return null;
    }

    // The rights come from the view that has the events, so no event after a revocation can pass.
    private List<(BucketEvent Event, string Region, RelayTarget? Sender)> NextBatch(IReadView view, Outbox outbox)
    {
        int chars = 0;
        var access = new EventAccess(view, map.Shard, relay.Policies, relay.Node.Level);
        List<(BucketEvent Event, string Region, RelayTarget? Sender)> batch = [];
        foreach (BucketEvent one in outbox.Events(view, _position, _batchSize))
        {
            RelayTarget? sender = access.SenderOf(outbox.Key.Target, one);
            chars += one.Key.Length;
            if (batch.Count > 0 && (chars > MaxKeyCharsOfBatch || sender is null || sender != batch[0].Sender))
            {
                break;
            }

            bool isSameBucket = batch.Count > 0 && batch[^1].Event.Bucket == one.Bucket;
            string region = isSameBucket ? batch[^1].Region : Regions.Of(view, BucketQueries.Find(view, one.Bucket));
            batch.Add((one, region, sender));
        }

        return batch;
    }

    // Only a failed attempt leads here, so events outlast any outage of the whole cluster.
    private async Task ExpireAsync(Outbox outbox, string problem, CancellationToken stop)
    {
        TimeSpan retention = relay.Limits.EventRetention;
        if (relay.Node.AgreedTime.ToUnixTimeMilliseconds() - outbox.Since < retention.TotalMilliseconds) { return; }
        long dropped = await RemoveAsync(new(outbox.Key, ulong.MaxValue, retention), stop).ConfigureAwait(false);
        relay.Count(dropped: dropped);
        if (dropped > 0) { Log(LogSeverity.Error, "s3-events-dropped", outbox, dropped, problem); }
    }

    private async Task<long> RemoveAsync(RemoveEvents command, CancellationToken stop)
    {
        for (long total = 0; ;)
        {
            IndexReply? reply =
                await new IndexClient(relay.Node).ProposeAsync(map.Shard, command, stop).ConfigureAwait(false);
            total += reply?.Number ?? 0;
            if (reply?.Number != IndexLimits.Batch) { return total; }
        }
    }

    private void Report(Outbox outbox, string? problem)
    {
        if (problem is null)
        {
            if (_isReported) { Log(LogSeverity.Info, "s3-events-resumed", outbox, outbox.Count, reason: ""); }
            _isReported = false;
            return;
        }

        relay.Count(failures: 1);
        if (_warnedAt is { } last && relay.Scheduler.GetElapsedTime(last) < LogInterval) { return; }
        (_warnedAt, _isReported) = (relay.Scheduler.GetTimestamp(), true);
        Log(LogSeverity.Warning, "s3-events-blocked", outbox, outbox.Count, problem);
    }

    private void Log(LogSeverity severity, string name, Outbox outbox, long events, string reason)
    {
        RelayTarget target = outbox.Key.Target;
        LogField[] fields =
        [
            new("keyspace", map.Name), new("destination", $"arn:aws:{target.Service}::{target.Keyspace}:{target.Name}"),
            new("user", EventAccess.NameOf(target)), new("events", events), new("reason", reason),
        ];
        relay.Log.Write(severity, name, [.. fields.Where(static one => one.Value.Length > 0)]);
    }
}
