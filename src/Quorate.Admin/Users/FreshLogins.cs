using Quorate.Rpc;

namespace Quorate.Admin;

/// <summary>
/// Remembers the last logins at this member. etcd's call for a new password cannot carry the current one, but etcdctl
/// has sent that just before. Thread-safe.
/// </summary>
/// <param name="clock">The member's clock.</param>
internal sealed class FreshLogins(TimeProvider clock)
{
    private const int MaxCount = 256;

    private static readonly TimeSpan Life = TimeSpan.FromSeconds(10);

    private readonly Queue<(byte[] Hash, long PasswordRevision, long Time)> _logins = new();

    /// <summary>Notes a new token, and returns it.</summary>
    public string Note(string token, long passwordRevision)
    {
        lock (_logins)
        {
            if (_logins.Count == MaxCount) { _logins.Dequeue(); }
            _logins.Enqueue((TokenUses.HashOf(token), passwordRevision, clock.GetTimestamp()));
            return token;
        }
    }

    /// <summary>True if a token has just been given for the password of this revision.</summary>
    public bool Has(string token, long passwordRevision)
    {
        byte[] hash = TokenUses.HashOf(token);
        lock (_logins)
        {
            return _logins.Any(one => one.PasswordRevision == passwordRevision && one.Hash.AsSpan().SequenceEqual(hash)
                && clock.GetElapsedTime(one.Time) < Life);
        }
    }
}
