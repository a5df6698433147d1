using Quorate.Core;
using Quorate.Rpc;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Etcd.Door;

/// <summary>
/// Authorizes the watches of one stream again after a change of users, and after authentication is enabled. etcd
/// authorizes a watch only when it is created. One thread at a time.
/// </summary>
/// <param name="gate">Knows the users as of the newest view from which events were read.</param>
/// <param name="open">Opens a view of the local state.</param>
internal sealed class WatchGuard(AuthGate gate, Func<IReadView?> open)
{
    private KvCaller _caller = KvCaller.Nobody;
    private KvAuthState? _checked;

    /// <summary>True if <see cref="Check"/> must pass before the next response is sent.</summary>
    public bool IsDue => _checked is { } known && gate.LastState != known;

    /// <summary>Notes the caller of a watch that a view has allowed. Its token may expire afterwards.</summary>
    public void Admit(IReadView view, RpcCall call)
    {
        KvAuthState state = gate.StateOf(view);
        _checked ??= state;

        // A certificate names its user before authentication is enabled. A signed token may have just expired.
        if (gate.Identify(call, view) is (var caller, KvRefusal.None)) { _caller = caller; }

        // A signed token is valid at one revision only, but the watch lasts as long as the password.
        if (_caller.Credential == KvCredential.SignedToken)
        {
            _caller = _caller with { Credential = KvCredential.Token };
        }
    }

    /// <summary>Why the stream must end; null if its caller may still read all ranges.</summary>
    public RpcError? Check(IEnumerable<KvNeeds> ranges)
    {
        using IReadView? view = open();
        if (view is null) { return RpcErrors.KeyspaceNotHere; }
        KvAuthState state = gate.StateOf(view);
        foreach (KvNeeds needs in ranges.Prepend(KvNeeds.User))
        {
            KvRefusal refusal = gate.Check(view, state, _caller, needs);
            if (refusal != KvRefusal.None) { return RpcErrors.Of(refusal); }
        }

        _checked = state;
        return null;
    }
}
