namespace Quorate.Simulation.Tests;

/// <summary>Seeds that every run tries, and all that ever found a bug.</summary>
/// <remarks>
/// A seed shows its bug only while its scenario draws as it did. The bugs of these seeds also have scripted tests:
/// <code>
/// swarm 21, 72, 192     EngineFaultTests.A_manifest_whose_sync_failed_is_not_built_upon
/// swarm 5000043         SleepTests.A_newcomer_that_was_cut_off_at_once_is_woken
/// groups 700034         LogGroupTests.A_fetched_offset_is_judged_by_the_time_of_its_request
/// planner 593           PlacementBookTests.A_member_that_gets_the_only_copy_is_needed_until_its_group_has_let_it_go
/// redis 734010          ExpiryTimeTests.Timers_become_rare_while_the_date_stands_still_just_before_a_deadline
/// scale 135             RecallTests.A_confirmation_that_is_lost_after_the_questions_is_asked_for_again
/// scale 267             GroupChangeTests.A_first_voter_is_there_until_the_map_drops_it
/// scale 1988            SleepTests.A_learner_wakes_a_leader_that_has_stood_still
/// slots 3200085         RecoveryTests.A_cut_off_member_hands_over_a_shard_that_its_map_has_lost_in_a_restart
/// standby 55520003      RecoveryTests.A_driver_that_outlives_a_takeover_commits_no_half_of_an_aborted_transaction
/// standby 55520017      RecoveryTests.A_shard_is_forced_again_if_only_a_learner_knows_of_the_commit
/// </code>
/// These seeds showed faults of the simulator: swarm 877, 1492, 1524, 4018, 6924, 8309 and 11236, keyspaces 1350,
/// salvage 10065 and tables 5134. The other bugs have no test of their own.
/// </remarks>
internal static class Seeds
{
    /// <summary>Seeds of the scenario swarm that failed.</summary>
    private static readonly ulong[] Regression =
        [877, 1492, 1524, 4018, 6924, 8309, 11236, 21, 72, 192, 5000043, 5000220];

    /// <summary>Seeds of the scenario of keyspaces that failed.</summary>
    public static readonly ulong[] Keyspaces = [1332, 1350];

    /// <summary>Of event streams: a snapshot was offered again while the files of its first time were being deleted.</summary>
    public static readonly ulong[] Kafka = [718];

    /// <summary>Of consumer groups: the checker dated an OffsetFetch by its answer, not its request.</summary>
    public static readonly ulong[] Groups = [700034];

