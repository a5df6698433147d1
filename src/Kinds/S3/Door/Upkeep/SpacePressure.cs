using Quorate.Core;
using Quorate.Replication;

namespace Quorate.S3.Door.Upkeep;

/// <summary>Judges how urgently a keyspace needs the space of its garbage. All members judge alike.</summary>
internal static class SpacePressure
{
    /// <summary>The level of its quota or of the fullest disk that holds one of its volumes.</summary>
    public static SpaceLevel Of(INodeVolumes volumes, Keyspace keyspace) => volumes.IsDiskFull
        ? SpaceLevel.Scarce
        : keyspace.Volumes
            .SelectMany(volume => volumes.PlacementsOf(volume.Shard)?.Desired ?? [])
            .Where(static replica => replica.Role != ReplicaRole.Learner) // A standby member must not slow uploads.
            .Select(place => OfDisk(volumes.DiskOf(place.Node)))
            .Append(OfQuota(volumes, keyspace))
            .Max();

    /// <summary>The level of its quota alone.</summary>
    public static SpaceLevel OfQuota(INodeVolumes volumes, Keyspace keyspace)
    {
        if (volumes.IsOverQuota(keyspace.Shard)) { return SpaceLevel.Scarce; }
        if (keyspace.QuotaBytes <= 0) { return SpaceLevel.Plenty; }
        long free = keyspace.QuotaBytes - keyspace.Volumes.Sum(volume => volumes.SizeOf(volume.Shard).ContentBytes);
        return free < keyspace.QuotaBytes / 4 ? SpaceLevel.Scarce
            : free < keyspace.QuotaBytes / 2 ? SpaceLevel.Low
            : SpaceLevel.Plenty;
    }

    // A member also refuses writes while it is overloaded, which is no reason to cut downloads short.
    private static SpaceLevel OfDisk(MemberDisk disk) =>
        disk.RefusesWrites && disk.FreeBytes < disk.TotalBytes / 4 ? SpaceLevel.Scarce : disk.Level;
}
