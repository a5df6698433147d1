using System.Text;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>
/// A session's user. The machine checks its commands where it applies them, by the user that their batch names. This
/// class checks only what the connection answers itself, and what is queued for a transaction.
/// </summary>
/// <param name="session">The session.</param>
internal sealed class SessionAccess(RedisSession session)
{
    private readonly RedisKeyspace _keyspace = session.Keyspace;
    private volatile AccessUser? _user;
    private volatile bool _isNew = true;

    /// <summary>The client's user; null if the client must authenticate first.</summary>
    /// <remarks>
    /// A newcomer loses its user when a password is set, and regains it if the log has admitted it before that.
    /// </remarks>
    public AccessUser? User => _user is { } user && (user.IsOpen || !_isNew) ? user : null;

    /// <summary>The user that <see cref="AccessGate"/> has assigned, even if a newcomer has lost it.</summary>
    public AccessUser? Assigned
    {
        get => _user;
        set => _user = value;
    }

    /// <summary>
    /// True while the client has shown no password, and neither the log nor a linearizable view has let it in. This
    /// node may not know yet that a password is needed.
    /// </summary>
    public bool IsNew => _isNew;

    /// <summary>The user that batches name. A client without a user must not pass for the default user.</summary>
    public AccessUser Caller => User ?? AccessUser.Nobody;

    /// <summary>True if the client's scripts run as drafts, so that it cannot delay any write.</summary>
    public bool DraftsScripts =>
        _user is { IsUnlimited: false, OnlyReads: true } && _keyspace.Node.Level >= FeatureLevel.RedisReaderDrafts;

    /// <summary>True once the client has lost the right to what it listens to. Nothing more is pushed to it.</summary>
    public bool IsRevoked { get; set; }

    /// <summary>True if the client may get a message of a channel to which it has subscribed.</summary>
    public bool MayReceive(ReadOnlySpan<byte> channel, ReadOnlySpan<byte> message) => !IsRevoked
        && (_user is not { HasHiddenKeys: true } user
            || !EventChoice.TryFindKey(channel, message, out ReadOnlySpan<byte> key) || user.MayRead(key));

    /// <summary>Notes that the log or a linearizable view has let the client in.</summary>
    public void Confirm() => _isNew = false;

    /// <summary>True if the client may listen to a channel or a pattern.</summary>
    public bool MayHear(ChannelKind kind, string name) => User is { } user &&
        (user.IsUnlimited || user.MayHear(Encoding.Latin1.GetBytes(name), isPattern: kind == ChannelKind.Pattern));

    /// <summary>Authenticates the client. If that fails, the error is written.</summary>
    /// <param name="words">The command.</param>
    /// <param name="name">Where the user's name stands; 0 if the client gave only a password.</param>
    /// <param name="password">Where the password stands.</param>
    /// <param name="reply">Gets the error.</param>
    /// <remarks>It reads a linearizable view, so a password that was changed at another node counts at once.</remarks>
    public async ValueTask<bool> LoginAsync(Arguments words, int name, int password, ReplyWriter reply)
    {
        string asked = name > 0 ? Encoding.Latin1.GetString(words[name]) : AccessUser.Default;
        while (true)
        {
            if (!_keyspace.TryFind(out ShardId shard, out string objection))
            {
                reply.Error(objection);
                return false;
            }

            ReadResult read = await _keyspace.Node.ReadAsync(shard, ReadLevel.Linearizable, session.Stops)
                .ConfigureAwait(false);
            if (read.View is not { } view)
            {
                session.Replies.Fail(read.Outcome, replies: 1);
                return false;
            }

            RedisLogin login;
            using (view)
            {
                long now = _keyspace.Node.AgreedTime.ToUnixTimeMilliseconds();
                login = new(new StructureReader(view, read.Clock, unixTime: 0, seed: 0), name > 0 ? asked : null, now);
            }

            if (name == 0 && login.NeedsNoPassword)
            {
                reply.Error(
                    "ERR AUTH <password> called without any password configured for the default user. " +
                    "Are you sure your configuration is correct?");
                return false;
            }

            AccessUser? user;
            try
            {
                user = await AuditedCommands.WatchLoginAsync(
                    session, asked, login.TryAsync(_keyspace.Name, words[password].ToArray(), session.Stops))
                    .ConfigureAwait(false);
            }
            catch (PasswordsBusyException)
            {
                session.Replies.Fail(RequestOutcome.TooBusy, replies: 1);
                return false;
            }

            if (user is null)
            {
                var denial = new AccessDenial(AccessReason.Password, Encoding.Latin1.GetString(words[0]));
                _keyspace.Access.Log.Add(asked, denial, session);
                AuditedCommands.RecordLogin(session, asked, isRight: false);
                reply.Error("WRONGPASS invalid username-password pair or user is disabled.");
                return false;
            }

            if (!_keyspace.Access.TryEnter(session, user)) { continue; }
            AuditedCommands.RecordLogin(session, asked, isRight: true);
            _isNew = false;
            return true;
        }
    }

