using Quorate.Core;
using Quorate.Simulation;

namespace Quorate.Kafka.Simulation;

/// <summary>Members of a group that read, and tell now and then how far they are: every record is read at least once.</summary>
public sealed record KafkaGroupWorkload : KafkaMemberWorkload
{
    /// <inheritdoc/>
    public override string Name => "kafka-groups";

    private protected override Member NewMember(SimCluster cluster, Prng random, long end, string? instance, bool isLast) => new Reader(this, cluster, random, end, instance, isLast);

    private sealed class Reader(KafkaGroupWorkload workload, SimCluster cluster, Prng random, long end, string? instance, bool isLast)
        : Member(workload, cluster, random, end, instance, isLast)
    {
        private readonly KafkaGroupWorkload _workload = workload;
        private readonly SortedDictionary<int, long> _untold = []; // Of what it has read since it began.
        private SortedDictionary<int, long>? _begun;
        private bool _hasUnansweredCommit;

        protected override bool AwaitsTransactions => false;

        protected override void Work()
        {
            if (_begun != Positions) { _untold.Clear(); }
            _begun = Positions;
            if (_untold.Count > 0 && Random.Chance(1, 3)) { Tell(); }
            else if (IsLast && _hasUnansweredCommit && _untold.Count == 0 && Random.Chance(1, 20))
            {
                // That commit may arrive at any time, and move the group's offset back.
                Positions = null;
                Next();
            }
            else if (Positions!.Count == 0) { Next(); }
            else { Read(); }
        }

        private void Read()
        {
            int place = Positions!.Keys.ElementAt(Random.Below(Positions.Count));
            _workload.Poll(Cluster, Random, Data, Process, place, Positions[place], isCommitted: false, consumed =>
            {
                if (consumed is { Records.Count: > 0 }) { Positions[place] = _untold[place] = consumed.Next; }
                Next();
            });
        }

        private void Tell()
        {
            (int, long)[] offsets = [.. _untold.Select(static each => (each.Key, each.Value))];
            _untold.Clear();
            var telling = new Telling(_workload, Cluster, Seat, offsets);
            Seat.Tell(offsets, holds =>
            {
                telling.End(holds);
                _hasUnansweredCommit |= holds is null;
                if (holds is null) { Positions = null; } // It begins where the group is, and reads again what was not told.
                Next();
            });
        }
    }
}
