using System.Collections.Immutable;
using Quorate.Doors.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.Doors.Transactions;

/// <summary>
/// Limits the transactions that a driver has begun to what their shards complete in a period. Further transactions wait
/// before their first command, where they cost the log nothing and can be refused without effect. Each set of shards
/// has its own window, so a stalled shard delays no others. See Overload.md in Quorate.Replication. Thread-safe.
/// </summary>
/// <param name="scheduler">The clock. It also resumes the transactions.</param>
internal sealed class TransactionWindow(DoorScheduler scheduler)
{
    private const int LatenciesPerPeriod = 3;
    private const int PeriodsPerTimeout = 4;

    private static readonly TimeSpan MinPeriod = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxPeriod = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan MaxStall = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, Line> _lines = [];

    /// <summary>The size of a window whose shards have completed nothing.</summary>
    public long MinBytes { get; set; } = 128 * 1024;

    /// <summary>Waits until a transaction may begin.</summary>
    /// <param name="parts">Its plan.</param>
    /// <param name="stop">Signals that its client has gone.</param>
    /// <returns>Its place, which it must dispose; null if it has waited in vain.</returns>
    public ValueTask<Place?> EnterAsync(ImmutableArray<PlannedPart> parts, CancellationToken stop)
    {
        (ulong shards, long bytes) = (0, 0);
        foreach (PlannedPart part in parts)
        {
            // Two sets with the same hash merely share a window.
            ulong mixed = unchecked((part.Shard.Value + 1) * 0x9E3779B97F4A7C15);
            shards = unchecked(shards + (mixed ^ (mixed >> 32)));
            bytes += part.Payload.Length;
        }

        lock (_gate)
        {
            long now = scheduler.GetTimestamp();
            if (!_lines.TryGetValue(shards, out Line? line)) { _lines[shards] = line = new(shards, now); }
            var place = new Place(this, line, bytes) { Since = now };
            if (line.Waiting is not { Count: > 0 } && HasRoom(line, now))
            {
                line.Admit(place, now);
                return new(place);
            }

            place.Admitted = new();
            LinkedListNode<Place> waiting = line.Queue(place);
            Shed(line, now);
            return WaitAsync(line, waiting, now, stop);
        }
    }

    // In overload, the oldest transactions would wait in vain, and hold the memory that new requests need.
    private void Shed(Line line, long now)
    {
        while (IsOverloaded(line, now) && line.Waiting!.Count > 1 && line.WaitingBytes > SizeOf(line))
        {
            line.LastOverload = now;
            scheduler.Begin(line.Remove(line.Waiting.First!).Admitted!.SetResult);
        }
    }

    private bool IsOverloaded(Line line, long now) =>
        line.LastOverload is { } last && scheduler.GetElapsedTime(last, now) < line.Period;

    private long SizeOf(Line line) => MinBytes + Math.Max(line.CompletedBytes, line.PreviousBytes);

    private void Leave(Line line, Place place)
    {
        List<Place>? admitted = null;
        lock (_gate)
        {
            long now = scheduler.GetTimestamp();
            TimeSpan latency = scheduler.GetElapsedTime(place.Since, now);
            if (latency < MaxStall) { line.LastProgress = now; }

            line.MinLatency = line.MinLatency < latency ? line.MinLatency : latency;

            // A transaction that took several periods counts only with its share of one.
            StartPeriod(line, now);
            double periods = Math.Max(1, latency / line.Period);
            line.CompletedBytes += (long)(place.Bytes / periods);
            line.Release(place);
            while (line.Waiting is { First: { } oldest, Last: { } newest } && HasRoom(line, now))
            {
                // Behind a long queue, only the newest request has a client that will wait for its answer.
                bool isLong = scheduler.GetElapsedTime(oldest.Value.Since, now) >= line.Period;
                Place next = line.Remove(isLong || IsOverloaded(line, now) ? newest : oldest);
                line.Admit(next, now);
                (admitted ??= []).Add(next);
            }

            if (line.Running == 0) { _lines.Remove(line.Shards); }
        }

        admitted?.ForEach(next => scheduler.Begin(next.Admitted!.SetResult));
    }

    private bool HasRoom(Line line, long now)
    {
        StartPeriod(line, now);
        return line.RunningBytes < SizeOf(line);
    }

