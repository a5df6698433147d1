using Xunit;

namespace Quorate.Cli.Tests.Routines;

/// <summary>A cluster loses a keyspace, a zone, its quorum or all members.</summary>
[ExpectsErrors("chunks-lost")]
public sealed class DisasterRoutines : Routine
{
    [Fact]
    [Follows("disaster-recovery.md", "Prepare", "Find out what is affected", "Authentication without a quorum")]
    [Follows("disaster-recovery.md", "Read the plan", "Carry out the plan", "Restore fault tolerance")]
    [Follows("disaster-recovery.md", "Restore the whole cluster", "Restore a deleted keyspace")]
    public async Task A_cluster_recovers_from_the_loss_of_its_quorum_and_of_all_members()
    {
        // DisasterRecoveryTests follows the page with a locked cluster, and compares the output.
        Terminal.Placeholders["export QUORATE_USER=root"] = "true";
        await BeginAsync(Founders);
        Type("quorate keyspace create orders");
        Follow("Prepare");
        Type("quorate keyspace delete orders --yes");
        Follow("Restore a deleted keyspace");

        await Data.ConvergeAsync();
        Machines.Lose("b", "c");
        Follow("Find out what is affected");
        Follow("Authentication without a quorum");
        Terminal.Placeholders[PageCode] = Terminal.CodeIn(Follow("Read the plan"));
        Terminal.ExitCodes["recover --yes"] = [10]; // One fragment of three is too little.
        Follow("Carry out the plan");
        string[] lost = [.. Data.Shapes.Where(static one => !one.SurvivesTwoLosses).Select(static one => one.Name)];
        Type([.. lost.Select(static name => $"quorate keyspace delete {name} --yes")]);
        Follow("Restore fault tolerance");

        // The new members must have all that the only survivor had.
        Machines.Lose("a");
        Type("quorate member replace a");
        Type([.. lost.Select(static name => $"quorate restore backups --keyspace {name}")]);
        await Data.ReadAsync("b");

        Machines.Lose(Founders);
        Follow("Restore the whole cluster");
        await Data.CheckAsync("c");
    }

    [Fact]
    [Follows("disaster-recovery.md", "Recover from the loss of a zone")]
    [Follows("keyspaces.md", "Use erasure coding")]
    public async Task The_members_of_a_lost_zone_are_drained_and_removed()
    {
        string[] members = ["a", "b", "c", "d", "e", "f"];
        foreach ((string member, string zone) in members.Zip(["east", "south", "north", "east", "north", "south"]))
        {
            Machines.SettingsOf(member)["zone"] = $"{zone}/{member}";
        }

        await BeginAsync(members);
        Follow("Use erasure coding");
        Type("quorate keyspace delete archive --yes"); // It needs all six members.

        // The section assumes that each shard is spread over the zones.
        Terminal.ExitCodes["cluster status"] = [0, 10];
        Eventually.True(
            () => Type("quorate cluster status").Contains("all replicas in place", StringComparison.Ordinal));
        await Data.WhileWritingAsync(() =>
        {
            Machines.Lose("b", "f");
            string status = "";
            Eventually.True(() => (status = Type("quorate cluster status")).Split("unreachable for").Length > 2);
            Terminal.ExitCodes.Remove("cluster status");
            Read("Recover from the loss of a zone", "replace that site");
            Type([.. status.Split('\n').Where(static line => line.Contains("site replace", StringComparison.Ordinal))
                .Select(static line => line[line.LastIndexOf("quorate", StringComparison.Ordinal)..])]);
            Follow("Recover from the loss of a zone");
        });
    }
}
