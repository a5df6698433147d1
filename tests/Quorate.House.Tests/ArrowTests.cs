using System.Xml.Linq;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.House.Tests;

/// <summary>Which project may know which. An arrow that is not here needs a reason in ARCHITECTURE.md.</summary>
public sealed class ArrowTests
{
    private const string AllKinds = "*"; // The wildcard for the projects of all kinds.

    // A package names each of them, so that none becomes a dependency of the package.
    private static readonly string[] Doors = ["Quorate.Admin", "Quorate.Doors", "Quorate.Etcd.Door", "Quorate.Rpc"];

    private static readonly SortedDictionary<string, string[]> Allowed = new(StringComparer.Ordinal)
    {
        ["Quorate.AspNetCore"] = ["Quorate.Client"],
        ["Quorate.Aspire.Hosting"] = [],
        ["Quorate.Aws"] = ["Quorate.Client"],
        ["Quorate.OpenTelemetry"] = [],
        ["Quorate.Backup"] = ["Quorate.Client", "Quorate.Node", "Quorate.Protos", "Quorate.StateMachines"],
        ["Quorate.Checking"] = ["Quorate.Core"],
        ["Quorate.Client"] = ["Quorate.Protos"],
        ["Quorate.Core"] = [],
        ["Quorate.Protos"] = [],
        ["Quorate.Raft"] = ["Quorate.Core"],
        ["Quorate.Storage"] = ["Quorate.Core"],
        ["Quorate.StateMachines"] = ["Quorate.Core"],
        ["Quorate.Replication"] = ["Quorate.Core", "Quorate.Raft", "Quorate.Storage"],
        ["Quorate.Node"] = ["Quorate.Core", "Quorate.Replication"],
        ["Quorate.Doors"] = ["Quorate.Core", "Quorate.Node", "Quorate.StateMachines"],
        ["Quorate.Rpc"] = ["Quorate.Doors", "Quorate.Protos"],
        ["Quorate.Etcd.Door"] = ["Quorate.Rpc"],
        ["Quorate.Admin"] = ["Quorate.Rpc"],
        ["Quorate.ServiceDiscovery"] = ["Quorate.Client"],
        ["Quorate.Simulation"] =
            [AllKinds, "Quorate.Backup", "Quorate.Checking", "Quorate.Client", "Quorate.Core", "Quorate.Admin", "Quorate.Etcd.Door", "Quorate.Node", "Quorate.Replication", "Quorate.StateMachines"],
        ["Quorate.Workflows"] = ["Quorate.Client"],
        ["Quorate.Server"] = [AllKinds, .. Doors, "Quorate.Backup", "Quorate.Client", "Quorate.Node", "Quorate.StateMachines"],
        ["Quorate.Templates"] = [],
        ["Quorate.Testing"] = [.. Doors, "Quorate.Client", "Quorate.Node", "Quorate.Server"],
        ["Quorate"] = [AllKinds, "Quorate.Backup", "Quorate.Client", "Quorate.Admin", "Quorate.Node", "Quorate.Server", "Quorate.Simulation", "Quorate.StateMachines"],
    };

    // A machine knows no effects, and a kind knows no other kind.
    static ArrowTests()
    {
        foreach (string kind in Repository.Kinds)
        {
            Allowed[$"Quorate.{kind}.Machine"] = ["Quorate.Core", "Quorate.StateMachines"];
            Allowed[$"Quorate.{kind}.Door"] = ["Quorate.Doors", $"Quorate.{kind}.Machine"];
        }

        Allowed["Quorate.Kafka.Schemas"] = [];
        Allowed["Quorate.Kafka.Door"] = [.. Allowed["Quorate.Kafka.Door"], "Quorate.Kafka.Schemas"];
    }

    [Fact]
    public void Every_project_refers_to_exactly_what_the_design_allows()
    {
        var found = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (string path in Projects("src"))
        {
            IEnumerable<string> arrows = XDocument.Load(path).Descendants("ProjectReference")
                .Select(reference => Path.GetFileNameWithoutExtension(reference.Attribute("Include")!.Value))
                .Order(StringComparer.Ordinal);
            found.Add(Path.GetFileNameWithoutExtension(path), string.Join(' ', arrows));
        }

        Assert.Equal(
            Allowed.Select(pair => $"{pair.Key} -> {string.Join(' ', pair.Value.Order(StringComparer.Ordinal))}"),
            found.Select(pair => $"{pair.Key} -> {pair.Value}"));
    }

    [Fact]
    public void Every_package_has_an_exact_version_in_one_place()
    {
        foreach (string path in Projects("."))
        {
            Assert.DoesNotContain(XDocument.Load(path).Descendants("PackageReference"), item => item.Attribute("Version") is not null);
        }

        Assert.All(
            XDocument.Load(Repository.Path("Directory.Packages.props")).Descendants("PackageVersion"),
            item => Assert.Matches(@"^\d+(\.\d+){2,3}$", item.Attribute("Version")!.Value));
    }

    // What templates hold are the beginnings of others' projects.
    private static IEnumerable<string> Projects(string folder) =>
        Directory.EnumerateFiles(Repository.Path(folder), "*.csproj", SearchOption.AllDirectories).Where(static path => !path.Replace('\\', '/').Contains("/Quorate.Templates/templates/", StringComparison.Ordinal));

    [Fact]
    public void Every_project_is_named_in_ARCHITECTURE_and_has_its_DESIGN()
    {
        string architecture = File.ReadAllText(Repository.Path("ARCHITECTURE.md"));
        foreach (string project in Projects("src"))
        {
            Assert.Contains($"`{Path.GetFileNameWithoutExtension(project)}`", architecture, StringComparison.Ordinal);
            string folder = Path.GetDirectoryName(project)!;
            Assert.NotEmpty(Directory.EnumerateFiles(folder, "DESIGN.md", SearchOption.AllDirectories));
        }
    }
}
