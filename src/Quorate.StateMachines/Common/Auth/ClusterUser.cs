using System.Collections.Immutable;

namespace Quorate.StateMachines.Common;

/// <summary>A user of the cluster, as one keyspace knows it.</summary>
/// <param name="Name">The name with which the user logs in.</param>
/// <param name="Password">As <see cref="KvUser.Password"/>, in the form of the default keyspace.</param>
/// <param name="Verifier">The password in the form of the keyspace's kind. Empty if there is no such form yet.</param>
/// <param name="Grants">The user's rights in this keyspace.</param>
public sealed record ClusterUser(
    string Name, ReadOnlyMemory<byte> Password, ReadOnlyMemory<byte> Verifier, ImmutableArray<KeyspaceGrant> Grants)
{
    private const char Qualifier = '\0';

    /// <summary>The revision of the keyspace's users at which this password arrived.</summary>
    public long PasswordRevision { get; init; }

    /// <inheritdoc cref="KvUser.History"/>
    public PasswordHistory? History { get; init; }

    /// <summary>True if the user may do everything in the keyspace.</summary>
    public bool IsAdministrator => Grants.Any(static grant => grant.Right == KeyspaceRight.Admin);

    /// <summary>The name in tokens and commands, which tells it from a user of the keyspace with that name.</summary>
    public string QualifiedName => Qualified(Name);

    /// <summary>The user in the form of a keyspace's own users.</summary>
    public KvUser AsUser => new(
        QualifiedName, Password, HasPassword: true, PasswordRevision, IsAdministrator ? [KvUser.Root] : [])
    {
        History = History,
    };

    /// <summary>Returns the <see cref="QualifiedName"/> of a user of the cluster.</summary>
    public static string Qualified(string name) => Qualifier + name;

    /// <summary>True if a name is a <see cref="QualifiedName"/>.</summary>
    public static bool IsQualified(string name) => name is [Qualifier, ..];

    /// <summary>A user's name for people, whether it is qualified or not.</summary>
    public static string Shown(string name) => name is [Qualifier, .. var plain] ? plain : name;
}
