using Quorate.Core;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Brokers;
using Quorate.Kafka.Machine.Compaction;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Registry;
using Quorate.Kafka.Machine.Retention;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Topics;
using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Machine;

/// <summary>Does a command of the log.</summary>
/// <param name="command">Behind its first byte.</param>
/// <param name="state">The state.</param>
/// <param name="reply">For whoever proposed it.</param>
internal delegate void StreamWork(ref ByteReader command, StreamState state, ByteWriter reply);

/// <summary>Looks at something whose time has come.</summary>
/// <param name="rest">What was put on the agenda.</param>
/// <param name="state">The state.</param>
internal delegate void StreamDue(ReadOnlySpan<byte> rest, StreamState state);

/// <summary>
/// All that such a keyspace does: commands by their first byte, and what comes due by its kind. To add one: a class with its number, its <c>Write</c> for the door and its
/// <c>Apply</c>, and a line here. Numbers are stored in logs: never changed, never given again. 0 and 1 are not ours.
/// </summary>
internal static class StreamWorks
{
    private static readonly StreamWork?[] Works = Table<StreamWork>(
    [
        (Produce.Number, Produce.Apply),
        (NewProducer.Number, NewProducer.Apply),
        (CreateTopic.Number, CreateTopic.Apply),
        (DeleteTopic.Number, DeleteTopic.Apply),
        (TellPlace.Number, TellPlace.Apply),
        (JoinGroup.Number, JoinGroup.Apply),
        (SyncGroup.Number, SyncGroup.Apply),
        (Heartbeat.Number, Heartbeat.Apply),
        (ConsumerHeartbeat.Number, ConsumerHeartbeat.Apply),
        (WatchMember.Number, WatchMember.Apply),
        (ReturnMembers.Number, ReturnMembers.Apply),
        (ResolveTopics.Number, ResolveTopics.Apply),
        (GroupSettings.Number, GroupSettings.Apply),
        (LeaveGroup.Number, LeaveGroup.Apply),
        (CommitOffsets.Number, CommitOffsets.Apply),
        (CommitOffsets.ConsumerNumber, CommitOffsets.ApplyOfConsumer),
        (DeleteGroup.Number, DeleteGroup.Apply),
        (DeleteOffsets.Number, DeleteOffsets.Apply),
        (ChangeSettings.Number, ChangeSettings.Apply),
        (AddPartitions.Number, AddPartitions.Apply),
        (TopicHash.Number, TopicHash.Apply),
        (DeleteRecords.Number, DeleteRecords.Apply),
        (ReplaceBatches.Number, ReplaceBatches.Apply),
        (EndPass.Number, EndPass.Apply),
        (ImportBatches.Number, ImportBatches.Apply),
        (TakeTransactionalId.Number, TakeTransactionalId.Apply),
        (EnlistPartitions.Number, EnlistPartitions.Apply),
        (EnlistGroup.Number, EnlistGroup.Apply),
        (StageOffsets.Number, StageOffsets.Apply),
        (EndTransaction.Number, EndTransaction.Apply),
        (AbortHung.Number, AbortHung.Apply),
        (CreateAcls.Number, CreateAcls.Apply),
        (DeleteAcls.Number, DeleteAcls.Apply),
        (ChangeScram.Number, ChangeScram.Apply),
        (RegisterSchema.Number, RegistryReply.WorkOf(RegisterSchema.Apply)),
        (RegisterSchema.OutlinedNumber,
            RegistryReply.WorkOf(RegisterSchema.ApplyOutlined, FeatureLevel.SchemaOutlines)),
        (NoteNumbering.Number, RegistryReply.WorkOf(NoteNumbering.Apply, FeatureLevel.SchemaNumberings)),
        (DeleteSchemas.Number, RegistryReply.WorkOf(DeleteSchemas.Apply)),
        (ConfigureSubject.Number, RegistryReply.WorkOf(ConfigureSubject.Apply)),
        (CopyTopics.Number, CopyTopics.Apply),
        (ConfirmTopics.Number, ConfirmTopics.Apply),
        (ResyncShards.Number, ResyncShards.Apply),
        (OpenTurn.Number, OpenTurn.Apply),
        (WriteMarkers.Number, WriteMarkers.Apply),
        (ConfirmMarkers.Number, ConfirmMarkers.Apply),
    ]);

    private static readonly StreamDue?[] Dues = Table<StreamDue>(
    [
        (ProducerState.AgendaKind, ProducerState.Look),
        (Group.AgendaKind, Rebalance.Look),
        (Trimmer.PartitionAgenda, Trimmer.LookAtPartition),
        (Trimmer.TopicAgenda, Trimmer.LookAtTopic),
        (TopicDefaults.AgendaKind, TopicDefaults.Spread),
        (TransactionBook.AgendaKind, TransactionBook.Look),
    ]);

    /// <summary>What does the commands with this first byte; null if this version does not know any.</summary>
    public static StreamWork? Find(byte number) => Works[number];

    /// <summary>What looks at this kind of thing.</summary>
    public static StreamDue? FindDue(byte kind) => Dues[kind];

    /// <summary>What is at stake if such a command is refused for now.</summary>
    public static CommandUrgency UrgencyOf(byte number) => number switch
    {
        Heartbeat.Number or ConsumerHeartbeat.Number => CommandUrgency.MovesDeadline,
        WatchMember.Number or ReturnMembers.Number => CommandUrgency.MovesDeadline,
        DeleteSchemas.Number => CommandUrgency.FreesSpace,
        DeleteTopic.Number or DeleteRecords.Number or ChangeSettings.Number or LeaveGroup.Number or DeleteGroup.Number or DeleteOffsets.Number => CommandUrgency.FreesSpace,
        EndTransaction.Number or AbortHung.Number => CommandUrgency.FreesSpace, // Readers wait for it. It takes a marker for each partition, and no other can begin meanwhile.

        // Consumers must be able to read a full topic before an operator deletes it.
        JoinGroup.Number or SyncGroup.Number or CommitOffsets.Number or TellPlace.Number => CommandUrgency.FreesSpace,
        ResolveTopics.Number or CommitOffsets.ConsumerNumber => CommandUrgency.FreesSpace,

        // These complete the deletion of a topic or the end of a transaction.
        CopyTopics.Number or ConfirmTopics.Number or ResyncShards.Number => CommandUrgency.FreesSpace,
        WriteMarkers.Number or ConfirmMarkers.Number => CommandUrgency.FreesSpace,
        _ => CommandUrgency.Ordinary,
    };

    private static T?[] Table<T>(ReadOnlySpan<(byte Number, T Work)> lines)
        where T : class
    {
        var table = new T?[256];
        foreach ((byte number, T work) in lines) { table[number] = work; }
        return table;
    }
}
