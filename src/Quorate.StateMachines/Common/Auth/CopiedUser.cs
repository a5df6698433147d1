using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.StateMachines.Common;

/// <summary>A user of the cluster in a keyspace's copy. <see cref="ClusterUser"/> describes the other fields.</summary>
/// <param name="Name">The user's name.</param>
/// <param name="Password">The hash of the password.</param>
/// <param name="Verifier">The password in the form of the keyspace's kind.</param>
/// <param name="Roles">The user's roles that have a right in the keyspace.</param>
public sealed record CopiedUser(
    string Name, ReadOnlyMemory<byte> Password, ReadOnlyMemory<byte> Verifier, ImmutableArray<string> Roles)
{
    /// <inheritdoc cref="KvUser.History"/>
    public PasswordHistory? History { get; init; }

    /// <summary>Appends the user without its history.</summary>
    public void Write(ByteWriter writer)
    {
        ArgumentNullException.ThrowIfNull(writer);
        writer.Text(Name);
        writer.Bytes(Password.Span);
        writer.Bytes(Verifier.Span);
        writer.VarUInt((ulong)Roles.Length);
        foreach (string role in Roles) { writer.Text(role); }
    }

    internal static CopiedUser Read(ref ByteReader reader)
    {
        (string name, byte[] password, byte[] verifier) =
            (reader.Text(), reader.Bytes().ToArray(), reader.Bytes().ToArray());
        ImmutableArray<string>.Builder roles = ImmutableArray.CreateBuilder<string>();
        for (int left = reader.ReadCount(reader.Remaining); left > 0; left--) { roles.Add(reader.Text()); }
        return new(name, password, verifier, roles.DrainToImmutable());
    }
}

/// <summary>A role of the cluster in a keyspace's copy.</summary>
/// <param name="Name">The role's name.</param>
/// <param name="Grants">Its rights in the keyspace.</param>
public sealed record CopiedRole(string Name, ImmutableArray<KeyspaceGrant> Grants)
{
    /// <summary>Appends the role.</summary>
    public void Write(ByteWriter writer)
    {
        ArgumentNullException.ThrowIfNull(writer);
        writer.Text(Name);
        KeyspaceGrant.WriteAll(writer, Grants);
    }

    internal static CopiedRole Read(ref ByteReader reader) => new(reader.Text(), KeyspaceGrant.ReadAll(ref reader));
}
