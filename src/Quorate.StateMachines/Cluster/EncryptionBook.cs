using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.StateMachines.Cluster;

/// <summary>Stores <see cref="ClusterEncryption"/> in the cluster group, and decides when it is required.</summary>
/// <remarks>Key: u8 (0x1C). Value: format u8 (1) | required u8 | members, each as u64.</remarks>
public static class EncryptionBook
{
    private const byte Format = 1;

    private static ReadOnlySpan<byte> Key => [0x1C];

    /// <summary>Reads the record.</summary>
    public static ClusterEncryption Read(IStoreReader store)
    {
        ArgumentNullException.ThrowIfNull(store);
        if (!store.TryGet(Key, out ReadOnlySpan<byte> value)) { return ClusterEncryption.None; }
        var reader = new ByteReader(value);
        (byte format, bool isRequired) = (reader.U8(), reader.Bool());
        ImmutableSortedSet<NodeId> members = [];
        while (reader.Remaining >= sizeof(ulong)) { members = members.Add(new(reader.U64())); }
        Invariant.Holds(reader.AtEnd && format == Format, $"encryption has {value.Length} bytes, format {format}");
        return new(members, isRequired);
    }

    /// <summary>Stores and returns the state after any change of the map.</summary>
    /// <param name="table">The map after the change.</param>
    /// <param name="cluster">The members of the cluster, including learners and those that have not started.</param>
    /// <param name="reporter">The member that has just reported that it encrypts, or none.</param>
    /// <param name="store">The state.</param>
    internal static ClusterEncryption Update(
        PlacementTable table, ImmutableArray<Placement> cluster, NodeId reporter, IStoreWriter store)
    {
        ClusterEncryption before = table.Encryption;
        if (before.IsRequired || (before.Members.IsEmpty && reporter == NodeId.None)) { return before; }
        ImmutableSortedSet<NodeId> members =
            [.. cluster.Select(static one => one.Node).Where(node => node == reporter || before.Includes(node))];

        // A member that was removed still receives the writes of a shard until that shard has dropped its replica.
        bool isRequired = cluster.Concat(table.All.SelectMany(static shard => shard.Desired.Concat(shard.Members)))
            .All(replica => members.Contains(replica.Node));
        if (!isRequired && members.SetEquals(before.Members)) { return before; }
        var after = new ClusterEncryption(isRequired ? [] : members, isRequired);
        var value = new ByteWriter();
        value.U8(Format);
        value.Bool(isRequired);
        foreach (NodeId member in after.Members) { value.U64(member.Value); }
        store.Put(Key, value.Written);
        return after;
    }
}
