using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.Cluster;

namespace Quorate.StateMachines.Common;

/// <summary>What a user may do, by all its roles together. Does not change: it is of one revision of users and roles.</summary>
public sealed class KvUserAccess
{
    private readonly (KvUser User, ImmutableArray<KvPermission> Permissions, ImmutableArray<KeyspaceGrant> Grants) _of;
    private readonly KeyIntervals _read;
    private readonly KeyIntervals _write;
    private readonly KeyIntervals _manage;
    private readonly KeyIntervals _add;
    private readonly Dictionary<string, Privileges> _exact = new(StringComparer.Ordinal);

    /// <param name="user">The user.</param>
    /// <param name="permissions">Those of all its roles. etcd's permission to write includes managing.</param>
    /// <param name="grants">The rights of its roles of the cluster in this keyspace.</param>
    public KvUserAccess(
        KvUser user, ImmutableArray<KvPermission> permissions, params ImmutableArray<KeyspaceGrant> grants)
    {
        ArgumentNullException.ThrowIfNull(user);
        _of = (user, permissions, grants);
        IsRoot = user.IsRoot;
        (PasswordRevision, OldestRevision) = (user.PasswordRevision, user.OldestRevision);
        _read = KeysWith(KvPermissionType.Read, Privileges.Read);
        _write = KeysWith(KvPermissionType.Write, Privileges.Write);
        _manage = KeysWith(KvPermissionType.Write, Privileges.Manage);
        _add = KeysWith(KvPermissionType.Write, Privileges.Add);
        PrefixGrants = grants.RemoveAll(static grant => grant.IsExact);
        foreach (KeyspaceGrant grant in grants.Where(static grant => grant.IsExact))
        {
            _exact[grant.Prefix] = _exact.GetValueOrDefault(grant.Prefix) | grant.Privileges;
        }

        KeyIntervals KeysWith(KvPermissionType type, Privileges privilege) => new(permissions
            .Where(permission => permission.Allows(type))
            .Concat(grants.Where(grant => grant.Privileges.HasFlag(privilege)).Select(static grant => grant.Keys)));
    }

    /// <summary>May do everything.</summary>
    public bool IsRoot { get; }

    /// <summary>As <see cref="KvUser.PasswordRevision"/>.</summary>
    public long PasswordRevision { get; }

    /// <inheritdoc cref="KvUser.OldestRevision"/>
    public long OldestRevision { get; }

    /// <summary>The user of the cluster that this stands for; null for a user of the keyspace itself.</summary>
    public ClusterUser? OfCluster { get; init; }

    /// <summary>The user's grants that are not exact.</summary>
    public ImmutableArray<KeyspaceGrant> PrefixGrants { get; }

    /// <summary>The names of the user's exact grants.</summary>
    public IEnumerable<string> ExactNames => _exact.Keys;

    /// <summary>True if all keys of the range may be read.</summary>
    public bool MayRead(ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd) => IsRoot || _read.Cover(key, rangeEnd);

    /// <summary>Returns the parts of a range that may be read, in order.</summary>
    public IEnumerable<(byte[] Key, byte[] RangeEnd)> ReadableWithin(byte[] key, byte[] rangeEnd) =>
        IsRoot ? [(key, rangeEnd)] : _read.Within(key, rangeEnd);

    /// <summary>The same for writing.</summary>
    public bool MayWrite(ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd) => IsRoot || _write.Cover(key, rangeEnd);

    /// <summary>True if the user has one of the privileges on all keys of the range.</summary>
    public bool HasAny(Privileges privileges, ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd) => IsRoot
        || ((privileges & Privileges.Read) != 0 && _read.Cover(key, rangeEnd))
        || ((privileges & Privileges.Write) != 0 && _write.Cover(key, rangeEnd))
        || ((privileges & Privileges.Manage) != 0 && _manage.Cover(key, rangeEnd))
        || ((privileges & Privileges.Add) != 0 && _add.Cover(key, rangeEnd));

    /// <summary>True if a grant of exactly this name gives one of the privileges.</summary>
    /// <remarks>A kind asks this if a name stands for other keys than itself, as that of a bucket does.</remarks>
    public bool HasAnyByName(Privileges privileges, string name) =>
        _exact.Count > 0 && (_exact.GetValueOrDefault(name) & privileges) != 0;

