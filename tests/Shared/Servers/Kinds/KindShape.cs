using Quorate.StateMachines;

namespace Quorate.Fixtures;

/// <summary>One way to lay out a keyspace of a kind on the four members of a <c>ShapeCluster</c>.</summary>
/// <param name="Kind">The kind.</param>
/// <param name="Shape">The shape's name.</param>
/// <param name="Flags">What <c>keyspace create</c> needs for it.</param>
internal sealed record KindShape(KindSample Kind, string Shape, string Flags)
{
    /// <summary>The name of its keyspace.</summary>
    public string Name => $"{Kind.Name}-{Shape}";

    /// <summary>False if the loss of two members can leave too little of its data for a recovery.</summary>
    public bool SurvivesTwoLosses { get; init; } = true;

    /// <summary>The shapes that a kind's descriptor allows.</summary>
    public static IEnumerable<KindShape> Of(KindSample kind, MachineKind machine)
    {
        yield return new(kind, "plain", "");
        yield return new(kind, "placed", "--replicas 3");
        if (machine.Slots is not null) { yield return new(kind, "sharded", "--shards 3 --replicas 3"); }
        if (machine.LimitMemory is not null) { yield return new(kind, "cache", "--maxmemory 64mb"); }
        if (machine.Volumes is not null)
        {
            yield return new(kind, "coded", "--erasure 2+1") { SurvivesTwoLosses = false };
        }

        if (!machine.AllowsSites) { yield break; }
        yield return new(kind, "sites", "--sites 3");
        yield return new(kind, "everywhere", "--sites 4"); // No member is free for a site.
        yield return new(kind, "regions", "--regions east,west --replicas 1") { SurvivesTwoLosses = false };
    }
}
