using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.StateMachines.Cluster;

namespace Quorate.StateMachines.Common;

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

    private const int ExactBit = 0x80;

    /// <summary>True if <see cref="Prefix"/> is a whole name, which covers no longer one.</summary>
    public bool IsExact { get; init; }

    /// <summary>Why this cannot be granted; null if it can.</summary>
    /// <remarks>A prefix must be expressible in the access rules of every protocol.</remarks>
    public string? Problem =>
        Keyspace != All && !KeyspaceRules.IsName(Keyspace) ? "the keyspace must be a valid name, or * for all keyspaces"
        : Privileges == Privileges.None ? KeyspaceRights.Syntax
        : IsExact && Prefix.Length == 0 ? "an exact name cannot be empty"
        : Right == KeyspaceRight.Admin && Prefix.Length > 0
            ? $"the right admin covers a whole keyspace; omit the {Scope}"
        : Right == KeyspaceRight.Admin && Keyspace == KeyspaceRules.DefaultName
            ? "the administrators of default manage the whole cluster; grant the role root instead"
        : Encoding.UTF8.GetByteCount(Prefix) > MaxPrefixBytes ? $"the {Scope} can have at most {MaxPrefixBytes} bytes"
        : Prefix.Any(static c => c is <= ' ' or '(' or ')')
            ? $"the {Scope} cannot contain spaces, control characters or parentheses"
        : null;

    /// <summary>What the right allows.</summary>
    public Privileges Privileges => KeyspaceRights.PrivilegesOf(Right);

    /// <summary>True if the grant needs <see cref="FeatureLevel.NarrowGrants"/>.</summary>
    /// <remarks>Earlier releases would take such a grant for a wider one, so they must never get it.</remarks>
    public bool IsNarrow => IsExact || Right > KeyspaceRight.Admin;

    /// <summary>The keys that the grant covers. The type of the result has no meaning.</summary>
    internal KvPermission Keys
    {
        get
        {
            if (Prefix.Length == 0) { return KvPermission.OfRoot; }
            byte[] key = Encoding.UTF8.GetBytes(Prefix);
            if (IsExact) { return new(default, key, default); }
            byte[] end = [.. key];
            end[^1]++; // UTF-8 has no byte FF.
            return new(default, key, end);
        }
    }

    private string Scope => IsExact ? "name" : "prefix";

    /// <summary>True if the grant applies to a keyspace.</summary>
    public bool Covers(string keyspace) => Keyspace == All || Keyspace == keyspace;

    /// <summary>Reads what <see cref="Write"/> wrote.</summary>
    public static KeyspaceGrant Read(ref ByteReader reader)
    {
        (string keyspace, byte right) = (reader.Text(), reader.U8());
        return new(keyspace, (KeyspaceRight)(right & ~ExactBit), reader.Text()) { IsExact = right >= ExactBit };
    }

    internal static ImmutableArray<KeyspaceGrant> ReadAll(ref ByteReader reader)
    {
        ImmutableArray<KeyspaceGrant>.Builder grants = ImmutableArray.CreateBuilder<KeyspaceGrant>();
        for (int left = reader.ReadCount(reader.Remaining / 3); left > 0; left--) { grants.Add(Read(ref reader)); }
        return grants.DrainToImmutable();
    }

    internal static void WriteAll(ByteWriter writer, ImmutableArray<KeyspaceGrant> grants)
    {
        writer.VarUInt((ulong)grants.Length);
        foreach (KeyspaceGrant grant in grants) { grant.Write(writer); }
    }

    /// <summary>Appends the grant. ClusterUsers.md has the format.</summary>
    public void Write(ByteWriter writer)
    {
        ArgumentNullException.ThrowIfNull(writer);
        writer.Text(Keyspace);
        writer.U8((byte)((int)Right | (IsExact ? ExactBit : 0)));
        writer.Text(Prefix);
    }
}
