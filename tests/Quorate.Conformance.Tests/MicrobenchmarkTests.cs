using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>The microbenchmarks in <c>bench</c>, which are built with these tests.</summary>
[Trait("Category", "Long")]
public sealed class MicrobenchmarkTests
{
    [Fact]
    public void Each_benchmark_runs_once_without_an_error()
    {
        var ours = new DirectoryInfo(AppContext.BaseDirectory);
        string folder = Path.Combine(Sources.Directory, "bench/Quorate.Benchmarks/bin", ours.Parent!.Name, ours.Name);
        Tool.Run(Tool.Find("dotnet"), [$"{folder}/Quorate.Benchmarks.dll", "smoke"], seconds: 540).Succeeded();
    }
}
