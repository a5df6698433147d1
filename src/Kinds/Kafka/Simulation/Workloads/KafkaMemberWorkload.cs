using Quorate.Checking.Checkers;
using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Topics;
using Quorate.Simulation;

namespace Quorate.Kafka.Simulation;

/// <summary>
/// Half of the clients send; the others are members of one consumer group, which come and go: they leave, die, or stand still for longer than they may, and go on as if nothing had been.
/// Some have a place that is kept by a name. In the end whoever is gone has to be put out, and all that was sent must have been worked on.
/// </summary>
public abstract record KafkaMemberWorkload : KafkaWorkload
{
    /// <summary>The group's name.</summary>
    private protected const string Group = "members";

    private const int LastMembers = 2;

    private static readonly TimeSpan LongestSettling = TimeSpan.FromSeconds(90);

    private bool _isAllDone;
    private int _last;

    /// <summary>The percentage of members that use the consumer protocol (KIP-848).</summary>
    public int ConsumerProtocolPercent { get; init; }

    /// <inheritdoc/>
    public override void Settle(SimCluster cluster)
    {
        if (!IsThere(cluster)) { return; }
        _last = LastMembers;
        for (int i = 0; i < LastMembers; i++) { NewMember(cluster, cluster.StreamFor($"last member {i} of {Name}"), end: long.MaxValue, instance: null, isLast: true).Go(); }
        cluster.RunUntil(IsAllDone, LongestSettling);
        _isAllDone = true;
        cluster.RunUntil(_ => _last == 0 && IsIdle, LongestSettling);
        WaitForLooks(cluster);
    }

    /// <inheritdoc/>
    public override void Finish(SimCluster cluster)
    {
        base.Finish(cluster);

        // Who came now would begin there, whatever has crashed since.
        ReadEverywhere(cluster, view =>
        {
            if (GroupQueries.Find(view, Group) is not { } group) { return; }
            int process = NewProcess();
            for (int i = 0; i < Keys; i++)
            {
                long offset = Math.Max(0, GroupQueries.FindOffset(view, group.Number, Topic, i)?.Offset ?? 0);
                NoteAssigned(cluster, process, i, offset, ("generation", group.Generation + 1), ("by", "next"));
            }
        });
    }

    private protected override void StartClient(SimCluster cluster, int number, Prng random, long end)
    {
        if (number % 2 == 1) { Produce(cluster, random, end); }
        else { NewMember(cluster, random, end, random.Chance(1, 2) ? $"seat{number}" : null, isLast: false).Go(); }
    }

    /// <summary>A client that is about to join.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="random">Its choices.</param>
    /// <param name="end">Then it stands still for ever.</param>
    /// <param name="instance">The name by which its place is kept; null if it has none.</param>
    /// <param name="isLast">It stays until all is done, and then leaves.</param>
    private protected abstract Member NewMember(SimCluster cluster, Prng random, long end, string? instance, bool isLast);

    private bool IsThere(SimCluster cluster)
    {
        using IReadView? view = cluster.LeaderOf(Shard)?.Core?.OpenLocalView(Shard);
        return view is not null && Topics.All(topic => StreamQueries.FindTopic(view, topic) is not null);
    }

    private bool IsAllDone(SimCluster cluster)
    {
        using IReadView? view = cluster.LeaderOf(Shard)?.Core?.OpenLocalView(Shard);
        if (view is null || StreamQueries.FindTopic(view, Topic) is not { } topic) { return false; }
        uint group = GroupQueries.Find(view, Group)?.Number ?? 0;
        return Enumerable.Range(0, Keys).All(place => IsDone(cluster, view, topic, group, place));
    }

    private bool IsDone(SimCluster cluster, IReadView view, Topic topic, uint group, int place) =>
        ExtentOf(cluster, topic.Partitions[place]) is { Next: var next }
        && (next == 0 || GroupQueries.FindOffset(view, group, Topic, place)?.Offset == next);

    /// <summary>A client while it is one member.</summary>
    private protected abstract class Member
    {
        private const long LongestStillMicros = 9_000_000; // Longer than a session.
        private const long LongestPauseMicros = 3_000_000;

        private readonly KafkaMemberWorkload _workload;
        private readonly long _end;
        private readonly string? _instance;
        private bool _hasSuccessor;
        private long _beatsAt;

        protected Member(KafkaMemberWorkload workload, SimCluster cluster, Prng random, long end, string? instance, bool isLast)
        {
            (_workload, Cluster, Random, _end, _instance, IsLast) = (workload, cluster, random, end, instance, isLast);
            Coordinator = new SimKafkaClient(cluster.KafkaOf(workload.Shard), random.Split(1), workload.Patience);
            Data = random.Chance(1, 2) ? Coordinator : new SimKafkaClient(cluster.KafkaOf(workload.Shard), random.Split(2), workload.Patience);
            Process = workload.NewProcess();
            int percent = workload.ConsumerProtocolPercent;
            bool isClassic = percent == 0 || random.Below(100) >= percent;
            Seat = new SimGroupMember(
                cluster, Coordinator, Group, workload.Topic, workload.Keys, instance, isOld: random.Chance(1, 4))
            {
                ConsumerId = isClassic ? null : FormattableString.Invariant($"consumer{Process}"),
                Assignor = !isClassic && random.Chance(1, 4) ? Assignors.Range : null,
            };
        }

