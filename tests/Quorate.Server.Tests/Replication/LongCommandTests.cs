using System.Text;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.KeyValue;
using Quorate.Storage.Wal;
using Xunit;

namespace Quorate.Server.Tests.Replication;

/// <summary>
/// A node applies a long command in steps: atomically, in bounded memory, and beside its other shards.
/// </summary>
public sealed class LongCommandTests
{
    private const int Members = 12_000;
    private const int MemTableBytes = 64 * 1024;

    private static readonly ShardId Other = new(1);
    private static readonly ShardId Redis = new(2);

    [Fact]
    public void Other_shards_are_served_and_readers_see_nothing_until_the_command_is_complete()
    {
        using var node = new TestNode(new SimDisk());
        node.Fill();
        Request union = node.Propose("SET before 1", "ZUNIONSTORE ranked 1 users");
        node.RunUntil(() => node.Core.HasPartialEntry(Redis));

        int steps = 0;
        for (; union.Outcome is null; steps++)
        {
            Assert.Equal(":0", node.Read("EXISTS before ranked"));
            Assert.InRange(node.Core.FindAny(Redis)!.Engine.UnflushedBytes, 0, 16 * MemTableBytes);
            var put = new ByteWriter();
            new KvCommand.Put("k"u8.ToArray(), "v"u8.ToArray()).Encode(put);
            Request small = node.Propose(Other, put.ToArray());
            node.RunUntil(() => small.Outcome is not null);
            Assert.Equal(RequestOutcome.Done, small.Outcome);
            for (int i = 0; i < 10; i++) { node.Core.SystemLoop.Tick(unixMilliseconds: 0, milliseconds: 0); }
        }

        Assert.True(steps * 10 > TestNode.RequestTicks, $"the command took only {steps} rounds");
        Assert.Equal((RequestOutcome.Done, $"+OK\r\n:{Members}\r\n"), (union.Outcome, union.Reply));
        Assert.Equal(":2", node.Read("EXISTS before ranked"));
    }

    [Fact]
    public void Leases_do_not_run_out_while_the_answers_to_renewals_wait_for_a_backlog()
    {
        using var node = new TestNode(new SimDisk());
        node.Fill();
        node.Propose("ZUNIONSTORE ranked 1 users");
        node.RunUntil(() => node.Core.HasPartialEntry(Redis));
        Assert.InRange(Pass(ticks: 300), 400, 600);
        node.RunUntil(() => !node.Core.HasPartialEntry(Redis));
        Assert.Equal(3000, Pass(ticks: 300));

        long Pass(int ticks)
        {
            long before = node.Core.FindAny(Redis)!.ClockNow;
            for (int i = 0; i < ticks; i++) { node.Core.SystemLoop.Tick(unixMilliseconds: 0, milliseconds: 0); }
            return node.Core.FindAny(Redis)!.ClockNow - before;
        }
    }

