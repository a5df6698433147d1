using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Quorate.Node;
using Quorate.StateMachines.Common;

namespace Quorate.Doors.Common;

/// <summary>
/// Hashes passwords and compares them with hashes, in the order of <see cref="PasswordQueue"/>. Remembers for a short
/// time that one was right, because etcd's clients log in for each command. Any thread.
/// </summary>
/// <remarks>
/// It remembers a keyed hash of the stored hash and the password. That the one was made of the other stays true, so there is nothing to forget when users
/// change: a new password has another stored hash, as has a user who was deleted and added again. What is not remembered costs a whole comparison,
/// a wrong password each time. A client could test guesses against the cache for free, by hanging up unless the reply
/// comes at once. So after a miss, the cache answers for that hash only during a turn, which a wrong guess uses up.
/// </remarks>
internal sealed class Passwords
{
    /// <summary>How long a login spares the next ones the work: as long as etcd's tokens are good.</summary>
    public const long RememberedMilliseconds = 300_000;

    /// <summary>For how long after a miss the logins with the same stored hash wait for a turn.</summary>
    public const long DoubtMilliseconds = 2000;

    // The processors are the process's, whichever keyspace is logged in to.
    private static readonly PasswordQueue Turns = new(ServerThreads.Cores, maxWaiting: 4096);

    // Every kind of keyspace has the passwords of the cluster's users in the form of the default keyspace.
    private static readonly Passwords OfCluster = new(PasswordForm.Hash);

    private readonly Lock _gate = new();
    private readonly byte[] _secret = RandomNumberGenerator.GetBytes(32);
    private readonly Dictionary<UInt128, long> _right = [];
    private readonly Dictionary<UInt128, long> _doubted = [];
    private readonly PasswordForm _form;
    private readonly Func<long> _milliseconds;

    /// <param name="form">What is stored of them.</param>
    public Passwords(PasswordForm form)
    {
        _form = form;
        _milliseconds = static () => Environment.TickCount64;
    }

    /// <param name="compare">True if the hash was made of the password.</param>
    /// <param name="milliseconds">A clock.</param>
    internal Passwords(Func<ReadOnlyMemory<byte>, string, bool> compare, Func<long> milliseconds)
    {
        _form = PasswordForm.Hash with { IsOf = compare };
        _milliseconds = milliseconds;
    }

    /// <summary>What is to be stored of a password.</summary>
    public Task<byte[]> Hash(LoginAttempt login, int cost, CancellationToken stop) =>
        Turns.RunAsync(login, () => _form.Make(login.Password, cost), stop);

    /// <summary>What is to be stored of a password that is valid beside an old one.</summary>
    public Task<byte[]> HashBeside(ReadOnlyMemory<byte> old, LoginAttempt login, int cost, CancellationToken stop) =>
        _form.MakeBeside is { } make
            ? Turns.RunAsync(login, () => make(login.Password, old), stop)
            : Hash(login, cost, stop);

    /// <summary>True if the hash was made of the password.</summary>
    /// <param name="hash">Empty for who has none, or is not there: no password is right, and the time that takes does not tell.</param>
    /// <param name="login">What the client has sent.</param>
    /// <param name="cost">Of hashes that are made now.</param>
    /// <param name="stop">Ends the wait for a processor.</param>
    public async ValueTask<bool> IsRight(
        ReadOnlyMemory<byte> hash, LoginAttempt login, int cost, CancellationToken stop)
    {
        UInt128 owner = ProofOf(hash.Span, "");
        if (hash.IsEmpty) { hash = _form.OfNone(cost); }
        UInt128 proof = ProofOf(hash.Span, login.Password);
        return RecallAtOnce(owner, proof) ?? await Turns
            .RunAsync(login, () => Compare(hash, login.Password, owner, proof), stop).ConfigureAwait(false);
    }

    /// <summary>Finds the user that a login means; null if there is none, after the same work for any name.</summary>
    /// <param name="users">The users with the name.</param>
    /// <param name="login">What the client has sent.</param>
    /// <param name="cost">Of hashes that are made now.</param>
    /// <param name="stop">Ends the wait for a processor.</param>
    public async ValueTask<KvUser?> Recognize(
        LoginCandidates users, LoginAttempt login, int cost, CancellationToken stop)
    {
        (ClusterUser? copied, KvUser? own, ReadOnlyMemory<byte> anyPassword) = users;
        if (await MatchCopied(copied, login, stop).ConfigureAwait(false) is { } ofCluster) { return ofCluster; }
        own = await Match(own, login, cost, stop).ConfigureAwait(false);
        if (own is null)
        {
            await HideAbsenceAsync(copied, anyPassword, login, stop).ConfigureAwait(false);
            return null;
        }

        NoteOwnLogin(copied, login.Password);
        return own;
    }

