using System.Net;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Http1;
using Quorate.S3.Machine;
using Quorate.S3.Machine.Index;
using Quorate.StateMachines.Common;

namespace Quorate.S3.Door.Keys;

/// <summary>
/// Identifies the senders of one connection's requests. Each request is checked against its own linearizable view, so a
/// deleted key stops working at once.
/// </summary>
internal sealed class Authenticator(S3Keyspace keyspace, IPAddress client)
    : KeyAuthenticator(S3Kind.Machine.Name, keyspace, client)
{
    private AccessKey? _key; // Of the current request.
    private KvUser? _login; // Of the current request, if it has a password instead.

    /// <summary>Verifies the chunks of the current request. It is null without a signature of version 4.</summary>
    public SignatureChain? Chain { get; private set; }

    /// <summary>The current request's signature. One in a header is read only if a login is required.</summary>
    public RequestSignature? Signature { get; private set; }

    /// <summary>Sets the caller of a request that has its view, and removes the signature from its URL.</summary>
    /// <exception cref="S3Exception">The credentials are malformed, expired or wrong.</exception>
    public ValueTask IdentifyAsync(S3Exchange exchange)
    {
        (Chain, _key, Signature) = (null, null, null);
        HttpRequest request = exchange.Request;
        RequestSignature? signature = RequestSignature.OfUrl(request, exchange.Now);
        KvAuthState state = AuthQueries.State(exchange.View);
        exchange.Caller = WithoutUser(state);
        if (!exchange.Caller.IsOpen && Vouched(exchange.View) is { } vouched)
        {
            exchange.Caller = vouched;
            return default;
        }

        if (!exchange.Caller.IsOpen && request.Header("authorization") is { } header)
        {
            if (signature is not null)
            {
                throw new S3Exception(S3Error.InvalidArgument, "A presigned URL cannot have an Authorization header.");
            }

            bool isLogin = exchange.IsDashboard && header.StartsWith(Basic, StringComparison.Ordinal);
            if (isLogin) { return LogInAsync(exchange, header); }
            signature = RequestSignature.OfHeader(request, header, exchange.Now);
        }

        Signature = signature;
        if (!exchange.Caller.IsOpen && signature is not null) { Verify(exchange, state, signature, policy: null); }
        if (request.Parameters.Count > 0) { RequestSignature.CleanUrl(request); }
        return default;
    }

    /// <summary>Sets the caller of a POST form from the signature of its policy alone.</summary>
    public void IdentifyForm(S3Exchange exchange, RequestSignature? signature, string policy)
    {
        KvAuthState state = AuthQueries.State(exchange.View);
        (Chain, _key, exchange.Caller) = (null, null, WithoutUser(state));
        Signature = signature is null ? null : signature with { IsOfForm = true };
        if (!exchange.Caller.IsOpen && signature is not null) { Verify(exchange, state, signature, policy); }
    }

    /// <summary>Checks the credentials of the current request against its new view.</summary>
    public void Renew(S3Exchange exchange)
    {
        KvAuthState state = AuthQueries.State(exchange.View);
        (KeyCaller before, KeyCaller nobody) = (exchange.Caller, WithoutUser(state));
        if (before.IsOpen && !nobody.IsOpen)
        {
            throw new S3Exception(S3Error.ServiceUnavailable, "Authentication was enabled meanwhile. Try again.");
        }

        if (nobody.IsOpen || before.IsAnonymous)
        {
            exchange.Caller = nobody;
            return;
        }

        exchange.Caller = CurrentCaller(exchange, state)
            ?? throw Refuse(S3Error.InvalidAccessKeyId, before.User, _key?.Id);
    }

    private static AccessKey? Find(S3Exchange exchange, string id) =>
        AccessKeyQueries.Find(exchange.View, id) ?? ClusterKeys.FindCopied(exchange.View, id);

    private KeyCaller? CurrentCaller(S3Exchange exchange, KvAuthState state)
    {
        if (VouchedUser is not null) { return Vouched(exchange.View); }
        if (_key is null)
        {
            KeyCaller? caller = KeyOwner.Find(exchange.View, _login!.Name)?.Caller;
            return caller?.Access?.OldestRevision <= _login.PasswordRevision ? caller : null;
        }

        return Find(exchange, _key.Id) is { } key && (key.User, key.Secret) == (_key.User, _key.Secret)
            ? CallerOf(exchange.View, exchange.Shard, state, key)
            : null;
    }

    private S3Exception Refuse(S3Error error, string user, string? keyId)
    {
        Audit(error.Code, user, keyId);
        return new S3Exception(error);
    }

    private void Verify(S3Exchange exchange, KvAuthState state, RequestSignature signature, string? policy)
    {
        AccessKey? key = KeyFormat.IsId(signature.KeyId) ? Find(exchange, signature.KeyId) : null;
        if (key is null || CallerOf(exchange.View, exchange.Shard, state, key) is not { } caller)
        {
            throw Refuse(S3Error.InvalidAccessKeyId, key?.User ?? "", key?.Id);
        }

        if (MismatchOf(exchange, signature, key.Secret, policy) is { } mismatch)
        {
            Audit(mismatch.Error.Code, key.User, key.Id);
            throw mismatch;
        }

        AuditUse(key);
        (exchange.Caller, _key) = (caller, key);
    }

    private S3Exception? MismatchOf(S3Exchange exchange, RequestSignature signature, string secret, string? policy)
    {
        if (signature.V4 is not { } v4)
        {
            return policy is null
                ? signature.VerifyV2(exchange.Request, secret, exchange.IsVirtualHost ? exchange.Bucket : null)
                : SignatureV2.Matches(signature.V2!, secret, policy) ? null : signature.Mismatch(policy);
        }

        SigningKey key = SigningKeyOf(secret, v4.Scope);
        if (policy is not null)
        {
            return SigningKey.AreEqual(key.Sign(policy), v4.Value) ? null : signature.Mismatch(policy);
        }

        Chain = new SignatureChain(v4, key);
        return signature.VerifyV4(exchange.Request, key);
    }

    private async ValueTask LogInAsync(S3Exchange exchange, string header)
    {
        (string name, string password) = LoginOf(header) ?? throw new S3Exception(S3Error.AuthorizationHeaderMalformed);
        LoginCandidates users = AuthQueries.Candidates(exchange.View, name, AgreedTime);
        exchange.ReleaseView();
        KvUser user = await RecognizeAsync(exchange.Keyspace.Passwords, users, name, password, exchange.Gone)
            .ConfigureAwait(false) ?? throw Refuse(S3Error.InvalidAccessKeyId, name, keyId: null);
        (exchange.Caller, _login) = (new KeyCaller(user.Name, null), user);
        await exchange.ReauthenticateAsync().ConfigureAwait(false);
        Audit(refusal: null, name, keyId: null);
    }
}
