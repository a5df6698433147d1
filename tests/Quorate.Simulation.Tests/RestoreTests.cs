using System.Text;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.Redis.Simulation;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>A running shard is filled from a dump, whatever happens to nodes and disks meanwhile.</summary>
public sealed class RestoreTests
{
    private const ulong Id = 7;
    private const int BatchBytes = 6000;

    private static readonly ShardId Source = new(2);
    private static readonly ShardId Copy = new(3);
    private static readonly TimeSpan Time = TimeSpan.FromSeconds(90);

    // One member is down for the second half, and learns of the finished keyspace before its replica has the records.
    // The versions of the last key fill several memtables, newest first.
    [Theory]
    [InlineData("etcd", false)]
    [InlineData("etcd", true)]
    [InlineData("redis", false)]
    [Trait("Category", "Slow")]
    public void Crashes_and_repeated_steps_do_no_harm_and_no_reader_sees_a_part(string name, bool isDefault)
    {
        MachineKind kind = SimKinds.Catalog.Find(name)!;
        ShardId shard = isDefault ? ShardId.First : Copy;
        bool wasHidden = false;
        for (ulong seed = 1; seed <= 3; seed++)
        {
            using SimCluster cluster = Start(seed, kind);
            for (int i = 0; i < 200; i++) { Write(cluster, kind, i < 60 ? $"k{i}" : "z", $"{i}".PadRight(900)); }
            Write(cluster, kind, "large", new string('v', 3 * BatchBytes));
            Dump dump = DumpOf(cluster, kind);
            var random = new Prng(seed);
            SimNode late = cluster.Nodes[(int)(seed % 3)];

            Begin(cluster, kind, shard);
            for (int i = 0; i < dump.Batches.Count; i++)
            {
                if (i < dump.Batches.Count / 2 && i % 4 == 1) { Crash(cluster, shard, random); }
                if (i == dump.Batches.Count / 2)
                {
                    Heal(cluster);
                    late.Crash(SimCrash.Mixed);
                }

                if (i + 1 < dump.Batches.Count)
                {
                    Assert.Equal(RestoreReply.OutOfOrder, Step(cluster, shard, dump.Batches[i + 1]));
                }

                Assert.Equal(RestoreReply.Done, Step(cluster, shard, dump.Batches[i]));
                Assert.Equal(RestoreReply.Done, Step(cluster, shard, dump.Batches[random.Below(i + 1)]));
                Assert.All(cluster.Nodes, node => Assert.Null(ValueAt(node, kind, shard, "k0")));
            }

            Finish(cluster, shard, dump);
            late.Start();
            cluster.RunToNext(Watch, cluster.Now + (long)Time.TotalMicroseconds);
            cluster.RunUntil(static c => c.ReplicasAgree(), Time);
            foreach (SimNode node in cluster.Nodes)
            {
                Assert.Equal("199", ValueAt(node, kind, shard, "z")?.TrimEnd());
                Assert.Equal(dump.Hash, node.HashOf(shard)!.Value.Hash);
            }

            bool Watch()
            {
                if (late.Core is not { } core || (!isDefault && core.Keyspaces.Find("copy") is null)) { return false; }
                using IReadView? view = core.OpenLocalView(shard);
                wasHidden |= view is null && core.StatusOf(shard) is not null && !core.CanServe(shard);
                if (view is null || (isDefault && KvQueries.CurrentRevision(view) == 1)) { return false; }
                Assert.Equal(dump.Hash, StateHash.Of(kind.Create(), view));
                return true;
            }
        }

        Assert.Equal(!isDefault, wasHidden);
    }

