using Quorate.Core;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;

namespace Quorate.Admin;

/// <summary>A keyspace that outlasts a reset, with the settings to which it returns.</summary>
internal sealed record SeededKeyspace(string Name, int Machine)
{
    public long QuotaBytes { get; init; }

    public bool HasChangeTopic { get; init; }

    public KeyspaceLimits Limits { get; init; } = KeyspaceLimits.None;

    /// <summary>The default keyspace of a new cluster.</summary>
    public static SeededKeyspace Default => new(KeyspaceRules.DefaultName, Catalog.KeyValue.Id);

    /// <summary>Describes the present keyspaces, including the default one.</summary>
    public static IEnumerable<SeededKeyspace> Of(KeyspaceList list) =>
        list.All.Select(static one => new SeededKeyspace(one.Name, one.Machine) { QuotaBytes = one.QuotaBytes })
            .Append(Default).Select(one =>
                one with { HasChangeTopic = list.CdcKeyspaces.Contains(one.Name), Limits = list.LimitsOf(one.Name) });

    public static byte[] Encode(IEnumerable<SeededKeyspace> all)
    {
        var to = new ByteWriter();
        foreach (SeededKeyspace one in all)
        {
            (int connections, int requests, long bytes, int weight) = one.Limits;
            to.Text(one.Name);
            Array.ForEach([one.Machine, one.QuotaBytes, connections, requests, bytes, weight], to.VarInt);
            to.Bool(one.HasChangeTopic);
        }

        return to.ToArray();
    }

    public static List<SeededKeyspace> Decode(ReadOnlySpan<byte> bytes)
    {
        List<SeededKeyspace> all = [];
        for (var from = new ByteReader(bytes); from.Remaining > 0 && !from.Failed;)
        {
            all.Add(new(from.Text(), from.VarInt32())
            {
                QuotaBytes = from.VarInt(),
                Limits = new(from.VarInt32(), from.VarInt32(), from.VarInt(), from.VarInt32()),
                HasChangeTopic = from.Bool(),
            });
        }

        return all;
    }
}
