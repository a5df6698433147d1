using Quorate.Core;
using Quorate.StateMachines.KeyValue;
using Quorate.StateMachines.Transactions;

namespace Quorate.StateMachines.Common;

/// <summary>
/// What keyspaces of every kind have alike, so that the client port serves it for all: users, their tokens, alarms. For machines beside etcd's, which has the same in
/// the same records.
/// </summary>
/// <remarks>
/// Its commands are <see cref="KvCommand"/>s, which begin with 01, and its keys begin with 07 to 0B: a machine that holds one begins its own with other bytes.
/// </remarks>
/// <param name="protocolRequiresLogin">As <see cref="AuthBook.ProtocolRequiresLogin"/>.</param>
internal sealed class CommonState(Func<IStoreReader, bool> protocolRequiresLogin)
{
    private readonly AlarmBook _alarms = new();

    /// <summary>Who may do what.</summary>
    public AuthBook Users { get; } = new() { ProtocolRequiresLogin = protocolRequiresLogin };

    /// <summary>Why what takes more space is refused; None if it is not.</summary>
    public KvRefusal RefusalOfWrites => _alarms.RefusalOfPut;

    /// <summary>As <see cref="IStateMachine.NextDeadline"/>.</summary>
    public long? NextDeadline => Users.NextDeadline;

    /// <summary>Reads what it keeps in memory.</summary>
    public void Open(IStoreReader store)
    {
        Users.Open(store);
        _alarms.Open(store);
    }

    /// <summary>Applies a command that is its own. False: it is the machine's.</summary>
    public bool TryApply(in CommittedCommand command, IStoreWriter store, ByteWriter reply)
    {
        if (command.Payload is not [KvCommand.Format, ..]) { return false; }
        long revision = RevisionAt(command.Index);
        KvReply? done = null;
        KvRefusal refusal = KvRefusal.Malformed;
        if (KvCommand.TryDecode(KvCommand.Unwrap(command.Payload, out KvCaller caller).ToArray(), out KvCommand? decoded) && decoded is KvCommand.Auth or KvCommand.Alarm)
        {
            refusal = Users.IsEnabled ? Users.Check(store, caller, decoded) : KvRefusal.None;
            if (refusal == KvRefusal.None && decoded is KvCommand.Auth change) { refusal = Users.Apply(change, command.Clock, store); }
            if (refusal == KvRefusal.None) { done = decoded is KvCommand.Alarm alarm ? new KvReply.Alarm(revision, _alarms.Apply(alarm, store)) : new KvReply.AuthDone(revision); }
        }

        if (done is null) { KvReply.EncodeRefused(reply, revision, refusal); }
        else { done.Encode(reply); }
        return true;
    }

    /// <inheritdoc cref="ShardReset.Begin"/>
    public bool BeginReset(ResetCommand reset, byte[][] definitions, IStoreWriter store, ByteWriter reply) =>
        ShardReset.Begin(reset, Users, _alarms, definitions, store, reply);

    /// <summary>As <see cref="IStateMachine.ApplyTimer(LogIndex, long, int, IStoreWriter)"/>.</summary>
    public void EndDue(long due, IStoreWriter store) => Users.EndDue(due, store);

    /// <summary>As <see cref="IStateMachine.MarkDiverged"/>: the alarm of no member.</summary>
    public void MarkDiverged(IStoreWriter store) => _alarms.Apply(new(Raise: true, Member: 0, KvAlarmType.Corrupt), store);

    /// <summary>True for records that mean nothing in another cluster: tokens, alarms, its users.</summary>
    public static bool IsOfCluster(ReadOnlySpan<byte> key) =>
        (key[0] is AuthStore.TokenKind or AlarmStore.Kind && !RelayCursor.IsRow(key)) || ClusterUsers.IsCopiedRow(key);

    /// <summary>What answers call the revision of such a keyspace: the entry of its log.</summary>
    public static long RevisionAt(LogIndex index) => (long)index.Value;
}
