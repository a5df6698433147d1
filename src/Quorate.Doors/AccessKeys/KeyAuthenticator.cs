using System.Buffers.Text;
using System.Net;
using System.Text;
using Quorate.Core;
using Quorate.Doors.Audit;
using Quorate.Doors.Common;
using Quorate.StateMachines.Common;

namespace Quorate.Doors.AccessKeys;

/// <summary>
/// The base of what identifies the senders of one connection's requests. It caches only derived values, so each request
/// still reads its key.
/// </summary>
/// <param name="door">The door's name in the audit log.</param>
/// <param name="keyspace">The connection's keyspace.</param>
/// <param name="client">The client's address.</param>
internal abstract class KeyAuthenticator(string door, KeyspaceHandle keyspace, IPAddress client) : IDisposable
{
    /// <summary>How the Authorization header begins with which the console sends a password.</summary>
    public const string Basic = "Basic ";

    private SigningKey? _signingKey;
    private (ShardId Shard, KvAuthState State, string User) _ownerOf;
    private KeyOwner? _owner;
    private string? _auditedKey;

    /// <summary>The qualified name of the user for whom a member vouches on this connection, or null.</summary>
    public string? VouchedUser { get; init; }

    /// <summary>The time by which keys and old passwords expire, in Unix milliseconds.</summary>
    protected long AgreedTime => keyspace.Node.AgreedTime.ToUnixTimeMilliseconds();

    /// <inheritdoc/>
    public void Dispose() => _signingKey?.Dispose();

    /// <summary>Decodes a header that begins with <see cref="Basic"/>. Returns null if it is malformed.</summary>
    public static (string Name, string Password)? LoginOf(string header)
    {
        string encoded = header[Basic.Length..];
        string text = Base64.IsValid(encoded) ? Encoding.UTF8.GetString(Convert.FromBase64String(encoded)) : "";
        return text.Split(':', 2) is [var name, var password] ? (name, password) : null;
    }

    /// <summary>Returns the sender of a request without credentials.</summary>
    protected KeyCaller WithoutUser(KvAuthState state) =>
        state.IsEnabled || keyspace.Node.Keyspaces.IsLocked ? KeyCaller.Anonymous : KeyCaller.Open;

    /// <summary>Returns the <see cref="VouchedUser"/> with its rights; null unless the keyspace admits one.</summary>
    protected KeyCaller? Vouched(IStoreReader view) =>
        VouchedUser is not null && KeyOwner.Find(view, VouchedUser) is { Caller.Access.OfCluster: not null } owner
            ? owner.Caller
            : null;

    /// <summary>Returns the user of a key with its rights; null if the key has expired or its user is gone.</summary>
    protected KeyCaller? CallerOf(IStoreReader view, ShardId shard, KvAuthState state, AccessKey key)
    {
        if (key.Expires is { } end && end <= AgreedTime) { return null; }
        if (_ownerOf != (shard, state, key.User))
        {
            _owner = KeyOwner.Find(view, key.User);
            _ownerOf = (shard, state, key.User);
        }

        return _owner?.Has(key) == true ? _owner.Caller : null;
    }

    /// <summary>Returns a signing key, which is valid until the next call.</summary>
    protected SigningKey SigningKeyOf(string secret, string scope)
    {
        if (_signingKey?.IsFor(secret, scope) == true) { return _signingKey; }
        _signingKey?.Dispose();
        return _signingKey = new SigningKey(secret, scope);
    }

    /// <summary>Returns the user with a password that the console has sent, or null.</summary>
    protected ValueTask<KvUser?> RecognizeAsync(
        Passwords passwords, LoginCandidates users, string name, string password, CancellationToken stop) =>
        keyspace.Audit.WatchLoginAsync(
            passwords.Recognize(users, new(keyspace.Name, name, password), keyspace.PasswordCost, stop),
            door, keyspace.Name, name, client.ToString());

    /// <summary>Records a login, unless the connection's previous one has used the same key.</summary>
    protected void AuditUse(AccessKey key)
    {
        if (_auditedKey != key.Id) { Audit(refusal: null, key.User, key.Id); }
        _auditedKey = key.Id;
    }

    /// <summary>Records a login. Leave out an unknown id, because it may be a secret in the wrong place.</summary>
    protected void Audit(string? refusal, string user, string? keyId) => keyspace.Audit.Write(new(
        AuditEvent.Login, door, keyspace.Name, ClusterUser.Shown(user), client.ToString(),
        refusal is null ? AuditOutcome.Ok : AuditOutcome.Denied)
    {
        Reason = refusal,
        Details = keyId is null ? [] : [new("key", keyId)],
    });
}