    [Fact]
    public void A_large_write_and_large_reads_take_turns()
    {
        using var gate = new SemaphoreSlim(1, 1);
        using var node = new TestNode(new SimDisk()) { LargeTurn = new(gate) };
        (LargeCommandLock first, LargeCommandLock second, LargeCommandLock gone) = (new(gate), new(gate), new(gate));
        node.Fill();
        Assert.True(first.TryAcquire());
        Assert.False(gone.AcquireAsync().IsCompleted);
        gone.Release();

        // The script holds 20 MB, and then works for many steps.
        Request large = node.Propose(
            "EVAL local\tt={}for\ti=1,20\tdo\tt[i]=string.rep('x',1e6)..i\tend\t"
            + "return\tredis.call('sunionstore','copy','users') 0");
        for (int i = 0; i < 1000; i++) { node.Turn(); }
        Assert.Null(large.Outcome);
        Assert.False(second.TryAcquire());
        Task queued = second.AcquireAsync();

        first.Release();
        Eventually.True(() => node.LargeTurn.AcquireAsync().IsCompleted);
        Assert.False(queued.IsCompleted);
        node.Core.SystemLoop.Tick(unixMilliseconds: 0, milliseconds: 0);
        node.RunUntil(() => large.Outcome is not null);
        Assert.Equal((RequestOutcome.Done, $":{Members}\r\n"), (large.Outcome, large.Reply));
        Eventually.True(() => queued.IsCompleted);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void A_crash_at_any_step_leaves_all_or_nothing_and_the_log_completes_the_command()
    {
        ulong? expected = null;
        for (int turns = 0; turns < 90; turns += 6)
        {
            var disk = new SimDisk();
            using (var node = new TestNode(disk))
            {
                node.Fill();
                node.Propose("INCR runs", "SUNIONSTORE copy users", "SPOP users 9000");
                node.RunUntil(() => node.Core.HasPartialEntry(Redis));
                for (int i = 0; i < turns; i++) { node.Turn(); }
            }

            disk.Crash(new Prng((ulong)turns), SimCrash.Mixed);
            using var again = new TestNode(disk, session: 6);
            Assert.Contains(again.Read("SCARD copy"), (string[])[":0", $":{Members}"]);
            again.RunUntil(() => again.Read("EXISTS copy") == ":1");
            Assert.Equal(("$1 1", ":3000"), (again.Read("GET runs"), again.Read("SCARD users")));
            Assert.Equal(expected ??= again.Core.HashOf(Redis).Hash, again.Core.HashOf(Redis).Hash);
        }
    }

    [Fact]
    public void Commands_behind_large_replies_in_an_entry_are_sent_again_and_run_once()
    {
        using var node = new TestNode(new SimDisk());
        node.RunUntil(() => node.Core.StatusOf(Redis)!.Applied.Value > 0);
        const string Script = "EVAL return{redis.call('incr','runs'),string.rep('x',5e6)} 0";
        Request[] requests = [.. Enumerable.Range(0, 6).Select(_ => node.Propose(Script))];
        node.RunUntil(() => requests.All(static request => request.Outcome is not null));

        Assert.All(requests, static request => Assert.Equal(RequestOutcome.Done, request.Outcome));
        Assert.Equal("$1 6", node.Read("GET runs"));
        Assert.Equal([2, 2, 2], requests.GroupBy(static request => request.Entry).Select(static same => same.Count()));
    }

    [Fact]
    public void The_log_drops_large_commands_that_write_nothing()
    {
        using var node = new TestNode(new SimDisk());
        for (int i = 0; i < 100; i++)
        {
            Request message = node.Propose($"PUBLISH news {new string('m', 100_000)}");
            node.RunUntil(() => message.Outcome is not null);
            Assert.InRange(node.Core.SystemLoop.LogBytes, 0, 2_000_000);
        }
    }

    private sealed class Request : ProposeRequest
    {
        public RequestOutcome? Outcome { get; private set; }

        public string Reply { get; private set; } = "";

        public override void Complete(RequestOutcome outcome, ReadOnlySpan<byte> reply) =>
            (Outcome, Reply) = (outcome, reply.IsEmpty ? "" : Encoding.Latin1.GetString(reply[1..]));
    }

    private sealed class TestNode : INodeHost, IDisposable
    {
        public const int RequestTicks = 30;

        private readonly Queue<LogBatch> _batches = [];
        private readonly Queue<NodeJob> _jobs = [];
        private readonly WriteAheadLog _log;

        public TestNode(SimDisk disk, ulong session = 5)
        {
            var self = new NodeId(1);
            var config = new NodeConfig
            {
                Cluster = new(9),
                Node = self,
                Bootstrap =
                [
                    new(Other, Catalog.KeyValue.Id, [new(new(1), self)]),
                    new(Redis, RedisKind.Machine.Id, [new(new(1), self)]),
                ],
                Machines = static (shard, id) => TestKinds.Catalog.Create(id, shard),
                Engine = new() { MemTableBytes = MemTableBytes },
                RequestTicks = RequestTicks,
            };
            Core = NodeCore.Open(disk, config, _ => this, session, new Prng(1), out _log);
            Core.Level = FeatureLevel.Newest;
        }

        public NodeCore Core { get; }

        public LargeCommandLock LargeTurn { get; init; } = new(gate: null);

        public bool ClaimLargeMemory() => LargeTurn.AcquireAsync().IsCompleted;

        public void ReturnLargeMemory() => LargeTurn.Release();

        public void Fill()
        {
            for (int first = 0; first < Members; first += 1000)
            {
                Request add = Propose($"SADD users {string.Join(' ', Enumerable.Range(first, 1000))}");
                RunUntil(() => add.Outcome is not null);
            }
        }

        public Request Propose(params string[] lines)
        {
            var batch = new CommandBatch();
            foreach (string line in lines) { batch.Add(Words(line)); }
            var command = new ByteWriter();
            batch.Write(command, database: 0, protocol: 2, isTransaction: false);
            return Propose(Redis, command.ToArray());
        }

        public Request Propose(ShardId shard, byte[] command)
        {
            var request = new Request { Shard = shard, Command = command };
            Core.Propose(request);
            return request;
        }

        public string Read(string line)
        {
            using IReadView view = Core.OpenLocalView(Redis)!;
            var reply = new ByteWriter();
            new StructureReader(view, clock: 0, unixTime: 0, seed: 0).Run(0, Words(line), new ReplyWriter(reply));
            return Encoding.Latin1.GetString(reply.Written).Replace("\r\n", " ", StringComparison.Ordinal).TrimEnd();
        }

        public void RunUntil(Func<bool> condition)
        {
            for (int turn = 0; !condition(); turn++)
            {
                Assert.True(turn < 10_000, "the node makes no progress");
                Turn();
            }
        }

        public void Turn()
        {
            if (!Core.SystemLoop.Flush() && _batches.Count + _jobs.Count == 0) { Core.SystemLoop.Tick(0, 0); }
            while (_batches.TryDequeue(out LogBatch? batch))
            {
                _log.Write(batch.Records);
                _log.Sync();
                Core.SystemLoop.Persisted(batch);
            }

            for (int left = _jobs.Count; left > 0; left--)
            {
                NodeJob job = _jobs.Dequeue();
                job.Run();
                Core.SystemLoop.JobDone(job, failure: null);
            }
        }

        public void Send(NodeId to, ReadOnlyMemory<byte> frame, bool isUrgent) => Assert.Fail("the node has no peer");

        public void Persist(LogBatch batch) => _batches.Enqueue(batch);

        public void Run(NodeJob job) => _jobs.Enqueue(job);

        public IFiber NewFiber(Action work) => new ThreadFiber(work);

        public void Report(NodeEvent change) => Assert.False(change.IsAlarming, change.Detail);

        public void Published(ShardId shard)
        {
        }

        public void Dispose()
        {
            Core.Dispose(); // It writes nothing, so a crash afterwards is one in the middle of the command.
            _log.Dispose();
        }

        private static Arguments Words(string line)
        {
            var words = new Arguments();
            words.Set([.. line.Split(' ').Select(Encoding.Latin1.GetBytes)]);
            return words;
        }
    }
}
