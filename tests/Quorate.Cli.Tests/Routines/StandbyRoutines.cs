using Xunit;

namespace Quorate.Cli.Tests.Routines;

/// <summary>A standby region is added, takes over, and hands the cluster back.</summary>
[ExpectsErrors("takeover-in-doubt")]
public sealed class StandbyRoutines : Routine
{
    private static readonly string[] West = ["d", "e", "f"];

    [Fact]
    [Follows("standby.md", "Add standby members", "Recover from the loss of the first region")]
    [Follows("standby.md", "Return to the first region")]
    public async Task The_standby_region_takes_over_and_the_first_region_returns()
    {
        await AddStandbyAsync();
        await Data.ConvergeAsync();
        Machines.Lose(Founders);

        // Without a terminal, the plan's code replaces the answer to the prompt.
        Follow("Recover from the loss of the first region", ("quorate recover", () =>
            Terminal.Placeholders["quorate recover"] =
                $"quorate recover --yes {Terminal.CodeIn(Type("quorate recover --dry-run"))}"));
        await Data.CheckAsync("e");
        await Data.WhileWritingAsync(() =>
        {
            Follow("Return to the first region", ("quorate cluster", () => JoinOthers(Founders)));
            Machines.Lose(West);
        });
    }

    [Fact]
    [Follows("standby.md", "Add standby members", "Switch regions", "Restart while a standby member is down")]
    public async Task The_regions_are_switched_and_the_old_one_is_turned_off()
    {
        await AddStandbyAsync();
        Machines.Kill(["f", .. Founders]);
        foreach (string member in Founders) { Machines.Start(member); }
        Machines["a"].WaitForLog("--confirm-identity");
        Terminal.Placeholders[PageCode] = Terminal.CodeIn(Machines["a"].Log);
        Follow("Restart while a standby member is down");
        Machines.Lose("f");
        Type("quorate member replace f", AwaitStatus);
        await Data.WhileWritingAsync(() =>
        {
            Shows("Full members: d, e, f", Follow("Switch regions"));
            Machines.Lose(Founders);
        });
    }

    private async Task AddStandbyAsync()
    {
        foreach (string member in West) { Machines.SettingsOf(member)["zone"] = $"west/{member}"; }
        await BeginAsync(Founders);
        Follow("Add standby members", ("quorate cluster", () => JoinOthers(West)));
    }

    // The page shows the command for the first member of a region, and asks to wait until the lag is small.
    private void JoinOthers(string[] region)
    {
        string full = Machines.Address(Machines.Ready.Except(region).First());
        foreach (string member in region[1..]) { Machines.Start(member, $"--standby --join {full}"); }
        Type(AwaitStatus);
    }
}
