using Quorate.Core;
using Quorate.Kafka.Door.Apis;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Simulation;
using Quorate.Replication;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>
/// A producer commits a record in each of two shards, and an offset in the first shard. The standby member lags in one
/// of the three shards when it takes over.
/// </summary>
public sealed class KafkaTakeoverTests
{
    private const long Offset = 5;

    private static readonly TimeSpan Within = TimeSpan.FromSeconds(60);

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 2)]
    public void A_commit_that_is_ahead_of_its_records_is_lost_as_a_whole(int replicas, int standbys)
    {
        using var regions = new Regions(replicas, standbys);
        regions.Begin();
        regions.Produce(0);
        regions.CutOff(regions.ShardOf(1));
        regions.Produce(1);
        regions.Commit();
        Assert.Equal((0, 0, -1L), regions.TakeOver());
    }

    [Fact]
    public void Markers_that_are_ahead_of_their_commit_are_lost_as_a_whole()
    {
        using var regions = new Regions(replicas: 0);
        regions.Begin();
        regions.Produce(0);
        regions.Produce(1);
        regions.CutOff(regions.First);
        regions.Commit();
        Assert.Equal((0, 0, -1L), regions.TakeOver());
    }

    // Goal: the first shard must not forget the commit while another shard lacks its marker.
    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 2)]
    public void A_commit_that_is_ahead_of_one_marker_is_kept_as_a_whole(int replicas, int standbys)
    {
        using var regions = new Regions(replicas, standbys);
        regions.Begin();
        regions.Produce(0);
        regions.Produce(1);
        regions.CutOff(regions.ShardOf(1));
        regions.Commit();
        Assert.Equal((1, 1, Offset), regions.TakeOver());
    }

    [Fact]
    public void A_commit_through_a_member_without_the_partitions_reaches_the_standby_member()
    {
        using var regions = new Regions(replicas: 1);
        regions.Begin();
        regions.Produce(0);
        regions.Produce(1);
        regions.Commit();
        Assert.Equal((1, 1, Offset), regions.TakeOver());
    }

    // Three full members, the standby members, and a producer with one connection.
    private sealed class Regions : IDisposable
    {
        private const string Topic = "t";
        private const string Id = "id";
        private const string GroupId = "g";

        private readonly SimCluster _cluster;
        private readonly SimNode[] _standbys;
        private readonly Keyspace _keyspace;
        private readonly SimKafkaLink _link;
        private long _producer;
        private short _epoch;

        // With 0 replicas, all members hold all shards, and each shard gets a leader of its own.
        public Regions(int replicas, int standbys = 1)
        {
            var options = new SimOptions
            {
                Spares = standbys,
                DistributesStandby = standbys > 1,
                HasStandby = true,
                ClusterGroup = true,
                PlacesCopies = true,
                Layout = [new SimKeyspace("events", KafkaKind.Machine) { Shards = 3, Replicas = replicas }],
            };
            _cluster = SimCluster.Start(1, options);
            _standbys = [.. _cluster.Nodes[3..]];
            _cluster.ClientLinks.HoldPerMille = 0;
            var recovery = new RecoveryInvariant(_cluster, losesWrites: true);
            _cluster.Recovery = recovery;
            _cluster.Changed += recovery.Heard;
            _cluster.RunUntil(static c => c.ReplicasAgree(), Within);
            _cluster.CreateLayout(Within);
            _cluster.AddStandby(Within);
            _cluster.RunUntil(static c => c.ReplicasAgree(), Within);
            _keyspace = _cluster.Created.Find("events")!;
            ShardId[] shards = [.. _keyspace.Shards];
            for (int i = 0; replicas == 0 && i < shards.Length; i++) { Lead(shards[i], _cluster.Nodes[i]); }
            if (standbys > 1) { Lead(First, _cluster.Nodes.First(node => !shards[1..].Any(node.Core!.CanServe))); }

            SimKafkaDoor door = _cluster.KafkaOf(First);
            Pass(seconds: 3);
            _cluster.RunUntil(_ => Surveys().All(static survey => survey.IsConsistentStandby), Within);
            SimNode member = _cluster.Nodes.First(node => replicas == 0 || !node.Core!.CanServe(shards[1]));
            _link = SimKafkaLink.TryOpen(door, _cluster.ClientLinks.NextClient(), member.Index, new Prng(1))!;
            _link.ClientId = Listings.CommandLineClientId; // Its member forwards the records.
        }

        public ShardId First => _keyspace.Shard;

        public ShardId ShardOf(int place) => PartitionSlots.ShardOf(_keyspace, NumberOf(place));

        // Creates the topic, and opens a transaction with both partitions and the offset.
        public void Begin()
        {
            var create =
                new CreateTopicsRequest { Topics = [new() { Name = Topic, Partitions = 2 }], TimeoutMs = 30_000 };
            Assert.Equal(StreamError.None, Ask(create).Topics[0].Error);
            CatchUp();
            Assert.NotEqual(ShardOf(0), ShardOf(1));

            InitProducerIdResponse taken =
                Ask(new InitProducerIdRequest { TransactionalId = Id, TransactionTimeoutMs = 600_000 });
            Assert.Equal(StreamError.None, taken.Error);
            (_producer, _epoch) = (taken.ProducerId, taken.ProducerEpoch);
            var partitions = new AddPartitionsToTxnRequest
            {
                TransactionalId = Id,
                ProducerId = _producer,
                ProducerEpoch = _epoch,
                Topics = [new() { Name = Topic, Partitions = [0, 1] }],
            };
            Assert.Equal(StreamError.None, Ask(partitions).Topics[0].Partitions[0].Error);
            var addGroup = new AddOffsetsToTxnRequest
            {
                TransactionalId = Id,
                ProducerId = _producer,
                ProducerEpoch = _epoch,
                GroupId = GroupId,
            };
            Assert.Equal(StreamError.None, Ask(addGroup).Error);
            var offsets = new TxnOffsetCommitRequest
            {
                TransactionalId = Id,
                ProducerId = _producer,
                ProducerEpoch = _epoch,
                GroupId = GroupId,
                Topics = [new() { Name = Topic, Partitions = [new() { Index = 0, Offset = Offset }] }],
            };
            Assert.Equal(StreamError.None, Ask(offsets).Topics[0].Partitions[0].Error);
        }

        public void Produce(int place)
        {
            var batch = new ByteWriter();
            StreamRecord[] records = [new(null, "value"u8.ToArray()) { Time = _standbys[0].Clock.WallMillis }];
            RecordBatch.Write(batch, records, _producer, _epoch, sequence: 0, BatchAttributes.Transactional);
            WireReader answer = Send(0, 7, to => SimProducer.WriteRequest(to, Id, -1, Topic, place, batch.ToArray()));
            Assert.Equal(StreamError.None, SimProducer.ReadAnswer(answer).Error);
        }

        public void Commit()
        {
            var end = new EndTxnRequest
            {
                TransactionalId = Id,
                ProducerId = _producer,
                ProducerEpoch = _epoch,
                Commits = true,
            };
            Assert.Equal(StreamError.None, Ask(end).Error);
        }

        // The standby member gets all entries so far, and no further ones of this shard.
        public void CutOff(ShardId shard)
        {
            CatchUp();
            SimNode leader = _cluster.LeaderOf(shard)!;
            IEnumerable<ShardId> held = _keyspace.Shards.Where(HolderOf(shard).Core!.CanServe);
            Assert.Equal(shard, Assert.Single(held, each => _cluster.LeaderOf(each) == leader));
            _cluster.Network.Cut(leader.Index, HolderOf(shard).Index, isCut: true);
        }

        // Returns what consumers of committed records find afterward. The offset is -1 if there is none.
        public (int Records0, int Records1, long GroupOffset) TakeOver()
        {
            Pass(seconds: 1);
            foreach (SimNode node in _cluster.Nodes[..3]) { node.GiveUp(isSilent: false); }
            _cluster.Recovery!.QuorumLost();
            Pass(seconds: 5);
            var shown = RecoveryPlan.Make(Surveys());
            Assert.True(shown.KeepsTransactions);
            var request = new RecoveryRequest(shown.DeclaredLost);
            _cluster.RunUntil(_ => Recover(request), Within);
            _cluster.RunUntil(_ => Read(First, IsResynchronized), Within);
            return (RecordsIn(0), RecordsIn(1), Read(First, OffsetIn));
        }

        public void Dispose() => _cluster.Dispose();

        private static bool IsResynchronized(IReadView first) =>
            !ResyncShards.IsDueAfterRecovery(first, givenUp: 1) && TopicLog.Read(first).Count == 0;

        private static long OffsetIn(IReadView first) => GroupQueries.FindOffset(first, 1, Topic, 0)?.Offset ?? -1;

        private SimNode HolderOf(ShardId shard) => _standbys.First(node => node.Core!.CanServe(shard));

        private RecoveryReport[] Surveys() => [.. _standbys.Select(static node => node.Core!.GetRecoveryReport())];

        private bool Recover(RecoveryRequest request)
        {
            var plan = RecoveryPlan.Make(Surveys(), request);
            Assert.Null(plan.RefusalReason);
            foreach (RecoveryOrder order in plan.Orders)
            {
                _standbys.Single(node => node.Id == order.Member).Do(core => Assert.Null(core.Recover(order)));
            }

            return plan.IsDone;
        }

        private int RecordsIn(int place)
        {
            uint number = NumberOf(place);
            PartitionExtent extent = Read(ShardOf(place), view => StreamQueries.Extent(view, number));
            Assert.Equal(extent.Next, extent.Stable);
            return Read(ShardOf(place), view => SimConsumer.ReadAll(view, number).Records.Count);
        }

        private uint NumberOf(int place) =>
            Read(First, view => StreamQueries.FindTopic(view, Topic)!.Partitions[place]);

        private T Read<T>(ShardId shard, Func<IReadView, T> read)
        {
            using IReadView view = HolderOf(shard).Core!.OpenLocalView(shard)!;
            return read(view);
        }

        private void Lead(ShardId shard, SimNode node)
        {
            ReplicaId replica = node.Core!.StatusOf(shard)!.Replica;
            _cluster.RunUntil(
                c =>
                {
                    if (c.LeaderOf(shard) == node) { return true; }
                    c.LeaderOf(shard)?.Do(core => core.TransferLeadership(shard, replica));
                    return false;
                },
                Within);
        }

        private void CatchUp() => _cluster.RunUntil(
            c => _keyspace.Shards.All(shard => c.LeaderOf(shard)?.Core?.StatusOf(shard) is { } leader
                && HolderOf(shard).Core!.StatusOf(shard)?.Applied == leader.LastIndex),
            Within);

        private void Pass(int seconds)
        {
            long until = _cluster.Now + (seconds * 1_000_000L);
            _cluster.RunUntil(c => c.Now >= until, Within);
        }

        private TResponse Ask<TResponse>(IRequest<TResponse> request)
            where TResponse : class, IMessage, new() =>
            Send(request.ApiKey, 1, to => to.Message(request, 1)).Message<TResponse>(1);

        private WireReader Send(short key, short version, Action<WireWriter> write)
        {
            var answers = new List<WireReader?>();
            _link.Send(key, version, write, patienceMicros: 10_000_000, answers.Add);
            _cluster.RunUntil(_ => answers.Count > 0, Within);
            return Assert.IsType<WireReader>(answers[0]);
        }
    }
}
