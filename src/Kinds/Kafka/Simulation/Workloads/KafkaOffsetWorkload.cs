using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Core;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Groups;
using Quorate.Simulation;

namespace Quorate.Kafka.Simulation;

/// <summary>Each client has a group, whose offset in one partition it tells, alone or in transactions, and asks for: a register. No offset that was acknowledged is lost, or comes back.</summary>
public sealed record KafkaOffsetWorkload() : KafkaWorkload("register")
{
    private const long LongestWorkMicros = 1_000_000; // Between telling an offset and the end of its transaction.

    private int _offsets;

    /// <inheritdoc/>
    public override string Name => "kafka-offsets";

    /// <inheritdoc/>
    public override void Settle(SimCluster cluster) => WaitForLooks(cluster);

    /// <inheritdoc/>
    public override void Finish(SimCluster cluster) => ReadEverywhere(cluster, view =>
    {
        for (int i = 0; i < Clients; i++)
        {
            GroupOffset? offset = GroupQueries.Find(view, GroupOf(i)) is { } group ? GroupQueries.FindOffset(view, group.Number, Topic, i % Keys) : null;
            History.Complete(History.Invoke(NewProcess(), "read", cluster.Now, GroupOf(i)), HistoryEventType.Ok, cluster.Now, Json(offset?.Offset ?? -1));
        }
    });

    private protected override void StartClient(SimCluster cluster, int number, Prng random, long end) => new Worker(this, cluster, number, random, end).Go();

    private static string GroupOf(int number) => string.Create(CultureInfo.InvariantCulture, $"group{number}");

    private static JsonValue? Json(long offset) => offset < 0 ? null : JsonValue.Create(offset);

    private sealed class Worker
    {
        private readonly KafkaOffsetWorkload _workload;
        private readonly SimCluster _cluster;
        private readonly string _group;
        private readonly int _place;
        private readonly Prng _random;
        private readonly long _end;
        private readonly SimKafkaClient _client;
        private readonly SimTransactionalId _id;
        private int _process;

        public Worker(KafkaOffsetWorkload workload, SimCluster cluster, int number, Prng random, long end)
        {
            (_workload, _cluster, _group, _place, _random, _end) = (workload, cluster, GroupOf(number), number % workload.Keys, random, end);
            _client = new SimKafkaClient(cluster.KafkaOf(workload.Shard), random.Split(1), workload.Patience);
            SimKafkaClient control = random.Chance(1, 2) ? _client : new SimKafkaClient(cluster.KafkaOf(workload.Shard), random.Split(2), workload.Patience);
            _id = new SimTransactionalId(cluster, control, random.Split(3), "of " + _group, end);
            _process = workload.NewProcess();
        }

        public void Go() => _workload.Later(_cluster, _random, _end, () =>
        {
            switch (_random.Below(4))
            {
                case 0: Read(); break;
                case 1: Tell(); break;
                case var _ when _id.Producer < 0: _id.Take(Rest); break;
                default: Transact(); break;
            }
        });

        private void Read()
        {
            HistoryOperation asked = _workload.History.Invoke(_process, "read", _cluster.Now, _group);
            _client.Ask(
                9, 5,
                to =>
                {
                    to.String(_group);
                    to.List([_workload.Topic], (each, topic) =>
                    {
                        each.String(topic);
                        each.List([_place], static (one, place) => one.Int32(place));
                    });
                },
                answer =>
                {
                    answer?.Int32();
                    (long offset, StreamError error) = answer?.List(static topic =>
                    {
                        topic.String();
                        return topic.List(static each =>
                        {
                            each.Int32();
                            long read = each.Int64();
                            each.Int32();
                            each.NullableString();
                            return (read, (StreamError)each.Int16());
                        })[0];
                    })[0] ?? (-1, StreamError.CoordinatorNotAvailable);
                    if (error == StreamError.None) { _workload.History.Complete(asked, HistoryEventType.Ok, _cluster.Now, Json(offset)); }
                    else { End(asked, HistoryEventType.Fail); }
                    Rest();
                });
        }

        private void Tell()
        {
            HistoryOperation asked = Write(out Action<WireWriter> write);
            _client.Ask(
                8, 6,
                to =>
                {
                    to.String(_group);
                    to.Int32(-1);
                    to.String("");
                    write(to);
                },
                answer =>
                {
                    answer?.Int32();
                    StreamError error = answer is null ? StreamError.CoordinatorNotAvailable : SimTransactionalId.ReadFirst(answer);
                    _cluster.Demand(error is StreamError.None or StreamError.CoordinatorNotAvailable, SimCheck.Answers, $"an offset of {_group} is answered {error}");
                    End(asked, error == StreamError.None ? HistoryEventType.Ok : HistoryEventType.Info);
                    Rest();
                });
        }

        private void Transact()
        {
            HistoryOperation asked = Write(out Action<WireWriter> write);
            _id.Begin();
            _id.Ask(25, to => to.String(_group), static answer => (StreamError)answer.Int16(), isEnlisted =>
            {
                if (isEnlisted) { _id.Ask(28, write, SimTransactionalId.ReadFirst, Finish, group: _group, by: _client); }
                else { Lose(asked); }
            });

            void Finish(bool isStaged)
            {
                bool commits = _random.Chance(3, 4);
                if (!isStaged || _random.Chance(1, 20)) { Lose(asked); } // Or it dies.
                else
                {
                    _cluster.After(_random.Between(0, LongestWorkMicros), () => _id.End(commits, isDone =>
                    {
                        if (!isDone)
                        {
                            Lose(asked);
                            return;
                        }

                        End(asked, commits ? HistoryEventType.Ok : HistoryEventType.Fail);
                        Rest();
                    }));
                }
            }
        }

        private void Lose(HistoryOperation asked)
        {
            End(asked, _id.IsDoubtful ? HistoryEventType.Info : HistoryEventType.Fail);
            _id.Lose();
            Rest();
        }

        private HistoryOperation Write(out Action<WireWriter> write)
        {
            int offset = ++_workload._offsets;
            write = to => to.List([_workload.Topic], (each, topic) =>
            {
                each.String(topic);
                each.List([_place], (one, place) =>
                {
                    one.Int32(place);
                    one.Int64(offset);
                    one.Int32(-1);
                    one.String(null);
                });
            });
            return _workload.History.Invoke(_process, "write", _cluster.Now, _group, offset);
        }

        private void End(HistoryOperation asked, HistoryEventType type)
        {
            _workload.History.Complete(asked, type, _cluster.Now);
            if (type == HistoryEventType.Info) { _process = _workload.NewProcess(); }
        }

        private void Rest()
        {
            _workload.Rest();
            Go();
        }
    }
}
