using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Replication;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Machine;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Volumes;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>Chunk services with simulated disks and a table for a ledger, on one thread and in virtual time.</summary>
internal sealed class ChunkCluster : DoorScheduler, IChunkLedger, IDisposable
{
    public const uint Epoch = 7;
    public static readonly ShardId Index = new(2);

    private readonly PriorityQueue<Action, (TimeSpan At, long Number)> _events = new();
    private readonly SynchronizationContext? _outer = SynchronizationContext.Current;
    private long _number;
    private ulong _bodies;

    public ChunkCluster(int members, ErasureScheme erasure = default, S3Limits? limits = null, int memory = 32 << 20)
    {
        SynchronizationContext.SetSynchronizationContext(null);
        Keyspace = new("objects", Index, 5, [], 0) { Erasure = erasure };
        Members = [.. Enumerable.Range(1, members).Select(id => new ChunkMember(this, id, limits ?? new(), memory))];
    }

    public ChunkMember[] Members { get; }

    /// <summary>How many of the last members begin as standby members, for which writers add no volumes.</summary>
    public int Standbys { get; init; }

    public Keyspace Keyspace { get; private set; }

    public Dictionary<ShardId, ImmutableArray<Placement>> Placements { get; } = [];

    public Dictionary<ChunkId, (ShardId Volume, ChunkShape Shape, Receipt[] Receipts)> Rows { get; } = [];

    public Func<RequestOutcome> AddOutcome { get; set; } = static () => RequestOutcome.Done;

    public TimeSpan Now { get; private set; }

    public override bool HasThreads => false;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public ChunkMember this[int member] => Members[member];

    public static byte[] Bytes(int length)
    {
        byte[] bytes = new byte[length];
        new Prng((ulong)length).Fill(bytes);
        return bytes;
    }

    public static BodySource SourceOf(ReadOnlyMemory<byte> bytes) => buffer =>
    {
        int count = Math.Min(Math.Min(buffer.Length, 50_000), bytes.Length);
        bytes[..count].CopyTo(buffer);
        bytes = bytes[count..];
        return new(count);
    };

    public override long GetTimestamp() => Now.Ticks;

    public override void Begin(Action work) => After(TimeSpan.Zero, work);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new Alarm(this, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    public void After(TimeSpan time, Action work) => _events.Enqueue(work, (Now + time, _number++));

    public Task PauseAsync(double seconds)
    {
        var passed = new TaskCompletionSource();
        After(TimeSpan.FromSeconds(seconds), passed.SetResult);
        return passed.Task;
    }

    public void Pass(double seconds) => Run(PauseAsync(seconds));

    /// <summary>Moves the clock at once. The work that becomes due runs in the next pass.</summary>
    public void Skip(TimeSpan time) => Now += time;

    public void Run(Task task)
    {
        TimeSpan limit = Now + TimeSpan.FromHours(1);
        while (!task.IsCompleted)
        {
            Assert.True(_events.TryDequeue(out Action? work, out (TimeSpan At, long) when), "the task is stuck");
            if (when.At > Now) { Now = when.At; }
            Assert.True(Now < limit, "the task does not end");
            work();
        }

        task.GetAwaiter().GetResult();
    }

    public T Run<T>(Task<T> task)
    {
        Run((Task)task);
        return task.Result;
    }

    public T Run<T>(ValueTask<T> task) => Run(task.AsTask());

    public BodyId NewId() => new(1, 2, 3, ++_bodies);

    public Task<StoredBody> PutAsync(int length, BodySource source) =>
        this[0].Bodies.WriteAsync(NewId(), length, source, default).AsTask();

    public StoredBody Put(byte[] bytes) => Run(PutAsync(bytes.Length, SourceOf(bytes)));

    public void AssertReads(byte[] bytes, StoredBody body, int member = 0, Range? range = null)
    {
        (int offset, int length) = (range ?? ..).GetOffsetAndLength(bytes.Length);
        int end = offset + length;
        Run(this[member].Bodies.ReadAsync(body, offset, length, Compare, default).AsTask());
        Assert.Equal(end, offset);

        ValueTask Compare(ReadOnlyMemory<byte> read)
        {
            Assert.True(bytes.AsSpan(offset).StartsWith(read.Span), $"wrong bytes at {offset}");
            offset += read.Length;
            return default;
        }
    }

    public RequestOutcome AddVolume(Keyspace seen, bool isCoded)
    {
        if (seen.Volumes.Length < Keyspace.Volumes.Length) { return RequestOutcome.Done; }
        var shard = new ShardId(3 + (ulong)Keyspace.Volumes.Length);
        ChunkMember[] voters = [.. Members.Take(isCoded ? Keyspace.Erasure.Fragments : 3)];
        foreach (ChunkMember member in Members) { member.CreateDirectory(shard); }
        Placements[shard] = [.. voters.Select(static one => new Placement(one.Replica, one.Node, ReplicaRole.Voter))];
        var volume = new KeyspaceVolume(
            shard, 6, [.. voters.Select(static one => new ReplicaLocation(one.Replica, one.Node))],
            isCoded ? Keyspace.Erasure : default);
        Keyspace = Keyspace with { Volumes = Keyspace.Volumes.Add(volume) };
        return RequestOutcome.Done;
    }

    public ValueTask<uint?> EpochAsync(ShardId volume) => new(Epoch);

    public ValueTask<RequestOutcome> AddAsync(ShardId volume, ChunkId id, ChunkShape shape, Receipt[] receipts)
    {
        RequestOutcome outcome = AddOutcome();
        if (outcome is RequestOutcome.Done or RequestOutcome.Unknown) { Rows.Add(id, (volume, shape, receipts)); }
        return new(outcome);
    }

    public Task DropAsync(ShardId volume, IReadOnlyList<ChunkId> chunks)
    {
        foreach (ChunkId id in chunks) { Rows.Remove(id); }
        return Task.CompletedTask;
    }

    /// <summary>Checks that the idle services hold no memory, files or timers.</summary>
    public void Dispose()
    {
        Pass(600);
        int events = _events.Count;
        foreach (ChunkMember member in Members) { member.Dispose(); }
        SynchronizationContext.SetSynchronizationContext(_outer);
        Assert.Equal(0, events);
        Assert.All(Members, static member => Assert.Equal((0, 0), (member.Memory.Taken, member.Disk.OpenFiles.Count)));
        Assert.DoesNotContain(
            Members.SelectMany(static member => member.Supervisor.Failures), static task => task.Name == "s3-chunks");
    }

    private sealed class Alarm(ChunkCluster cluster, Action ring) : ITimer
    {
        private int _settings;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            int setting = ++_settings;
            if (dueTime == Timeout.InfiniteTimeSpan) { return true; }
            cluster.After(dueTime, () =>
            {
                if (setting == _settings) { ring(); }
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
}