    private void StartPeriod(Line line, long now)
    {
        TimeSpan elapsed = scheduler.GetElapsedTime(line.PeriodStart, now);
        if (elapsed < line.Period) { return; }
        if (!IsOverloaded(line, now)) { line.ClientTimeout = null; }
        (line.PreviousBytes, line.CompletedBytes) = (elapsed < 2 * line.Period ? line.CompletedBytes : 0, 0);
        line.PeriodStart = now;
    }

    // A burst may wait for as long as its line moves. In overload, clients leave by themselves.
    private async ValueTask<Place?> WaitAsync(
        Line line, LinkedListNode<Place> waiting, long began, CancellationToken stop)
    {
        TimeSpan left = MaxStall;
        while (true)
        {
            await waiting.Value.Admitted!.Task.WaitAsync(left, scheduler, stop)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            lock (_gate)
            {
                waiting.Value.Waited = scheduler.GetElapsedTime(began);
                if (waiting.Value.IsRunning) { return waiting.Value; }
                if (waiting.List is null) { return null; }
                left = MaxStall - scheduler.GetElapsedTime(Math.Max(began, line.LastProgress));
                if (left.TotalMilliseconds < 1 || waiting.Value.Waited >= MaxWait || stop.IsCancellationRequested)
                {
                    if (stop.IsCancellationRequested && waiting.Value.Waited >= line.Period)
                    {
                        (line.LastOverload, line.ClientTimeout) = (scheduler.GetTimestamp(), waiting.Value.Waited);
                    }

                    line.Remove(waiting);
                    return null;
                }
            }
        }
    }

    /// <summary>One transaction in the window, or in its queue.</summary>
    internal sealed class Place(TransactionWindow window, Line line, long bytes) : IDisposable
    {
        /// <summary>The size of its parts.</summary>
        public long Bytes => bytes;

        /// <summary>When it began to wait, or to run.</summary>
        public long Since { get; set; }

        /// <summary>How long it has waited for its admission.</summary>
        public TimeSpan Waited { get; set; }

        /// <summary>True from its admission until it leaves.</summary>
        public bool IsRunning { get; set; }

        /// <summary>Completes when it may begin or is refused; null if it has not waited.</summary>
        public TaskCompletionSource? Admitted { get; set; }

        /// <summary>Leaves the window. A second call does nothing.</summary>
        public void Dispose()
        {
            if (IsRunning) { window.Leave(line, this); }
        }
    }

    /// <summary>The transactions of one set of shards. It exists while one of them runs.</summary>
    internal sealed class Line(ulong shards, long now)
    {
        public ulong Shards => shards;

        public LinkedList<Place>? Waiting { get; private set; }

        public long WaitingBytes { get; private set; }

        // When a client last left after a long wait, or a transaction was last refused because of that.
        public long? LastOverload { get; set; }

        // How long that client had waited; null outside an overload.
        public TimeSpan? ClientTimeout { get; set; }

        public int Running { get; private set; }

        public long RunningBytes { get; private set; }

        public TimeSpan? MinLatency { get; set; }

        // On a slow disk or network, even the fastest transaction takes a second, and the window must still grow. Any
        // other latency includes the wait in the log's queue, so it would lengthen that queue further. So may the
        // shortest, if the line began under load. A full window takes over a period, which must fit the timeout.
        public TimeSpan Period => TimeSpan.FromTicks(Math.Clamp(
            Math.Min(
                LatenciesPerPeriod * (MinLatency?.Ticks ?? 0),
                (ClientTimeout ?? TimeSpan.MaxValue).Ticks / PeriodsPerTimeout),
            MinPeriod.Ticks, MaxPeriod.Ticks));

        public long PeriodStart { get; set; } = now;

        public long LastProgress { get; set; } = now;

        public long CompletedBytes { get; set; }

        public long PreviousBytes { get; set; }

        public LinkedListNode<Place> Queue(Place place)
        {
            WaitingBytes += place.Bytes;
            return (Waiting ??= []).AddLast(place);
        }

        public Place Remove(LinkedListNode<Place> waiting)
        {
            Waiting!.Remove(waiting);
            WaitingBytes -= waiting.Value.Bytes;
            return waiting.Value;
        }

        public void Admit(Place place, long now)
        {
            (place.IsRunning, place.Since) = (true, now);
            (Running, RunningBytes) = (Running + 1, RunningBytes + place.Bytes);
        }

        public void Release(Place place)
        {
            place.IsRunning = false;
            (Running, RunningBytes) = (Running - 1, RunningBytes - place.Bytes);
        }
    }
}
