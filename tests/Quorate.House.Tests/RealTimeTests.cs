using System.Text.RegularExpressions;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.House.Tests;

/// <summary>A test of a plain <c>dotnet test</c> may sleep or measure time only beside a socket or a process.</summary>
public sealed partial class RealTimeTests
{
    private static readonly string[] Exempt =
    [
        "EntryQuestionTests.cs", // It tests the conversion between the two real clocks, and waits for neither.
        "MemberClockTests.cs", // It has samples for its search, which never run.
        "PlantedHunt.cs", // It prints how long a search of the soak took.
    ];

    [Fact]
    public void Quick_tests_without_sockets_use_no_real_time()
    {
        IEnumerable<string> found =
            from folder in Directory.GetDirectories(Repository.Path("tests"), "*.Tests")
                .Append(Repository.Path("tests", "Shared"))
            where !StartsServers(folder)
            from file in Repository.Sources(Repository.Relative(Repository.Root, folder))
            where file.EndsWith(".cs", StringComparison.Ordinal) && BreaksRule(File.ReadAllText(Repository.Path(file)))
            select Path.GetFileName(file);
        Assert.Equal(Exempt, found.Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("await RealTime.PassAsync(5);", true)]
    [InlineData("var watch = Stopwatch.StartNew();", true)]
    [InlineData("long now = Environment.TickCount64; // No Socket.", true)]
    [InlineData("    [Trait(\"Category\", \"Long\")]\n RealTime.Pass(5);", true)]
    [InlineData("[Trait(\"Category\", \"Long\")]\nclass All { RealTime.Pass(5); }", false)]
    [InlineData("using var client = new TcpClient(); RealTime.Pass(5);", false)]
    [InlineData("await RealTime.ForeverAsync();", false)]
    public void The_check_finds_each_form_of_use(string source, bool isFound) =>
        Assert.Equal(isFound, BreaksRule(source));

    private static bool StartsServers(string folder) => Directory.GetFiles(folder, "*.csproj")
        .Any(static project => File.ReadAllText(project).Contains("<StartsServers>true", StringComparison.Ordinal));

    private static bool BreaksRule(string source)
    {
        string code = TextOrComment().Replace(source, "");
        return UsesRealTime().IsMatch(code) && !OpensSocketOrProcess().IsMatch(code) && !LongClass().IsMatch(source);
    }

    [GeneratedRegex(@"""(\\.|[^""\\\n])*""|//.*")]
    private static partial Regex TextOrComment();

    [GeneratedRegex(@"RealTime\.Pass|Stopwatch\.(StartNew|GetElapsedTime)|new Stopwatch|Environment\.TickCount")]
    private static partial Regex UsesRealTime();

    // The second line has the fixtures that listen on a port.
    [GeneratedRegex(@"\b(Sockets?|TcpClient|TcpListener|Loopback|ServerProcess|Tool"
        + @"|ApiServer|EtcdDoor|KindCluster|MemberDoors|new Nodes|PeerEnd)\b")]
    private static partial Regex OpensSocketOrProcess();

    [GeneratedRegex(@"^\[Trait\(""Category"", ""Long""\)\]", RegexOptions.Multiline)]
    private static partial Regex LongClass();
}
