using Quorate.Core;
using Quorate.Node;
using Quorate.StateMachines;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Rpc;

/// <summary>
/// What this door knows of users: finds out who sends a request, and judges reads against the view they are made of. Any thread.
/// </summary>
/// <remarks>
/// Nothing here is believed longer than a view: what is remembered is the state of one index, and what is derived from one revision of users
/// and roles.
/// </remarks>
internal sealed class AuthGate
{
    private readonly Lock _gate = new();
    private readonly KvAccessCache _access = new();
    private readonly TokenUses _uses;
    private readonly Action<byte[]> _renew;
    private readonly Func<string, (string User, long Revision)?>? _verify;
    private volatile Known? _known;

    /// <param name="uses">The tokens that are in use.</param>
    /// <param name="renew">Renews the token of a hash; must not wait.</param>
    /// <param name="verify">Reads signed tokens, which are the only ones then; null: there are none.</param>
    public AuthGate(TokenUses uses, Action<byte[]> renew, Func<string, (string User, long Revision)?>? verify = null)
    {
        _verify = verify;
        _uses = uses;
        _renew = renew;
    }

    /// <summary>The users of the keyspace's own protocol; they count while authentication is disabled.</summary>
    public IProtocolUsers? ProtocolUsers { get; init; }

    /// <summary>The clock by which tokens are renewed.</summary>
    public MemberClock Time { get; init; } = MemberClock.Real;

    /// <summary>
    /// True if users were not asked for in the last state seen. Good enough for a write: where it is applied, one without a sender
    /// is refused if they are.
    /// </summary>
    public bool WasOff => _known is { State.IsEnabled: false };

    /// <summary>The newest state that <see cref="StateOf"/> has seen.</summary>
    public KvAuthState LastState => _known?.State ?? default;

    /// <summary>Whether users are asked for, as of a view.</summary>
    public KvAuthState StateOf(IReadView view)
    {
        Known? known = _known;
        if (known is not null && known.Index == view.AppliedIndex) { return known.State; }
        KvAuthState state = AuthQueries.State(view);
        if (known is null || known.Index < view.AppliedIndex) { _known = new Known(view.AppliedIndex, state); }
        return state;
    }

    /// <summary>Who sends a request, as of a view in which users are asked for.</summary>
    /// <returns>Nobody if the request does not say; an error if what it says is not true.</returns>
    public (KvCaller Caller, KvRefusal Refusal) Identify(RpcCall call, IReadView view)
    {
        if (call.IsMember) { return (KvCaller.Member, KvRefusal.None); }
        if (call.Token is { } token)
        {
            // The lock leaves the administrators of the keyspace's protocol their rights.
            if (ProtocolUsers is { } users && StateOf(view).IsOnlyLocked
                && ProtocolLogin.IsAdministrator(users, view, token))
            {
                return (KvCaller.Member, KvRefusal.None);
            }

            if (_verify is not null)
            {
                return _verify(token) is { } signed
                    ? (new KvCaller(KvCredential.SignedToken, signed.User, signed.Revision), KvRefusal.None)
                    : (KvCaller.Nobody, KvRefusal.InvalidAuthToken);
            }

            byte[] hash = TokenUses.HashOf(token);
            if (AuthQueries.Token(view, hash) is not { } found) { return (KvCaller.Nobody, KvRefusal.InvalidAuthToken); }
            if (_uses.IsRenewalDue(hash, Time.Milliseconds)) { _renew(hash); }
            return (new KvCaller(KvCredential.Token, found.User, found.Revision), KvRefusal.None);
        }

        return call.CertificateUser is { } user
            ? (new KvCaller(KvCredential.Certificate, user, 0), KvRefusal.None)
            : (KvCaller.Nobody, KvRefusal.None);
    }

    /// <summary>Judges a read of a view.</summary>
    public KvRefusal Check(IReadView view, RpcCall call, in KvNeeds needs)
    {
        KvAuthState state = StateOf(view);
        if (needs.IsNothing) { return KvRefusal.None; }
        if (!state.IsEnabled) { return needs.IsRoot ? CheckProtocolLogin(view, state, call) : KvRefusal.None; }
        (KvCaller caller, KvRefusal refusal) = Identify(call, view);
        return refusal == KvRefusal.None ? Check(view, state, caller, needs) : refusal;
    }

    /// <summary>Judges a read of a caller that was identified before.</summary>
    public KvRefusal Check(IReadView view, in KvAuthState state, in KvCaller caller, in KvNeeds needs) =>
        AccessRules.Check(view, state, caller, AccessOf(view, state, caller), needs);

    /// <summary>True of what only tells that the request's credential is not good, as of a state that may be an old one.</summary>
    public static bool IsAboutCredential(KvRefusal refusal) =>
        refusal is KvRefusal.UserNameEmpty or KvRefusal.InvalidAuthToken or KvRefusal.OldAuthRevision
            or KvRefusal.ProtocolLoginNeeded;

    // What takes the role root in other keyspaces takes an administrator of the protocol here.
    private KvRefusal CheckProtocolLogin(IReadView view, in KvAuthState state, RpcCall call) =>
        ProtocolUsers is not { } users || call.IsMember || !users.RequireLogin(view)
            || ProtocolLogin.IsAdministrator(users, view, call.Token) || IsClusterAdministrator(view, state, call)
            ? KvRefusal.None
            : KvRefusal.ProtocolLoginNeeded;

    private bool IsClusterAdministrator(IReadView view, in KvAuthState state, RpcCall call) =>
        state.TrustsCluster && Identify(call, view) is (var caller, KvRefusal.None)
        && AccessOf(view, state, caller) is { OfCluster: not null }
        && Check(view, state with { IsEnabled = true }, caller, KvNeeds.Root) == KvRefusal.None;

    /// <summary>Returns the rights of a caller; null if it is no user.</summary>
    public KvUserAccess? AccessOf(IReadView view, in KvAuthState state, in KvCaller caller)
    {
        if (caller.User.Length == 0) { return null; }
        lock (_gate) { return _access.Find(view, state.Revision, caller.User, caller.IsCertified); }
    }

    private sealed record Known(LogIndex Index, KvAuthState State);
}
