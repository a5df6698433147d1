using System.Text;
using Quorate.Core;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Registry;
using Quorate.Kafka.Machine.Retention;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Topics;
using Quorate.Kafka.Machine.Transactions;
using Quorate.StateMachines.Common;

namespace Quorate.Kafka.Machine.Access;

/// <summary>What a user must be allowed to do to send a command. Its first field is the name of the resource, unless that is the cluster; one without a name is about the cluster too.</summary>
/// <param name="Operation">What.</param>
/// <param name="Resource">To what.</param>
internal readonly record struct CommandRight(AclOperation Operation, AclResource Resource)
{
    /// <summary>Any user may send it. What it names, if anything, it judges itself, by <see cref="CommandAccess.Judge(AclOperation, AclResource, string)"/>.</summary>
    public static CommandRight AnyUser => default;
}

/// <summary>Judges commands where they are applied, so that a right that was taken away is gone for all that comes after it in the log.</summary>
internal sealed class CommandAccess(AuthBook users)
{
    // To add a command: a line. One that has none is for nodes and for users with the role root.
    private static readonly Dictionary<byte, CommandRight> Rights = new()
    {
        [Produce.Number] = CommandRight.AnyUser,
        [ImportBatches.Number] = CommandRight.AnyUser,
        [RegisterSchema.Number] = CommandRight.AnyUser,
        [RegisterSchema.OutlinedNumber] = CommandRight.AnyUser,
        [NoteNumbering.Number] = CommandRight.AnyUser,
        [DeleteSchemas.Number] = CommandRight.AnyUser,
        [ConfigureSubject.Number] = CommandRight.AnyUser,
        [NewProducer.Number] = CommandRight.AnyUser, // An id alone lets nobody write.
        [CreateTopic.Number] = new(AclOperation.Create, AclResource.Topic),
        [DeleteTopic.Number] = new(AclOperation.Delete, AclResource.Topic),
        [ChangeSettings.Number] = new(AclOperation.AlterConfigs, AclResource.Topic),
        [AddPartitions.Number] = new(AclOperation.Alter, AclResource.Topic),
        [DeleteRecords.Number] = new(AclOperation.Delete, AclResource.Topic),
        [JoinGroup.Number] = new(AclOperation.Read, AclResource.Group),
        [SyncGroup.Number] = new(AclOperation.Read, AclResource.Group),
        [Heartbeat.Number] = new(AclOperation.Read, AclResource.Group),
        [ConsumerHeartbeat.Number] = new(AclOperation.Read, AclResource.Group),
        [ResolveTopics.Number] = new(AclOperation.Read, AclResource.Group),
        [GroupSettings.Number] = new(AclOperation.AlterConfigs, AclResource.Group),
        [LeaveGroup.Number] = new(AclOperation.Read, AclResource.Group),
        [CommitOffsets.Number] = new(AclOperation.Read, AclResource.Group),
        [CommitOffsets.ConsumerNumber] = new(AclOperation.Read, AclResource.Group),
        [DeleteGroup.Number] = new(AclOperation.Delete, AclResource.Group),
        [DeleteOffsets.Number] = new(AclOperation.Delete, AclResource.Group),
        [TakeTransactionalId.Number] = new(AclOperation.Write, AclResource.TransactionalId),
        [EnlistPartitions.Number] = new(AclOperation.Write, AclResource.TransactionalId),
        [EnlistGroup.Number] = new(AclOperation.Write, AclResource.TransactionalId),
        [StageOffsets.Number] = new(AclOperation.Write, AclResource.TransactionalId),
        [EndTransaction.Number] = new(AclOperation.Write, AclResource.TransactionalId),
        [AbortHung.Number] = new(AclOperation.ClusterAction, AclResource.Cluster),
        [CreateAcls.Number] = new(AclOperation.Alter, AclResource.Cluster),
        [DeleteAcls.Number] = new(AclOperation.Alter, AclResource.Cluster),
    };

    private readonly AccessBook _book = new();
    private StreamCaller _caller = StreamCaller.Node;
    private AccessState _state;
    private IStoreReader? _store;

    /// <summary>Those of the keyspace.</summary>
    public AuthBook Users { get; } = users;

    private bool IsFree => !Users.IsEnabled || _caller.IsNode;

    /// <summary>The store was replaced.</summary>
    public void Forget() => _book.Forget();

    /// <summary>What is done now is the cluster's own.</summary>
    public void BeNode() => _caller = StreamCaller.Node;

    /// <summary>What is judged from now on comes from this sender.</summary>
    public void Be(IStoreReader store, in StreamCaller caller)
    {
        _caller = caller;
        if (!IsFree) { (_store, _state) = (store, AccessState.Read(store)); }
    }

    /// <summary>Reads who sends a command, and judges whether it may be done.</summary>
    /// <param name="store">As it is before.</param>
    /// <param name="level">The <see cref="FeatureLevel"/> of the command's entry.</param>
    /// <param name="command">The number and what follows it are read next.</param>
    /// <param name="reply">Gets the refusal, as <see cref="SentCommand"/> says.</param>
    public bool Admits(IStoreReader store, int level, ref ByteReader command, ByteWriter reply)
    {
        ByteReader after = command;
        bool hasSender = after.U8() == SentCommand.Number;
        _caller = hasSender ? SentCommand.ReadCaller(ref after) : StreamCaller.Nobody;
        if (hasSender) { command = after; }
        OrderedCommand.Skip(ref command);
        StreamError refusal = StreamError.None;
        if (!IsFree)
        {
            (_store, _state) = (store, AccessState.Read(store));
            refusal = JudgeCommand(command, level);
        }

        if (hasSender) { reply.U16((ushort)refusal); }
        return refusal == StreamError.None;
    }

    /// <summary>None if whoever sends the command that is done may do that; else what he is told.</summary>
    public StreamError Judge(AclOperation operation, AclResource resource, string name) =>
        IsFree || _book.Allows(_store!, _state, _caller, operation, resource, name) ? StreamError.None : AccessBook.RefusalOf(resource);

    /// <summary>The same of a name as it came, in UTF-8.</summary>
    public StreamError Judge(AclOperation operation, AclResource resource, ReadOnlySpan<byte> name) =>
        IsFree ? StreamError.None : Judge(operation, resource, Encoding.UTF8.GetString(name));

    private StreamError JudgeCommand(ByteReader command, int level)
    {
        if (!_book.Knows(_store!, _state, _caller)) { return StreamError.IllegalSaslState; }
        if (!Rights.TryGetValue(command.U8(), out CommandRight right)) { return _book.IsRoot(_store!, _state, _caller) ? StreamError.None : StreamError.ClusterAuthorizationFailed; }
        if (right == CommandRight.AnyUser) { return StreamError.None; }
        string name = right.Resource == AclResource.Cluster ? "" : command.Text();
        if (level >= FeatureLevel.KafkaValidation)
        {
            // The empty group id is a group like any other, and the right to alter the cluster suffices for an abort.
            if (right.Resource == AclResource.Group) { return Judge(right.Operation, right.Resource, name); }
            if (right.Operation == AclOperation.ClusterAction
                && Judge(AclOperation.Alter, AclResource.Cluster, Acl.Cluster) == StreamError.None)
            {
                return StreamError.None;
            }
        }

        return name.Length > 0 ? Judge(right.Operation, right.Resource, name) : Judge(right.Operation, AclResource.Cluster, Acl.Cluster);
    }
}
