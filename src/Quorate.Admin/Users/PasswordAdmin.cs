using System.Text;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Kinds;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>
/// Changes, rotates and retires passwords (accesspb.Access). An administrator may do so for any user. Another user may
/// do so for itself with its current password, so that neither a token nor an old password can take the account over.
/// </summary>
/// <param name="served">The keyspace that is called.</param>
/// <param name="passwords">Hashes and compares passwords.</param>
/// <param name="users">Replicates the changes.</param>
/// <param name="spreader">Copies the cluster's users to the keyspaces.</param>
/// <param name="fresh">The logins that can stand for the current password.</param>
internal sealed class PasswordAdmin(
    ServedKeyspace served, Passwords passwords, UserAdmin users, UserSpreader spreader, FreshLogins fresh)
{
    private int Cost => served.Member.Auth.PasswordCost;

    /// <summary>Serves etcd's call. Without the lock it is only for administrators, as in etcd.</summary>
    public ValueTask<RpcResult> Change(AuthUserChangePasswordRequest request, RpcCall call) =>
        served.Node.Keyspaces.IsLocked
            ? Set(new() { User = request.Name, Password = request.Password }, current: null, call)
            : users.UserChangePassword(request, call);

    public ValueTask<RpcResult> Set(SetPasswordRequest request, RpcCall call) =>
        Set(request, request.CurrentPassword, call);

    private ValueTask<RpcResult> Set(SetPasswordRequest request, string? current, RpcCall call) =>
        RunAsync(request.User, current, call, async (view, user, sender) =>
        {
            bool keepsOld = request.KeepOld || request.HasKeepOldMs;
            if (!keepsOld && !sender.IsMember)
            {
                var plain = new AuthUserChangePasswordRequest { Name = user.Name, Password = request.Password };
                return await users.UserChangePassword(plain, call).ConfigureAwait(false);
            }

            long now = served.Node.AgreedTime.ToUnixTimeMilliseconds();
            if (Objection(request, user, keepsOld, now) is { } objection) { return objection; }
            var login = new LoginAttempt(served.Name, user.Name, request.Password);
            if (keepsOld && await passwords.IsRight(user.Password, login, Cost, call.Stop).ConfigureAwait(false))
            {
                return Refusal("the new password is the same as the current one");
            }

            // The verifiers are part of the command, so that no login fails between the change and their arrival.
            bool hasVerifiers = served.IsDefault && AuthQueries.State(view).KeepsVerifiers;
            List<(int, ReadOnlyMemory<byte>)> verifiers = [];
            foreach (DoorKind kind in served.Member.Kinds.All)
            {
                if (!hasVerifiers || kind.PasswordForm == PasswordForm.Hash) { continue; }
                ReadOnlyMemory<byte> old = ClusterUsers.VerifierOf(view, user, kind.Machine.Id);
                verifiers.Add((kind.Machine.Id, await HashAsync(new(kind.PasswordForm), old).ConfigureAwait(false)));
            }

            byte[] hash = await HashAsync(passwords, user.Password).ConfigureAwait(false);
            long until = request.HasKeepOldMs ? now + request.KeepOldMs : keepsOld ? OldPassword.UntilRetired : 0;
            var change = new KvCommand.PasswordChange(user.Name, hash, user.PasswordRevision, until, [.. verifiers]);
            return await ChangeAsync(change, sender).ConfigureAwait(false);

            Task<byte[]> HashAsync(Passwords form, ReadOnlyMemory<byte> old) =>
                form.HashBeside(keepsOld ? old : default, login, Cost, call.Stop);
        });

    public ValueTask<RpcResult> Retire(RetirePasswordRequest request, RpcCall call) =>
        RunAsync(request.User, request.CurrentPassword, call, (view, user, sender) => user.History?.Old is { } old
            ? ChangeAsync(new KvCommand.PasswordRetire(user.Name, old.Revision), sender)
            : SpreadAsync(RpcResult.Of(Response(served.Header(served.RevisionOf(view)))), call));

    private static RpcError Refusal(string message) => new(GrpcStatus.FailedPrecondition, message);

    private static AuthUserChangePasswordResponse Response(ResponseHeader header) => new() { Header = header };

    private RpcError? Objection(SetPasswordRequest request, KvUser user, bool keepsOld, long now) =>
        Lifetimes.Objection(served.Node, "password rotation and changes of one's own password", request.KeepOldMs)
        ?? (Encoding.UTF8.GetByteCount(request.Password) > PasswordHash.MaxPasswordBytes ? RpcErrors.PasswordTooLong
        : request.Password.Length == 0 ? Refusal("the new password is empty")
        : user.Password.IsEmpty ? Refusal("the user has no password to keep")
        : keepsOld && user.History?.At(now).Old is not null
            ? Refusal("the user still has two passwords; first run 'quorate user retire-password'")
        : null);

    // The change gets the call in whose name it may propose a command.
    private async ValueTask<RpcResult> RunAsync(
        string name, string? current, RpcCall call, Func<IReadView, KvUser, RpcCall, ValueTask<RpcResult>> change)
    {
        (IReadView? opened, RpcError? error) = await served.Read(
            ReadLevel.Linearizable, call, allowedOnLearner: false, KvNeeds.User).ConfigureAwait(false);
        using IReadView? view = opened;
        if (view is null) { return error!; }
        KvUser? user = AuthQueries.User(view, name);
        string sender = served.Access.Gate.Identify(call, view).Caller.User;
        if (user is null && sender == ClusterUser.Qualified(name)) { return RpcErrors.ClusterUsersInDefault; }
        KvRefusal refusal = served.Access.Gate.Check(view, call, KvNeeds.Root);
        if (refusal != KvRefusal.None && sender != name) { return RpcErrors.Of(refusal); }
        if (user is null) { return RpcErrors.UserNotFound; }
        try
        {
            if (refusal == KvRefusal.None) { return await change(view, user, call).ConfigureAwait(false); }
            if (current is null)
            {
                return fresh.Has(call.Token ?? "", user.PasswordRevision)
                    ? await change(view, user, call with { IsMember = true }).ConfigureAwait(false)
                    : new RpcError(
                        GrpcStatus.PermissionDenied,
                        "this change must follow a login with the newest password at the same member; give only one "
                        + "endpoint, or use 'quorate user passwd'");
            }

            KvUser? known = await passwords
                .Recognize(new(null, user, default), new(served.Name, name, current), Cost, call.Stop)
                .ConfigureAwait(false);

            // The command names the revision of the password, so it is refused if that changes meanwhile.
            return known is { UsesOldPassword: false }
                ? await change(view, user, call with { IsMember = true }).ConfigureAwait(false)
                : new RpcError(GrpcStatus.PermissionDenied, "this change needs the user's newest password");
        }
        catch (PasswordsBusyException) { return RpcErrors.TooManyRequests; }
    }

    private async ValueTask<RpcResult> ChangeAsync(KvCommand.Auth command, RpcCall call)
    {
        RpcResult result = await users.Administer(command, call, Response).ConfigureAwait(false);
        return result.Error is null && call.IsMember ? await SpreadAsync(result, call).ConfigureAwait(false) : result;
    }

    private async ValueTask<RpcResult> SpreadAsync(RpcResult result, RpcCall call) =>
        served.IsDefault && await spreader.SpreadAsync(call.Stop).ConfigureAwait(false) is { } late ? late : result;
}
