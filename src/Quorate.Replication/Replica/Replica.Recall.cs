namespace Quorate.Replication;

/// <summary>Controls campaigns after a restart, and logs the recall (a check for lost votes and entries).</summary>
internal sealed partial class Replica
{
    private bool _hasReportedRecall;

    /// <summary>True if the recall has ended, and its result has yet to be logged. See Recall.md.</summary>
    public bool HasRecallToReport => !_hasReportedRecall && _raft.RecallResult is not null;

    /// <summary>Allows campaigns, because the member's <see cref="StartWait"/> has ended.</summary>
    public void AllowCampaigns()
    {
        if (!_raft.IsCampaignDisabled) { return; }
        _raft.IsCampaignDisabled = false;
        CampaignIfSoleVoter();
        MarkDirty();
    }

    /// <summary>Enables <see cref="Raft.RaftCore.PersistsCommitIndex"/> until the replica is closed.</summary>
    public void EnableCommitPersistence()
    {
        if (_raft.PersistsCommitIndex) { return; }
        _raft.PersistsCommitIndex = true;
        MarkDirty();
    }

    // A sole voter need not wait for an election timeout.
    private void CampaignIfSoleVoter()
    {
        if (!IsTombstoned && _raft.Membership.Voters.Length == 1 && IsVoter) { _raft.Campaign(); }
    }

    private void ReportRecall()
    {
        if (_hasReportedRecall || _raft.RecallResult is not { } recalled) { return; }
        _hasReportedRecall = true;
        string detail = $"replica={Id} term={recalled.Term} log={recalled.Last} others={recalled.Floor}";
        _loop.Report(Shard, recalled.Missing == 0 ? "promises-recalled" : "promises-not-recalled", recalled.Missing == 0
            ? detail
            : $"{detail} missing={recalled.Missing} reason=\"some members could not confirm this member's votes and "
                + "log; if its data directory is an outdated copy, acknowledged writes may be lost\"");
    }
}
