using Quorate.Core;
using Quorate.StateMachines.KeyValue;
using Quorate.StateMachines.Transactions;

namespace Quorate.StateMachines.Common;

/// <summary>Applies the part of a <see cref="ResetCommand"/> that all kinds share.</summary>
internal static class ShardReset
{
    /// <summary>Returns true if the machine must now reset its own state, and then call <see cref="End"/>.</summary>
    public static bool Begin(
        ResetCommand reset, AuthBook users, AlarmBook alarms, byte[][] definitions, IStoreWriter store,
        ByteWriter reply)
    {
        if (!Holds(store, 's', reset.Seed, out _))
        {
            if (reset.NeedsBaseline) { return Stop(ResetStatus.NoBaseline); }
            Baseline.Clear(store, Baseline.Row('b'));
            Baseline.Clear(store, Baseline.Row('n'));
            Baseline.Clear(store, Baseline.Row('s'));
            Savepoint.Delete(store);
            if (reset.Id == 0) { Record(reset, definitions, store); }
        }

        if (reset.Id == 0) { return Stop(ResetStatus.Done); }
        if (Holds(store, 'r', reset.Id, out ReadOnlySpan<byte> earlier))
        {
            reply.Raw(earlier);
            return false;
        }

        if (PreparedPart.ReadAll(store).Count > 0) { return Stop(ResetStatus.Busy); }
        if (!ResetUsers(reset.LockId, users, store)) { return Stop(ResetStatus.Unlocked); }
        foreach (KvAlarm alarm in AlarmStore.ReadAll(store).Where(static one => one.Type == KvAlarmType.NoSpace))
        {
            alarms.Apply(new(Raise: false, alarm.Member, alarm.Type), store);
        }

        for (var from = new ByteReader(reset.Fences.AsSpan()); from.Remaining > 0 && !from.Failed;)
        {
            if (RelayCursor.Read(ref from) is var fence && fence.Check(store) is null) { fence.Advance(store); }
        }

        Baseline.Clear(store, TransactionRows.Outcomes);
        Baseline.Clear(store, TransactionRows.Claims);
        foreach ((byte[] key, _) in Baseline.Read(store, Baseline.Temporary([]))) { store.Delete(key); }
        if (!reset.UsesSavepoint) { Savepoint.Delete(store); }
        reply.U8((byte)ResetStatus.Done);
        if (store.TryGet(Baseline.Row('n'), out ReadOnlySpan<byte> note)) { reply.Raw(note); }
        return true;

        bool Stop(ResetStatus status)
        {
            reply.U8((byte)status);
            return false;
        }
    }

    /// <summary>Ends the reply, and keeps it for a repetition.</summary>
    public static void End(ResetCommand reset, IStoreWriter store, ByteWriter reply)
    {
        if (reset.UsesSavepoint) { Savepoint.MarkOf(store).Write(reply); }
        Put(store, 'r', reset.Id, reply.Written);
    }

    private static void Record(ResetCommand reset, byte[][] definitions, IStoreWriter store)
    {
        byte[][] all = [[AuthStore.StateKind], .. UserRows(), .. definitions];
        foreach (byte[] prefix in all) { Baseline.Record(store, prefix); }
        store.Put(Baseline.Row('n'), reset.Note.Span);
        Put(store, 's', reset.Seed, []);
    }

    // Users that have not changed keep their revision, and thereby their sessions.
    private static bool ResetUsers(ulong lockId, AuthBook users, IStoreWriter store)
    {
        KvAuthState now = AuthStore.ReadState(store);
        KvAuthState then = Baseline.Find(store, [AuthStore.StateKind]) is { } state
            ? AuthStore.ReadState(EmptyStore.Instance, state)
            : default;
        bool wasLocked = Baseline.Find(store, ClusterUsers.LockRow) is { } row && AuthStore.Begin(row).Bool();

        // Members serve no open keyspace while the cluster's records have the lock.
        if (now.IsSource && !wasLocked && (now.IsLocked || lockId % 2 == 1))
        {
            users.Apply(new KvCommand.ClusterLock(IsLocked: false, lockId), clock: 0, store);
            return false;
        }

        bool locks = now.IsSource && wasLocked && !now.IsLocked;
        if (locks) { ClusterUsers.WriteLock(store, isLocked: true, released: 0); }
        ClusterTrust trust = then.Trust == ClusterTrust.Agreed ? ClusterTrust.Agreed
            : now is { HasCopy: true, IsLocked: true } && (then.TrustsCluster || !then.IsEnabled)
                ? ClusterTrust.UntilUnlock
            : ClusterTrust.None;
        bool differs = locks || trust != now.Trust || then.IsEnabled != (now.IsEnabled && !now.IsOnlyLocked);
        foreach (byte[] prefix in UserRows()) { differs |= Baseline.Restore(store, prefix); }
        if (!differs) { return true; }
        AuthStore.WriteState(
            store,
            now with { IsEnabled = then.IsEnabled, IsOnlyLocked = false, Trust = trust, Revision = now.Revision + 1 });
        users.Open(store);
        return true;
    }

    private static byte[][] UserRows() =>
    [
        [AuthStore.UserKind], [AuthStore.RoleKind], [.. ClusterUsers.LockRow, ClusterUsers.GrantsKind],
        [.. ClusterUsers.LockRow, ClusterUsers.VerifierKind], [.. ClusterUsers.LockRow, ClusterKeys.Kind],
    ];

    private static bool Holds(IStoreReader store, char row, ulong id, out ReadOnlySpan<byte> rest)
    {
        bool holds = store.TryGet(Baseline.Row(row), out rest) && new ByteReader(rest).U64() == id;
        rest = holds ? rest[sizeof(ulong)..] : default;
        return holds;
    }

    private static void Put(IStoreWriter store, char row, ulong id, ReadOnlySpan<byte> rest)
    {
        var value = new ByteWriter();
        value.U64(id);
        store.Put(Baseline.Row(row), value.Written, rest);
    }
}