    /// <summary>Returns a user of the cluster with the password that the login has; null if it has neither.</summary>
    public static async ValueTask<KvUser?> MatchCopied(ClusterUser? user, LoginAttempt login, CancellationToken stop) =>
        user is { Password.IsEmpty: false }
            ? await OfCluster.Match(user.AsUser, login, cost: 0, stop).ConfigureAwait(false)
            : null;

    /// <summary>
    /// Does the work that <see cref="MatchCopied"/> has skipped for a missing user, so that the duration of a failed
    /// login does not reveal which names the cluster has.
    /// </summary>
    /// <param name="user">The cluster's user with the name.</param>
    /// <param name="anyPassword">As <see cref="ClusterUsers.AnyPassword"/>.</param>
    /// <param name="login">What the client has sent.</param>
    /// <param name="stop">Ends the wait for a processor.</param>
    public static Task HideAbsenceAsync(
        ClusterUser? user, ReadOnlyMemory<byte> anyPassword, LoginAttempt login, CancellationToken stop) =>
        user is { Password.IsEmpty: false } || anyPassword.IsEmpty
            ? Task.CompletedTask
            : Turns.RunAsync(login, () => PasswordForm.Hash.IsOf(anyPassword, login.Password), stop);

    /// <summary>
    /// Remembers that the right password of a keyspace's user is wrong for the cluster's user with the same name. The
    /// next logins of the former then need no slow comparison.
    /// </summary>
    public static void NoteOwnLogin(ClusterUser? copied, string password)
    {
        if (copied is not null) { OfCluster.Remember(~OfCluster.ProofOf(copied.Password.Span, password)); }
        if (copied?.History?.Old is { } old) { OfCluster.Remember(~OfCluster.ProofOf(old.Hash.Span, password)); }
    }

    private async ValueTask<KvUser?> Match(KvUser? user, LoginAttempt login, int cost, CancellationToken stop)
    {
        ReadOnlyMemory<byte> hash = user is { HasPassword: true } ? user.Password : default;
        if (await IsRight(hash, login, cost, stop).ConfigureAwait(false) && !hash.IsEmpty) { return user; }
        KvUser? old = user?.WithOldPassword();
        if (old is null || !await IsRight(old.Password, login, cost, stop).ConfigureAwait(false)) { return null; }

        // Clients that still use the old password must not pay for a comparison with the new one at each login.
        Remember(~ProofOf(hash.Span, login.Password));
        return old;
    }

    private bool Compare(ReadOnlyMemory<byte> hash, string password, UInt128 owner, UInt128 proof)
    {
        // Of equal logins that waited together one does the work.
        if (Recall(proof) is { } known) { return known; }
        if (!_form.IsOf(hash, password)) { return false; }
        Remember(proof);
        lock (_gate) { _doubted.Remove(owner); }
        return true;
    }

    private bool? Recall(UInt128 proof) => IsRemembered(proof) ? true : IsRemembered(~proof) ? false : null;

    private bool? RecallAtOnce(UInt128 owner, UInt128 proof)
    {
        long now = _milliseconds();
        lock (_gate)
        {
            // Misses do not extend a doubt, or its end would reveal which of the waiting guesses was right.
            if (_doubted.TryGetValue(owner, out long end) && now < end) { return null; }
            if (Recall(proof) is { } known) { return known; }
            DropExpired(_doubted, now);
            _doubted[owner] = now + DoubtMilliseconds;
            return null;
        }
    }

    private static void DropExpired(Dictionary<UInt128, long> ends, long now)
    {
        foreach ((UInt128 key, long end) in ends)
        {
            if (end <= now) { ends.Remove(key); }
        }
    }

    private void Remember(UInt128 proof)
    {
        long now = _milliseconds();
        lock (_gate)
        {
            DropExpired(_right, now);
            _right[proof] = now + RememberedMilliseconds;
        }
    }

    private bool IsRemembered(UInt128 proof)
    {
        lock (_gate) { return _right.TryGetValue(proof, out long end) && _milliseconds() < end; }
    }

    // Half of a keyed hash is as good as the whole.
    private UInt128 ProofOf(ReadOnlySpan<byte> hash, string password)
    {
        Span<byte> proof = stackalloc byte[HMACSHA256.HashSizeInBytes];
        HMACSHA256.HashData(_secret, [.. hash, .. Encoding.UTF8.GetBytes(password)], proof);
        return BinaryPrimitives.ReadUInt128LittleEndian(proof);
    }
}
