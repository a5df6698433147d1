using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines.Cluster;

/// <summary>Sites in a keyspace's record and in commands. Sites.md in Quorate.Replication has the layout.</summary>
internal static class SiteCodec
{
    public static void Write(ByteWriter writer, Keyspace keyspace)
    {
        writer.VarUInt(keyspace.SitesVersion);
        WriteQuorums(writer, keyspace.Quorums);
        writer.VarUInt((ulong)keyspace.Sites.Length);
        foreach (KeyspaceSite site in keyspace.Sites)
        {
            writer.VarUInt(site.Shard.Value);
            writer.Text(site.Region);
            KeyspaceBook.WriteVoters(writer, site.Voters);
            writer.Bool(site.IsAddedLater);
            writer.Bool(site.IsCatchingUp);
        }
    }

    public static Keyspace Read(ref ByteReader reader, Keyspace keyspace)
    {
        (ulong version, SiteQuorums quorums) = (reader.VarUInt(), ReadQuorums(ref reader));
        var sites = new KeyspaceSite[reader.ReadCount(KeyspaceSite.MaxCount)];
        for (int i = 0; i < sites.Length; i++)
        {
            sites[i] = new(new(reader.VarUInt()), reader.Text(), KeyspaceBook.ReadVoters(ref reader))
            {
                IsAddedLater = reader.Bool(),
                IsCatchingUp = reader.Bool(),
            };
        }

        return keyspace with { Sites = [.. sites], SitesVersion = version, Quorums = quorums };
    }

    public static void WriteChange(ByteWriter writer, KvCommand.KeyspaceSites change)
    {
        writer.VarUInt(change.Keyspace.Value);
        writer.VarUInt(change.Version);
        WriteQuorums(writer, change.Quorums);
        writer.VarUInt(change.Removed.Value);
        writer.Bool(change.Added is not null);
        if (change.Added is { } place) { WritePlace(writer, place); }
    }

    public static KvCommand.KeyspaceSites ReadChange(ref ByteReader reader) =>
        new(new(reader.VarUInt()), reader.VarUInt(), ReadQuorums(ref reader))
        {
            Removed = new(reader.VarUInt()),
            Added = reader.Bool() ? ReadPlace(ref reader) : null,
        };

    public static void WriteCreation(ByteWriter writer, KvCommand.KeyspaceCreate create)
    {
        WriteQuorums(writer, create.Quorums);
        writer.VarUInt((ulong)create.Sites.Length);
        foreach (SitePlacement place in create.Sites) { WritePlace(writer, place); }
    }

    public static (SiteQuorums Quorums, ImmutableArray<SitePlacement> Sites) ReadCreation(ref ByteReader reader)
    {
        SiteQuorums quorums = ReadQuorums(ref reader);
        var places = new SitePlacement[reader.ReadCount(KeyspaceSite.MaxCount)];
        for (int i = 0; i < places.Length; i++) { places[i] = ReadPlace(ref reader); }
        return (quorums, [.. places]);
    }

    private static void WriteQuorums(ByteWriter writer, SiteQuorums quorums)
    {
        writer.VarUInt((ulong)quorums.Write);
        writer.VarUInt((ulong)quorums.Read);
    }

    private static SiteQuorums ReadQuorums(ref ByteReader reader) =>
        new(reader.ReadCount(KeyspaceSite.MaxCount), reader.ReadCount(KeyspaceSite.MaxCount));

    private static void WritePlace(ByteWriter writer, SitePlacement place)
    {
        writer.Text(place.Region);
        writer.Bool(place.IsAddedLater);
        writer.VarUInt((ulong)place.Members.Length);
        foreach (NodeId member in place.Members) { writer.U64(member.Value); }
    }

    private static SitePlacement ReadPlace(ref ByteReader reader)
    {
        (string region, bool isAdded) = (reader.Text(), reader.Bool());
        var members = new NodeId[reader.ReadCount(KeyspaceRules.MostCopies)];
        for (int i = 0; i < members.Length; i++) { members[i] = new(reader.U64()); }
        return new(region, [.. members]) { IsAddedLater = isAdded };
    }
}
