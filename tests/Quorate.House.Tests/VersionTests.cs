using System.Xml.Linq;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.House.Tests;

/// <summary>The packages that MSBuild does not make, and the pages, have the version of the binary.</summary>
public sealed class VersionTests
{
    [Theory]
    [InlineData("clients/python/pyproject.toml", "\nversion = \"VERSION\"")]
    [InlineData("clients/typescript/package.json", "\"version\": \"VERSION\"")]
    [InlineData("clients/typescript/README.md", "quorate-VERSION.tgz")]
    [InlineData("deploy/helm/quorate/Chart.yaml", "\nversion: VERSION")]
    [InlineData("deploy/helm/quorate/Chart.yaml", "\nappVersion: \"VERSION\"")]
    [InlineData("docs/operations/kubernetes.md", "/quorate:VERSION")]
    [InlineData("docs/operations/upgrade.md", "the version VERSION")]
    [InlineData("README.md", "version VERSION")]
    public void A_file_has_the_version_of_the_build(string file, string text)
    {
        string version = XDocument.Load(Repository.Path("Directory.Build.props")).Descendants("Version").Single().Value;
        Assert.Contains(
            text.Replace("VERSION", version, StringComparison.Ordinal), File.ReadAllText(Repository.Path(file)),
            StringComparison.Ordinal);
    }
}
