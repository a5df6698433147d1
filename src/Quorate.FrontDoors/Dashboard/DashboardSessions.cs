using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using Quorate.FrontDoors.Admin;
using Quorate.FrontDoors.Etcd;

namespace Quorate.FrontDoors.Dashboard;

/// <summary>
/// Who has logged in. A session is a random word that the browser keeps; what it stands for is looked at with each request, so it ends with the token that opened it, with the user,
/// and with his password. They live in memory: after a restart everybody logs in again.
/// </summary>
/// <param name="token">As of <see cref="DashboardOptions.Token"/>.</param>
/// <param name="users">Checks the passwords of users; null where there are none.</param>
internal sealed class DashboardSessions(Func<string?> token, Func<Logins?> users)
{
    /// <summary>What a login form shows in place of etcd's error text.</summary>
    public const string WrongPassword = "The user name or password is wrong.";

    private const int Most = 1000;
    private static readonly TimeSpan LongestRest = TimeSpan.FromHours(12); // Of a user; a working day.

    private readonly ConcurrentDictionary<string, Entry> _entries = new(StringComparer.Ordinal);

    /// <summary>True if names and passwords are asked for, as far as this node knows.</summary>
    public async ValueTask<bool> AskForUsersAsync(CancellationToken stop) =>
        users() is { } logins && await logins.AsksForUsers(stop).ConfigureAwait(false);

    /// <summary>Begins a session for a token; null if it is a wrong one.</summary>
    public string? Begin(string? shown) => IsToken(shown) ? Add(new Entry("", 0, HashOf(shown!))) : null;

    /// <summary>Begins a session for a user.</summary>
    /// <returns>The session, or why there is none.</returns>
    public async ValueTask<(string? Session, string? Problem)> BeginAsync(string name, string password, CancellationToken stop)
    {
        if (users() is not { } logins) { return (null, "Authentication is not enabled."); }
        (long revision, EtcdError? error) = await logins.Recognize(name, password, stop).ConfigureAwait(false);
        if (error == EtcdErrors.AuthFailed) { return (null, WrongPassword); }
        return error is null ? (Add(new Entry(name, revision, [])), null) : (null, error.Message);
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
        if (session is null || !_entries.TryGetValue(session, out Entry? entry)) { return null; }
        long now = Environment.TickCount64;
        bool isRested = now - entry.Used > LongestRest.TotalMilliseconds;
        entry.Used = now;
        if (entry.User.Length == 0 && !hasUsers && IsHashOfToken(entry.Hash)) { return new DashboardSession("", from); }
        if (entry.User.Length > 0 && hasUsers && !isRested && await users()!.RightsOf(entry.User, entry.Revision, stop).ConfigureAwait(false) is { } isRoot)
        {
            return new DashboardSession(entry.User, from) { IsRoot = isRoot };
        }

        End(session);
        return null;
    }

    /// <summary>Ends a session.</summary>
    public void End(string? session)
    {
        if (session is not null) { _entries.TryRemove(session, out _); }
    }

    // Who can read the token can read the node's files. So he sees its state, but is nobody to its users unless he says more.
    private async ValueTask<DashboardSession> UserOfAsync(DashboardLogin? login, string from, CancellationToken stop)
    {
        if (login is not null)
        {
            (long revision, EtcdError? error) = await users()!.Recognize(login.Name, login.Password, stop).ConfigureAwait(false);
            if (error is null) { return new DashboardSession(login.Name, from) { IsRoot = await users()!.RightsOf(login.Name, revision, stop).ConfigureAwait(false) == true }; }
        }

        return new DashboardSession("", from) { IsRoot = false };
    }

    private string Add(Entry entry)
    {
        while (_entries.Count >= Most) { End(_entries.MinBy(static pair => pair.Value.Used).Key); }
        string session = RandomNumberGenerator.GetHexString(32, lowercase: true);
        _entries[session] = entry;
        return session;
    }

    private bool IsToken(string? shown) => shown is not null && IsHashOfToken(HashOf(shown));

    private bool IsHashOfToken(byte[] hash) => token() is { Length: > 0 } right && CryptographicOperations.FixedTimeEquals(hash, HashOf(right));

    private static byte[] HashOf(string text) => SHA256.HashData(Encoding.UTF8.GetBytes(text));

    private sealed class Entry(string user, long revision, byte[] hash)
    {
        public string User => user;

        // Of the user's password.
        public long Revision => revision;

        // Of the token.
        public byte[] Hash => hash;

        public long Used { get; set; } = Environment.TickCount64;
    }
}
