using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>Begins a new <see cref="HistoryEpoch"/>, so that no id lost in a restore or recovery is reused.</summary>
internal sealed partial class Replica
{
    private bool _isEpochDue; // The state is from an offline restore, and no entry has supplied a time yet.

    /// <summary>The Unix time of the entry that is being applied.</summary>
    public long EntryMilliseconds => CurrentEntry.Stamp.UnixMilliseconds;

    /// <summary>Stores the next epoch, and reopens the state machine so that it reads the new epoch.</summary>
    /// <param name="now">The current Unix time in milliseconds.</param>
    /// <param name="restoredEpochTime">The Unix time that the epoch of the restored backup had reached.</param>
    public void BeginEpoch(long now, long restoredEpochTime = 0)
    {
        _machine.FlushBufferedWrites(_engine);
        if (Splits.RetainsChildRows) { SplitChildState.SaveEpoch(_engine); }
        HistoryEpoch.Read(_engine).Next(now, _clock.Applied, HistoryEpoch.ReadPending(_engine) ?? restoredEpochTime)
            .Write(_engine);
        _isEpochDue = false;
        _restore.OpenMachine();
        _machine.OnOutage(_clock.Applied, now, long.MaxValue, _engine);
    }

    private void ReadEpoch() => _isEpochDue = HistoryEpoch.ReadPending(_engine) is not null;

    private void RequestEntryIfEpochDue() => _clock.WantsEntry |= _isEpochDue && _raft.Role == Role.Leader;
}
