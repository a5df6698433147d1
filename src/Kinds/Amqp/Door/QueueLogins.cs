using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Audit;
using Quorate.Doors.Common;
using Quorate.Doors.Http1;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Door;

/// <summary>The result of a login.</summary>
/// <param name="Outcome">Anything but <c>Done</c> means that this member cannot check the login now.</param>
/// <param name="Caller">What the client's commands carry. It is null if the client is not admitted.</param>
internal readonly record struct Login(RequestOutcome Outcome, KvCaller? Caller);

/// <summary>Checks names and passwords against the cluster's users and the keyspace's own. Thread-safe.</summary>
internal sealed class QueueLogins(QueueKeyspace keyspace)
{
    private readonly Passwords _passwords = new(PasswordForm.Hash);

    /// <summary>Checks a login, and records it in the audit log.</summary>
    /// <remarks>
    /// While authentication is disabled, every login succeeds. One with a user's password then still stands for that
    /// user, so its connection survives when the operator enables authentication.
    /// </remarks>
    /// <param name="name">The name that the client has sent.</param>
    /// <param name="password">The password.</param>
    /// <param name="from">The client's address.</param>
    /// <param name="stop">Cancelled when the client is gone.</param>
    public async ValueTask<Login> LoginAsync(string name, string password, string from, CancellationToken stop)
    {
        // The view is linearizable, so a password that was changed on another member takes effect at once.
        ReadResult read = await keyspace.ViewAsync(ReadLevel.Linearizable, stop).ConfigureAwait(false);
        if (read.View is not { } view) { return new(read.Outcome, null); }
        KvAuthState state;
        LoginCandidates users;
        long now = keyspace.Node.AgreedTime.ToUnixTimeMilliseconds();
        using (view) { (state, users) = (AuthQueries.State(view), AuthQueries.Candidates(view, name, now)); }

        bool isOpen = !state.IsEnabled && !keyspace.Node.Keyspaces.IsLocked;
        KvUser? user = name.Length == 0 || (isOpen && users is (null, null, _))
            ? null
            : await keyspace.Audit.WatchLoginAsync(
                _passwords.Recognize(users, new(keyspace.Name, name, password), keyspace.PasswordCost, stop),
                AmqpKind.Machine.Name, keyspace.Name, name, from).ConfigureAwait(false);
        if (user is null && isOpen) { return new(RequestOutcome.Done, KvCaller.Nobody); }
        keyspace.Audit.Write(new(
            AuditEvent.Login, AmqpKind.Machine.Name, keyspace.Name, ClusterUser.Shown(name), from,
            user is null ? AuditOutcome.Denied : AuditOutcome.Ok)
        {
            Reason = user is null ? "ACCESS_REFUSED" : null,
        });
        return new(
            RequestOutcome.Done, user is null ? null : new(KvCredential.Token, user.Name, user.SessionRevision(state)));
    }

    /// <summary>Checks the HTTP Basic credentials of a request. Without them, the client is anonymous.</summary>
    public ValueTask<Login> LoginAsync(HttpRequest head, HttpSession session)
    {
        if (session.VouchedUser is { } user) { return AdmitAsync(user, session); }
        string header = head.Header("authorization") ?? "";
        bool isBasic = header.StartsWith(KeyAuthenticator.Basic, StringComparison.Ordinal);
        (string name, string password) = (isBasic ? KeyAuthenticator.LoginOf(header) : null) ?? ("", "");
        return LoginAsync(name, password, session.Address, session.Transport.Gone);
    }

    private async ValueTask<Login> AdmitAsync(string user, HttpSession session)
    {
        CancellationToken gone = session.Transport.Gone;
        ReadResult read = await keyspace.ViewAsync(ReadLevel.Linearizable, gone).ConfigureAwait(false);
        using IReadView? view = read.View;
        if (view is null) { return new(read.Outcome, null); }
        KvAuthState state = AuthQueries.State(view);
        KvCaller? caller = !state.IsEnabled && !keyspace.Node.Keyspaces.IsLocked ? KvCaller.Nobody
            : ClusterUsers.FindQualified(view, user) is null ? null
            : new KvCaller(KvCredential.Token, user, state.Revision);
        return new(RequestOutcome.Done, caller);
    }
}
