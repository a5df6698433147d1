using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Runtime.CompilerServices;
using Quorate.Client;

namespace Quorate.Workflows.Runs;

/// <summary>
/// One life of a process that carries out runs: as long as its lease. It follows all instances and all runs under way, takes those whose owner is gone,
/// and goes on with its own when their time has come.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A SemaphoreSlim whose wait handle nobody asks for holds nothing to release.")]
internal sealed class Instance(QuorateClient client, RunStore store, WorkflowOptions options, ImmutableDictionary<string, Workflow> workflows, Lease lease)
{
    private static readonly TimeSpan LongestSleep = TimeSpan.FromHours(1);
    private static readonly TimeSpan LeastBetweenLooks = TimeSpan.FromMilliseconds(10);

    private readonly Lock _gate = new();
    private readonly SemaphoreSlim _wake = new(0);

    // Runs that are carried out here, and runs that were, with the revision of their last change: what was seen before that revision is out of date.
    private readonly Dictionary<Blob, long> _ours = [];

    // What a key holds is read once, not in each look; it goes with the key.
    private readonly ConditionalWeakTable<KeyValue, ActiveRun> _read = [];
    private volatile MirrorState? _seen;
    private int _busy;

    /// <summary>The name of its key: that of its lease, so that no two have the same.</summary>
    public string Id { get; } = lease.Id.ToString("x", CultureInfo.InvariantCulture);

    public bool HasRoom => Volatile.Read(ref _busy) < options.RunsAtOnce;

    /// <summary>Carries out runs until it is stopped, or the lease is lost.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop, lease.Lost);
        await client.Kv.PutAsync(store.InstanceKey(Id), $"{Environment.MachineName}, process {Environment.ProcessId}", new PutOptions { LeaseId = lease.Id }, end.Token)
            .ConfigureAwait(false);
        Task[] loops = [FollowAsync(end.Token), LookAsync(end.Token)];
        await Task.WhenAny(loops).ConfigureAwait(false);
        await end.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(loops).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        // If this is a planned end the steps end first: without the lease the runs are anybody's.
        while (stop.IsCancellationRequested && Volatile.Read(ref _busy) > 0) { await _wake.WaitAsync(CancellationToken.None).ConfigureAwait(false); }
        await Task.WhenAll(loops).ConfigureAwait(false);
    }

    private async Task FollowAsync(CancellationToken stop)
    {
        await foreach (MirrorState state in client.MirrorAsync(store.Active, stop).ConfigureAwait(false))
        {
            _seen = state;
            _wake.Release();
        }
    }

    private async Task LookAsync(CancellationToken stop)
    {
        TimeSpan sleep = LongestSleep;
        while (true)
        {
            await _wake.WaitAsync(sleep, stop).ConfigureAwait(false);
            while (_wake.Wait(0, CancellationToken.None))
            {
                // One look for all that has happened.
            }

            sleep = _seen is { } seen ? Look(seen, stop) : LongestSleep;
            await Task.Delay(LeastBetweenLooks, stop).ConfigureAwait(false);
        }
    }

    // Begins with all runs that can go on here now. Returns the time until the next one can.
    private TimeSpan Look(MirrorState seen, CancellationToken stop)
    {
        DateTimeOffset now = DateTimeOffset.UtcNow;
        DateTimeOffset next = now + LongestSleep;
        Forget(seen.Revision);
        HashSet<string> alive = [.. seen.Items.Keys.Select(store.InstanceOf).TakeWhile(static id => id is not null).OfType<string>()];
        var found = new List<ActiveRun>();
        foreach (KeyValue item in seen.Items.Values.Skip(alive.Count))
        {
            if (IsOurs(item.Key)) { continue; }
            ActiveRun run = _read.GetValue(item, Read);
            if (run.Workflow is null || (run.Record.Owner is { } owner && owner != Id && alive.Contains(owner))) { continue; }
            if (run.Record.Due > now) { next = run.Record.Due.Value < next ? run.Record.Due.Value : next; }
            else { found.Add(run); }
        }

        // Instances that look at the same moment begin with different ones.
        foreach (ActiveRun run in found.Shuffle())
        {
            if (!HasRoom) { break; } // Whoever ends wakes us.
            if (run.Workflow!.Knows(run.Record)) { Begin(run, CarryAsync, stop); }
            else if (run.Record.Format <= RunRecord.LatestFormat && run.Record.Error != RunRecord.Stranded) { Begin(run, TellStrandedAsync, stop); } // To write a later format would lose what is new in it.
        }

        return next - now;
    }

    private ActiveRun Read(KeyValue item) =>
        store.RunOf(item.Key) is { } key && workflows.TryGetValue(key.Workflow, out Workflow? workflow) && RunRecord.Parse(item.Value) is { } record
            ? new(item, workflow, key, record)
            : new(item, null, default, null!);

    private async Task<long> CarryAsync(ActiveRun found, CancellationToken stop)
    {
        (KeyValue item, Workflow? workflow, RunKey key, RunRecord run) = found;
        long revision = item.ModRevision;
        if (run.Owner != Id)
        {
            WriteResult taken = await store.TakeAsync(key, revision, run, Id, stop).ConfigureAwait(false);
            if (!taken.IsWritten) { return taken.Revision; }
            (run, revision) = (taken.Run!, taken.Revision);
        }

        var carrier = new RunCarrier(store, Id, options.Logger);
        return await carrier.CarryAsync(workflow!, key, run, revision, stop).ConfigureAwait(false);
    }

    // For whoever looks at the keys: it would wait without a word.
    private async Task<long> TellStrandedAsync(ActiveRun found, CancellationToken stop)
    {
        RunRecord told = found.Record with { Owner = null, Error = RunRecord.Stranded };
        return (await store.WriteAsync(found.Key, found.Item.ModRevision, told, [], [], stop).ConfigureAwait(false)).Revision;
    }

    private void Begin(ActiveRun run, Func<ActiveRun, CancellationToken, Task<long>> work, CancellationToken stop)
    {
        lock (_gate) { _ours[run.Item.Key] = long.MaxValue; }
        Interlocked.Increment(ref _busy);
        _ = Task.Run(async () =>
        {
            long revision = run.Item.ModRevision;
            try
            {
                revision = await work(run, stop).ConfigureAwait(false);
            }
            catch (OperationCanceledException)
            {
                // Stopped: the run is as it was, or as the last write left it.
            }
            finally
            {
                lock (_gate) { _ours[run.Item.Key] = revision; }
                Interlocked.Decrement(ref _busy);
                _wake.Release();
            }
        }, CancellationToken.None);
    }

    private bool IsOurs(Blob key)
    {
        lock (_gate) { return _ours.ContainsKey(key); }
    }

    private void Forget(long revision)
    {
        lock (_gate)
        {
            foreach ((Blob key, long last) in _ours)
            {
                if (last <= revision) { _ours.Remove(key); }
            }
        }
    }

    // Workflow is null if it is none of ours, or no run at all.
    private sealed record ActiveRun(KeyValue Item, Workflow? Workflow, RunKey Key, RunRecord Record);
}
