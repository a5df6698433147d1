using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.Doors.Common;

/// <summary>Looks at the state of this node, for those who wait for something there, soon after anything was published: once for all that came meanwhile, however many wait.</summary>
/// <param name="node">The node.</param>
/// <param name="scheduler">Where it looks: never on the node's own thread.</param>
internal abstract class ShardObserver(INodeClient node, DoorScheduler scheduler) : IDisposable
{
    private readonly Lock _gate = new();
    private IDisposable? _subscription;
    private ShardId _shard;
    private int _isLooking;

    /// <inheritdoc/>
    public void Dispose() => _subscription?.Dispose();

    /// <summary>Looks at this shard from now on.</summary>
    protected void Watch(ShardId shard)
    {
        lock (_gate)
        {
            if (_shard == shard) { return; }
            _subscription?.Dispose();
            _shard = shard;
            _subscription = node.Subscribe(shard, Published);
        }
    }

    /// <summary>Looks for all who wait, with <see cref="Look"/>.</summary>
    protected abstract void LookForAll();

    /// <summary>Looks at what this node has now. If that cannot be read nobody is told anything: who waits looks again himself when his time is over.</summary>
    protected void Look(Action<IReadView> look)
    {
        ShardId shard = _shard;
        try
        {
            ValueTask<ReadResult> read = node.ReadAsync(shard, ReadLevel.Local); // It is there at once.
            if (!read.IsCompletedSuccessfully || read.Result.View is not { } view) { return; }
            using (view) { look(view); }
        }
        catch (CorruptFileException damage)
        {
            node.ReportCorruption(shard, damage);
        }
        catch (DiskException)
        {
            // The next time may go better.
        }
        catch (Exception defect) when (scheduler.HasThreads && MalformedRecord.MayCause(defect))
        {
            node.Supervisor.Report("waiting-clients", defect, shard.ToString()); // It would end the process.
        }
    }

    private void Published()
    {
        if (Interlocked.Exchange(ref _isLooking, 1) == 0) { scheduler.Begin(LookSoon); }
    }

    private void LookSoon()
    {
        Interlocked.Exchange(ref _isLooking, 0); // Before it looks: what is published from now on has a look of its own.
        LookForAll();
    }
}
