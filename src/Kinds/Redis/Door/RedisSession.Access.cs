using System.Text;
using Quorate.Core;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/*
 * In whose name the client speaks. Commands of the machine are judged where they are applied, by the user whom their batch names; here only what the connection itself answers,
 * and what is queued for a transaction.
 */
internal sealed partial class RedisSession
{
    private volatile AccessUser? _user;
    private volatile bool _isNew = true;
    private bool _isChangingUsers;

    /// <summary>Who the client is; null if he has to say it first.</summary>
    public AccessUser? User
    {
        get => _user;
        set => _user = value;
    }

    /// <summary>The user's name.</summary>
    public string UserName => (_user ?? AccessUser.Open).Name;

    /// <summary>True as long as he has shown no password, and neither the log nor a linearizable view has let him in: this node may not know yet that one is needed.</summary>
    public bool IsNew => _isNew;

    // Of a client who is nobody any more no command may be taken for the default user's.
    private AccessUser Caller => _user ?? AccessUser.Nobody;

    /// <summary>What he may send.</summary>
    public RespLimits LimitsOf(RespLimits limits) => _user is null ? RespLimits.Unauthenticated : limits;

    /// <summary>True if he may listen to a channel or a pattern.</summary>
    public bool MayHear(ChannelKind kind, string name) => _user is { } user && (user.IsUnlimited || user.MayHear(Encoding.Latin1.GetBytes(name), isPattern: kind == ChannelKind.Pattern));

    /// <summary>Says who he is. The answer is written if he is not.</summary>
    /// <param name="words">The command.</param>
    /// <param name="name">Where the user's name stands; 0: he has given a password alone.</param>
    /// <param name="password">Where the password stands.</param>
    /// <param name="reply">Gets the objection.</param>
    /// <remarks>By a linearizable view: a password that was changed at another node opens nothing here, and a new one is good at once.</remarks>
    public async ValueTask<bool> LoginAsync(Arguments words, int name, int password, ReplyWriter reply)
    {
        string asked = name > 0 ? Encoding.Latin1.GetString(words[name]) : AccessUser.Default;
        while (true)
        {
            if (!Keyspace.TryFind(out ShardId shard, out string objection))
            {
                reply.Error(objection);
                return false;
            }

            ReadResult read = await Keyspace.Node.ReadAsync(shard, ReadLevel.Linearizable, Gone).ConfigureAwait(false);
            if (read.View is not { } view)
            {
                Fail(read.Outcome, replies: 1);
                return false;
            }

            AccessUser? user;
            using (view) { user = new StructureReader(view, read.Clock, unixTime: 0, seed: 0).FindUser(asked); }
            if (name == 0 && user!.NeedsNoPassword)
            {
                reply.Error("ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?");
                return false;
            }

            if (user is null || !user.Takes(words[password]))
            {
                Keyspace.Access.Log.Add(asked, new AccessDenial(AccessReason.Password, Encoding.Latin1.GetString(words[0])), this);
                reply.Error("WRONGPASS invalid username-password pair or user is disabled.");
                return false;
            }

            if (!Keyspace.Access.TryEnter(this, user)) { continue; }
            _isNew = false;
            return true;
        }
    }

    /// <summary>Forgets who he is.</summary>
    public void Logout()
    {
        _isNew = true;
        Keyspace.Access.Admit(this);
    }

    /// <summary>Ends the connection. Who has changed the users himself still gets his answer.</summary>
    public void Cut()
    {
        IsClosing = true;
        if (!_isChangingUsers) { Kill(); }
    }

    // Null if a command may go on to where it is run or queued.
    private string? AccessObjection(CommandSpec spec, Arguments words)
    {
        AccessUser? user = _user;
        if (user is { IsUnlimited: true }) { return null; }
        if (user is null) { return (spec.Flags & CommandFlags.NoAuth) != 0 ? null : "NOAUTH Authentication required."; }
        if ((_transaction is null && DoorVerbs.Find(spec.Name) is null) || user.Judge(spec, words) is not { } denial) { return null; }
        Keyspace.Access.Log.Add(user.Name, denial with { Context = _transaction is null ? CommandContext.Single : CommandContext.Transaction }, this);
        return denial.Error;
    }

    private async ValueTask ChangeUsersAsync(CommandSpec spec, Arguments words)
    {
        _isChangingUsers = true;
        await TakeAloneAsync(spec, words).ConfigureAwait(false);
        _isChangingUsers = false;
    }

    private void Settle() => Keyspace.Access.Log.Take(this);
}
