using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.StateMachines.Cluster;

namespace Quorate.StateMachines.Common;

/// <summary>What a grant allows. The numbers are stored, and each right includes those before it.</summary>
public enum KeyspaceRight
{
    /// <summary>No valid right.</summary>
    None = 0,

    /// <summary>Reading, watching, subscribing and consuming.</summary>
    Read = 1,

    /// <summary>Also changing data.</summary>
    ReadWrite = 2,

    /// <summary>Everything, including the keyspace's own users, its settings and its backups.</summary>
    Admin = 3,
}

/// <summary>The right of a role of the cluster in a keyspace.</summary>
/// <param name="Keyspace">The name of a keyspace, which need not exist, or <see cref="All"/>.</param>
/// <param name="Right">What the role may do.</param>
/// <param name="Prefix">Limits the right to the keys or topics that begin with it. Empty for all of them.</param>
public sealed record KeyspaceGrant(string Keyspace, KeyspaceRight Right, string Prefix)
{
    /// <summary>Stands for every keyspace.</summary>
    public const string All = "*";

    /// <summary>The maximum length of a prefix in bytes.</summary>
    public const int MaxPrefixBytes = 256;

    /// <summary>The maximum number of grants of a role.</summary>
    public const int MaxPerRole = 1000;

    /// <summary>Why this cannot be granted; null if it can.</summary>
    /// <remarks>A prefix must be expressible in the access rules of every protocol.</remarks>
    public string? Problem =>
        Keyspace != All && !KeyspaceRules.IsName(Keyspace) ? "the keyspace must be a valid name, or * for all keyspaces"
        : Right is < KeyspaceRight.Read or > KeyspaceRight.Admin ? "the right must be read, readwrite or admin"
        : Right == KeyspaceRight.Admin && Prefix.Length > 0 ? "the right admin covers a whole keyspace; omit the prefix"
        : Right == KeyspaceRight.Admin && Keyspace == KeyspaceRules.DefaultName
            ? "the administrators of default manage the whole cluster; grant the role root instead"
        : Encoding.UTF8.GetByteCount(Prefix) > MaxPrefixBytes ? $"a prefix has at most {MaxPrefixBytes} bytes"
        : Prefix.Any(static c => c is <= ' ' or '(' or ')')
            ? "a prefix cannot contain spaces, control characters or parentheses"
        : null;

    /// <summary>The grant as a permission on etcd's keys.</summary>
    internal KvPermission Permission
    {
        get
        {
            KvPermissionType type = Right == KeyspaceRight.Read ? KvPermissionType.Read : KvPermissionType.ReadWrite;
            if (Prefix.Length == 0) { return KvPermission.OfRoot with { Type = type }; }
            byte[] key = Encoding.UTF8.GetBytes(Prefix);
            byte[] end = [.. key];
            end[^1]++; // UTF-8 has no byte FF.
            return new(type, key, end);
        }
    }

    /// <summary>True if the grant applies to a keyspace.</summary>
    public bool Covers(string keyspace) => Keyspace == All || Keyspace == keyspace;

    internal static KeyspaceGrant Read(ref ByteReader reader) =>
        new(reader.Text(), (KeyspaceRight)reader.U8(), reader.Text());

    internal static ImmutableArray<KeyspaceGrant> ReadAll(ref ByteReader reader)
    {
        ImmutableArray<KeyspaceGrant>.Builder grants = ImmutableArray.CreateBuilder<KeyspaceGrant>();
        for (int left = reader.Count(reader.Remaining / 3); left > 0; left--) { grants.Add(Read(ref reader)); }
        return grants.DrainToImmutable();
    }

    internal static void WriteAll(ByteWriter writer, ImmutableArray<KeyspaceGrant> grants)
    {
        writer.VarUInt((ulong)grants.Length);
        foreach (KeyspaceGrant grant in grants) { grant.Write(writer); }
    }

    internal void Write(ByteWriter writer)
    {
        writer.Text(Keyspace);
        writer.U8((byte)Right);
        writer.Text(Prefix);
    }
}
