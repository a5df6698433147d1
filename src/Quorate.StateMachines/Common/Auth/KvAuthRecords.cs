using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Quorate.StateMachines.Common;

/// <summary>Why the cluster's users count in a keyspace that requires a login. The numbers are stored.</summary>
public enum ClusterTrust
{
    /// <summary>They do not count.</summary>
    None = 0,

    /// <summary>The keyspace was open when the lock arrived.</summary>
    UntilUnlock = 1,

    /// <summary>An administrator of the keyspace has agreed.</summary>
    Agreed = 2,
}

/// <summary>Whether requests are judged by who sent them, and how often users and roles were changed.</summary>
/// <param name="IsEnabled">If not, anybody may do anything.</param>
/// <param name="Revision">1 on a new store; one more for each change of users, roles or permissions, and for disabling.</param>
/// <param name="TokensSince">Tokens made at an earlier revision are not good any more.</param>
public readonly record struct KvAuthState(bool IsEnabled, long Revision, long TokensSince)
{
    /// <summary>True if the keyspace has applied the cluster's lock. <see cref="IsEnabled"/> is then true.</summary>
    public bool IsLocked { get; init; }

    /// <summary>True if the lock alone enables authentication, and the keyspace itself has not enabled it.</summary>
    public bool IsOnlyLocked { get; init; }

    /// <summary>True for the default keyspace once an operator has granted a keyspace or locked the cluster.</summary>
    public bool IsSource { get; init; }

    /// <summary>True for another keyspace once it has a copy of the cluster's users.</summary>
    public bool HasCopy { get; init; }

    /// <summary>Why the users in that copy count while the keyspace requires a login.</summary>
    public ClusterTrust Trust { get; init; }

    /// <summary>True if they do.</summary>
    public bool TrustsCluster => Trust != ClusterTrust.None;

    /// <summary>
    /// True if the default keyspace stores passwords also in the forms of other kinds, which are easier to guess. It
    /// does so once it is a source, and while its users are prepared. Enabling authentication alone deletes them.
    /// </summary>
    public bool KeepsVerifiers => IsSource || !IsEnabled;

    /// <summary>The state of a keyspace that has a copy with or without the lock.</summary>
    internal KvAuthState WithCopy(bool isLocked)
    {
        bool isEnabledHere = IsEnabled && !IsOnlyLocked;
        return this with
        {
            IsEnabled = isEnabledHere || isLocked,
            IsLocked = isLocked,
            IsOnlyLocked = isLocked && !isEnabledHere,
            IsSource = false,
            HasCopy = true,
        };
    }
}

/// <summary>A user.</summary>
/// <param name="Name">Not empty.</param>
/// <param name="Password">What a door made of the password; the machine never looks into it. Empty: no password is right.</param>
/// <param name="HasPassword">False for users that only certificates can be.</param>
/// <param name="PasswordRevision">The revision at which the user got the password. Older tokens of that name are not good.</param>
/// <param name="Roles">In order of their bytes.</param>
public sealed record KvUser(
    string Name, ReadOnlyMemory<byte> Password, bool HasPassword, long PasswordRevision, ImmutableArray<string> Roles)
{
    /// <summary>The name of the user that must exist while users are asked for, and of the role that may do everything.</summary>
    public const string Root = "root";

    /// <summary>True if the user may do everything.</summary>
    public bool IsRoot => Roles.Contains(Root);

    /// <summary>What is left of earlier passwords; null if the password was never changed.</summary>
    public PasswordHistory? History { get; init; }

    /// <summary>The revision of the oldest password whose sessions are still valid.</summary>
    public long OldestRevision => History?.Old?.Revision ?? PasswordRevision;

    /// <summary>Distinguishes the user from an earlier or later one with its name, as passwords are salted.</summary>
    public ReadOnlyMemory<byte> Binding => History?.Binding ?? SHA256.HashData(Password.IsEmpty
        ? Encoding.UTF8.GetBytes(PasswordRevision.ToString(CultureInfo.InvariantCulture))
        : Password.Span);

    /// <summary>True for the result of <see cref="WithOldPassword"/>.</summary>
    public bool UsesOldPassword => History?.Old?.Revision == PasswordRevision;

    /// <summary>Returns the user as a login with the old password finds it; null if there is none.</summary>
    public KvUser? WithOldPassword() =>
        History?.Old is { } old ? this with { Password = old.Hash, PasswordRevision = old.Revision } : null;

    /// <summary>Returns the <see cref="KvCaller.Revision"/> of a session that ends with this password.</summary>
    public long SessionRevision(in KvAuthState state) =>
        UsesOldPassword ? Math.Max(PasswordRevision, state.TokensSince) : state.Revision;
}

/// <summary>A role.</summary>
/// <param name="Name">Not empty.</param>
/// <param name="Permissions">In order of key, then of range end.</param>
public sealed record KvRole(string Name, ImmutableArray<KvPermission> Permissions);

/// <summary>A token that was given to a user. The token itself is not stored, only its hash.</summary>
/// <param name="User">Whose.</param>
/// <param name="Revision">The revision of <see cref="KvAuthState"/> when it was made.</param>
/// <param name="Deadline">When it ends, in milliseconds of the shard's clock.</param>
/// <param name="LookAt">Its time on the agenda; at most the deadline, which only moves on.</param>
public sealed record KvToken(string User, long Revision, long Deadline, long LookAt);

/// <summary>The users that a login with some name may mean.</summary>
/// <param name="OfCluster">The cluster's user, which comes first.</param>
/// <param name="Own">The keyspace's user.</param>
/// <param name="AnyPassword">As <see cref="ClusterUsers.AnyPassword"/>. It shows how slow such hashes are.</param>
public sealed record LoginCandidates(ClusterUser? OfCluster, KvUser? Own, ReadOnlyMemory<byte> AnyPassword);
