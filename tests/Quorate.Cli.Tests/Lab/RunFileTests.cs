using System.Text;
using Quorate.Checking.Live;
using Quorate.Lab;
using Quorate.Lab.Load;
using Quorate.Lab.Simulation;
using Xunit;

namespace Quorate.Cli.Tests.Lab;

public sealed class RunFileTests
{
    private static readonly RunFile Full = new()
    {
        Mode = RunFile.Simulation,
        Seed = ulong.MaxValue,
        Nodes = 5,
        Seconds = 12.5,
        HasSlowTimers = true,
        HasLocks = true,
        Models = ["answers-at-once"],
        JudgesEventualReads = true,
        Load = new() { IsOn = true, Clients = 3, Rate = 7, HasEventualReads = true, TargetNode = "n5" },
        Steps =
        [
            new(1, new LabStep(LabActions.Isolate, 1, Node: "leader")),
            new(2.125, null, new() { Name = "kafka", HasPlantedBug = true, Clients = 3, Rate = 7, TargetNode = "n5" }),
            new(3, new LabStep(LabActions.Slow, 3, Node: "n1", To: "follower", Value: 250, IsOneWay: true)),
            new(3, new LabStep(LabActions.Mend, 3)),
        ],
    };

    [Fact]
    public void What_is_written_reads_back_the_same()
    {
        RunFile? read = Read(Full.ToText(), out string problems);
        Assert.Equal("", problems);
        Assert.Equal(Full.ToText(), read!.ToText());
        Assert.Equal(Full with { Steps = [], Models = [] }, read with { Steps = [], Models = [] });
        Assert.Equal(Full.Steps, read.Steps);
        Assert.Equal(Full.Models, read.Models);
    }

    [Fact]
    public void A_short_file_has_what_is_usual()
    {
        RunFile run = Read("""{"lab":1,"steps":[{"at":9,"do":"mend"},{"at":4,"do":"kill","node":"leader"},{"at":5,"do":"load","clients":2}],"load":{"reads":"eventual"}}""", out _)!;
        Assert.Equal((RunFile.Processes, 3, 14.0), (run.Mode, run.Nodes, run.End));
        Assert.Equal(new LoadSettings { IsOn = true, HasEventualReads = true }, run.Load);
        Assert.Equal([4, 5, 9], run.Steps.Select(static step => step.At));
        Assert.Equal(run.Load with { Clients = 2 }, run.Steps[1].Load);
    }

    [Fact]
    public void The_simulation_names_the_loads_that_it_cannot_run() => Assert.Equal(
        ["The simulation has only the load etcd. The load kafka needs real processes."], SimPlay.ProblemsOf(Full));

    [Theory]
    [InlineData("", "The file is not valid JSON")]
    [InlineData("""{"lab":1,"steps":[{"at":5,"do":""", "The file is not valid JSON")]
    [InlineData("""{"lab":1,"lab":1}""", "The file is not valid JSON")]
    [InlineData("[]", "The file must contain a JSON object")]
    [InlineData("{}", "'lab', the version of the format, is missing")]
    [InlineData("""{"lab":2}""", "'lab' is 2")]
    [InlineData("""{"lab":1,"nodes":1e999}""", "'nodes' is 1e999; it must be a whole number from 1 to 5.")]
    [InlineData("""{"lab":1,"nodes":2.5}""", "'nodes' is 2.5")]
    [InlineData("""{"lab":1,"seed":-1}""", "'seed' is -1")]
    [InlineData("""{"lab":1,"seconds":"9"}""", "'seconds' is \"9\"")]
    [InlineData("""{"lab":1,"stpes":[]}""", "Unknown field 'stpes'.")]
    [InlineData("""{"lab":1,"steps":{}}""", "'steps' is {}")]
    [InlineData("""{"lab":1,"steps":[7]}""", "Step 1: A step must be an object")]
    [InlineData("""{"lab":1,"steps":[{"do":"explode"}]}""", "Step 1: 'do' is 'explode'")]
    [InlineData("""{"lab":1,"steps":[{"do":"kill","node":"n9"}]}""", "'n9'")]
    [InlineData("""{"lab":1,"steps":[{"do":"mend","at":1e999}]}""", "Step 1: ")]
    [InlineData("""{"lab":1,"steps":[{"do":"load","clients":100000000000000000000}]}""", "Step 1: load: 'clients' is 100000000000000000000")]
    [InlineData("""{"lab":1,"load":{"client":3}}""", "load: unknown field 'client'")]
    [InlineData("""{"lab":1,"load":{"ask":"n4"}}""", "load: 'ask' is \"n4\"; it must be one of any, n1, n2, n3.")]
    [InlineData("""{"lab":1,"load":{"name":"mongo"}}""", "load: 'name' is 'mongo'; it must be one of etcd, redis, ")]
    [InlineData("""{"lab":1,"load":{"name":7}}""", "load: 'name' is 7")]
    [InlineData("""{"lab":1,"load":{"reads":"eventual"},"steps":[{"do":"load","name":"s3"}]}""", "only the load etcd")]
    [InlineData("""{"lab":1,"load":[]}""", "'load' must be an object")]
    public void A_bad_file_is_refused_with_what_and_why(string text, string expected)
    {
        Assert.Null(Read(text, out string problems));
        Assert.Contains(expected, problems, StringComparison.Ordinal);
    }

    [Fact]
    public void All_mistakes_are_named_at_once_and_a_terminal_is_sent_no_control_characters()
    {
        Assert.Null(Read("""{"lab":1,"mode":3,"steps":[{"do":"kill","node":"n9"},{"do":"\u001b[2J"}],"\u0007":1}""", out string problems));
        Assert.Equal(4, problems.Split('\n').Length);
        Assert.DoesNotContain(problems, static c => char.IsControl(c) && c != '\n');
    }

    // Goal: whatever is cut off or changed, the reader says what is wrong or reads a run; it never fails otherwise.
    [Fact]
    public void Damaged_files_never_surprise_the_reader()
    {
        byte[] whole = Encoding.UTF8.GetBytes(Full.ToText());
        int refused = 0;
        for (int i = 0; i < whole.Length; i++)
        {
            foreach (byte with in "\"{[9-\0"u8)
            {
                byte[] damaged = [.. whole];
                damaged[i] = with;
                var problems = new List<string>();
                Assert.Equal(RunFileReader.Read(damaged, problems) is null, problems.Count > 0);
                refused += problems.Count > 0 ? 1 : 0;
            }

            Assert.Null(RunFileReader.Read(whole.AsMemory(0, Math.Min(i, whole.Length - 2)), []));
        }

        Assert.True(refused > whole.Length);
    }

    private static RunFile? Read(string text, out string problems)
    {
        var found = new List<string>();
        RunFile? run = RunFileReader.Read(Encoding.UTF8.GetBytes(text), found);
        problems = string.Join('\n', found);
        return run;
    }
}