    [Fact]
    public void The_default_keyspace_refuses_writes_meanwhile_and_its_leases_begin_at_the_end()
    {
        MachineKind kind = Catalog.KeyValue;
        using SimCluster cluster = Start(1, kind);
        Send(cluster, Source, Bytes(new KvCommand.LeaseGrant(Id: 5, Seconds: 10)));
        Send(cluster, Source, Bytes(new KvCommand.Put("k"u8.ToArray(), "v"u8.ToArray()) { Lease = 5 }));
        Dump dump = DumpOf(cluster, kind);
        Begin(cluster, kind, ShardId.First);
        Load(cluster, ShardId.First, dump);
        byte[] put = Bytes(new KvCommand.Put("other"u8.ToArray(), "v"u8.ToArray()));
        Assert.True(KvReply.TryDecode(Send(cluster, ShardId.First, put), out KvReply? reply));
        Assert.Equal(KvRefusal.Restoring, Assert.IsType<KvReply.Refused>(reply).Refusal);
        using (IReadView view = ViewOf(cluster, ShardId.First)) { Assert.Null(LeaseQueries.Find(view, 5)); }

        Pass(cluster, seconds: 20);
        Finish(cluster, ShardId.First, dump);
        Pass(cluster, seconds: 8);
        Assert.Equal("v", ValueAt(cluster.Nodes[0], kind, ShardId.First, "k"));
        Pass(cluster, seconds: 4);
        Assert.Null(ValueAt(cluster.Nodes[0], kind, ShardId.First, "k"));
        ReadOnlyMemory<byte> again = new RestoreStep(RestoreAction.Begin, Id + 1).Encode();
        Assert.Equal(RestoreReply.InUse, Step(cluster, ShardId.First, again));
    }

    // The new shard's own clock is behind the dump's in one case, and ahead of it in the other.
    [Theory]
    [InlineData(30, 0)]
    [InlineData(0, 30)]
    public void The_clock_of_the_dump_continues_and_a_key_keeps_its_expiry_time(int sourceSeconds, int restoreSeconds)
    {
        MachineKind kind = RedisKind.Machine;
        using SimCluster cluster = Start(1, kind);
        Send(cluster, Source, RedisRegisters.Command("SET", "k", "v", "EX", $"{sourceSeconds + restoreSeconds + 12}"));
        Pass(cluster, sourceSeconds);
        Dump dump = DumpOf(cluster, kind);
        Begin(cluster, kind, Copy);
        for (int i = 0; i <= restoreSeconds; i++)
        {
            Load(cluster, Copy, dump); // A shard without entries sleeps.
            Pass(cluster, seconds: 1);
        }

        Finish(cluster, Copy, dump);
        Assert.InRange(cluster.LeaderOf(Copy)!.Core!.ClockOf(Copy)!.Value - dump.Point.Clock, 0, 2000);
        Pass(cluster, seconds: 8);
        Assert.Equal("v", ValueAt(cluster.Nodes[0], kind, Copy, "k"));
        Pass(cluster, seconds: 5);
        Assert.Null(ValueAt(cluster.Nodes[0], kind, Copy, "k"));
    }

