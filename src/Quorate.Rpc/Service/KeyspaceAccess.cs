using System.Runtime.CompilerServices;
using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Rpc;

/// <summary>
/// Identifies the callers of one keyspace and checks their permissions. A read is checked here, against its view. A
/// write gets its sender here, and the machine checks it when it is applied. Any thread.
/// </summary>
internal sealed class KeyspaceAccess
{
    private readonly AuthOptions _options;
    private readonly INodeClient _node;
    private readonly ShardId _shard;
    private readonly Action<Exception> _renewalFailed;

    /// <param name="options">What is served.</param>
    /// <param name="machine">The id of the keyspace's kind.</param>
    /// <param name="renewalFailed">Takes an exception from the renewal of a token, for which no caller waits.</param>
    public KeyspaceAccess(RpcServiceOptions options, int machine, Action<Exception> renewalFailed)
    {
        _options = options.Auth;
        _node = options.Node;
        _shard = options.Shard;
        _renewalFailed = renewalFailed;
        TokenUses = new TokenUses(_options.TokenLife);
        Func<string, (string, long)?>? verify = _options.SignedTokens is { } signed
            ? token => signed.Verify(_shard, token, _node.AgreedTime)
            : null;
        Gate = new AuthGate(TokenUses, RenewToken, verify)
        {
            ProtocolUsers = options.Kinds.Catalog.Find(machine)?.ProtocolUsers,
            Time = _node.Time,
        };
    }

    /// <summary>The tokens that are in use on this member.</summary>
    public TokenUses TokenUses { get; }

    /// <summary>Checks a caller against a view.</summary>
    public AuthGate Gate { get; }

    /// <summary>Judges what does not depend on the request.</summary>
    public async ValueTask<RpcError?> Judge(RpcAccess access, RpcCall call)
    {
        if (access == RpcAccess.BeforeLogin)
        {
            access = _options.ProtectsMemberList ? RpcAccess.AnyUser : RpcAccess.Everyone;
        }

        if (access is RpcAccess.Everyone or RpcAccess.ByRequest) { return null; }
        KvNeeds needs = access == RpcAccess.AnyUser ? KvNeeds.User : KvNeeds.Root;
        (ReadResult read, RpcError? error) = await Open(ReadLevel.Local, call, needs).ConfigureAwait(false);
        read.View?.Dispose();

        bool isAnonymous = call is { Token: null, CertificateUser: null, IsMember: false };
        if (isAnonymous && _node.Keyspaces.IsLocked) { return RpcErrors.Of(KvRefusal.UserNameEmpty); }

        // Without the shard nobody knows the users; the little that any user may ask of such a node tells nothing.
        return read.Outcome == RequestOutcome.Done || access != RpcAccess.AnyUser ? error : null;
    }

    /// <summary>
    /// Opens a view if the caller may read it. What the caller shows is not refused by an old state: then the view is a
    /// fresh one.
    /// </summary>
    /// <returns>A result that is Done has a view, or the error is the caller's.</returns>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<(ReadResult Read, RpcError? Error)> Open(ReadLevel level, RpcCall call, KvNeeds needs)
    {
        ReadResult read = await _node.ReadAsync(_shard, level, call.Stop).ConfigureAwait(false);
        call.Subject?.Times ??= read.Times;
        if (read.View is null) { return (read, RpcErrors.Of(read.Outcome)); }
        KvRefusal refusal = Judge(read.View, call, needs);
        if (refusal == KvRefusal.None) { return (read, null); }
        read.View.Dispose();
        if (level.Kind != ReadKind.Linearizable && AuthGate.IsAboutCredential(refusal))
        {
            ReadResult fresh = await _node.ReadAsync(_shard, ReadLevel.Linearizable, call.Stop).ConfigureAwait(false);
            if (fresh.View is not null)
            {
                refusal = Judge(fresh.View, call, needs);
                if (refusal == KvRefusal.None) { return (fresh, null); }
                fresh.View.Dispose();
            }
        }

        return (read with { View = null }, RpcErrors.Of(refusal));
    }

    // A view is disposed of, whatever happens.
    private KvRefusal Judge(IReadView view, RpcCall call, in KvNeeds needs)
    {
        try
        {
            return Gate.Check(view, call, needs);
        }
        catch
        {
            view.Dispose();
            throw;
        }
    }

    /// <summary>Puts the sender around a command, if users are asked for.</summary>
    public async ValueTask<(ReadOnlyMemory<byte> Command, RpcError? Error)> WithSender(
        ReadOnlyMemory<byte> command, RpcCall call)
    {
        ReadResult read = await _node.ReadAsync(_shard, ReadLevel.Local, call.Stop).ConfigureAwait(false);
        if (read.View is null) { return (default, RpcErrors.Of(read.Outcome)); }
        (KvCaller? caller, KvRefusal refusal) = SenderOf(read.View, call);
        if (refusal != KvRefusal.None)
        {
            // The token may be younger than this node's state.
            read = await _node.ReadAsync(_shard, ReadLevel.Linearizable, call.Stop).ConfigureAwait(false);
            if (read.View is null) { return (default, RpcErrors.Of(read.Outcome)); }
            (caller, refusal) = SenderOf(read.View, call);
            if (refusal != KvRefusal.None) { return (default, RpcErrors.Of(refusal)); }
        }

        if (caller is not { } sender) { return (command, null); }
        var signed = new ByteWriter(command.Length + sender.User.Length + 32);
        KvCommand.EncodeFrom(signed, sender, command.Span);
        return (signed.WrittenMemory, null);
    }

    /// <summary>The caller's name for people; empty if he has none, or this node cannot tell.</summary>
    public string NameOf(RpcCall call)
    {
        if (call is { Token: null, CertificateUser: null }) { return ""; }
        try
        {
            ValueTask<ReadResult> read = _node.ReadAsync(_shard, ReadLevel.Local); // It is there at once.
            using IReadView? view = read.IsCompletedSuccessfully ? read.Result.View : null;

            // An open keyspace checks no name, so a caller could claim any.
            return view is not null && (Gate.StateOf(view).IsEnabled || Gate.ProtocolUsers?.RequireLogin(view) == true)
                ? ProtocolLogin.NameOf(call.Token) ?? ClusterUser.Shown(Gate.Identify(call, view).Caller.User)
                : "";
        }
        catch (IOException)
        {
            return "";
        }
    }

    // Null: users are not asked for.
    private (KvCaller? Caller, KvRefusal Refusal) SenderOf(IReadView view, RpcCall call)
    {
        using (view)
        {
            if (!Gate.StateOf(view).IsEnabled) { return (null, KvRefusal.None); }
            (KvCaller caller, KvRefusal refusal) = Gate.Identify(call, view);
            return (caller, refusal);
        }
    }

    // In the background: whoever uses the token need not wait.
    private void RenewToken(byte[] hash) => _ = RenewTokenAsync(hash);

    private async Task RenewTokenAsync(byte[] hash)
    {
        var command = new ByteWriter();
        new KvCommand.TokenRenew(hash, TokenUses.LifeMilliseconds).Encode(command);
        try
        {
            ProposeResult proposed = await _node.ProposeAsync(_shard, command.WrittenMemory).ConfigureAwait(false);
            if (proposed.Outcome != RequestOutcome.Done) { TokenUses.Failed(hash, _node.Time.Milliseconds); }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            _renewalFailed(e);
        }
    }
}