        protected SimCluster Cluster { get; }

        protected Prng Random { get; }

        /// <summary>It stays until all is done.</summary>
        protected bool IsLast { get; }

        /// <summary>Its number in the history.</summary>
        protected int Process { get; }

        /// <summary>Its connection for what concerns the group.</summary>
        protected SimKafkaClient Coordinator { get; }

        /// <summary>Its connection for records.</summary>
        protected SimKafkaClient Data { get; }

        /// <summary>What it is in the group.</summary>
        protected SimGroupMember Seat { get; }

        /// <summary>Where it reads on in each of its partitions; null if it has to ask how far the group is.</summary>
        protected SortedDictionary<int, long>? Positions { get; set; }

        /// <summary>Whether others may have open transactions that move the group's offsets.</summary>
        protected abstract bool AwaitsTransactions { get; }

        /// <summary>Does the next thing after a while.</summary>
        public void Go() => _workload.Later(Cluster, Random, _end, Step);

        /// <summary>Reads on in its partitions, or does something with what it has read. Calls <see cref="Next"/>, or <see cref="Die"/>.</summary>
        protected abstract void Work();

        /// <summary>It has done something.</summary>
        protected void Next()
        {
            _workload.Rest();
            Go();
        }

        /// <summary>It does nothing any more, and has told nobody.</summary>
        protected void Die()
        {
            Cluster.Strike("K2", "client-dies");
            _workload.Rest();
            Replace();
        }

        private void Step()
        {
            if (IsLast && _workload._isAllDone)
            {
                Seat.Leave(() =>
                {
                    _workload._last--;
                    _workload.Rest();
                });
            }
            else if (Seat.IsShutOut)
            {
                _workload.Rest();
                Replace();
            }
            else if (!IsLast && Random.Chance(1, 80)) { Depart(); }
            else if (Seat.Parts is null || (Seat.IsCalled && Random.Chance(1, 2)))
            {
                Positions = null;
                Seat.Join(Next);
            }
            else if (Positions is null) { Begin(asked: Cluster.Now); }
            else if (Cluster.Now >= _beatsAt)
            {
                _beatsAt = Cluster.Now + Random.Between(500_000, 2_000_000);
                Seat.Beat(Next);
            }
            else { Work(); }
        }

        private void Begin(long asked) => Seat.FindOffsets(AwaitsTransactions, offsets =>
        {
            if (offsets is not null)
            {
                Positions = [];
                foreach ((int place, long offset) in offsets)
                {
                    Positions[place] = Math.Max(0, offset);
                    _workload.NoteAssigned(
                        Cluster, Process, place, Positions[place], ("generation", Seat.Generation), ("by", Seat.Name),
                        ("asked", asked));
                }
            }

            Next();
        });

        private void Depart()
        {
            Cluster.Strike("K4", "consumer-goes");
            switch (Random.Below(4))
            {
                case 0:
                    Die();
                    break;
                case 1 when _instance is null || Seat.ConsumerId is not null: // A classic static member never leaves.
                    Seat.Leave(() =>
                    {
                        _workload.Rest();
                        Replace();
                    });
                    break;
                case 2:
                    Replace();
                    StandStill();
                    break;
                default:
                    StandStill();
                    break;
            }
        }

        private void StandStill()
        {
            _workload.Rest();
            Cluster.After(Random.Between(0, LongestStillMicros), () =>
            {
                _beatsAt = Cluster.Now + 500_000; // It does not know how long that was.
                Go();
            });
        }

        private void Replace()
        {
            if (_hasSuccessor || IsLast) { return; }
            _hasSuccessor = true;
            Member successor = _workload.NewMember(Cluster, Random.Split((ulong)Cluster.Now), _end, _instance, IsLast);
            Cluster.After(Random.Between(0, LongestPauseMicros), successor.Go);
        }
    }

    /// <summary>Offsets that a member is about to tell.</summary>
    private protected sealed class Telling
    {
        private readonly KafkaMemberWorkload _workload;
        private readonly SimCluster _cluster;
        private readonly List<HistoryOperation> _commits = [];

        public Telling(
            KafkaMemberWorkload workload, SimCluster cluster, SimGroupMember member,
            IReadOnlyCollection<(int Place, long Offset)> offsets)
        {
            (_workload, _cluster) = (workload, cluster);
            foreach ((int place, long offset) in offsets)
            {
                workload.History.Add(HistoryEvent.Create(
                    workload.NewProcess(), HistoryEventType.Invoke, "commit", cluster.Now,
                    workload.KeyOf(workload.Topic, place), offset,
                    extraFields: workload.ConsumerProtocolPercent == 0
                        ? [("generation", member.Generation)]
                        : [("generation", member.Generation), ("by", member.Name)]));
                _commits.Add(workload.History.Operations[^1]);
            }
        }

        /// <summary>What became of it: null if nobody knows.</summary>
        public void End(bool? holds)
        {
            HistoryEventType type = holds switch { true => HistoryEventType.Ok, false => HistoryEventType.Fail, null => HistoryEventType.Info };
            foreach (HistoryOperation commit in _commits) { _workload.History.Complete(commit, type, _cluster.Now); }
        }
    }
}