    /// <summary>True if the user has a privilege on at least one key with the prefix.</summary>
    public bool MayUseSome(ReadOnlySpan<byte> prefix, Privileges privileges = Privileges.All) => IsRoot
        || ((privileges & Privileges.Read) != 0 && _read.HasKeyWith(prefix))
        || ((privileges & Privileges.Write) != 0 && _write.HasKeyWith(prefix))
        || ((privileges & Privileges.Manage) != 0 && _manage.HasKeyWith(prefix))
        || ((privileges & Privileges.Add) != 0 && _add.HasKeyWith(prefix));

    /// <summary>True if the user still has each of some earlier permissions and grants.</summary>
    internal bool Keeps(KvUserAccess earlier) => IsRoot || (!earlier._of.Grants.Except(_of.Grants).Any()
        && earlier._of.Permissions.All(one =>
            (!one.Allows(KvPermissionType.Read) || MayRead(one.Key.Span, one.RangeEnd.Span))
            && (!one.Allows(KvPermissionType.Write) || MayWrite(one.Key.Span, one.RangeEnd.Span))));

    /// <summary>Returns the rights without the permissions and grants whose first key meets a condition.</summary>
    internal KvUserAccess Without(Func<ReadOnlyMemory<byte>, bool> isLeftOut)
    {
        ImmutableArray<KvPermission> permissions = _of.Permissions.RemoveAll(one => isLeftOut(one.Key));
        ImmutableArray<KeyspaceGrant> grants = _of.Grants.RemoveAll(one => isLeftOut(one.Keys.Key));
        return permissions.Length == _of.Permissions.Length && grants.Length == _of.Grants.Length
            ? this
            : new(_of.User, permissions, grants) { OfCluster = OfCluster };
    }
}

/// <summary>Remembers what users may do, as long as neither users nor roles change. One thread at a time.</summary>
public sealed class KvAccessCache
{
    private readonly Dictionary<(string Name, bool IsCertified), KvUserAccess?> _users = [];
    private long _revision = -1;

    // Names that a certificate gives and nobody has added count too: they must not fill the memory.
    private const int MostUsers = 10_000;

    /// <summary>What a user may do; null if there is no such user.</summary>
    /// <param name="store">The state.</param>
    /// <param name="revision">Its <see cref="KvAuthState.Revision"/>.</param>
    /// <param name="name">The user.</param>
    /// <param name="isCertified">True if a certificate gives the name. A user of the cluster then comes first.</param>
    public KvUserAccess? Find(IStoreReader store, long revision, string name, bool isCertified = false)
    {
        if (_revision != revision || _users.Count >= MostUsers) { _users.Clear(); }
        _revision = revision;
        if (!_users.TryGetValue((name, isCertified), out KvUserAccess? access))
        {
            access = Read(store, name, isCertified);
            _users.Add((name, isCertified), access);
        }

        return access;
    }

    /// <summary>The store was replaced: nothing known of it holds any more.</summary>
    public void Forget() => _revision = -1;

    private static KvUserAccess? Read(IStoreReader store, string name, bool isCertified)
    {
        if ((isCertified ? ClusterUsers.Find(store, name) : ClusterUsers.FindQualified(store, name)) is { } copied)
        {
            return new(copied.AsUser, [], copied.Grants) { OfCluster = copied };
        }

        // Where only the users of a protocol counted before the lock, the lock must not give these any rights.
        KvAuthState state = AuthStore.ReadState(store);
        if (state is { IsOnlyLocked: true, TrustsCluster: false }) { return null; }
        if (AuthStore.FindUser(store, name) is not { } user) { return null; }
        IEnumerable<KeyspaceGrant> grants = state.IsSource ? ClusterUsers.GrantsOf(store, user, isLocked: false) : [];
        return new KvUserAccess(
            user, [.. user.Roles.SelectMany(role => AuthStore.FindRole(store, role)?.Permissions ?? [])],
            [.. grants.Where(static one => one.Covers(KeyspaceRules.DefaultName))]);
    }
}