    [Theory]
    [InlineData("etcd", "004D", "01")] // The shard's membership.
    [InlineData("etcd", "0D0000000000000001", "01000000")] // A member of the cluster.
    [InlineData("etcd", "0A00", "01")] // A token.
    [InlineData("etcd", "086E", "02")] // A user in an unknown format.
    [InlineData("etcd", "0200610001FFFFFFFFFFFFFFFDFFFFFFFF", "01")] // A key without its escape.
    [InlineData("etcd", "02610001FFFFFFFFFFFFFF00FFFFFFFF", "01")] // A version after the dump's revision.
    [InlineData("redis", "0044", "01")] // The applied commands.
    [InlineData("redis", "0B01", "01")] // An alarm.
    [InlineData("redis", "01", "09")] // A head in an unknown format.
    [InlineData("redis", "0200006B000000000102030405AB", "0F01")] // A key of an unknown type.
    public void Foreign_and_malformed_records_harm_no_replica(string name, string key, string value)
    {
        MachineKind kind = SimKinds.Catalog.Find(name)!;
        ShardId shard = kind == Catalog.KeyValue ? ShardId.First : Copy;
        using SimCluster cluster = Start(1, kind);
        Write(cluster, kind, "k", "v");
        Dump dump = DumpOf(cluster, kind);
        ulong unused = cluster.LeaderOf(ShardId.First)!.HashOf(ShardId.First)!.Value.Hash;
        var record = new ByteWriter();
        record.Bytes(Convert.FromHexString(key));
        record.Bytes(Convert.FromHexString(value));
        Begin(cluster, kind, shard);
        Load(cluster, shard, dump);
        Step(cluster, shard, new RestoreStep(RestoreAction.Write, Id) { Number = 1 }.Encode(record.Written));
        Seal(cluster, shard, batches: 2, dump.Point);
        Assert.Equal(RestoreReply.Invalid, Step(cluster, shard, new RestoreStep(RestoreAction.Open, Id).Encode()));

        foreach (SimNode node in cluster.Nodes) { node.Crash(SimCrash.Mixed); }
        Heal(cluster);
        Assert.Equal(RestoreReply.Invalid, Step(cluster, shard, new RestoreStep(RestoreAction.Open, Id).Encode()));
        if (shard == Copy) { return; }
        Assert.Equal(RestoreReply.Done, Step(cluster, shard, new RestoreStep(RestoreAction.Cancel, Id).Encode()));
        cluster.RunUntil(static c => c.ReplicasAgree(), Time);
        Assert.Equal(unused, cluster.Nodes[0].HashOf(shard)!.Value.Hash);
        Begin(cluster, kind, shard);
        Load(cluster, shard, dump);
        Finish(cluster, shard, dump);
        Assert.Equal("v", ValueAt(cluster.LeaderOf(shard)!, kind, shard, "k"));
    }

    // The list's record passes the checks of a restore, but its last element is cut off.
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_command_that_fails_on_restored_records_halts_only_their_shard(int nodes)
    {
        MachineKind kind = RedisKind.Machine;
        using SimCluster cluster = Start(1, kind, nodes);
        Send(cluster, Source, RedisRegisters.Command("RPUSH", "list", "first", "second"));
        Dump dump = DumpOf(cluster, kind, cutsOff: "second");
        Begin(cluster, kind, Copy);
        Load(cluster, Copy, dump);
        Finish(cluster, Copy, dump);
        foreach (SimNode node in cluster.Nodes) { node.MarkDamaged(isInLog: false); } // One may discard its log.
        cluster.LeaderOf(Copy)!.Do(static core => core.Propose(new Command(static (_, _) => { })
        {
            Shard = Copy,
            Command = RedisRegisters.Command("LPUSH", "list", new string('v', 20_000)),
        }));
        for (int life = 1; life <= 2; life++)
        {
            Pass(cluster, seconds: 10);
            Assert.True(cluster.Reported.GetValueOrDefault("replica-damaged") >= life);
            Assert.All(cluster.Nodes, static node => Assert.False(node.Core!.CanServe(Copy)));
            Write(cluster, kind, "k", $"{life}");
            Assert.Equal($"{life}", ValueAt(cluster.LeaderOf(Source)!, kind, Source, "k"));
            foreach (SimNode node in cluster.Nodes) { node.Crash(SimCrash.Mixed); }
            Heal(cluster);
        }

        Send(cluster, ShardId.Cluster, Bytes(new KvCommand.KeyspaceDelete("copy")));
        cluster.RunUntil(static c => c.Nodes.All(static node => node.Core!.StatusOf(Copy) is null), Time);
    }

    // A write that was acknowledged after the check would be deleted with the shard.
    [Fact]
    public void A_shard_that_gives_way_accepts_no_more_writes()
    {
        using SimCluster cluster = Start(1, RedisKind.Machine);
        Assert.Equal(RestoreReply.Done, Step(cluster, Source, new RestoreStep(RestoreAction.Close, Id).Encode()));
        RequestOutcome? outcome = null;
        cluster.LeaderOf(Source)!.Do(core => core.Propose(new Command((ended, _) => outcome = ended)
        {
            Shard = Source,
            Command = RedisRegisters.Command("SET", "k", "v"),
        }));
        cluster.RunUntil(_ => outcome is not null, Time);
        Assert.Equal(RequestOutcome.NoShard, outcome);
    }

