using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines.Common;

/// <summary>Reads of users, roles and tokens from a view; as <see cref="KvQueries"/>.</summary>
public static class AuthQueries
{
    /// <summary>Whether requests are judged, and by which users and roles.</summary>
    public static KvAuthState State(IStoreReader view) => AuthStore.ReadState(view);

    /// <summary>A user, or null if there is none of that name.</summary>
    public static KvUser? User(IStoreReader view, string name) => AuthStore.FindUser(view, name);

    /// <summary>The users that a login with this name may mean.</summary>
    /// <param name="view">The keyspace.</param>
    /// <param name="name">The name.</param>
    /// <param name="now">The agreed time in Unix milliseconds. Without it, no old password counts.</param>
    public static LoginCandidates Candidates(IStoreReader view, string name, long now = long.MaxValue)
    {
        KvUser? own = User(view, name);
        if (own?.History is { } history) { own = own with { History = history.At(now) }; }
        if (!State(view).HasCopy) { return new(null, own, default); }
        ClusterUser? copied = ClusterUsers.Find(view, name);
        if (copied?.History is { } ofCopied) { copied = copied with { History = ofCopied.At(now) }; }

        // A user of the keyspace with a qualified name would pass for a user of the cluster.
        return new(copied, ClusterUser.IsQualified(name) ? null : own, ClusterUsers.AnyPassword(view));
    }

    /// <summary>All users, in order of the bytes of their names.</summary>
    public static ImmutableArray<KvUser> Users(IStoreReader view) => AuthStore.ReadUsers(view);

    /// <summary>A role, or null if there is none of that name.</summary>
    public static KvRole? Role(IStoreReader view, string name) => AuthStore.FindRole(view, name);

    /// <summary>All roles, in order of the bytes of their names.</summary>
    public static ImmutableArray<KvRole> Roles(IStoreReader view) => AuthStore.ReadRoles(view);

    /// <summary>The token of a hash (SHA-256 of its bytes), or null if there is none, or its time is up.</summary>
    public static KvToken? Token(IStoreReader view, ReadOnlySpan<byte> hash) => AuthStore.FindToken(view, hash);
}
