using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>Compares the bill of materials with the output of the build, which its script does not read.</summary>
public sealed class SbomTests
{
    [Fact]
    public void It_lists_exactly_the_packages_frameworks_and_scripts_of_the_binary()
    {
        JsonNode bom = JsonNode.Parse(Tool.Run(
            Source("eng/sbom.sh"),
            [ServerProcess.Binary, Source("src/Quorate/obj/project.assets.json")]).Succeeded())!;
        Assert.Equal("CycloneDX", (string?)bom["bomFormat"]);
        Assert.Equal(
            Convert.ToHexStringLower(SHA256.HashData(File.ReadAllBytes(ServerProcess.Binary))),
            (string?)bom["metadata"]!["component"]!["hashes"]![0]!["content"]);

        JsonNode built = JsonNode.Parse(File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "quorate.deps.json")))!;
        Assert.Equal(
            built["libraries"]!.AsObject().Where(static one => (string?)one.Value!["type"] == "package")
                .Select(static one => one.Key.Replace('/', '@')).Order(StringComparer.Ordinal),
            Listed("library", "pkg:nuget/"));

        Assert.Equal(
            Directory.GetFiles(Source("src"), "*.LICENSE", SearchOption.AllDirectories)
                .Select(Path.GetFileNameWithoutExtension).Order(StringComparer.Ordinal),
            Listed("library", "pkg:npm/").Select(static one => one.Split('@')[0]));

        string[] frameworks = Listed("framework", "pkg:nuget/");
        string about = Tool.Quorate("version").Succeeded();
        Assert.Equal(2, frameworks.Length);
        Assert.All(frameworks, one => Assert.Contains($".NET {one.Split('@')[1]}\n", about, StringComparison.Ordinal));

        string[] Listed(string type, string prefix) =>
        [
            .. bom["components"]!.AsArray().Where(one => (string?)one!["type"] == type)
                .Select(static one => (string)one!["purl"]!)
                .Where(purl => purl.StartsWith(prefix, StringComparison.Ordinal))
                .Select(purl => purl[prefix.Length..]).Order(StringComparer.Ordinal),
        ];
    }

    private static string Source(string path) => Path.Combine(Sources.Directory, path);
}
