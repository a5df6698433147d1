using System.Diagnostics;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.House.Tests;

/// <summary>Checks the tests that <c>.ci/run --changed</c> selects for a changed file.</summary>
public sealed class SelectionTests
{
    private const string Quick = " Category!=Long";

    [Theory]
    [InlineData("src/Quorate.Raft/RaftCore.cs", "Engine House Simulation")]
    [InlineData("src/Kinds/Kafka/Door/Apis/ProduceApi.cs", "Cli House Kafka Server Simulation")]
    [InlineData("src/Quorate/Members/MemberCommand.cs", "Cli House")]
    [InlineData("tests/Quorate.Conformance.Tests/WatchTests.cs", "Conformance House")]
    [InlineData("tests/Shared/S3/ApiServer.cs", "House S3 Server")]
    [InlineData("clients/python/pyproject.toml", "Cli House")]
    [InlineData("plugins/javascript/src/pool.cjs", "Conformance House")]
    [InlineData("eng/package-binary.py", "Conformance House")]
    [InlineData("LICENSE", "House")]
    public void A_file_selects_only_the_projects_that_test_it(string path, string projects) =>
        Assert.Equal(projects.Split(' '), Select(path).Select(static line => line.Split('.')[1]).Distinct());

    [Theory]
    [InlineData("src/Quorate/Lab/Lessons/01.json", "Conformance", ".LessonTests.")]
    [InlineData("src/Kinds/Amqp/Verbs/Lesson/Worker.cs", "Cli", ".LessonTests.")]
    [InlineData("src/Quorate/Lab/LabHost.cs", "Browser", ".LabTests.")]
    [InlineData("src/Quorate.Admin/Dashboard/wwwroot/pages/lab.js", "Browser", "Quorate.Browser.Tests.")]
    [InlineData("samples/Lock/Program.cs", "Conformance", ".SampleTests.")]
    [InlineData("samples/apps/Chat/Program.cs", "Apps", "Quorate.")]
    [InlineData("src/Quorate/Bench/Engine/New.cs", "Conformance", ".BenchTests.")]
    [InlineData("bench/Quorate.Benchmarks/Program.cs", "Conformance", ".MicrobenchmarkTests.")]
    public void A_folder_selects_its_tests_that_the_gate_leaves_out(string path, string project, string tests) =>
        Assert.Contains($"Quorate.{project}.Tests FullyQualifiedName~{tests}", Select(path));

    [Fact]
    public void A_test_file_selects_only_its_class() => Assert.Equal(
        ["Quorate.Engine.Tests FullyQualifiedName~.QuorumTests", "Quorate.House.Tests" + Quick],
        Select("tests/Quorate.Engine.Tests/Raft/QuorumTests.cs"));

    // A new project fails here until a test project refers to it directly.
    [Fact]
    public void Each_project_of_the_server_selects_a_project_of_unit_tests()
    {
        string[] projects =
        [
            .. Directory.EnumerateDirectories(Repository.Path("src"), "Quorate*")
                .Where(static folder => !File.Exists(Path.Combine(folder, "PublicAPI.Shipped.txt")))
                .Select(static folder => Path.GetFileName(folder))
                .Except(["Quorate.Templates"]),
        ];
        Assert.Contains("Quorate.Raft", projects);
        Assert.All(projects, static project => Assert.Contains(
            Select($"src/{project}/New.cs").Except(["Quorate.House.Tests" + Quick]),
            static line => line.EndsWith(Quick, StringComparison.Ordinal)));
    }

    private static string[] Select(string path)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "The scripts in .ci need Linux.");
        var start = new ProcessStartInfo(Repository.Path(".ci/select"), [path]) { RedirectStandardOutput = true };
        using Process select = Process.Start(start)!;
        string output = select.StandardOutput.ReadToEnd();
        select.WaitForExit();
        Assert.Equal(0, select.ExitCode);
        return output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }
}
