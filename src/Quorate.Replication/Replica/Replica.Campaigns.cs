namespace Quorate.Replication;

/// <summary>Controls campaigns and the persistence of the commit index after a restart.</summary>
internal sealed partial class Replica
{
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
}
