using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

/// <summary>One change of a method, constructor or property, in whichever file it is declared.</summary>
/// <param name="Member">The names of its type and of the member: <c>RaftCore.Step</c>. It includes all overloads.</param>
/// <param name="Before">Text that must be there exactly once; how its lines are indented does not matter.</param>
/// <param name="After">What takes its place.</param>
internal sealed record Edit(string Member, string Before, string After);

/// <summary>A test that catches what simulated runs cannot show.</summary>
/// <param name="Assembly">Name of its assembly.</param>
/// <param name="Method">Full name of the method.</param>
/// <param name="Reason">Why no simulated run shows the bug.</param>
internal sealed record OtherTest(string Assembly, string Method, string Reason);

/// <summary>
/// A bug that is put into a copy of one project, to see whether the nets of the simulation catch it. The product itself has no
/// switches for this.
/// </summary>
/// <param name="Name">Kebab-case; in the report.</param>
/// <param name="Catalogue">Its row in the catalogue of planted bugs (PlantedCatalogue); 0 for one that it does not have.</param>
/// <param name="Edits">All in one project.</param>
internal sealed record PlantedBug(string Name, int Catalogue, params ImmutableArray<Edit> Edits)
{
    /// <summary>A bug of one edit.</summary>
    public PlantedBug(string name, int catalogue, string member, string before, string after)
        : this(name, catalogue, [new Edit(member, before, after)])
    {
    }

    /// <summary>The scenario whose seeds must catch it. Default: the sweep.</summary>
    public string Scenario { get; init; } = "swarm";

    /// <summary>The first seed that is tried. It showed the bug last time, so the suite takes little time.</summary>
    public int From { get; init; } = FirstSeeds.Of(Name);

    /// <summary>It must be caught by one of so many seeds. Default: 60; all but the first are for the day when the product's draws change.</summary>
    public int Seeds { get; init; } = 60;

    /// <summary>The test that catches it, if no simulated run can.</summary>
    public OtherTest? Test { get; init; }

    /// <summary>
    /// True if the bug makes the code loop or wait forever. Only then does a timeout count as catching it: a slow
    /// machine causes timeouts too.
    /// </summary>
    public bool Hangs { get; init; }

    /// <summary>The project that is compiled again, such as "Quorate.Raft".</summary>
    public string Project => Edits.Select(edit => ProductSources.Locate(this, edit).Project).Distinct().Single();

    /// <inheritdoc/>
    public override string ToString() => Name;
}
