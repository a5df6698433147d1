using System.Text;
using Quorate.Doors.Common;
using Quorate.Redis.Machine;
using Quorate.StateMachines.Common;

namespace Quorate.Redis.Door;

/// <summary>The users that a login may mean, as of one state. The cluster's user comes first.</summary>
internal sealed class RedisLogin
{
    private readonly string _name;
    private readonly ClusterUser? _copied;
    private readonly AccessUser? _ofCluster;
    private readonly AccessUser? _own;
    private readonly ReadOnlyMemory<byte> _anyPassword;

    /// <param name="state">The keyspace's first shard. It is not read after the constructor.</param>
    /// <param name="name">The name, with a character for each byte; null if the client gave only a password.</param>
    /// <param name="now">The agreed time in Unix milliseconds. Without it, no old password counts.</param>
    public RedisLogin(StructureReader state, string? name, long now = long.MaxValue)
    {
        if (name is not null) { _anyPassword = ClusterUsers.AnyPassword(state.Store); }
        _name = name ??= AccessUser.Default;
        _own = state.FindUser(name);
        ClusterUser? copied = ClusterUsers.Find(state.Store, Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(name)));
        if (copied is null) { return; }
        _ofCluster = state.FindUser(Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(copied.QualifiedName)));
        _copied = _ofCluster is null ? null : copied with { History = copied.History?.At(now) };
    }

    /// <summary>True if any user has the name.</summary>
    public bool Exists => _copied is not null || _own is not null;

    /// <summary>True if only the keyspace has such a user, and that one accepts any password.</summary>
    public bool NeedsNoPassword => _copied is null && _own is { NeedsNoPassword: true };

    /// <summary>Returns the user with this password, or null. A slow hash runs on a thread of its own.</summary>
    public async ValueTask<AccessUser?> TryAsync(string keyspace, byte[] password, CancellationToken stop)
    {
        string text = Encoding.UTF8.GetString(password);
        var login = new LoginAttempt(keyspace, _name, text);
        if (await Passwords.MatchCopied(_copied, login, stop).ConfigureAwait(false) is { } user)
        {
            return _ofCluster!.ForSession((ulong)user.PasswordRevision);
        }

        if (_own?.Takes(password) != true)
        {
            await Passwords.HideAbsenceAsync(_copied, _anyPassword, login, stop).ConfigureAwait(false);
            return null;
        }

        if (!_own.NeedsNoPassword) { Passwords.NoteOwnLogin(_copied, text); }
        return _own;
    }
}