    private static SimCluster Start(ulong seed, MachineKind kind, int nodes = 3)
    {
        var options = new SimOptions { Nodes = nodes, ClusterGroup = true, Keyspaces = 1, KeyspaceKind = kind };
        var cluster = SimCluster.Start(seed, options);
        cluster.RunUntil(static c => c.Nodes.All(static node => node.Core?.Map.Placements is not null), Time);
        cluster.CreateKeyspaces(Time);
        cluster.RunUntil(static c => c.ReplicasAgree(), Time);
        return cluster;
    }

    private static void Pass(SimCluster cluster, int seconds) => cluster.RunTo(cluster.Now + (seconds * 1_000_000L));

    // The leader loses its power, at once or in one of its next writes.
    private static void Crash(SimCluster cluster, ShardId shard, Prng random)
    {
        Heal(cluster);
        cluster.RunUntil(c => c.LeaderOf(shard) is not null, Time);
        SimNode leader = cluster.LeaderOf(shard)!;
        if (random.Chance(1, 2)) { leader.Crash(SimCrash.Mixed); }
        else { leader.CutPowerAtChange(leader.Disk.Changes + 1 + random.Below(6), "P3"); }
    }

    private static void Heal(SimCluster cluster)
    {
        foreach (SimNode node in cluster.Nodes) { node.CutPowerAtChange(0, "P3"); }
        Pass(cluster, seconds: 3); // After a cut in a write, a node starts by itself.
        foreach (SimNode node in cluster.Nodes.Where(static node => node.Core is null)) { node.Start(); }
    }

    private static void Write(SimCluster cluster, MachineKind kind, string key, string value) => Send(
        cluster, Source,
        kind == Catalog.KeyValue
            ? Bytes(new KvCommand.Put(Encoding.ASCII.GetBytes(key), Encoding.ASCII.GetBytes(value)))
            : RedisRegisters.Command("SET", key, value));

    // What a client of this member reads. The clock is 0, so a Redis key is gone only once a timer has deleted it.
    private static string? ValueAt(SimNode node, MachineKind kind, ShardId shard, string key)
    {
        if (shard == Copy && node.Core?.Keyspaces.Find("copy") is null) { return null; }
        using IReadView? view = node.Core?.OpenLocalView(shard);
        if (view is null) { return null; }
        if (kind == Catalog.KeyValue)
        {
            RangeResult result = KvQueries.Range(view, new RangeQuery { Key = Encoding.ASCII.GetBytes(key) });
            return result.Records.IsEmpty ? null : Encoding.ASCII.GetString(result.Records[0].Value.Span);
        }

        var words = new Arguments();
        words.Set("GET"u8.ToArray(), Encoding.ASCII.GetBytes(key));
        var reply = new ByteWriter();
        new StructureReader(view, clock: 0, unixTime: 0, seed: 0).Run(0, words, new ReplyWriter(reply));
        return Encoding.ASCII.GetString(reply.Written).Split("\r\n") is [_, { Length: > 0 } value, ..] ? value : null;
    }

    private static IReadView ViewOf(SimCluster cluster, ShardId shard) =>
        cluster.LeaderOf(shard)!.Core!.OpenLocalView(shard)!;

