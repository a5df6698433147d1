using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines.Common;

/// <summary>Changes and retires passwords. After a success, the caller increments the revision of users.</summary>
internal static class PasswordRules
{
    public static KvRefusal Change(KvCommand.PasswordChange change, in KvAuthState state, IStoreWriter store)
    {
        if (AuthStore.FindUser(store, change.Name) is not { } user) { return KvRefusal.UserNotFound; }
        if (change.Replaced != 0 && change.Replaced != user.PasswordRevision) { return KvRefusal.OldAuthRevision; }
        OldPassword? old = change.KeepsOldUntil > 0 && !user.Password.IsEmpty
            ? new(user.Password, user.PasswordRevision, change.KeepsOldUntil)
            : null;
        List<(int Machine, ReadOnlyMemory<byte> Verifier)> verifiers = [.. change.Verifiers];
        foreach ((int machine, _) in old is null ? [] : change.Verifiers)
        {
            verifiers.Add((machine | ClusterUsers.OfOldPassword, ClusterUsers.VerifierOf(store, user, machine)));
        }

        ClusterUsers.DeleteVerifiers(store, user.Name);
        foreach ((int machine, ReadOnlyMemory<byte> verifier) in state.KeepsVerifiers ? verifiers : [])
        {
            ClusterUsers.WriteVerifier(store, user.Name, machine, verifier.Span);
        }

        AuthStore.WriteUser(store, user with
        {
            Password = user.HasPassword ? change.Password : default,
            PasswordRevision = state.Revision + 1,
            History = new(user.Binding, old),
        });
        return KvRefusal.None;
    }

    public static KvRefusal Retire(KvCommand.PasswordRetire retire, in KvAuthState state, IStoreWriter store)
    {
        if (AuthStore.FindUser(store, retire.Name) is not { } user) { return KvRefusal.UserNotFound; }
        if (user.History?.Old?.Revision != retire.Revision) { return KvRefusal.OldAuthRevision; }
        ClusterUsers.DeleteVerifiers(store, user.Name, onlyOld: true);
        AuthStore.WriteUser(store, user with
        {
            // If authentication was disabled during the rotation, the sessions of both passwords look alike. All end.
            PasswordRevision = state.TokensSince >= user.PasswordRevision ? state.Revision + 1 : user.PasswordRevision,
            History = user.History with { Old = null },
        });
        return KvRefusal.None;
    }
}