    /// <summary>Admits a client that another member has let in. False: its user is gone or was replaced.</summary>
    public async ValueTask<bool> TryReturnAsync(string name, ulong made)
    {
        while (_keyspace.TryFind(out ShardId shard, out _))
        {
            ReadResult read = await _keyspace.Node.ReadAsync(shard, ReadLevel.Linearizable, session.Stops)
                .ConfigureAwait(false);
            if (read.View is not { } view) { return false; }
            AccessUser? user;
            using (view) { user = new StructureReader(view, read.Clock, unixTime: 0, seed: 0).FindUser(name); }
            user = user?.ForSession(made);
            if (user is null) { return false; }
            if (!_keyspace.Access.TryEnter(session, user)) { continue; }
            _isNew = false;
            return true;
        }

        return false;
    }

    /// <summary>Logs in a user of the cluster for whom a member vouches, if the keyspace admits that user.</summary>
    /// <returns>False if the users cannot be read now.</returns>
    public async ValueTask<bool> TryVouchAsync(string qualifiedName)
    {
        if (!_keyspace.TryFind(out ShardId shard, out _)) { return false; }
        ReadResult read = await _keyspace.Node.ReadAsync(shard, ReadLevel.Linearizable, session.Stops)
            .ConfigureAwait(false);
        using IReadView? view = read.View;
        if (view is null) { return false; }
        string name = Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(qualifiedName));
        AccessUser? user = new StructureReader(view, read.Clock, unixTime: 0, seed: 0).FindUser(name);
        _isNew = user is null;
        return user is null || _keyspace.Access.TryEnter(session, user);
    }

    /// <summary>Forgets the client's user.</summary>
    public void Logout()
    {
        _isNew = true;
        _keyspace.Access.Admit(session);
    }

    /// <summary>Returns null if a command may go on to where it is run or queued.</summary>
    public string? Objection(CommandSpec spec, Arguments words)
    {
        AccessUser? user = User;
        if (user is { IsUnlimited: true }) { return null; }
        if (user is null) { return (spec.Flags & CommandFlags.NoAuth) != 0 ? null : "NOAUTH Authentication required."; }
        bool isQueued = session.Transaction.IsOpen;
        if ((!isQueued && DoorVerbs.Find(spec) is null) || user.Judge(spec, words) is not { } denial) { return null; }
        CommandContext context = isQueued ? CommandContext.Transaction : CommandContext.Single;
        _keyspace.Access.Log.Add(user.ShownName, denial with { Context = context }, session);
        return denial.Error;
    }

    /// <summary>
    /// Brings the client's permissions up to date, because the other shards trust the permissions that this member
    /// sends. Returns an error, or null if the client may use those shards.
    /// </summary>
    /// <param name="first">The shard that stores the users. This member's replica of it may lag.</param>
    public async ValueTask<string?> ObjectionToUserAsync(ShardId first)
    {
        if (!_isNew && AccessGate.IsAnonymous(Caller)) { return null; }
        ReadResult read = await _keyspace.Node.ReadAsync(first, ReadLevel.Linearizable).ConfigureAwait(false);
        if (read.View is not { } view)
        {
            return OutcomeErrors.OfRead(read.Outcome);
        }

        try
        {
            AccessUser caller = Caller;
            var reader = new StructureReader(view, read.Clock, unixTime: 0, seed: 0, caller, _isNew);
            if (reader.IsNobody) { return new AccessDenial(AccessReason.User, "").Error; }
            _isNew = false;
            if (reader.UsersVersion > caller.Version) { _keyspace.Access.Renew(reader); }
            return null;
        }
        catch (CorruptFileException damage)
        {
            _keyspace.Node.ReportCorruption(first, damage);
            return OutcomeErrors.NoShard;
        }
        finally
        {
            view.Dispose();
        }
    }
}
