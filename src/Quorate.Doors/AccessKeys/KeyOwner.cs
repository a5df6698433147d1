using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Doors.AccessKeys;

/// <summary>A user who can have access keys, as of one view.</summary>
/// <param name="Caller">The user and its rights.</param>
/// <param name="Binding">As <see cref="KvUser.Binding"/>. Empty if the keyspace cannot store keys for the user.</param>
internal sealed record KeyOwner(KeyCaller Caller, ReadOnlyMemory<byte> Binding)
{
    /// <summary>Returns the user with this qualified name, or null if the keyspace admits no such user.</summary>
    public static KeyOwner? Find(IStoreReader view, string name)
    {
        if (new KvAccessCache().Find(view, revision: 0, name) is not { } access) { return null; }

        // A copy does not show whether a user of the cluster without a password was created again.
        KvUser? user = ClusterUser.IsQualified(name) ? access.OfCluster?.AsUser : AuthQueries.User(view, name);
        return user is null
            ? null
            : new(new KeyCaller(name, access), access.OfCluster is { Password.IsEmpty: true } ? default : user.Binding);
    }

    /// <summary>True if a key with this user's name belongs to this user, and not to an earlier one.</summary>
    public bool Has(AccessKey key) =>
        key.IsOfCluster || (!Binding.IsEmpty && key.Owner.Span.SequenceEqual(Binding.Span));
}
