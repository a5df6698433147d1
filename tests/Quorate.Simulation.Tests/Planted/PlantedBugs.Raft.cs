using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static ImmutableArray<PlantedBug> InDurability =>
    [
        new("promises-before-sync", 1, "RaftCore.SendAfterPersist",
            "private void SendAfterPersist(RaftMessage message) => _messagesAfterPersist.Add(message);",
            "private void SendAfterPersist(RaftMessage message) => _messages.Add(message);") { Scenario = "recovery" },
        new("leader-counts-itself-before-sync", 1, "RaftCore.QuorumMatchOf",
            "private ulong QuorumMatchOf(ReplicaId voter) => Peer(voter)?.QuorumMatch.Value ?? 0;",
            "private ulong QuorumMatchOf(ReplicaId voter) => voter == _id ? _log.LastIndex.Value : Peer(voter)?.QuorumMatch.Value ?? 0;") { Scenario = "recovery" },
        new("campaigns-before-its-vote-is-durable", 1,
            new Edit("RaftCore.BecomeCandidate", "_vote = _id;", "_vote = _id; _votes[_id] = true;"),
            new Edit("RaftCore.RequestVotes", "SendAfterPersist(request);", "Send(request);")) { Scenario = "candidates" },
        new("vote-not-persisted", 3,
            new Edit("RaftCore.CurrentHardState", "private HardState CurrentHardState => new(_term, _vote, _commit);", "private HardState CurrentHardState => new(_term, ReplicaId.None, _commit);"),
            new Edit("RaftCore.IsHardStateDue", "_term != _savedHardState.Term || _vote != _savedHardState.Vote", "_term != _savedHardState.Term")) { Scenario = "elections" },
        new("vote-persisted-with-the-next-entry", 3, "RaftCore.IsHardStateDue",
            "private bool IsHardStateDue => _term != _savedHardState.Term || _vote != _savedHardState.Vote",
            "private bool IsHardStateDue => _term != _savedHardState.Term") { Scenario = "elections" },
        new("term-persisted-with-the-next-entry", 3, "RaftCore.IsHardStateDue",
            "private bool IsHardStateDue => _term != _savedHardState.Term || _vote != _savedHardState.Vote",
            "private bool IsHardStateDue => false") { Scenario = "elections" },
    ];

    private static ImmutableArray<PlantedBug> InElections =>
    [
        new("votes-twice", 0, "RaftCore.HandleVoteRequest",
            "bool canVote = _vote == request.From || (_vote.IsNone && _leader.IsNone)", "bool canVote = _leader.IsNone") { Scenario = "elections" },
        new("half-is-a-majority-of-votes", 0, "Quorum.TallyMajority", "int needed = (voters.Length / 2) + 1;", "int needed = (voters.Length + 1) / 2;") { Scenario = "members" },
        new("half-is-a-majority-of-logs", 2, "Quorum.MajorityValue", "return values[(voters.Length - 1) / 2];", "return values[voters.Length / 2];") { Scenario = "members" },
        new("minority-is-a-majority-of-logs", 2, "Quorum.MajorityValue", "return values[(voters.Length - 1) / 2];", "return values[^1];") { Scenario = "elections" },
    ];

    private static ImmutableArray<PlantedBug> InRecall =>
    [
        new("forgotten-vote-is-given-again", 7, "RaftCore.EndRecall", "if (_vote.IsNone) { _vote = _id; }", "")
        {
            Test = new(EngineTests, "Quorate.Engine.Tests.Raft.RecallTests.A_vote_that_the_disk_forgot_is_not_given_again", RareInRuns),
        },
        new("elects-who-lacks-what-was-forgotten", 7, "RaftCore.HandleVoteRequest",
            "IsUpToDate(request.Last) && IsAsUpToDate(request.Last, _voteFloor)", "IsUpToDate(request.Last)")
        {
            Test = new(EngineTests, "Quorate.Engine.Tests.Raft.RecallTests.Nobody_is_elected_without_what_the_disk_forgot", RareInRuns),
        },
        new("replica-without-its-log-votes-for-anybody", 7, "RaftCore.BeginRecall", "_voteFloor = permanentFloor;", "")
        {
            Test = new(EngineTests, "Quorate.Engine.Tests.Raft.RecallTests.Promises_outlive_the_log", RareInRuns),
        },
        new("heartbeat-commits-what-was-forgotten", 0, "RaftCore.HandleHeartbeat",
            "_incarnation != 0 ? _matchedWithLeader : _log.LastIndex", "_log.LastIndex")
        {
            Test = new(
                EngineTests,
                "Quorate.Engine.Tests.Raft.RecallTests.A_heartbeat_commits_only_what_this_run_has_compared",
                RareInRuns),
        },
        new("confirms-before-it-has-asked", 7, "RaftCore.AcknowledgeAppend",
            "SendAfterPersist(new NonQuorumAck(HeaderTo(leader), matched));\nreturn;", "")
        {
            Test = new(EngineTests, "Quorate.Engine.Tests.Raft.RecallTests.Nothing_is_promised_before_all_have_answered", RareInRuns),
        },
    ];

    private const string RareInRuns = "it needs an image, a partition and an election within milliseconds: 100 seeds of old-disks do not show it";

    private static ImmutableArray<PlantedBug> InReplication =>
    [
        new("leader-commits-alone", 2, "RaftCore.AdvanceCommit",
            "new LogIndex(QuorumValue(_quorumMatchOf));", "_log.LastIndex;") { Scenario = "isolation" },
        new("old-term-committed-by-counting", 4, "RaftCore.AdvanceCommit",
            "Probes.QuorumOnOldTermEntry.Hit();\nreturn;", "Probes.QuorumOnOldTermEntry.Hit();") { Scenario = "elections" },
        new("heartbeat-names-any-commit-index", 0, "RaftCore.SendHeartbeat", "LogIndex.Min(_commit, peer.Match)", "_commit") { Scenario = "isolation" },
        new("append-that-comes-twice-cuts-the-log", 22, "RaftCore.AppendFromLeader",
            "if (_log.Matches(entry.Position)) { continue; }", "") { Scenario = "elections" },
        new("conflicting-entries-stay", 0, "RaftCore.AppendFromLeader",
            "if (_log.Matches(entry.Position)) { continue; }", "if (entry.Index <= _log.LastIndex) { continue; }") { Scenario = "isolation" },
        new("refused-append-counts-as-accepted", 2, "RaftCore.HandleAppendReply", "if (!reply.Accepted)", "if (!reply.Accepted && reply.Index > _commit)") { Scenario = "isolation" },
    ];

    private static ImmutableArray<PlantedBug> InReads =>
    [
        new("read-without-a-round", 5, "RaftCore.ReadIndex", "_reads.Enqueue(new WaitingRead(_id, context));", "AnswerRead(new WaitingRead(_id, context), _commit);") { Scenario = "isolation" },
        new("read-confirmed-by-the-leader-alone", 5, "RaftCore.ConfirmedRoundOf",
            "Peer(voter)?.ReadRound ?? 0", "_reads.LastRound") { Scenario = "isolation" },
    ];

    private static ImmutableArray<PlantedBug> InMembership =>
    [
        new("two-membership-changes-at-once", 0, "RaftCore.IsMembershipChangeSafe",
            "_applied >= _pendingMembership && HasCommittedInTerm", "HasCommittedInTerm") { Scenario = "members" },
        new("leadership-goes-to-a-follower-that-lags", 0, "RaftCore.FinishTransferIfCaughtUp",
            "if (peer.Id == _transferee && peer.Match == _log.LastIndex)", "if (peer.Id == _transferee)")
        {
            Test = new(
                EngineTests, "Quorate.Engine.Tests.Raft.ThesisTests.S3_10_A_follower_that_lags_is_brought_up_to_date_first",
                "votes still go to up-to-date logs only, so all that is lost is some time"),
        },
        new("membership-change-before-a-commit-in-the-term", 0, "RaftCore.IsMembershipChangeSafe",
            "_applied >= _pendingMembership && HasCommittedInTerm", "_applied >= _pendingMembership")
        {
            Test = new(
                EngineTests, "Quorate.Engine.Tests.Raft.ThesisTests.S4_1_No_change_before_an_entry_of_the_own_term_is_committed",
                "it takes two leaders that each change the members while they cannot hear each other, and a third who was told of neither"),
        },
    ];
}
