using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Engine.Tests.Raft;

/// <summary>A <see cref="Ready"/> that outlives the next one, for hosts that do its parts late.</summary>
internal sealed record TakenReady(
    HardState? HardState,
    ImmutableArray<LogEntry> Entries,
    SnapshotMeta? Snapshot,
    ulong PersistToken,
    ImmutableArray<RaftMessage> Messages,
    ImmutableArray<RaftMessage> MessagesAfterPersist,
    ImmutableArray<LogEntry> Committed,
    ImmutableArray<ReadState> Reads,
    ImmutableArray<ulong> DroppedReads);

internal static class RaftCoreExtensions
{
    public static TakenReady Take(this RaftCore core)
    {
        Ready ready = core.TakeReady();
        return new(
            ready.HardState, [.. ready.Entries], ready.Snapshot, ready.PersistToken, [.. ready.Messages], ready.MessagesAfterPersist,
            [.. ready.Committed], [.. ready.Reads], [.. ready.DroppedReads]);
    }
}
