using System.Net;
using System.Security.Cryptography;
using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Keys;
using Quorate.FrontDoors.AccessKeys;
using Quorate.FrontDoors.Http1;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Common;

namespace Quorate.DynamoDb.Door.Keys;

/// <summary>
/// Identifies the senders of one connection's requests from this member's replica of the first shard. It waits for
/// other members only if that replica is too old, or before it refuses a key.
/// </summary>
internal sealed class TableAuthenticator(TableKeyspace keyspace, IPAddress client)
    : KeyAuthenticator(DynamoDbKind.Machine.Name, keyspace, client)
{
    private const string Unrecognized = "UnrecognizedClientException";
    private const string InvalidSignature = "InvalidSignatureException";

    private static readonly ReadLevel Recent = ReadLevel.Bounded(TimeSpan.FromSeconds(1));
    private static readonly TimeSpan SiteTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Sets the caller. Without the body, it checks everything but the value of the signature.</summary>
    /// <exception cref="DynamoDbException">The credentials are missing, malformed, expired or wrong.</exception>
    public async ValueTask IdentifyAsync(TableCall call, TableOperation operation, bool hasBody)
    {
        Keyspace current = call.Keyspace.Require();
        call.Shard = current.Shard;

        // A request that needs no quorum for its items needs none for its user.
        ReadLevel level = current.HasSites ? ReadLevel.Local
            : !operation.Writes && call.LevelOf(isConsistent: false) is { Kind: not ReadKind.Linearizable } weak ? weak
            : Recent;
        ReadResult read = await call.Keyspace.ReadAsync(current.Shard, level, call.Inline).ConfigureAwait(false);
        IReadView view = read.View ?? throw DynamoDbException.OfRead(read.Outcome);
        if (await CheckAsync(call, view, hasBody).ConfigureAwait(false) is { } refusal
            && !await TryRenewAsync(call, hasBody).ConfigureAwait(false))
        {
            throw Refuse(refusal);
        }
    }

    /// <summary>Sets the caller from a linearizable view. Returns false if this member cannot get one.</summary>
    public async ValueTask<bool> TryRenewAsync(TableCall call, bool hasBody)
    {
        Keyspace current = call.Keyspace.Require();
        call.Shard = current.Shard;
        using var timeout = new CancellationTokenSource(
            current.HasSites ? SiteTimeout : Timeout.InfiniteTimeSpan, call.Keyspace.Scheduler);
        ReadResult read =
            await call.Keyspace.Node.ReadAsync(call.Shard, ReadLevel.Linearizable, timeout.Token).ConfigureAwait(false);
        if (read.View is not { } view) { return false; }
        if (await CheckAsync(call, view, hasBody).ConfigureAwait(false) is { } refusal) { throw Refuse(refusal); }
        return true;
    }

    private static Refusal UnknownKey(string user, string? keyId) =>
        new(Unrecognized, "The security token included in the request is invalid.") { User = user, KeyId = keyId };

    // Without X-Amz-Target in the signature, the body of a GetItem could be sent again as a DeleteItem.
    private static SignatureV4? SignatureOf(HttpRequest head, string header) =>
        header.StartsWith(SignatureV4.Algorithm + " ", StringComparison.Ordinal)
        && SignatureV4.ParseTime(head.Header("x-amz-date") ?? head.Header("date")) is { } time
        && SignatureV4.OfHeader(header, time, "dynamodb") is { } signature
        && signature.Covers("host") && signature.Covers("x-amz-target") ? signature : null;

    private DynamoDbException Refuse(Refusal refusal)
    {
        if (refusal.User is not null) { Audit(refusal.Code, refusal.User, refusal.KeyId); }
        return new(refusal.Code, refusal.Message);
    }

    // Disposes of the view.
    private async ValueTask<Refusal?> CheckAsync(TableCall call, IReadView view, bool hasBody)
    {
        using (view)
        {
            KvAuthState state = AuthQueries.State(view);
            call.Caller = WithoutUser(state);
            if (call.Caller.IsOpen) { return null; }
            if (call.Header("authorization") is not { } header)
            {
                return new("MissingAuthenticationTokenException", "Request is missing Authentication Token");
            }

            bool isLogin = call.Port?.Scheme == TableConnection.DashboardScheme
                && header.StartsWith(Basic, StringComparison.Ordinal);
            if (!isLogin || LoginOf(header) is not var (name, password))
            {
                return Verify(call, view, state, header, hasBody);
            }

            KvUser? user = await call.Keyspace.Passwords
                .Recognize(AuthQueries.Candidates(view, name), password, PasswordCost, call.Gone).ConfigureAwait(false);
            if (user is null || KeyOwner.Find(view, user.Name) is not { } owner) { return UnknownKey(name, null); }
            Audit(refusal: null, name, keyId: null);
            call.Caller = owner.Caller;
            return null;
        }
    }

    private Refusal? Verify(TableCall call, IReadView view, KvAuthState state, string header, bool hasBody)
    {
        if (SignatureOf(call.Head, header) is not { } signature)
        {
            return new(
                "IncompleteSignatureException",
                "Sign the request with Signature Version 4 for the service dynamodb, including Host and X-Amz-Target.");
        }

        if ((signature.Time - call.Now).Duration() > SignatureV4.MaxSkew)
        {
            string problem = signature.Time < call.Now ? "Signature expired" : "Signature not yet current";
            return new(InvalidSignature, $"{problem}: its time is more than 15 minutes from {call.Now:s}Z");
        }

        AccessKey? key = KeyFormat.IsId(signature.KeyId) ? AccessKeyRows.Find(view, signature.KeyId) : null;
        if (key is null || CallerOf(view, call.Shard, state, key.User, key.Binding) is not { } caller)
        {
            return UnknownKey(key?.User ?? "", key?.Id);
        }

        if (!hasBody) { return null; }
        string path = PercentEncoding.Encode(call.Head.RawPath, keepsSlash: true);
        string payload = Convert.ToHexStringLower(SHA256.HashData(call.Body.Span));
        if (!signature.Matches(SigningKeyOf(key.Secret, signature.Scope), call.Head, path, payload))
        {
            const string Mismatch = "The request signature we calculated does not match the signature you provided.";
            return new(InvalidSignature, Mismatch) { User = key.User, KeyId = key.Id };
        }

        AuditUse(key);
        call.Caller = caller;
        return null;
    }

    private sealed record Refusal(string Code, string Message)
    {
        /// <summary>The user for the audit log. It is null if the request was no attempt to log in.</summary>
        public string? User { get; init; }

        public string? KeyId { get; init; }
    }
}
