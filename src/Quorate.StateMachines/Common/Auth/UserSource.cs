using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.StateMachines.Common;

/// <summary>What the default keyspace says about the other keyspaces, as of one view. Immutable.</summary>
public sealed class UserSource
{
    private readonly ImmutableArray<(KvUser User, Dictionary<int, ReadOnlyMemory<byte>> Verifiers)> _users;
    private readonly ImmutableArray<CopiedRole> _roles;
    private readonly HashSet<string> _named;
    private readonly ILookup<string, AccessKey> _keys;

    /// <param name="view">The default keyspace. It is not read after the constructor.</param>
    /// <param name="machines">The ids of the kinds for which copies will be made.</param>
    public UserSource(IStoreReader view, IReadOnlyCollection<int> machines)
    {
        KvAuthState state = AuthQueries.State(view);
        (State, Released) = (state, ClusterUsers.ReleasedLock(view));

        // Anyone can change the users of a default keyspace without authentication, so those have no rights.
        ImmutableArray<KvUser> users = state is { IsEnabled: true, IsSource: true } ? AuthQueries.Users(view) : [];
        _users =
        [
            .. users.Select(user => (user, machines
                .Concat(user.History?.Old is null ? [] : machines.Select(static id => id | ClusterUsers.OfOldPassword))
                .ToDictionary(static id => id, id => ClusterUsers.VerifierOf(view, user, id)))),
        ];
        _keys = ClusterKeys.All(view).ToLookup(static key => key.User);
        _roles =
        [
            .. users.SelectMany(static user => user.Roles).Append(PublicBuckets.Role).Distinct()
                .Order(StringComparer.Ordinal)
                .Select(role => new CopiedRole(role, ClusterUsers.GrantsOf(view, role, state.IsLocked))),
        ];
        _named = [.. _roles.SelectMany(static role => role.Grants).Select(static grant => grant.Keyspace)];
    }

    /// <summary>The state of the default keyspace's users.</summary>
    public KvAuthState State { get; }

    /// <inheritdoc cref="ClusterUsers.ReleasedLock"/>
    public ulong Released { get; }

    /// <summary>The feature level that a copy may need.</summary>
    public int Level =>
        _keys.Count > 0 ? FeatureLevel.ClusterAccessKeys
        : _users.Any(static one => one.User.History is not null) ? FeatureLevel.CredentialRotation
        : _roles.Any(static role => role.Grants.Any(static grant => grant.IsNarrow)) ? FeatureLevel.NarrowGrants
        : FeatureLevel.ClusterUsers;

    /// <summary>The name by which a keyspace has its rights. Those that no grant names all have the same.</summary>
    public string GrantedName(string keyspace) => _named.Contains(keyspace) ? keyspace : KeyspaceGrant.All;

    /// <summary>The users and roles with rights in a keyspace, each with only those rights.</summary>
    public (ImmutableArray<CopiedUser> Users, ImmutableArray<CopiedRole> Roles) CopyFor(string keyspace, int machine)
    {
        ImmutableArray<CopiedRole> roles =
        [
            .. _roles.Select(role => role with { Grants = role.Grants.RemoveAll(grant => !grant.Covers(keyspace)) })
                .Where(static role => !role.Grants.IsEmpty),
        ];
        HashSet<string> names = [.. roles.Select(static role => role.Name)];
        IEnumerable<CopiedUser> users = _users.Where(one => one.User.Roles.Any(names.Contains)).Select(one =>
            new CopiedUser(
                one.User.Name, one.User.Password, one.Verifiers[machine], [.. one.User.Roles.Where(names.Contains)])
            {
                History = one.User.History is ({ } binding, { } old)
                    ? new(binding, old with { Verifier = one.Verifiers[machine | ClusterUsers.OfOldPassword] })
                    : one.User.History,
            });
        return ([.. users], roles);
    }

    /// <summary>The access keys of a user, in the form of a copy.</summary>
    public IEnumerable<AccessKey> KeysOf(string user) =>
        _keys[user].Select(static key => key with { User = ClusterUser.Qualified(key.User) });
}
