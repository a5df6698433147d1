using System.Text;
using Quorate.Core;

namespace Quorate.StateMachines.Cluster;

/// <summary>
/// Remembers the deletion of a keyspace that is named after a kind. Servers create those by themselves, and must not
/// undo a deletion. Record: kind u8 (0F) | u8 (FF) | name; format u8 (1).
/// </summary>
public static class DeletedKeyspaces
{
    /// <summary>The records begin with this key, behind those of <see cref="KeyspaceBook"/> of the same kind.</summary>
    internal static ReadOnlySpan<byte> Lower => [0x0F, 0xFF];

    /// <summary>True if a keyspace of this name was ever deleted.</summary>
    /// <param name="store">The store that keeps the cluster's records.</param>
    /// <param name="name">The name of a kind.</param>
    public static bool Contains(IStoreReader store, string name)
    {
        ArgumentNullException.ThrowIfNull(store);
        return store.TryGet(KeyOf(name), out _);
    }

    /// <summary>Records a deletion, if the entry's feature level calls for that.</summary>
    internal static void Note(IStoreWriter store, string name, int level)
    {
        if (level >= FeatureLevel.DeletedKeyspaces) { store.Put(KeyOf(name), [1]); }
    }

    private static byte[] KeyOf(string name) => [.. Lower, .. Encoding.ASCII.GetBytes(name)];
}
