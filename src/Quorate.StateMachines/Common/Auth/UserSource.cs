using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.StateMachines.Common;

/// <summary>What the default keyspace says about the other keyspaces, as of one view. Immutable.</summary>
public sealed class UserSource
{
    private readonly ImmutableArray<(ClusterUser User, Dictionary<int, ReadOnlyMemory<byte>> Verifiers)> _users;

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
            .. users.Select(user => (
                new ClusterUser(user.Name, user.Password, default, ClusterUsers.GrantsOf(view, user, state.IsLocked)),
                machines.ToDictionary(static id => id, id => ClusterUsers.VerifierOf(view, user, id)))),
        ];
    }

    /// <summary>The state of the default keyspace's users.</summary>
    public KvAuthState State { get; }

    /// <inheritdoc cref="ClusterUsers.ReleasedLock"/>
    public ulong Released { get; }

    /// <summary>The users with rights in a keyspace, each with only those rights.</summary>
    public ImmutableArray<ClusterUser> UsersOf(string keyspace, int machine) =>
    [
        .. _users
            .Select(one => one.User with
            {
                Verifier = one.Verifiers[machine],
                Grants = one.User.Grants.RemoveAll(grant => !grant.Covers(keyspace)),
            })
            .Where(static user => !user.Grants.IsEmpty),
    ];
}
