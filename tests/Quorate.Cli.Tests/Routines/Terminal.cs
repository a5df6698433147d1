using System.Globalization;
using System.Text.RegularExpressions;
using Xunit;

namespace Quorate.Cli.Tests.Routines;

/// <summary>An operator's shell. A command runs once, unless its comment says that it takes a while.</summary>
internal sealed partial class Terminal(Machines machines)
{
    /// <summary>What the operator types at every prompt for a secret.</summary>
    public const string Password = "a-password-of-some-length";

    /// <summary>Texts of the page that stand for something else, such as an id, and what replaces them.</summary>
    public Dictionary<string, string> Placeholders { get; } = [];

    /// <summary>The exit codes that the page's prose allows, by a text in the command.</summary>
    public Dictionary<string, int[]> ExitCodes { get; } = [];

    /// <summary>What the last command has printed.</summary>
    public string Output { get; private set; } = "";

    /// <summary>The flags for a new member that a command has printed.</summary>
    public static string FlagsIn(string output) => PrintedFlags().Match(output).Value;

    /// <summary>The confirmation code that a command or a member has printed.</summary>
    public static string CodeIn(string output) => PrintedCode().Match(output).Value;

    /// <summary>Runs a line as the manual prints it, and returns its output.</summary>
    public string Type(string line)
    {
        TestContext.Current.TestOutputHelper?.WriteLine($"{DateTime.UtcNow:HH:mm:ss} $ {line}");
        string[] parts = line.Split(" # ", 2, StringSplitOptions.TrimEntries);
        string command = machines.Localize(Placeholders.Aggregate(
            parts[0], static (text, one) => text.Replace(one.Key, one.Value, StringComparison.Ordinal)));
        switch (command.Split(' '))
        {
            case ["export", .. var variables]:
                foreach (string[] pair in variables.Select(static one => one.Split('=', 2)))
                {
                    machines.Variables[pair[0]] = pair[1];
                }

                return "";
            case ["quorate", "start", .. var flags] when !flags.Contains("--check"):
                string member = MemberName().Match(command) is { Success: true } name ? name.Value : "a";
                machines.Start(member, string.Join(' ', flags));
                return "";
            case ["quorate", "member", "replace", var lost]:
                return Output = Replace(command, lost);
            default:
                machines.AwaitReady();
                return Output = Run(command, parts.ElementAtOrDefault(1) ?? "");
        }
    }

    private string Run(string command, string comment)
    {
        Match named = NamedCode().Match(comment);
        int code = named.Success ? int.Parse(named.Groups["code"].Value, CultureInfo.InvariantCulture) : 0;
        bool waits = named.Groups["waits"].Success;
        bool repeats = comment.StartsWith("repeat until", StringComparison.Ordinal);
        int[] expected = ExitCodes.FirstOrDefault(one => command.Contains(one.Key, StringComparison.Ordinal)).Value
            ?? [waits ? 0 : code];
        Tool.Result result = new(0, "", "");
        Eventually.True(
            () =>
            {
                result = Tool.Run("/bin/bash", ["-c", Script(command)], $"{Password}\n{Password}\n", seconds: 600);
                return repeats ? result.ExitCode == 0 : !waits || result.ExitCode != code;
            },
            command, () => $"{result}");
        Assert.True(expected.Contains(result.ExitCode), $"{command}: {result}\n{ServerProcess.RecentLogs()}");
        return result.Output + result.Error;
    }

    // The command prints how to start the new member, and then waits for it.
    private string Replace(string command, string member)
    {
        using var replace = new RunningTool("/bin/bash", "-c", Script($"trap 'echo Ended.' EXIT; {command} 2>&1"));
        Eventually.True(
            () => FlagsIn(replace.Output).Length > 0 || replace.Output.Contains("Ended.", StringComparison.Ordinal),
            command, () => replace.Output);
        Assert.True(FlagsIn(replace.Output).Length > 0, $"{command}: {replace.Output}");
        machines.Start(member, FlagsIn(replace.Output));
        Assert.True(replace.WaitForExit() == 0, $"{command}: {replace.Output}\n{ServerProcess.RecentLogs()}");
        return replace.Output;
    }

    // No client uses its default address. The timeouts outlast an election on a busy machine.
    private string Script(string command)
    {
        if (command.Split(' ') is ["quorate", .. var words])
        {
            command = $"quorate {string.Join(' ', Tool.Patient(ServerProcess.Binary, words))}";
            if (words is ["shard" or "site", ..]) { command += " --timeout 60"; }
        }

        string first = machines.Ready.FirstOrDefault("a");
        return $$"""
            set -eo pipefail
            cd '{{machines.PathOf("")}}'
            export PATH="$PWD/bin:$PATH" ETCDCTL_DIAL_TIMEOUT=60s ETCDCTL_COMMAND_TIMEOUT=60s
            export QUORATE_ENDPOINTS={{machines.Address(first)}} ETCDCTL_ENDPOINTS={{machines.Address(first)}}
            export QUORATE_KAFKA_ENDPOINTS={{machines.Address(first, "9092")}}
            export {{string.Join(' ', machines.Variables.Select(static one => $"{one.Key}='{one.Value}'"))}}
            quorate() { '{{ServerProcess.Binary}}' "$@"; }
            redis-cli() { command redis-cli -e -p {{machines.Port(first, "6379")}} "$@"; }
            curl() { command curl --fail --silent --noproxy '*' "$@"; }
            {{command}}
            """;
    }

    [GeneratedRegex(@"^exit code (?<code>\d+)($|(?<waits> until| while))")]
    private static partial Regex NamedCode();

    [GeneratedRegex(@"(?<=--name |--config )\w+")]
    private static partial Regex MemberName();

    [GeneratedRegex(@"(?<=\n  )--name (?s:.*?)(?=\n\n)")]
    private static partial Regex PrintedFlags();

    [GeneratedRegex("(?<=--yes |--confirm-identity )[0-9a-f]{8}")]
    private static partial Regex PrintedCode();
}
