using System.Buffers.Text;
using System.Text;
using Quorate.Core;
using Quorate.FrontDoors.Audit;
using Quorate.FrontDoors.Etcd;
using Quorate.S3.Door.Http;
using Quorate.S3.Door.Signatures;
using Quorate.S3.Machine;
using Quorate.S3.Machine.Index;
using Quorate.StateMachines.Common;

namespace Quorate.S3.Door.Keys;

/// <summary>
/// Identifies the senders of one connection's requests. Each request is checked against its own linearizable view, so a
/// deleted key stops working at once. Only derived values are cached.
/// </summary>
internal sealed class Authenticator : IDisposable
{
    private const string Basic = "Basic ";

    private static readonly int PasswordCost = new EtcdAuthOptions().PasswordCost;

    private SigningKey? _signingKey;
    private (ShardId Shard, KvAuthState State, string User) _ownerOf;
    private KeyOwner? _owner;
    private string? _auditedKey;
    private AccessKey? _key; // Of the current request.
    private ReadOnlyMemory<byte> _binding;

    /// <summary>Verifies the chunks of the current request. It is null without a signature of version 4.</summary>
    public SignatureChain? Chain { get; private set; }

    /// <summary>Sets the caller of a request that has its view, and removes the signature from its URL.</summary>
    /// <exception cref="S3Exception">The credentials are malformed, expired or wrong.</exception>
    public ValueTask IdentifyAsync(S3Exchange exchange)
    {
        (Chain, _key) = (null, null);
        HttpRequest request = exchange.Request;
        RequestSignature? signature = RequestSignature.OfUrl(request, exchange.Now);
        KvAuthState state = AuthQueries.State(exchange.View);
        exchange.Caller = WithoutUser(exchange, state);
        if (!exchange.Caller.IsOpen && request.Header("authorization") is { } header)
        {
            if (signature is not null)
            {
                throw new S3Exception(S3Error.InvalidArgument, "A presigned URL cannot have an Authorization header.");
            }

            bool isLogin = exchange.IsDashboard && header.StartsWith(Basic, StringComparison.Ordinal);
            if (isLogin) { return LogInAsync(exchange, header[Basic.Length..]); }
            signature = RequestSignature.OfHeader(request, header, exchange.Now);
        }

        if (!exchange.Caller.IsOpen && signature is not null) { Verify(exchange, state, signature, policy: null); }
        if (request.Parameters.Count > 0) { RequestSignature.CleanUrl(request); }
        return default;
    }

    /// <summary>Sets the caller of a POST form from the signature of its policy alone.</summary>
    public void IdentifyForm(S3Exchange exchange, RequestSignature? signature, string policy)
    {
        KvAuthState state = AuthQueries.State(exchange.View);
        (Chain, _key, exchange.Caller) = (null, null, WithoutUser(exchange, state));
        if (!exchange.Caller.IsOpen && signature is not null) { Verify(exchange, state, signature, policy); }
    }

    /// <summary>Checks the credentials of the current request against its new view.</summary>
    public void Renew(S3Exchange exchange)
    {
        KvAuthState state = AuthQueries.State(exchange.View);
        (S3Caller before, S3Caller nobody) = (exchange.Caller, WithoutUser(exchange, state));
        if (before.IsOpen && !nobody.IsOpen)
        {
            throw new S3Exception(S3Error.ServiceUnavailable, "Authentication was enabled meanwhile. Try again.");
        }

        if (nobody.IsOpen || before.IsAnonymous)
        {
            exchange.Caller = nobody;
            return;
        }

        bool hasKey = _key is null || AccessKeyQueries.Find(exchange.View, _key.Id)?.Secret == _key.Secret;
        exchange.Caller = (hasKey ? CallerOf(exchange, state, before.User, _binding) : null)
            ?? throw Refuse(exchange, S3Error.InvalidAccessKeyId, before.User, _key?.Id);
    }

    /// <inheritdoc/>
    public void Dispose() => _signingKey?.Dispose();