    private static Dump DumpOf(SimCluster cluster, MachineKind kind, string? cutsOff = null)
    {
        using IReadView view = ViewOf(cluster, Source);
        var header = new DumpHeader(Cluster: 1, Since: 0, Revision: 0, Compacted: 0, "test");
        Assert.Equal(KvRefusal.None, kind.Dumps.Describe(view, ref header));
        var batches = new List<ReadOnlyMemory<byte>>();
        var batch = new ByteWriter();
        using IDumpRecords records = kind.Dumps.Records(view, header);
        while (records.MoveNext())
        {
            batch.Bytes(records.Key);
            bool isCut = cutsOff is not null && records.Value.EndsWith(Encoding.ASCII.GetBytes(cutsOff));
            batch.Bytes(isCut ? records.Value[..^1] : records.Value);
            if (batch.Length >= BatchBytes / 2) { Cut(); }
        }

        Cut();
        var point = new RestorePoint(header.Revision, header.Compacted, ShardClock.Read(view));
        return new(batches, point, StateHash.Of(kind.Create(), view));

        void Cut()
        {
            for (int at = 0; at == 0 || at < batch.Length; at += BatchBytes)
            {
                int end = Math.Min(batch.Length, at + BatchBytes);
                var step = new RestoreStep(RestoreAction.Write, Id) { Number = (ulong)batches.Count };
                batches.Add((step with { IsPartial = end < batch.Length }).Encode(batch.Written[at..end]));
            }

            batch.Clear();
        }
    }

    private static void Begin(SimCluster cluster, MachineKind kind, ShardId shard)
    {
        if (shard == Copy)
        {
            var create = new KvCommand.KeyspaceCreate("copy", QuotaBytes: 0) { Machine = kind.Id };
            Send(cluster, ShardId.Cluster, Bytes(create with { Restore = new(Id, Source: 0) }));
        }

        Assert.Equal(RestoreReply.Done, Step(cluster, shard, new RestoreStep(RestoreAction.Begin, Id).Encode()));
    }

    private static void Load(SimCluster cluster, ShardId shard, Dump dump) =>
        Assert.All(dump.Batches, batch => Assert.Equal(RestoreReply.Done, Step(cluster, shard, batch)));

    private static RestoreReply Seal(SimCluster cluster, ShardId shard, int batches, RestorePoint point)
    {
        var seal = new RestoreStep(RestoreAction.Seal, Id) { Number = (ulong)batches, Point = point };
        return Enumerable.Range(0, 100).Select(_ => Step(cluster, shard, seal.Encode()))
            .First(static reply => reply != RestoreReply.More);
    }

    private static void Finish(SimCluster cluster, ShardId shard, Dump dump)
    {
        Assert.Equal(RestoreReply.Done, Seal(cluster, shard, dump.Batches.Count, dump.Point));
        Assert.Equal(RestoreReply.Done, Step(cluster, shard, new RestoreStep(RestoreAction.Open, Id).Encode()));
        if (shard != Copy) { return; }
        Send(cluster, ShardId.Cluster, Bytes(new KvCommand.KeyspaceRestoreEnd("copy", Id, IsComplete: true)));
    }

    private static RestoreReply Step(SimCluster cluster, ShardId shard, ReadOnlyMemory<byte> step) =>
        (RestoreReply)Send(cluster, shard, step)[0];

    // It sends the command again until it has a reply, as a client does.
    private static byte[] Send(SimCluster cluster, ShardId shard, ReadOnlyMemory<byte> command)
    {
        byte[]? reply = null;
        (SimNode Node, int Life)? asked = null;
        cluster.RunUntil(
            c =>
            {
                bool isWaiting = asked is var (before, life) && before.Core is not null && before.Lives == life;
                if (reply is not null || isWaiting || c.LeaderOf(shard) is not { } node) { return reply is not null; }
                asked = (node, node.Lives);
                node.Do(core => core.Propose(new Command(Ended) { Shard = shard, Command = command }));
                return false;
            },
            Time);
        return reply!;

        void Ended(RequestOutcome outcome, byte[] bytes)
        {
            asked = null;
            if (outcome == RequestOutcome.Done) { reply = bytes; }
        }
    }

    private static byte[] Bytes(KvCommand command)
    {
        var bytes = new ByteWriter();
        command.Encode(bytes);
        return bytes.ToArray();
    }

    private sealed record Dump(List<ReadOnlyMemory<byte>> Batches, RestorePoint Point, ulong Hash);

    private sealed class Command(Action<RequestOutcome, byte[]> ended) : ProposeRequest
    {
        public override void Complete(RequestOutcome outcome, ReadOnlySpan<byte> reply) =>
            ended(outcome, reply.ToArray());
    }
}
