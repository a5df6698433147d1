using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>
/// Whom a port lets in, and in whose name its clients speak. It knows the users as this node has applied them, soon after each change; what goes to the log or takes a linearizable
/// view is judged there, by the users of that moment.
/// </summary>
internal sealed class AccessGate(RedisKeyspace keyspace)
{
    private readonly Lock _gate = new();

    // Open until the users are read. A client that it admits is new, so the log checks that client again.
    private volatile AccessUser _default = AccessUser.Open;

    /// <summary>What was refused here lately.</summary>
    public AccessLog Log { get; } = new(keyspace.Node.Time);

    /// <summary>True if clients need no authentication, as far as this member knows.</summary>
    public bool IsOpen => IsAnonymous(_default);

    /// <summary>True if the default user needs no password, as far as this member knows.</summary>
    public bool AdmitsNewcomers => _default.IsOpen;

    /// <summary>True if a command may give the default user a password, or disable it.</summary>
    public static bool MaySetPassword(CommandSpec spec, Arguments words) => spec.Name == "acl|setuser"
        ? words[2].SequenceEqual("default"u8)
        : spec.HasAny(CommandTraits.ChangesSettings) && words.Has("requirepass"u8);

    /// <summary>True for a default user that needs no password and may do everything.</summary>
    public static bool IsAnonymous(AccessUser user) =>
        user is { IsUnlimited: true, IsOpen: true, Name: AccessUser.Default };

    /// <summary>Lets a client in who has said nothing yet, unless he has to show a password first. From then on he is to be among the keyspace's sessions.</summary>
    public void Admit(RedisSession session)
    {
        bool isLocked = keyspace.Node.Keyspaces.IsLocked; // The default user may not have been read yet.
        lock (_gate) { session.Access.Assigned = _default.IsOpen && !isLocked ? _default : null; }
    }

    /// <summary>Lets a client in who has shown a password. False: the users have changed meanwhile, so it is to be looked at again.</summary>
    public bool TryEnter(RedisSession session, AccessUser user)
    {
        lock (_gate)
        {
            if (user.Version < _default.Version) { return false; }
            session.Access.Assigned = user;
            return true;
        }
    }

    /// <summary>Takes the users of a newer state: who was deleted is cut off, as is who listens to what he may not hear any more.</summary>
    public void Renew(StructureReader state) =>
        Revoke(state.UsersVersion, state.FindUser).ForEach(static session => session.Cut());

    /// <summary>Does the same, but only stops their messages. Returns the clients that the caller must cut.</summary>
    public List<RedisSession> Revoke(ulong version, Func<string, AccessUser?> find)
    {
        var ended = new List<RedisSession>();
        lock (_gate)
        {
            if (version <= _default.Version) { return ended; }
            _default = find(AccessUser.Default)!;
            var users = new Dictionary<string, AccessUser?>(StringComparer.Ordinal) { [AccessUser.Default] = _default };
            foreach (RedisSession session in keyspace.Sessions.Values)
            {
                if (session.Access.Assigned is not { } old || old.Version >= version) { continue; }
                if (!users.TryGetValue(old.Name, out AccessUser? user)) { users[old.Name] = user = find(old.Name); }
                user = user?.ForSession(old.Made);
                if (user is null)
                {
                    ended.Add(session);
                    continue;
                }

                if (LosesFeed(session, old, user)) { ended.Add(session); }
                session.Access.Assigned = user;
            }
        }

        ended.AddRange(keyspace.Sentinels.Values.Select(static sentinel => sentinel.Events).Append(keyspace.Channels)
            .SelectMany(static all => all.Find(static (session, kind, name) => !session.Access.MayHear(kind, name))));
        foreach (RedisSession session in ended) { session.Access.IsRevoked = true; }
        return ended;
    }

    /// <summary>The keyspace was replaced by another one of its name: nobody is anybody any more.</summary>
    public void Forget()
    {
        lock (_gate) { _default = AccessUser.Open; }
        foreach (RedisSession session in keyspace.Sessions.Values) { session.Cut(); }
    }

    // MONITOR, SYNC and client tracking are authorized when they begin, so they end when the rights change.
    private bool LosesFeed(RedisSession session, AccessUser old, AccessUser now)
    {
        if (now.IsUnlimited || now.HasRightsOf(old)) { return false; }
        bool exports;
        lock (keyspace.Exports) { exports = keyspace.Exports.Contains(session); }
        return exports || keyspace.Monitors.Has(session) || session.Tracking.Mode is not null;
    }
}
