using System.Security.Cryptography;
using System.Text;
using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Doors.AccessKeys;

/// <summary>A user who can have access keys, as of one view.</summary>
/// <param name="Caller">The user and its rights.</param>
/// <param name="Binding">
/// Identifies the user's password. A key is valid only while it has the same binding. Stored passwords are salted, so
/// a user who is created again never gets the binding back, whereas a restore keeps it.
/// </param>
internal sealed record KeyOwner(KeyCaller Caller, byte[] Binding)
{
    /// <summary>Returns the user with this qualified name, or null if no such user can have keys.</summary>
    public static KeyOwner? Find(IStoreReader view, string name)
    {
        if (new KvAccessCache().Find(view, revision: 0, name) is not { } access) { return null; }

        // A copy does not show whether a user of the cluster without a password was created again.
        KvUser? user = ClusterUser.IsQualified(name) ? access.OfCluster?.AsUser : AuthQueries.User(view, name);
        return user is null || access.OfCluster is { Password.IsEmpty: true }
            ? null
            : new(new KeyCaller(name, access), BindingOf(user));
    }

    /// <summary>Returns the binding of a user. Without a password, it is the revision that created the user.</summary>
    public static byte[] BindingOf(KvUser user) => SHA256.HashData(
        user.Password.IsEmpty ? Encoding.UTF8.GetBytes($"{user.PasswordRevision}") : user.Password.Span);

    /// <summary>True if a key with this binding is valid.</summary>
    public bool Has(ReadOnlyMemory<byte> binding) => binding.Span.SequenceEqual(Binding);
}
