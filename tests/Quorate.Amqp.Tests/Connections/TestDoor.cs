using Quorate.Amqp.Door;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Replication;
using Xunit;

namespace Quorate.Amqp.Tests;

/// <summary>The real door over a machine in memory. It runs on the test's thread and on simulated time.</summary>
internal sealed class TestDoor : DoorScheduler, INodeClient, IDisposable
{
    private readonly PriorityQueue<Action, (long Time, long Order)> _work = new();
    private readonly List<Action> _subscribers = [];
    private readonly List<QueueKeyspace> _members = [];
    private readonly Prng _random = new(1);
    private CheckedStore? _published;
    private ulong _applied;
    private long _order;
    private long _busyUntil;
    private ulong _answered;

    public TestDoor(long budget = 256 * 1024 * 1024) => Keyspace = new(this, "amqp", this) { Memory = new(budget) };

    public TestQueues Queues { get; } = new() { RenewsLeases = false };

    public QueueKeyspace Keyspace { get; }

    /// <summary>The keyspace on the member that serves it now.</summary>
    public QueueKeyspace Holder => _members is [.., var last] ? last : Keyspace;

    /// <summary>Decides the outcome of a command, and whether it is applied.</summary>
    public Func<ReadOnlyMemory<byte>, (RequestOutcome Outcome, bool IsApplied)>? Fate { get; set; }

    /// <summary>True to refuse the commands that need quota.</summary>
    public bool IsOverQuota { get; set; }

    /// <summary>How long the machine needs for a command that publishes. Later answers wait for it.</summary>
    public int PublishMilliseconds { get; set; }

    public int ElectionMilliseconds { get; init; } = 1000;

    public int Level => Queues.Level;

    public int Proposals { get; private set; }

    /// <summary>The lookups and cursors of all views.</summary>
    public int Reads { get; private set; }

    public long MemoryInUse => Keyspace.Memory.Taken + Keyspace.Memory.Overdrawn;

    public ClusterId Cluster => new(1);

    public NodeId Node => new(1);

    public DateTimeOffset AgreedTime => Queues.Now;

    public bool RequiresEncryption { get; set; }

    public KeyspaceList Keyspaces { get; set; } =
        new(new ShardId(2), [new("amqp", ShardId.First, AmqpKind.Machine.Id, [], QuotaBytes: 0)]);

    public override bool HasThreads => false;

    public override long CoarseMilliseconds => Queues.Clock;

    public override long TimestampFrequency => 1000;

    public override long GetTimestamp() => Queues.Clock;

    public override ulong NextRandom() => _random.Next();

    public override void Begin(Action work) => After(0, work);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new Timer(this, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>Runs the door until it waits, while this much time passes.</summary>
    public void Run(long milliseconds = 0)
    {
        SynchronizationContext? outer = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            long end = Queues.Clock + milliseconds;
            for (int steps = 0; _work.TryPeek(out _, out (long Time, long) next) && next.Time <= end; steps++)
            {
                Assert.InRange(steps, 0, 1_000_000);
                MoveTo(next.Time);
                _work.Dequeue()();
            }

            MoveTo(end);
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(outer);
        }

        if (_work.TryPeek(out _, out (long Time, long) late) && late.Time <= Queues.Clock) { Run(); }
    }

    /// <summary>Moves the keyspace to a new member. Only connections that follow the first call can move.</summary>
    public void MoveKeyspace() => _members.Add(
        new(new TestMember(this, (ulong)_members.Count + 2), "amqp", this)
        {
            Memory = Keyspace.Memory,
            IsRouted = true,
        });

    /// <summary>Changes the machine as a snapshot does: the door sees none of its entries.</summary>
    public void InstallSnapshot(Action<TestQueues> change)
    {
        _applied += 1000;
        Change(change);
        Queues.Reopen();
    }

    /// <summary>Changes the machine as another member's client would.</summary>
    public void Change(Action<TestQueues> change)
    {
        change(Queues);
        Publish();
        Run();
    }

    public ValueTask<ProposeResult> ProposeAsync(
        ShardId shard, ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default)
    {
        Proposals++;
        var answer = new TaskCompletionSource<ProposeResult>();
        Begin(() =>
        {
            (RequestOutcome outcome, bool isApplied) = IsOverQuota && Queues.Machine.NeedsQuota(command.Span)
                ? (RequestOutcome.OverQuota, false)
                : Fate?.Invoke(command) ?? (RequestOutcome.Done, true);
            byte[] reply = isApplied ? Queues.Apply(command.Span) : [];
            if (isApplied) { Publish(); }
            _busyUntil = Math.Max(_busyUntil, Queues.Clock)
                + (Queues.Machine.NeedsQuota(command.Span) ? PublishMilliseconds : 0);
            After(_busyUntil - Queues.Clock, () =>
            {
                _answered++;
                answer.SetResult(new(outcome, outcome == RequestOutcome.Done ? reply : default));
            });
        });
        return new(answer.Task);
    }

    public ValueTask<ReadResult> ReadAsync(
        ShardId shard, ReadLevel level, CancellationToken cancellationToken = default) =>
        new(new ReadResult(RequestOutcome.Done, new View(this, _published ??= Queues.Store.Clone(), new(_applied))));

    public IDisposable Subscribe(ShardId shard, Action published)
    {
        _subscribers.Add(published);
        return new Subscription(() => _subscribers.Remove(published));
    }

    public void Reclaim(ShardId shard) => throw new NotSupportedException();

    public void ReportCorruption(ShardId shard, CorruptFileException damage) => throw new NotSupportedException();

    public ShardStatus? StatusOf(ShardId shard) => new(
        shard, default, default, default, default, Node, Commit: new((ulong)Proposals), Applied: new(_answered),
        LastIndex: default, IsLearner: false, DiskBytes: 0, Members: []);

    public ValueTask<bool> TransferLeadershipAsync(ShardId shard, NodeId to) => throw new NotSupportedException();

    public void Dispose()
    {
        Keyspace.Dispose();
        _members.ForEach(static member => member.Dispose());
    }

    private void After(long milliseconds, Action work) => _work.Enqueue(work, (Queues.Clock + milliseconds, ++_order));

    private void MoveTo(long time)
    {
        Queues.Move(time - Queues.Clock);
        while (Queues.Machine.NextDeadline <= time)
        {
            Queues.Timer();
            Publish();
        }
    }

    private void Publish()
    {
        (_published, _applied) = (null, _applied + 1);
        _subscribers.ForEach(static published => published());
    }

    private sealed class Subscription(Action end) : IDisposable
    {
        public void Dispose() => end();
    }

    private sealed class Timer(TestDoor door, Action call) : ITimer
    {
        private int _settings;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            int setting = ++_settings;
            if (dueTime == Timeout.InfiniteTimeSpan) { return true; }
            door.After((long)dueTime.TotalMilliseconds, () =>
            {
                if (setting == _settings) { call(); }
            });
            return true;
        }

        public void Dispose() => _settings++;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }

    private sealed class View(TestDoor door, CheckedStore store, LogIndex applied) : IReadView
    {
        public LogIndex AppliedIndex => applied;

        public IStoreReader Flushed => store;

        public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
        {
            door.Reads++;
            return store.TryGet(key, out value);
        }

        public bool TryGetFirst(
            ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key,
            out ReadOnlySpan<byte> value)
        {
            door.Reads++;
            return store.TryGetFirst(prefix, from, out key, out value);
        }

        public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
        {
            door.Reads++;
            return store.OpenCursor(lower, upper);
        }

        public void Dispose()
        {
        }
    }
}
