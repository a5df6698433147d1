using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Reads the shard's clock (<see cref="CommittedCommand.Clock"/>) from a view, as of the view's applied index. That
/// clock is the sum of the elapsed times that leaders have recorded in the log.
/// </summary>
public static class ShardClock
{
    /// <summary>Returns the clock in milliseconds; 0 before the first command.</summary>
    public static long Read(IStoreReader view)
    {
        ArgumentNullException.ThrowIfNull(view);
        using ICursor entries = view.OpenCursor(HostRecords.AppliedLower, HostRecords.AppliedUpper);
        if (!entries.SeekLast()) { return 0; }
        var last = new AppliedRecord(entries.Value);
        while (last.TryNext(out _, out _, out _, out _)) { }
        return last.ReadClock(out _) ?? 0;
    }

    /// <summary>
    /// Returns the Unix time that the shard's <see cref="HistoryEpoch"/> (the period since its last restore or
    /// recovery) has reached according to the shard's clock; 0 if the shard was never restored or recovered.
    /// </summary>
    public static long ReadEpochTime(IStoreReader view) =>
        HistoryEpoch.Read(view) is { IsFirst: false } epoch
            ? epoch.MinUnixTimeAt(Read(view))
            : HistoryEpoch.ReadPending(view) ?? 0;
}
