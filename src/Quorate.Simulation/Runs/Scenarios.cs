using System.Collections.Immutable;

namespace Quorate.Simulation;

/// <summary>A way to draw plans from seeds.</summary>
/// <param name="Name">Kebab-case.</param>
/// <param name="About">One sentence for people.</param>
/// <param name="Plan">The plan of a seed; a new object each time.</param>
public sealed record Scenario(string Name, string About, Func<ulong, SimPlan> Plan)
{
    /// <summary>The plan that other scenarios build on. They draw large seeds, which must keep their runs.</summary>
    internal Func<ulong, SimPlan> BasePlan { get; init; } = Plan;
}

/// <summary>All scenarios. To add one: a file beside this one, and a line here.</summary>
public static class Scenarios
{
    /// <summary>The sweep.</summary>
    public static Scenario Swarm { get; } = new(
        "swarm", "Random clusters, sizes, workloads and faults. This is the default.", SwarmScenario.Plan);

    /// <summary>The sweep with clients of the etcd service only.</summary>
    public static Scenario Etcd { get; } = new(
        "etcd", "etcd clients under random faults: the whole store, lists, sets and locks.",
        seed => WorkloadChoice.Etcd(SwarmScenario.Registers(seed)));

    /// <summary>In the order in which they are shown.</summary>
    public static ImmutableArray<Scenario> All { get; } =
    [
        Swarm,
        Etcd,
        .. SimKinds.All.SelectMany(static kind => kind.Scenarios),
        new("keyspaces",
            "Clients use three keyspaces under random faults, while others are created and deleted.",
            KeyspaceScenario.Plan),
        new("levels",
            "Reads at each consistency level while members are isolated, paused or down. None may be too stale.",
            LevelScenario.Plan),
        new("routing", "etcd clients use members that hold no replica, under random faults.", static seed =>
        {
            SimPlan plan = Etcd.Plan(seed);
            return plan with { Options = plan.Options with { Askers = Math.Min(1 + (int)(seed % 2), plan.Options.Nodes - 1) } };
        }),
        new("moves",
            "Replicas leave members and return under faults. etcd requests in flight must continue elsewhere, once.",
            MoveScenario.Plan),
        new("transactions",
            "Transactions span keyspaces, while their commands are lost, late and repeated, and members crash.",
            static seed => ConversionPlans.Vary(TransactionScenario.Plan(seed))) { BasePlan = TransactionScenario.Plan },
        new("everything",
            "All kinds and shapes of keyspace run together under faults, with transactions, backups, splits and moves.",
            static seed => ConversionPlans.Vary(EverythingScenario.Plan(seed))),
        new("loops",
            "Members run up to four loops, which stall, while keyspaces and replicas come and go under faults.",
            LoopScenario.Plan),
        new("sleep",
            "Mostly idle shards release their memory while links, members and leaders fail and replicas move.",
            SleepScenario.Plan),
        new("day", "Three members run for 24 hours with little load and occasional faults.", DayScenario.Plan),
        new("isolation",
            "Leaders are isolated from their peers while clients still reach them.", NarrowScenarios.Isolation),
        new("elections",
            "Constant elections, with power failures while votes are in flight.", NarrowScenarios.Elections),
        new("recovery",
            "Constant power failures, while small files are created and deleted.", NarrowScenarios.Recovery),
        new("restarts", "Frequent restarts, with messages that arrive after a restart.", NarrowScenarios.Restarts),
        new("snapshots", "Followers fall behind and catch up from snapshots.", NarrowScenarios.Snapshots),
        new("rot-everywhere",
            "Data is corrupted on all members. The cluster may halt, but must not return wrong data.",
            DiskScenarios.RotEverywhere),
        new("lost-disks", "Members return with an empty disk under their old identity.", DiskScenarios.LostDisks),
        new("old-disks", "Members return with an old image of their disk.", DiskScenarios.RestoredDisks),
        new("directories", "Directory fsyncs fail, and then the power fails.", DiskScenarios.Directories),
        new("sides", "Leaders are isolated together with some of the clients.", DiskScenarios.Sides),
        new("slices", "Members apply one entry at a time, and snapshots overtake them.", DiskScenarios.Slices),
        new("damage", "Data is corrupted and files are lost on a minority of the members.", NarrowScenarios.Damage),
        new("encryption",
            "Members encrypt their disks and rotate their keys, under power failures, full disks and corruption.",
            EncryptionScenario.Plan),
        new("silent",
            "One replica's state changes silently. The comparison of replicas must find it and rebuild it.",
            CheckScenarios.Silent),
        new("checks", "Replicas are compared constantly under random faults. None may differ.", CheckScenarios.Sweep),
        new("leases", "Leases, while leaders change and wall clocks jump.", NarrowScenarios.Leases),
        new("members", "Replicas are added and removed, and change their roles.", NarrowScenarios.Members),
        new("operators", "Members are added, promoted and removed through the etcd API.", NarrowScenarios.Operators),
        new("placements",
            "Replicas leave members and return, while members join, leave and crash.", NarrowScenarios.Placements),
        new("planner",
            "The cluster places replicas itself while members join, leave, are drained, fail and return.",
            NarrowScenarios.PlannerWithLabels),
        new("hundred",
            "A cluster grows to 100 members and rebalances, while a zone is lost and members are drained or crash.",
            HundredScenario.Plan),
        new("quorum-loss",
            "Quorums are lost for good and recovered, with crashes at any step. Then the lost members return.",
            QuorumLossScenario.Plan),
        new("standby",
            "A standby region lags under faults. The regions switch roles, or the first is lost and recovered.",
            static seed => ConversionPlans.Vary(StandbyScenario.Plan(seed))),
        new("upgrades",
            "A cluster goes from the feature level of an earlier release to the newest, under faults.",
            static seed => ConversionPlans.Vary(UpgradeScenario.Plan(seed))),
        new("users", "Permissions are granted and revoked while their users write and read.", NarrowScenarios.Users),
        new("candidates", "Candidates lose power during elections, on slow disks.", NarrowScenarios.Candidates),
        new("store",
            "All of etcd's KV service on few keys, with constant flushes and compactions.", NarrowScenarios.Store),
        new("refusals", "A disk fails an fsync, a write or a read every second.", NarrowScenarios.Refusals),
    ];
}
