using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines.Cluster;

/// <summary>
/// The records of the keyspaces' limits, and the command that sets them. They are separate from the records of
/// keyspaces, because the default keyspace has none of those. Formats.md has the layout.
/// </summary>
internal static class LimitRecords
{
    private const byte Format = 1;

    // No name of DeletedKeyspaces begins with 01.
    private static ReadOnlySpan<byte> Prefix => [0x0F, 0xFF, 0x01];

    /// <summary>The limits in a store, by the name of their keyspace.</summary>
    public static ImmutableSortedDictionary<string, KeyspaceLimits> ReadAll(IStoreReader store)
    {
        ImmutableSortedDictionary<string, KeyspaceLimits> all = KeyspaceList.Empty.Limits;
        using ICursor cursor = store.OpenCursor(Prefix, [0x0F, 0xFF, 0x02]);
        for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next())
        {
            var reader = new ByteReader(cursor.Value);
            byte format = reader.U8();
            var limits = new KeyspaceLimits(
                reader.ReadCount(int.MaxValue), reader.ReadCount(int.MaxValue), reader.VarInt(),
                reader.ReadCount(int.MaxValue));
            Invariant.Holds(reader.AtEnd && format == Format, $"limits of format {format}");
            all = all.Add(Encoding.ASCII.GetString(cursor.Key[Prefix.Length..]), limits);
        }

        return all;
    }

    /// <summary>Stores the limits of a keyspace. <see cref="KeyspaceLimits.None"/> needs no record.</summary>
    public static void Write(IStoreWriter store, string name, KeyspaceLimits limits)
    {
        byte[] key = [.. Prefix, .. Encoding.ASCII.GetBytes(name)];
        if (limits == KeyspaceLimits.None)
        {
            store.Delete(key);
            return;
        }

        var value = new ByteWriter(32);
        value.U8(Format);
        value.VarUInt((ulong)limits.Connections);
        value.VarUInt((ulong)limits.RequestsPerSecond);
        value.VarInt(limits.BytesPerSecond);
        value.VarUInt((ulong)limits.Weight);
        store.Put(key, value.Written);
    }

    /// <summary>Writes the body of the command.</summary>
    public static void WriteChange(ByteWriter writer, KvCommand.KeyspaceSetLimits change)
    {
        writer.Text(change.Name);
        long?[] values = [change.Connections, change.RequestsPerSecond, change.BytesPerSecond, change.Weight];
        foreach (long? value in values)
        {
            writer.Bool(value is not null);
            if (value is { } number) { writer.VarInt(number); }
        }
    }

    /// <summary>Reads the same.</summary>
    public static KvCommand.KeyspaceSetLimits ReadChange(ref ByteReader reader) => new(reader.Text())
    {
        Connections = reader.Bool() ? int.CreateSaturating(reader.VarInt()) : null,
        RequestsPerSecond = reader.Bool() ? int.CreateSaturating(reader.VarInt()) : null,
        BytesPerSecond = reader.Bool() ? reader.VarInt() : null,
        Weight = reader.Bool() ? int.CreateSaturating(reader.VarInt()) : null,
    };
}
