using System.Reflection;
using Quorate.Cli.Tests.Routines;
using Xunit;

namespace Quorate.Cli.Tests.House;

/// <summary>A test in Routines/ follows each routine of the operations manual, or a reason says why not.</summary>
public sealed class ManualCoverageTests
{
    private const string Chart = "It needs a Kubernetes cluster. ChartTests covers the chart with pods as processes.";

    // The number of blocks is part of the entry, so that a further block needs a new decision.
    private static readonly (string Page, string Heading, int Blocks, string Reason)[] NotFollowed =
    [
        ("backup.md", "Use temporary credentials", 1, "It only sets variables, which name Amazon's STS."),
        ("command-line.md", "Run the simulator", 2, "It touches no cluster. SimTests runs the command."),
        ("console-reference.md", "API", 1, "The response never ends. LiveStreamTests reads it."),
        ("deploy.md", "Start a secure cluster", 1, "SecureStartTests runs it, and the commands that it prints."),
        ("deploy.md", "Rebuild the directory of init", 1, "InitTests takes these steps, which need no cluster."),
        ("deploy.md", "Run as a drop-in replacement for etcd", 1, "It listens on etcd's fixed ports."),
        ("disaster-recovery.md", "Clones, outdated copies and second clusters", 1,
            "It gives up writes on purpose. IdentityInDoubtTests runs the command."),
        ("disaster-recovery.md", "Rescue the data of a single member", 1,
            "It needs a damaged disk. KindDamageTests runs both commands and the restore."),
        ("install.md", "Install the .NET tool", 1, "It installs a global tool. InstallTests covers the package."),
        ("install.md", "Build all release files", 1, "It builds the product, and touches no cluster."),
        ("kubernetes.md", "Install the chart", 1, Chart),
        ("kubernetes.md", "Connect clients", 1, Chart),
        ("kubernetes.md", "Schedule backups", 1, Chart),
        ("kubernetes.md", "Grow the cluster", 1, Chart),
        ("kubernetes.md", "Shrink the cluster", 1, Chart),
        ("kubernetes.md", "Replace a lost volume", 1, Chart),
        ("security.md", "Security", 0, "It is a checklist of links to other routines."),
        ("tls.md", "Certificate authorities and chains", 1, "It only joins two files from the operator's own CA."),
        ("traces.md", "Send traces to a collector", 1, "It needs a collector, and listens on etcd's fixed ports."),
    ];

    [Fact]
    public void Each_routine_is_followed_by_a_test_or_has_a_reason()
    {
        IEnumerable<Manual.Section> followed = typeof(Routine).Assembly.GetTypes()
            .Where(static type => type.IsSubclassOf(typeof(Routine))).SelectMany(static type => type.GetMethods())
            .SelectMany(static test => test.GetCustomAttributes<FollowsAttribute>())
            .SelectMany(static follows => follows.Sections);
        HashSet<(string, string, int)> differences =
        [
            .. Manual.Sections.Where(static section => section.IsRoutine).Except(followed)
                .Select(static section => (section.Page, section.Heading, section.Blocks.Length)),
        ];
        differences.SymmetricExceptWith(NotFollowed.Select(static one => (one.Page, one.Heading, one.Blocks)));
        Assert.True(
            differences.Count == 0,
            $"Follow these sections in Routines/, or correct the list of reasons:\n{string.Join('\n', differences)}");
    }

    [Fact]
    public void Commands_are_found_in_every_sort_of_block()
    {
        const string Page = "# One\n\n```\na \\\n  b\n# comment\n```\n\n```text\noutput\n```\n"
            + "\n- Step:\n\n  ```sh\n  c\n  ```\n\n## Two\n\nProse.\n\n## Three\n\n1. Step.\n";
        Manual.Section[] sections = [.. Manual.Parse("page.md", Page)];
        Assert.Equal([true, false, true], sections.Select(static section => section.IsRoutine));
        Assert.Equal(["a b", "c"], sections[0].Commands);
    }
}