    /// <summary>Of clusters that place copies.</summary>
    public static readonly (string Scenario, ulong Seed)[] ScaleOut =
    [
        ("planner", 88), // A member that led a group was removed, and knew of nobody who was to have its shard.
        ("planner", 389), // A removed member told who was added by its own old list.
        ("planner", 593), // The member was removed that had just got the only copy.
        ("scale", 135), // What a restarted follower held never came to count, and the third member was gone.
        ("scale", 267), // A first voter was to leave before it existed, and another one was gone.
        ("scale", 613), // Of two newcomers one was lost, and the map never heard that the other had arrived.
        ("scale", 1140), // A lock of Redis ended a part of a tick early.
        ("scale", 1208), // A change of votes was asked for again and again within one flush.
        ("scale", 1988), // A learner never found its leader again, which had stood still in its sleep.
        ("transactions", 89), // A job that received a snapshot created the directory of a deleted shard again.
        ("salvage", 10004), // A replica that was leaving a volume took needed fragments with it.
        ("salvage", 10021), // The same, for a chunk that had too few fragments anyway.
        ("salvage", 10058), // Such a replica could never leave, because no member could take its fragments.
        ("salvage", 10065), // A frame for an earlier process ended the wait of a given-up member.
        ("standby", 55520003), // A takeover kept a participant's abort, and lost the coordinator's fence.
        ("standby", 55520017), // Only learners knew that a forced change was committed.
        ("standby", 88100009), // The sweep of one S3 keyspace was always due, and starved that of another.
        ("quorum-loss", 55510151), // The scenario left automatic splits enabled during its last checks.
        ("quorum-loss", 55510009), // After a recovery, a Kafka batch that overtook earlier ones locked them out.
        ("quorum-loss", 55520017), // The same, within one entry.
        ("quorum-loss", 55520188), // The same, for three earlier batches.
        ("quorum-loss", 88200636), // The one wrong clock belonged to the only survivor, so keys expired late.
        ("quorum-loss", 99301134), // The planner counted a learner, and kept trying to drain a shard's only voter.
        ("tables", 5134), // The scenario let one read wait, and one background job always took that place.
        ("tables", 3100140), // A replica of a new shard was made after a recovery, and got a later epoch.
        ("tables", 100000113), // A compaction dropped rows from which a late replica of a new shard had to start.
        ("silent", 3100005), // A snapshot carried a silent change to a quorum, which the guarantee excludes.
        ("operators", 3100031), // A removed member answered MemberAdd with a list that lacked the new member.
        ("slots", 43), // During an upgrade, a transaction that met a busy replica got an empty error.
        ("slots", 3200007), // A flush that a fault had slowed was still running when every command had to succeed.
        ("queues", 5079), // Slow flushes went on after the faults, so the consumers could not finish.
        ("slots", 3200085), // A removed member kept leading a shard that its map did not list after a restart.
        ("splits", 3200135), // A simulated door forwarded calls to a removed member forever.
        ("queues", 3200114), // After the last restart, a timer without work stored its time.
        ("sleep", 3100143), // Six clients shared one random stream, and the faults failed all their requests.
        ("upgrades", 88), // The check expected punctual expiry under the rules of level 17.
        ("groups", 71054020), // Removed members passed the leadership around, and restarted a snapshot.
        ("kafka-shards", 71039010), // Two removed members handed a leadership to each other forever.
        ("kafka-shards", 71042006), // A simulated consumer kept fetching from a removed member.
        ("queues", 71052007), // A Settle that a busy shard refused left its locks until recovery.
        ("transactions", 71030000), // A new shard seemed lost while survivors were creating its parent.
        ("splits", 87000043), // The check gave a paused command the index of another replica's entry.
        ("splits", 87000035), // A member with an outdated map kept reserving keys for over a minute.
        ("upgrades", 87000010), // A draft and a shard without the choice of events both published an event.
        ("upgrades", 87000028), // The check expected one order of messages below level 26.
        ("upgrades", 87000034), // The check expected one order of messages below level 26.
        ("upgrades", 87000046), // A member's new source of messages repeated one before the subscribers were cut off.
        ("slots", 87000084), // The first entries after a suspension had the time from before it.
        ("queues", 87000197), // A consumer whose suspension had ended displaced its active successor.
        ("standby", 100201008), // A promoted member never created the replica for whose half it had waited.
        ("groups", 100101023), // A simulated scanner never stopped, and failed every snapshot.
        ("standby", 100305012), // Two former voters kept the same fragment after a switch back.
        ("transactions", 100305016), // The check awaited the growth of a keyspace at its quota.
        ("standby", 100604017), // A shard's clock stood still after a takeover had dropped entries.
        ("silent", 100702022), // Each comparison replaced the last one before the leader had reported.
        ("sites", 100702018), // A run that must have no failures stopped a member.
        ("splits", 100702011), // The check expected dates of an upgraded shard that still had locks.
        ("upgrades", 100801012), // A replica that returned published a message from before the upgrade again.
        ("group-protocols", 100803008), // A simulated consumer ignored that its own late commit had arrived.
        ("salvage", 101001007), // The check relied on a replica that had left before the quorum was lost.
        ("sites", 101002023), // Two sites expired an item, and the stream had both records.
        ("group-protocols", 101300025), // A member that a fault had removed directly kept serving a consumer.
        ("groups", 42), // A fault removed the only voter of a shard, which a server refuses.
        ("notifications", 98001020), // The check took its hashes before the last commit record was gone.
        ("redis", 734010), // Timers never ended while the date stood still just before a key's deadline.
        ("planner", 97104039), // The files that a removed replica had failed to delete stayed open.
        ("transactions", 1810400046), // A read-only transaction threw when the clocks showed a time before 1970.
        ("swarm", 1810400378), // A member that was removed before it received the cluster's records kept leading.
        ("upgrades", 1910500127), // The workload did not expect that old members refuse keys of several slots.
        ("transactions", 2100000014), // A member that did not know of a conversion yet reported a lost outcome.
        ("upgrades", 2100001043), // The same as 1910500127, for a request with an idempotency key.
        ("kafka-shards", 2100001027), // A fault left the cluster group in a joint membership forever.
        ("salvage", 2120000632), // A recovered volume waited forever for the files of a deleted replica.
        ("salvage", 2110000347), // The check missed the removal of a replica that was cut off.
        ("silent", 2120004276), // The check took a wrong checksum for the result of a comparison.
        ("silent", 2120008856), // The same as 2120004276.
        ("silent", 2120010390), // The same as 2120004276.
        ("splits", 2120008045), // The same as 2100001027 of kafka-shards.
        ("salvage", 2120002157), // The same as 2110000347.
        ("salvage", 2120002159), // The same as 2120000632.
        ("upgrades", 2200000157), // A growing keyspace began split after split, so a recovery never ended.
        ("transactions", 2200005255), // A keyspace at its quota split a shard after the final restart.
        ("quorum-loss", 2200008423), // The check counted a replica that the map had dropped before the loss.
        ("quorum-loss", 2200008486), // A shard got no voter, because the last one was being drained.
        ("groups", 2200010489), // The healed network kept reordering the tiny chunks of a snapshot.
        ("splits", 2200010761), // Slow flushes of tiny memtables outlasted a write's short timeout.
        ("salvage", 2200012450), // A removed replica's fragment counted as surviving.
        ("silent", 2200012694), // Two corrupt replicas waited for each other.
        ("silent", 2200012772), // A check read a table that the run had corrupted.
        ("upgrades", 2200014250), // A former source of messages kept sending.
        ("upgrades", 2200014280), // A late delivery of the old epoch reset a cursor.
        ("swarm", 2200016064), // A member's removal ended after the final restart.
        ("keyspaces", 2200024197), // A leader trusted the frozen copy of the map.
        ("queues", 2200018063), // Reordering and a scanner prevented a snapshot.
        ("queues", 2200018175), // Commit records remained at the final restart.
        ("moves", 2200025573), // Every voter had a successor on its own member.
        ("moves", 2200025585), // The same, with two other members.
        ("scale", 2200027770), // The verdict counted a dead member of a shrinking shard.
        ("standby", 2200033984), // A recovery repeated its forced change.
        ("transactions", 2200030991), // A lagging plan claimed the old place of an outcome.
        ("swarm", 2200032303), // Faults starved a short run.
        ("splits", 2200038276), // Quick retries of transactions kept four slow shards busy.
        ("splits", 2200038394), // A lagging replica learned the choice of keyspace events too late.
        ("standby", 2200038431), // A failed creation left files of a split that was then cancelled.
        ("standby", 2200041920), // A new member applied an upload before its gate was enabled.
        ("transactions", 2200042440), // The only survivor had missed the creation of the topic.
        ("quorum-loss", 2200045406), // A waiting request began to split a lost shard.
        ("sites", 2200048377), // The leader had replaced a follower's committed entry.
        ("queues", 2200046927), // A member's slow snapshot kept transactions locked.
        ("upgrades", 2200001800), // A leaving replica and another member both delivered a message below level 26.
        ("upgrades", 2200004494), // A new replica repeated messages that another member had sent, below level 26.
        ("upgrades", 2200001884), // A draft was larger than the tiny queue of this seed, and was never admitted.
        ("transactions", 2200002087), // The last step of a keyspace's growth came after the final restart.
        ("salvage", 2200058999), // Trash stayed forever, because a recovery had lost the creation of its volume.
        ("salvage", 2300000027), // A recovery lost the whole map, and the new map assigned the same replica ids.
        ("quorum-loss", 2200064624), // The same happened without objects.
        ("salvage", 2200066632), // A leaving replica refused to list its files, and could not leave until it had.
        ("salvage", 2200066778), // The same as 2200066632.
        ("slots", 2200067752), // A read of the first shard confirmed an old map of the cluster group.
        ("salvage", 2200068834), // A recovered volume waited for the files of a replica that had applied its removal.
        ("queues", 2200070530), // A flush at a forced change lacked the machine's buffered writes of that entry.
        ("quorum-loss", 2200071851), // The collector looked for a volume in the first shard's frozen records.
        ("splits", 2200083250), // A key expired early by less than a tick that is longer than a server allows.
        ("queues", 2200087380), // The survivor lacked entries of the setup, although the run must lose no write.
        ("quorum-loss", 2200096137), // A membership change ended after the loss, so that no shard needed a recovery.
        ("quorum-loss", 2200097504), // No shard needed a recovery after the survivors' restart.
        ("quorum-loss", 2200098189), // The map's leadership was being transferred during the last checks.
    ];

    /// <summary>All of these, with their scenarios.</summary>
    public static IEnumerable<(string Scenario, ulong Seed)> Failed =>
        Regression.Select(seed => (Scenarios.Swarm.Name, seed)).Concat(Keyspaces.Select(seed => ("keyspaces", seed))).Concat(Kafka.Select(seed => ("kafka", seed))).Concat(ScaleOut)
            .Concat(Groups.Select(seed => ("groups", seed)));

    /// <summary>The sweep, and unless the environment names one, all seeds that ever failed.</summary>
    public static IEnumerable<ulong> All =>
        Enumerable.Range(0, SweepCount).Select(i => SweepFirst + (ulong)i).Concat(SweepFirst == 1 ? Regression : []).Distinct();

    /// <summary>How many seeds the sweep tries: QUORATE_SEEDS, or 60.</summary>
    public static int SweepCount =>
        int.TryParse(Environment.GetEnvironmentVariable("QUORATE_SEEDS"), out int count) ? count : 60;

    /// <summary>First seed of the sweep: QUORATE_FIRST_SEED, or 1.</summary>
    public static ulong SweepFirst =>
        ulong.TryParse(Environment.GetEnvironmentVariable("QUORATE_FIRST_SEED"), out ulong first) ? first : 1;
}
