using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Coverage probes for rare code paths. The code calls a probe when it takes the path, and the simulator checks that
/// its runs hit every probe. The text of a probe describes its code path.
/// </summary>
internal static class Probes
{
    public static readonly CodeProbe WritesThrottled = new("replication: writers are slowed since merges are behind");
    public static readonly CodeProbe AppliedInSteps = new("replication: a command is applied in steps");
    public static readonly CodeProbe Retried = new("replication: a command that was applied comes again");
    public static readonly CodeProbe OutsideDedupeWindow = new("replication: a command comes too late to know whether it was applied");
    public static readonly CodeProbe ReplyFromRecord = new("replication: a reply comes from the record of an entry");
    public static readonly CodeProbe TooBusy = new("replication: a command is refused because too much waits");
    public static readonly CodeProbe ForwardRefused = new("replication: a forwarded command is given back");
    public static readonly CodeProbe ReadIndexRetried = new("replication: reads ask for an index again");
    public static readonly CodeProbe ReadTimedOut = new("replication: a read gives up");
    public static readonly CodeProbe EngineAhead = new("replication: a node opens with files ahead of its log");
    public static readonly CodeProbe ReplacedEngineJobEnded = new("replication: a job of a replaced engine ends");
    public static readonly CodeProbe JobFailed = new("replication: a job is refused by the disk and tried again");
    public static readonly CodeProbe SnapshotUnused = new("replication: a whole snapshot is not wanted any more");
    public static readonly CodeProbe SnapshotReplaced = new("replication: a snapshot on its way is given up for another");
    public static readonly CodeProbe ChunkOutOfOrder = new("replication: a piece of a snapshot comes out of order");
    public static readonly CodeProbe SnapshotOverLog = new("replication: a snapshot replaces entries that were not applied");
    public static readonly CodeProbe DirectoryMismatch =
        new("replication: a frame of a node that lost its disk is ignored");
    public static readonly CodeProbe KeyspaceJobFailed = new("replication: creating or deleting a keyspace is refused by the disk and tried again");
    public static readonly CodeProbe TransferBeforeRemoval = new("replication: a leader that is to be removed hands leadership on first");
    public static readonly CodeProbe FoundDamage = new("replication: a replica's files are damaged");
    public static readonly CodeProbe Quarantined = new("replication: a damaged replica is set aside, as the others hold all that it held");
    public static readonly CodeProbe ReplicaRebuilt = new("replication: a damaged replica was filled anew");
    public static readonly CodeProbe CheckAgreed = new("replication: replicas were compared and agree");
    public static readonly CodeProbe CheckDiffers = new("replication: a replica's state differs from that of a majority");
    public static readonly CodeProbe CheckSuperseded = new("replication: a state is not hashed to its end, as another comparison has begun");
    public static readonly CodeProbe ScrubFoundDamage = new("replication: a scrub finds damage that nobody has read");
    public static readonly CodeProbe FellAsleep = new("replication: a replica falls asleep");
    public static readonly CodeProbe SleptWithoutLog = new("replication: a replica that sleeps forgets its log, as all of it is in files");
    public static readonly CodeProbe WokenByLeaderTimeout = new("replication: a replica wakes since its leader's node is silent");
    public static readonly CodeProbe ShardReturned = new("replication: a shard comes back to a node that it had left");
    public static readonly CodeProbe CommandHandedOff = new("replication: a command goes on at another member, since its replica has left the node");
    public static readonly CodeProbe HandedOffCommandReceived =
        new("replication: a command comes that another member had taken");
    public static readonly CodeProbe AwaitsAdmission = new("replication: an ordered command waits for admission");
    public static readonly CodeProbe CommandSuspended = new("replication: a command is suspended between two steps");
    public static readonly CodeProbe PausedInEntry = new("replication: a turn's time runs out within an entry");
    public static readonly CodeProbe ControlPostponed = new("replication: a control turn gives way to a slow loop");
    public static readonly CodeProbe Split = new("replication: a group gives a part of its slots to a new one");
    public static readonly CodeProbe SplitSourceDamaged = new("replication: a new group's replica cannot be made of damaged files");
    public static readonly CodeProbe JoinedByVote = new("replication: a replica is created by a request for its vote");
}
