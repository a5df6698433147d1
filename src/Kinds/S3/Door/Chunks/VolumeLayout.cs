using Quorate.Core;
using Quorate.S3.Machine.Bodies;

namespace Quorate.S3.Door.Chunks;

/// <summary>Decides which voter gets which fragment. Readers use it only as a first guess.</summary>
internal static class VolumeLayout
{
    /// <summary>Lists the voters. The initial ones keep their positions, and later ones fill the gaps.</summary>
    public static List<NodeId> VotersOf(KeyspaceVolume volume, ShardPlacements? map)
    {
        List<NodeId> initial = [.. volume.Voters.Select(static voter => voter.Node)];
        List<NodeId> current =
            [.. map?.Desired.Where(static one => one.Role == ReplicaRole.Voter).Select(static one => one.Node) ?? []];
        var later = new Queue<NodeId>(current.Where(member => !initial.Contains(member)));
        List<NodeId> voters = [];
        foreach (NodeId member in initial)
        {
            if (current.Contains(member)) { voters.Add(member); }
            else if (later.Count > 0) { voters.Add(later.Dequeue()); }
        }

        voters.AddRange(later);
        return voters;
    }

    /// <summary>Returns the fragment for a position. It differs between chunks, so all voters serve reads.</summary>
    public static int FragmentAt(int position, ChunkId id, int fragments) =>
        (int)((id.Body.Counter + id.Number + (uint)position) % (uint)fragments);
}
