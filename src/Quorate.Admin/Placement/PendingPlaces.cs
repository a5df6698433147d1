using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Admin;

/// <summary>
/// Chooses the members for new keyspaces. It counts its recent choices that the map does not show yet, because
/// concurrent requests would otherwise all choose the same members. Thread-safe.
/// </summary>
/// <param name="time">Ends the count of a keyspace whose creation has failed.</param>
internal sealed class PendingPlaces(TimeProvider time)
{
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly List<(string Name, ImmutableArray<NodeId> Places, long At)> _chosen = [];

    /// <summary>Works like <see cref="PlacementReport.ChooseNodes"/>, for the next shard of the report.</summary>
    public ImmutableArray<NodeId> Choose(PlacementReport report, string name, int copies)
    {
        lock (_gate)
        {
            _chosen.RemoveAll(one => one.Name == name || time.GetElapsedTime(one.At) > MaxAge
                || report.Keyspaces.FindIncludingRestoring(one.Name) is not null);
            (PlacementTable table, ulong next) = (report.Table, report.Keyspaces.Next.Value);
            foreach ((_, ImmutableArray<NodeId> earlier, _) in _chosen)
            {
                ImmutableArray<Placement> wanted =
                    [.. earlier.Select(static (node, i) => new Placement(new((ulong)i + 1), node, ReplicaRole.Voter))];
                table = table.With(new(new(next++), wanted, LogIndex.Zero, wanted, LogIndex.Zero)
                {
                    ReplicationFactor = wanted.Length,
                });
            }

            ImmutableArray<NodeId> places = (report with { Table = table }).ChooseNodes(new(next), copies);
            if (places.Length == copies) { _chosen.Add((name, places, time.GetTimestamp())); }
            return places;
        }
    }
}
