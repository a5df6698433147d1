using System.Net;
using System.Security.Cryptography;
using Quorate.Core;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Common;
using Quorate.Doors.Http1;
using Quorate.StateMachines.Common;

namespace Quorate.Doors.Aws;

/// <summary>Verifies the signatures of one connection's calls.</summary>
/// <param name="door">The door's name in the audit log.</param>
/// <param name="service">The service's name in signatures.</param>
/// <param name="keys">The kind's access keys.</param>
/// <param name="keyspace">The connection's keyspace.</param>
/// <param name="client">The client's address.</param>
internal abstract class CallAuthenticator(
    string door, string service, AccessKeyTable keys, KeyspaceHandle keyspace, IPAddress client)
    : KeyAuthenticator(door, keyspace, client)
{
    private const string InvalidSignature = "InvalidSignatureException";
    private const long MaxUrlSeconds = 7 * 24 * 60 * 60;

    /// <summary>Returns the refusal of a key or a user that does not exist.</summary>
    protected static Refusal UnknownKey(string user, string? keyId) =>
        new("UnrecognizedClientException", "The security token included in the request is invalid.")
        {
            User = user,
            KeyId = keyId,
        };

    /// <summary>Returns the service for which a request must be signed.</summary>
    protected virtual string ServiceOf(HttpRequest head) => service;

    /// <summary>Writes a refusal to the audit log if it is a failed login.</summary>
    protected void Audit(Refusal refusal)
    {
        if (refusal.User is not null) { Audit(refusal.Code, refusal.User, refusal.KeyId); }
    }

    /// <summary>Sets the caller. Without the body, it checks everything but the value of the signature.</summary>
    protected Refusal? Verify(AwsCall call, IStoreReader view, KvAuthState state, bool hasBody)
    {
        if (Vouched(view) is { } vouched)
        {
            call.Caller = vouched;
            return null;
        }

        if (SignatureV4.CredentialOf(call.Head) is null)
        {
            return new("MissingAuthenticationTokenException", "Request is missing Authentication Token");
        }

        if (SignatureOf(call.Head) is not { } signature)
        {
            return new(
                "IncompleteSignatureException",
                $"Sign the request with Signature Version 4 for the service {service}, including Host and "
                + "X-Amz-Target.");
        }

        TimeSpan? lifetime = LifetimeOf(call.Head);
        if (call.Now - signature.Time > lifetime)
        {
            return new(InvalidSignature, $"Signature expired: the URL was valid until {signature.Time + lifetime:s}Z");
        }

        if ((signature.Time - call.Now).Duration() > SignatureV4.MaxSkew
            && (lifetime is null || signature.Time > call.Now))
        {
            string problem = signature.Time < call.Now ? "Signature expired" : "Signature not yet current";
            return new(InvalidSignature, $"{problem}: its time is more than 15 minutes from {call.Now:s}Z");
        }

        AccessKey? key = KeyFormat.IsId(signature.KeyId)
            ? keys.Find(view, signature.KeyId) ?? ClusterKeys.FindCopied(view, signature.KeyId)
            : null;
        if (key is null || CallerOf(view, call.Shard, state, key) is not { } caller)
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

    // Returns null unless a presigned URL names its lifetime.
    private static TimeSpan? LifetimeOf(HttpRequest head) =>
        head.Header("authorization") is null && HttpSyntax.Number(head.Query("X-Amz-Expires")) is { } seconds
            ? TimeSpan.FromSeconds(Math.Min(seconds, MaxUrlSeconds))
            : null;

    // Without X-Amz-Target in the signature, the body of a GetItem could be sent again as a DeleteItem.
    private SignatureV4? SignatureOf(HttpRequest head)
    {
        SignatureV4? signature = head.Header("authorization") is not { } header
                ? SignatureV4.OfQuery(head, ServiceOf(head))
            : header.StartsWith(SignatureV4.Algorithm + " ", StringComparison.Ordinal)
                && SignatureV4.ParseTime(head.Header("x-amz-date") ?? head.Header("date")) is { } time
                ? SignatureV4.OfHeader(header, time, ServiceOf(head))
            : null;
        return signature?.Covers("host") == true
            && (signature.Covers("x-amz-target") || head.Header("x-amz-target") is null) ? signature : null;
    }

    /// <summary>Why a sender is not accepted.</summary>
    /// <param name="Code">The protocol's name of the error.</param>
    /// <param name="Message">The text for the client.</param>
    protected sealed record Refusal(string Code, string Message)
    {
        /// <summary>The user for the audit log. It is null if the request was no attempt to log in.</summary>
        public string? User { get; init; }

        /// <summary>The access key id for the audit log.</summary>
        public string? KeyId { get; init; }
    }
}