    private static S3Caller WithoutUser(S3Exchange exchange, KvAuthState state) =>
        state.IsEnabled || exchange.Keyspace.Node.Keyspaces.IsLocked ? S3Caller.Anonymous : S3Caller.Open;

    private static S3Exception Refuse(S3Exchange exchange, S3Error error, string user, string? keyId)
    {
        Audit(exchange, error, user, keyId);
        return new S3Exception(error);
    }

    private static void Audit(S3Exchange exchange, S3Error? error, string user, string? keyId) =>
        exchange.Keyspace.Audit.Write(new(
            AuditEvent.Login, S3Kind.Machine.Name, exchange.Keyspace.Name, ClusterUser.Shown(user),
            exchange.RemoteAddress.ToString(), error is null ? AuditOutcome.Ok : AuditOutcome.Denied)
        {
            Reason = error?.Code,
            Details = keyId is null ? [] : [new("key", keyId)],
        });

    private void Verify(S3Exchange exchange, KvAuthState state, RequestSignature signature, string? policy)
    {
        // An unknown id stays out of the audit log, because it may be a secret in the wrong place.
        AccessKey? key = KeyFormat.IsId(signature.KeyId) ? AccessKeyQueries.Find(exchange.View, signature.KeyId) : null;
        if (key is null || CallerOf(exchange, state, key.User, key.Binding) is not { } caller)
        {
            throw Refuse(exchange, S3Error.InvalidAccessKeyId, key?.User ?? "", key?.Id);
        }

        if (!Matches(exchange, signature, key.Secret, policy))
        {
            throw Refuse(exchange, S3Error.SignatureDoesNotMatch, key.User, key.Id);
        }

        if (_auditedKey != key.Id) { Audit(exchange, error: null, key.User, key.Id); }
        (exchange.Caller, _key, _binding, _auditedKey) = (caller, key, key.Binding, key.Id);
    }

    private bool Matches(S3Exchange exchange, RequestSignature signature, string secret, string? policy)
    {
        if (signature.V4 is not { } v4)
        {
            return policy is null
                ? signature.MatchesV2(exchange.Request, secret, exchange.IsVirtualHost ? exchange.Bucket : null)
                : SignatureV2.Matches(signature.V2!, secret, policy);
        }

        if (_signingKey?.IsFor(secret, v4.Scope) != true)
        {
            _signingKey?.Dispose();
            _signingKey = new SigningKey(secret, v4.Scope);
        }

        if (policy is not null) { return SigningKey.AreEqual(_signingKey.Sign(policy), v4.Value); }
        Chain = new SignatureChain(v4, _signingKey);
        return signature.MatchesV4(exchange.Request, _signingKey);
    }

    private S3Caller? CallerOf(S3Exchange exchange, KvAuthState state, string user, ReadOnlyMemory<byte> binding)
    {
        if (_ownerOf != (exchange.Shard, state, user))
        {
            _owner = KeyOwner.Find(exchange.View, user);
            _ownerOf = (exchange.Shard, state, user);
        }

        return _owner?.Has(binding) == true ? _owner.Caller : null;
    }

    private async ValueTask LogInAsync(S3Exchange exchange, string encoded)
    {
        string text = Base64.IsValid(encoded) ? Encoding.UTF8.GetString(Convert.FromBase64String(encoded)) : "";
        if (text.Split(':', 2) is not [var name, var password])
        {
            throw new S3Exception(S3Error.AuthorizationHeaderMalformed);
        }

        LoginCandidates users = AuthQueries.Candidates(exchange.View, name);
        exchange.ReleaseView();
        KvUser user = await exchange.Keyspace.Passwords.Recognize(users, password, PasswordCost, exchange.Gone)
            .ConfigureAwait(false) ?? throw Refuse(exchange, S3Error.InvalidAccessKeyId, name, keyId: null);
        (exchange.Caller, _binding) = (new S3Caller(user.Name, null), KeyOwner.BindingOf(user));
        await exchange.ReauthenticateAsync().ConfigureAwait(false);
        Audit(exchange, error: null, name, keyId: null);
    }
}
