using Quorate.Core;

namespace Quorate.StateMachines.Cluster;

/// <summary>The part of a keyspace's record that lists its volumes. Formats.md has the layout.</summary>
internal static class VolumeCodec
{
    private const int MinVolumeBytes = 5;

    public static void WriteErasure(ByteWriter writer, ErasureScheme erasure)
    {
        writer.VarUInt((ulong)erasure.Data);
        writer.VarUInt((ulong)erasure.Parity);
    }

    public static ErasureScheme ReadErasure(ref ByteReader reader) =>
        new(reader.ReadCount(ErasureScheme.MaxFragments), reader.ReadCount(ErasureScheme.MaxFragments));

    public static void Write(ByteWriter writer, Keyspace keyspace)
    {
        WriteErasure(writer, keyspace.Erasure);
        writer.VarUInt((ulong)keyspace.Volumes.Length);
        foreach (KeyspaceVolume volume in keyspace.Volumes)
        {
            writer.VarUInt(volume.Shard.Value);
            writer.VarUInt((ulong)volume.Machine);
            KeyspaceBook.WriteVoters(writer, volume.Voters);
            WriteErasure(writer, volume.Erasure);
        }
    }

    public static Keyspace Read(ref ByteReader reader, Keyspace keyspace)
    {
        ErasureScheme erasure = ReadErasure(ref reader);
        var volumes = new KeyspaceVolume[reader.ReadCount(reader.Remaining / MinVolumeBytes)];
        for (int i = 0; i < volumes.Length; i++)
        {
            volumes[i] = new(
                new(reader.VarUInt()), reader.ReadCount(int.MaxValue), KeyspaceBook.ReadVoters(ref reader),
                ReadErasure(ref reader));
        }

        return keyspace with { Erasure = erasure, Volumes = [.. volumes] };
    }
}
