using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using Quorate.Doors.Dashboard;
using Quorate.Node;
using Quorate.Rpc;

namespace Quorate.Admin.Dashboard;

/// <summary>
/// Who has logged in. A session is a random word that the browser keeps; what it stands for is looked at with each request, so it ends with the token that opened it, with the user,
/// and with his password. They live in memory: after a restart everybody logs in again.
/// </summary>
/// <param name="clock">The member's clock.</param>
/// <param name="token">As of <see cref="DashboardOptions.Token"/>.</param>
/// <param name="users">Checks the passwords of users; null where there are none.</param>
internal sealed class DashboardSessions(MemberClock clock, Func<string?> token, Func<ClusterLogins?> users)
{
    private const int Most = 1000;
    private static readonly TimeSpan LongestRest = TimeSpan.FromHours(12); // Of a user; a working day.

    private readonly ConcurrentDictionary<string, Entry> _entries = new(StringComparer.Ordinal);

    /// <summary>True if names and passwords are asked for, as far as this node knows.</summary>
    public async ValueTask<bool> AskForUsersAsync(CancellationToken stop) =>
        users() is { } logins && await logins.AreRequiredAsync(stop).ConfigureAwait(false);

    /// <summary>Begins a session for a token; null if it is a wrong one.</summary>
    public string? Begin(string? shown) => IsToken(shown) ? Add("", 0, HashOf(shown!)) : null;

    /// <summary>Begins a session for a user.</summary>
    /// <returns>The session, or why there is none.</returns>
    public async ValueTask<(string? Session, string? Problem)> BeginAsync(string name, string password, CancellationToken stop)
    {
        if (users() is not { } logins) { return (null, "Authentication is not enabled."); }
        (UserRights? rights, RpcError? error) = await logins.LoginAsync(name, password, stop).ConfigureAwait(false);
        return rights is null
            ? (null, error == RpcErrors.AuthFailed ? DashboardAnswer.WrongPassword : error!.Message)
            : (Add(name, rights.PasswordRevision, Encoding.UTF8.GetBytes(password)), null);
    }

    /// <summary>Who sends a request; null if he has to log in.</summary>
    /// <param name="session">What his browser has kept.</param>
    /// <param name="bearer">The token, which a program can show with each request.</param>
    /// <param name="login">The name and password that came with it.</param>
    /// <param name="from">His address.</param>
    /// <param name="stop">He has gone.</param>
    public async ValueTask<DashboardSession?> FindAsync(string? session, string? bearer, DashboardLogin? login, string from, CancellationToken stop)
    {
        bool hasUsers = await AskForUsersAsync(stop).ConfigureAwait(false);
        if (IsToken(bearer)) { return hasUsers ? await UserOfAsync(login, from, stop).ConfigureAwait(false) : new DashboardSession("", from); }
        if (session is null || !_entries.TryGetValue(KeyOf(session), out Entry? entry)) { return null; }
        long now = clock.Milliseconds;
        bool isRested = now - entry.Used > LongestRest.TotalMilliseconds;
        entry.Used = now;
        byte[] secret = Mask(entry.Secret, session);
        if (entry.User.Length == 0 && !hasUsers && IsHashOfToken(secret)) { return new DashboardSession("", from); }
        if (entry.User.Length > 0 && hasUsers && !isRested)
        {
            (UserRights? rights, RpcError? error) =
                await users()!.RenewAsync(entry.User, entry.Revision, stop).ConfigureAwait(false);
            if (rights is not null) { return Of(new(entry.User, Encoding.UTF8.GetString(secret)), rights, from); }
            if (error != RpcErrors.AuthFailed) { return null; } // The session resumes when the users can be read.
        }

        End(session);
        return null;
    }

    /// <summary>Ends a session.</summary>
    public void End(string? session)
    {
        if (session is not null) { _entries.TryRemove(KeyOf(session), out _); }
    }

    private static DashboardSession Of(DashboardLogin login, UserRights rights, string from) =>
        new(login.Name, from) { IsRoot = rights.IsRoot, Rights = rights, Login = login };

    // The token proves access to the files of the member. Its holder sees the state, and is a user only with a login.
    private async ValueTask<DashboardSession> UserOfAsync(DashboardLogin? login, string from, CancellationToken stop) =>
        login is not null
        && await users()!.LoginAsync(login.Name, login.Password, stop).ConfigureAwait(false) is ({ } rights, _)
            ? Of(login, rights, from)
            : new DashboardSession("", from) { IsRoot = false };

    private string Add(string user, long revision, byte[] secret)
    {
        while (_entries.Count >= Most) { _entries.TryRemove(_entries.MinBy(static one => one.Value.Used).Key, out _); }
        string session = RandomNumberGenerator.GetHexString(32, lowercase: true);
        _entries[KeyOf(session)] = new Entry(user, revision, Mask(secret, session)) { Used = clock.Milliseconds };
        return session;
    }

    // Only the browser keeps the session's word, so the table alone reveals neither a session nor a password.
    private static string KeyOf(string session) => Convert.ToHexString(HashOf(session));

    // Encrypts and decrypts. Each word is random and masks one secret.
    private static byte[] Mask(byte[] secret, string session)
    {
        if (secret.Length == 0) { return []; }
        byte[] masked = HKDF.DeriveKey(HashAlgorithmName.SHA256, Encoding.UTF8.GetBytes(session), secret.Length);
        for (int i = 0; i < masked.Length; i++) { masked[i] ^= secret[i]; }
        return masked;
    }

    private bool IsToken(string? shown) => shown is not null && IsHashOfToken(HashOf(shown));

    private bool IsHashOfToken(byte[] hash) => token() is { Length: > 0 } right && CryptographicOperations.FixedTimeEquals(hash, HashOf(right));

    private static byte[] HashOf(string text) => SHA256.HashData(Encoding.UTF8.GetBytes(text));

    private sealed class Entry(string user, long revision, byte[] secret)
    {
        public string User => user;

        // Of the user's password.
        public long Revision => revision;

        // Masked: the hash of the token, or the user's password, with which the session logs in to keyspaces.
        public byte[] Secret => secret;

        public required long Used { get; set; }
    }
}
