using System.CommandLine;
using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Host;
using Xunit;

namespace Quorate.Cli.Tests.Lab;

/// <summary>What <c>dev</c> can do to disk and clock of a server that it has started.</summary>
public sealed class LabSurroundingsTests
{
    [Fact]
    public void The_wall_clock_is_where_the_line_says()
    {
        var lab = new LabSurroundings();
        Assert.InRange(Ahead(lab).TotalMinutes, -1, 1);
        lab.Take("wall-clock +3600000");
        Assert.InRange(Ahead(lab).TotalMinutes, 59, 61);
        lab.Take("wall-clock 0");
        Assert.InRange(Ahead(lab).TotalMinutes, -1, 1);
    }

    // Goal: syncs take longer, and files are the same files.
    [Fact]
    public void Syncs_take_as_much_longer_as_the_line_says()
    {
        using var directory = new TempDirectory();
        var sleeps = new List<int>();
        var lab = new LabSurroundings(sleeps.Add);
        IFileSystem files = lab.Node.Files!(directory.Path);
        using IFile file = files.Open("a", OpenMode.Create);
        lab.Take("sync-delay 200");
        file.Write(0, "bytes"u8);
        file.Sync();
        Assert.Equal([200], sleeps);
        Assert.Equal("bytes", File.ReadAllText(Path.Combine(directory.Path, "a"), Encoding.ASCII));
    }

    [Theory]
    [InlineData("")]
    [InlineData("wall-clock")]
    [InlineData("wall-clock soon")]
    [InlineData("wall-clock 99999999999999999999")]
    [InlineData("sync-delay -1")]
    [InlineData("rm -rf")]
    public void A_line_that_is_not_understood_does_nothing_and_is_told(string line)
    {
        var log = new RecordingLog();
        var lab = new LabSurroundings { Log = log };
        lab.Take(line);
        Assert.Equal($"lab-line-unknown line={line}", log.Lines.Single());
        Assert.InRange(Ahead(lab).TotalMinutes, -1, 1);
    }

    // Goal: no server that somebody runs for good can have its disk slowed or its clock turned.
    [Fact]
    public async Task A_server_that_is_nobodys_child_refuses_to_be_in_a_lab()
    {
        var error = new StringWriter();
        int code = await CommandLine.Create().Parse(["start", "--lab", "--data-dir", "/nowhere/at/all"]).InvokeAsync(new InvocationConfiguration { Error = error });
        Assert.Equal((int)ExitCode.Usage, code);
        Assert.Contains("--stop-with-stdin", error.ToString(), StringComparison.Ordinal);
    }

    private static TimeSpan Ahead(LabSurroundings lab) => lab.Node.Clock.GetUtcNow() - DateTimeOffset.UtcNow;
}
