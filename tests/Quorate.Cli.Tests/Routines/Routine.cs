using System.Reflection;
using Xunit;
using Xunit.v3;

namespace Quorate.Cli.Tests.Routines;

/// <summary>The base of the tests that follow the operations manual. They run one at a time.</summary>
[Collection("Routines")]
[Trait("Category", "Long")]
public abstract class Routine : IDisposable
{
    /// <summary>The confirmation code in the manual's examples.</summary>
    private protected const string PageCode = "5c1e07aa";

    private protected const string AwaitStatus = "quorate cluster status # repeat until the exit code is 0";

    private readonly HashSet<Manual.Section> _followed = [];

    private protected Routine()
    {
        (Terminal, Data) = (new(Machines), new(Machines));

        // This script stands in for the secret store of the examples.
        Directory.CreateDirectory(Machines.PathOf("bin"));
        File.WriteAllText(Machines.PathOf("bin/vault"), "#!/bin/sh\ncat ./*.key\n");
        Tool.Run("/bin/chmod", ["+x", Machines.PathOf("bin/vault")]).Succeeded();
    }

    private protected static string[] Founders { get; } = ["a", "b", "c"];

    private protected Machines Machines { get; } = new();

    private protected Terminal Terminal { get; }

    private protected SampleData Data { get; }

    private static IEnumerable<Manual.Section> Declared => ((IXunitTestMethod)TestContext.Current.TestMethod!).Method
        .GetCustomAttributes<FollowsAttribute>().SelectMany(static follows => follows.Sections);

    public void Dispose()
    {
        GC.SuppressFinalize(this);
        Machines.Dispose();
        if (TestContext.Current.TestState?.Result == TestResult.Passed) { Assert.Empty(Declared.Except(_followed)); }
    }

    /// <summary>Starts a new cluster, and fills it.</summary>
    private protected Task BeginAsync(params string[] members)
    {
        Machines.Found(members);
        return Data.CreateAsync();
    }

    /// <summary>Types all commands of a section, and returns what they print.</summary>
    /// <param name="heading">The section's heading.</param>
    /// <param name="prose">What the prose asks for, before the first command with a text; "" means at the end.</param>
    private protected string Follow(string heading, params (string Before, Action Step)[] prose)
    {
        Manual.Section section = Declared.Single(one => one.Heading == heading);
        Assert.NotEmpty(section.Commands);
        var steps = new Queue<(string Before, Action Step)>(prose);
        string output = "";
        foreach (string command in section.Commands)
        {
            if (steps.TryPeek(out (string Before, Action Step) next) && next.Before.Length > 0
                && command.Contains(next.Before, StringComparison.Ordinal))
            {
                steps.Dequeue().Step();
            }

            output += Type(command);
        }

        foreach ((string before, Action step) in steps)
        {
            Assert.True(before.Length == 0, $"'{heading}' has no command with '{before}'.");
            step();
        }

        Machines.AwaitReady();
        _followed.Add(section);
        return output;
    }

    /// <summary>Checks that a section still says, in this order, what the test is about to do.</summary>
    private protected void Read(string heading, params string[] phrases)
    {
        Manual.Section section = Manual.Sections.Single(one => one.Heading == heading);
        string rest = string.Join(' ', section.Text.Split('\n', StringSplitOptions.TrimEntries));
        foreach (string phrase in phrases)
        {
            Assert.Contains(phrase, rest, StringComparison.Ordinal);
            rest = rest[rest.IndexOf(phrase, StringComparison.Ordinal)..];
        }

        if (section.Blocks.Length == 0) { _followed.Add(section); }
    }

    /// <summary>Types lines, and returns what they print.</summary>
    private protected string Type(params string[] lines) => string.Concat(lines.Select(Terminal.Type));

    /// <summary>Returns the metrics page of a member.</summary>
    private protected string MetricsOf(string member) => Type($"curl http://{member}.example.com:2379/metrics");

    /// <summary>Gives member a the usual ports of protocols, with keyspaces of their names.</summary>
    private protected void OpenUsualPorts()
    {
        (string, string)[] ports = [("redis", "6379"), ("kafka", "9092"), ("s3", "9000"), ("dynamodb", "8000")];
        foreach ((string protocol, string port) in ports)
        {
            Machines.SettingsOf("a")[$"{protocol}Listen"] = Machines.Address("a", port);
        }
    }

    private protected static void Shows(string text, string output) =>
        Assert.True(output.Contains(text, StringComparison.Ordinal), $"'{text}' is not in:\n{output}");

    /// <summary>Returns the cells of the rows of a printed table that have a certain cell.</summary>
    private protected static string[][] RowsWith(string cell, string table) =>
    [
        .. table.Split('\n').Select(static row => row.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Where(row => row.Contains(cell)),
    ];
}
