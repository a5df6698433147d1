using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Kinds;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Host;

/// <summary>
/// Creates the user root and locks the cluster, for <c>--initial-root-password-file</c>. All members may do so at once.
/// </summary>
/// <param name="node">This member.</param>
/// <param name="kinds">The kinds, some of which need their own form of the password.</param>
/// <param name="password">The password of root.</param>
/// <param name="cost">The value of <c>--bcrypt-cost</c>.</param>
internal sealed class InitialLock(INodeClient node, DoorKinds kinds, string password, int cost)
{
    private byte[]? _hash; // The last hash that is known to be of the password.

    /// <summary>True if an operator has unlocked the cluster, as far as this member knows.</summary>
    public async ValueTask<bool> IsLiftedAsync(CancellationToken stop)
    {
        if (node.IsPlacedRemotely(ShardId.First)) { return node.Keyspaces is { LockVersion: not 0, IsLocked: false }; }
        using IReadView? view = (await node.ReadAsync(ShardId.First, ReadLevel.Local, stop)).View;
        return view is not null && IsLifted(view);
    }

    /// <summary>Takes the next step, and returns what the lock waits for.</summary>
    public async ValueTask<string> AdvanceAsync(CancellationToken stop)
    {
        const string Closed = "this member serves no client until the cluster is locked";
        if (node.Level < FeatureLevel.ClusterUsers) { return $"{Closed}, which needs all members to have started"; }
        if (node.IsPlacedRemotely(ShardId.First)) { return $"{Closed} by a member that holds the keyspace default"; }
        var command = new ByteWriter();
        using (IReadView? view = (await node.ReadAsync(ShardId.First, ReadLevel.Linearizable, stop)).View)
        {
            if (view is not null && !AuthQueries.State(view).IsLocked && !IsLifted(view)) { WriteStep(view, command); }
        }

        if (!command.Written.IsEmpty) { await node.ProposeAsync(ShardId.First, command.WrittenMemory, stop); }
        return $"{Closed}, which needs a quorum";
    }

    private static bool IsLifted(IReadView view) => ClusterUsers.ReleasedLock(view) != 0;

    // The steps are anonymous, so a late one is refused under the lock and cannot undo a change of the password.
    private void WriteStep(IReadView view, ByteWriter command)
    {
        if (!AuthQueries.State(view).IsEnabled)
        {
            StepOfOpenCluster(view).Encode(command);
            return;
        }

        // Restored data with authentication keeps its root.
        var plain = new ByteWriter();
        new KvCommand.ClusterLock(IsLocked: true).Encode(plain);
        KvCommand.EncodeFrom(command, KvCaller.Member, plain.Written);
    }

    private KvCommand StepOfOpenCluster(IReadView view)
    {
        if (AuthQueries.User(view, KvUser.Root) is not { } root)
        {
            return new KvCommand.UserAdd(KvUser.Root, _hash ??= PasswordHash.Make(password, cost), HasPassword: true);
        }

        // Anyone could have created a root while the cluster was open.
        bool isKnown = _hash is not null && root.Password.Span.SequenceEqual(_hash);
        if (!isKnown && !PasswordHash.IsOf(root.Password.Span, password))
        {
            return new KvCommand.UserDelete(KvUser.Root);
        }

        _hash = root.Password.ToArray();
        if (!root.IsRoot) { return new KvCommand.UserGrantRole(KvUser.Root, KvUser.Root); }
        DoorKind? kind = kinds.All.FirstOrDefault(one =>
            one.PasswordForm != PasswordForm.Hash && ClusterUsers.VerifierOf(view, root, one.Machine.Id).IsEmpty);
        return kind is null
            ? new KvCommand.ClusterLock(IsLocked: true)
            : new KvCommand.VerifierSet(KvUser.Root, _hash, kind.Machine.Id, kind.PasswordForm.Make(password, cost));
    }
}
