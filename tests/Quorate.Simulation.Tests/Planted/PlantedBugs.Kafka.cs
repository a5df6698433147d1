using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static ImmutableArray<PlantedBug> InKafka =>
    [
        new("kafka-a-producers-epoch-is-not-checked", 18, "ProducerState.Judge",
            "if (batch.Epoch < known?.Epoch) { return StreamError.InvalidProducerEpoch; }\nbool isSameEpoch = batch.Epoch == known?.Epoch;",
            "bool isSameEpoch = known is not null;") { Scenario = "kafka" },
        new("kafka-an-offset-is-used-again", 19, "PartitionBook.Write",
            "store.Put(StreamRows.Partition(partition.Number), _value.Written);",
            "if (partition.Extent.Next % 16 < 12) { store.Put(StreamRows.Partition(partition.Number), _value.Written); }") { Scenario = "kafka" },
        new("kafka-producers-are-known-from-memory", 0, "ProducerState.Find",
            "if (!store.TryGet(StreamRows.Producer(partition.Number, producer), out ReadOnlySpan<byte> value)) { return null; }",
            "if (!store.TryGet(StreamRows.Producer(partition.Number, producer), out ReadOnlySpan<byte> value) || producer > 0) { return null; }") { Scenario = "kafka" },
        new("kafka-a-new-producer-begins-anywhere", 0, "ProducerState.MayGoOn",
            "producer <= head.LastForgottenProducer || producer > head.LastProducer;", "producer >= 0 || head.LastProducer > 0;")
        {
            Test = new(KafkaTests, "Quorate.Kafka.Tests.Machine.ProduceTests.A_new_producer_begins_with_0", "a new producer's second batch has to overtake its first"),
        },
        new("kafka-a-transaction-is-torn", 0, "TransactionEnd.Do",
            "EndIn(state, topic, state.Partitions.Of(state.Store, joined.Number), transaction.Producer, commits, epoch, time);",
            "EndIn(state, topic, state.Partitions.Of(state.Store, joined.Number), transaction.Producer, commits && joined == transaction.Partitions[0], epoch, time);") { Scenario = "kafka" },
        new("kafka-the-last-stable-offset-forgets-others", 0, "TransactionEnd.EndIn",
            "extent = extent with { FirstOpen = NextOpen(state.Store, partition.Number, first) };",
            "extent = extent with { FirstOpen = NextOpen(state.Store, partition.Number, first) is null ? null : extent.Next };") { Scenario = "kafka" },
        new("kafka-a-late-end-ends-the-next-transaction", 0, "EndTransaction.Judge",
            "heard == transaction.Turn ? StreamError.None : StreamError.ConcurrentTransactions",
            "heard <= transaction.Turn ? StreamError.None : StreamError.ConcurrentTransactions") { Scenario = "kafka" },
        new("kafka-late-offsets-get-into-the-next-transaction", 0, "StageOffsets.Apply",
            "if (heard != transaction!.Turn && (setsBack || !IsHarmless(state, transaction, heard, group, who)))", "if (heard > transaction!.Turn)") { Scenario = "late-requests" },
        new("kafka-a-late-request-reopens-an-ended-turn", 0, "OpenTurn.Open",
            "if (turn.Turn <= producer.EndedTurn) { return StreamError.InvalidTransactionState; }", "")
        { Scenario = "kafka-shards" },
        new("kafka-a-batch-opens-a-transaction", 0, "ProducerState.Judge",
            "if (isInTransaction != ((batch.Attributes & BatchAttributes.Transactional) != 0)) { return StreamError.InvalidTransactionState; }", "") { Scenario = "kafka" },
        new("kafka-an-offset-of-a-group-is-lost", 0, "StagedOffsets.End",
            "if (commits) { OffsetBook.Commit(state, group, offset); }", "if (commits && offset.Offset % 8 != 0) { OffsetBook.Commit(state, group, offset); }") { Scenario = "kafka" },
        new("kafka-a-repeated-batch-gets-the-offset-of-the-last", 0, "ProducerState.Judge", "stored = sent.Offset;", "stored = known._batches[^1].Offset;") { Scenario = "kafka" },
        new("kafka-who-takes-an-id-leaves-its-transaction-open", 0, "TakeTransactionalId.Take",
            "known = TransactionEnd.Fence(state, known, state.Time);", "known = known with { Epoch = (short)(known.Epoch + 1) };") { Scenario = "kafka" },
        new("kafka-readers-are-not-told-what-was-aborted", 0, "FetchAttempt.AddRecords",
            "if (copied > 0 && isCommitted)", "if (copied < 0 && isCommitted)") { Scenario = "kafka" },
        new("kafka-a-node-that-lags-denies-an-offset", 0,
            new Edit("FetchAttempt.Examine", "if (isOutside && level == ReadLevel.Linearizable)",
                "if (isOutside && Enum.IsDefined(level.Kind))"),
            new Edit("FetchApi.ServeAsync", "if (attempt.IsBehind && level == ReadLevel.Local)",
                "if (attempt.IsBehind && level != ReadLevel.Local)")) { Scenario = "kafka" },
        new("kafka-a-group-is-where-the-node-thinks", 0, "OffsetFetchApi.ReadUnlockedAsync", "ReadAsync(ReadLevel.Linearizable,", "ReadAsync(ReadLevel.Local,") { Scenario = "late-requests" },
        .. InKafkaConversions.Select(static bug => bug.Test is not null ? bug
            : bug with { Scenario = "kafka-shards", From = Math.Max(bug.From, 100_000_000) }),
    ];

    private static ImmutableArray<PlantedBug> InKafkaConversions =>
    [
        new("kafka-conversion-mirrors-no-batch", 0, "MirroringStore.Put",
            "if (IsMirrored(key)) { store.Put(StreamRows.Slotted(key), head, tail); }", ""),
        new("kafka-conversion-skips-a-row-between-steps", 0, "PartitionCopy.ReadRows",
            "StreamRows.NumberIn(rows.Key)", "StreamRows.NumberIn(rows.Key) + 1"),
        new("kafka-conversion-hides-a-partition-from-its-transaction", 0, "TransactionEnd.Do",
            "transaction = state.Conversion.Current(state.Store, transaction);", ""),
        new("kafka-conversion-opens-no-turn", 0, "FirstSplit.OpenTurnOf", "(open.Turn, true)", "(0, true)"),
        new("kafka-conversion-lets-an-old-map-read", 0, "PartitionViews.OpenAsync",
            "ShardSlots.Read(firstShard) is null", "firstShard is not null")
        {
            Test = InKafkaTest(
                "Door.ConvertedDoorTests.A_member_with_an_old_map_reads_no_partition_that_the_new_shard_took",
                "a fetch then polls until its time is over, and simulated time stands still meanwhile"),
        },
        new("kafka-conversion-mirrors-no-retention", 0, "MirroringStore.DeleteRange",
            "IsMirrored(lower)", "lower.IsEmpty")
        {
            Test = InKafkaTest(
                "Machine.ConversionTests.A_converting_keyspace_behaves_like_one_that_is_left_alone",
                "the simulated topics keep all records"),
        },
        new("kafka-conversion-loses-timers", 0, "FirstSplit.Apply", ".. TimersOfPartitions(store),", "")
        {
            Test = InKafkaTest(
                "Machine.ConversionTests.Records_and_producers_expire_in_the_new_shard", "no run lasts a day"),
        },
        new("kafka-conversion-ignores-a-reservation", 0, "Conversion.TryCopy",
            " && Reservation.Find(state.Store, number) is null", "")
        {
            Test = InKafkaTest(
                "Machine.ReservationTests.A_conversion_moves_a_reserved_partition_when_its_transaction_ends",
                "a partition has to move and be read between a Prepare and its Settle"),
        },
        new("kafka-conversion-lets-an-old-map-commit", 0, "KafkaKeyspace.TryGetShape",
            "sharded is { IsConverted: false }", "sharded is not { IsConverted: true }")
        {
            Test = InKafkaTest(
                "Door.ConvertedDoorTests.A_member_with_an_old_map_acknowledges_nothing_that_the_new_shard_lacks",
                "the first shard's leader sends the markers a moment later"),
        },
        new("kafka-conversion-admits-a-commit-without-an-order", 0, "EndTransaction.Apply",
            "needsOneShard && !state.IsUnsharded", "false")
        {
            Test = InKafkaTest(
                "Machine.ConversionTests.A_commit_that_relies_on_one_shard_is_refused_after_the_split",
                "the first region must be lost just after a commit through a member with an old map"),
        },
    ];

    private static ImmutableArray<PlantedBug> InKafkaGroups =>
    [
        new("kafka-a-commit-of-an-old-generation-is-taken", 0, "OffsetBook.Judge",
            "StreamError error = MemberClaim.Judge(group, who, out _);", "StreamError error = MemberClaim.Judge(group, who with { Generation = group.State.Generation }, out _);")
        {
            Test = new(KafkaTests, "Quorate.Kafka.Tests.Machine.GroupOffsetTests.What_cannot_be_kept_is_refused",
                "who keeps its place by a name has to stand still while the others share anew, and tell its offset before it hears of that and before its session ends"),
        },
        new("kafka-a-transaction-moves-a-group-that-has-gone-on", 0, "OffsetBook.Judge", "if (who.IsNone) { return isTransactional", "if (isTransactional || who.IsNone) { return isTransactional") { Scenario = "groups" },
        new("kafka-a-group-does-not-wait-for-its-transactions", 0, "OffsetFetchApi.Describe", "{ Pending: > 0 }", "{ Pending: > 9 }") { Scenario = "groups" },
        new("kafka-who-is-left-out-keeps-its-part", 0, "SyncGroup.Apply",
            "{ group.Assign(state.Store, each, parts.GetValueOrDefault(each.Facts.Id)); }",
            "{ if (parts.TryGetValue(each.Facts.Id, out byte[]? part)) { group.Assign(state.Store, each, part); } }") { Scenario = "groups" },
        new("kafka-the-silent-stay", 0, "Rebalance.Renew",
            "long deadline = state.Clock + member.Facts.SessionTimeout;", "long deadline = state.Clock + (member.Facts.SessionTimeout * 100L);") { Scenario = "groups" },
        new("kafka-a-partition-is-assigned-before-it-is-revoked", 0, "Reconciliation.Available",
            "!group.IsHeld(partition)", "!group.IsHeld(partition) || !member.Progress.Assigned.Contains(partition)")
        { Scenario = "group-protocols" },
        new("kafka-an-evicted-member-holds-its-partitions", 0, "Group.RemoveConsumerRows",
            "Set(member, ConsumerProgress.None);", "member.Progress = ConsumerProgress.None;")
        { Scenario = "group-protocols" },
        new("kafka-a-converted-group-forgets-its-owners", 0, "ProtocolChange.AdoptMembers",
            "GroupPartition.Sorted(assigned.Concat(revoking))", "GroupPartition.Sorted(revoking)")
        {
            Test = new(
                KafkaTests,
                "Quorate.Kafka.Tests.Machine.ConsumerProtocolTests.A_group_changes_its_protocol_and_back",
                "a classic member has to commit for a moved partition between a conversion and its next heartbeat"),
        },
        new("kafka-a-stale-member-epoch-commits", 0, "OffsetBook.Judge",
            "member.Progress.Accepts(who.Generation)", "who.Generation <= member.Progress.Epoch")
        {
            Test = new(
                KafkaTests,
                "Quorate.Kafka.Tests.Machine.ConsumerProtocolTests.An_epoch_commits_until_it_loses_a_partition",
                "a commit has to arrive after its member has revoked the partition and the next owner has committed"),
        },
    ];

    private static OtherTest InKafkaTest(string method, string reason) =>
        new(KafkaTests, $"Quorate.Kafka.Tests.{method}", reason);
}
