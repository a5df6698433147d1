using System.Buffers.Binary;
using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.StateMachines.Cluster;

/// <summary>What the map knows of members: kind u8 (0x14) | node u64, big-endian; format u8 (1) | zone text | weight varuint | mode u8 | end of a maintenance varuint.</summary>
/// <remarks>
/// A member with labels has format 2, which appends them as one text, separated by commas. A member with a
/// <see cref="StandbyRole"/> has format 3, which appends to format 2: role u8 | standby number varuint.
/// </remarks>
internal static class TraitsBook
{
    private const byte Kind = 0x14;
    private const byte Format = 1;
    private const byte FormatWithLabels = 2;
    private const byte FormatWithRole = 3;

    /// <summary>Reads all.</summary>
    public static ImmutableSortedDictionary<NodeId, MemberTraits> ReadAll(IStoreReader store)
    {
        var all = ImmutableSortedDictionary.CreateBuilder<NodeId, MemberTraits>();
        using ICursor cursor = store.OpenCursor([Kind], [Kind + 1]);
        for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next())
        {
            var reader = new ByteReader(cursor.Value);
            byte format = reader.U8();
            var traits = new MemberTraits(new(BinaryPrimitives.ReadUInt64BigEndian(cursor.Key[1..])), reader.Text(), (long)reader.VarUInt()) { Mode = (MemberMode)reader.U8(), MaintenanceEnd = (long)reader.VarUInt() };
            if (format >= FormatWithLabels) { traits = traits with { Labels = MemberLabels.Parse(reader.Text()) }; }
            if (format == FormatWithRole)
            {
                traits = traits with
                {
                    Standby = (StandbyRole)reader.U8(),
                    StandbyNumber = reader.ReadCount(int.MaxValue),
                };
            }

            Invariant.Holds(
                reader.AtEnd && format is >= Format and <= FormatWithRole,
                $"what is known of {traits.Node} has {cursor.Value.Length} bytes, format {format}");
            all.Add(traits.Node, traits);
        }

        return all.ToImmutable();
    }

    /// <summary>Writes one.</summary>
    public static void Write(MemberTraits traits, IStoreWriter store)
    {
        var value = new ByteWriter(32);
        byte format = traits.Standby != StandbyRole.None ? FormatWithRole
            : traits.Labels.IsEmpty ? Format : FormatWithLabels;
        value.U8(format);
        value.Text(traits.Zone);
        value.VarUInt((ulong)traits.Weight);
        value.U8((byte)traits.Mode);
        value.VarUInt((ulong)traits.MaintenanceEnd);
        if (format >= FormatWithLabels) { value.Text(traits.Labels.ToString()); }
        if (format == FormatWithRole)
        {
            value.U8((byte)traits.Standby);
            value.VarUInt((ulong)traits.StandbyNumber);
        }

        store.Put(KeyOf(traits.Node), value.Written);
    }

    /// <summary>Of a member that has left the cluster.</summary>
    public static void Delete(NodeId node, IStoreWriter store) => store.Delete(KeyOf(node));

    private static byte[] KeyOf(NodeId node)
    {
        byte[] key = new byte[9];
        key[0] = Kind;
        BinaryPrimitives.WriteUInt64BigEndian(key.AsSpan(1), node.Value);
        return key;
    }
}
