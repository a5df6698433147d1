namespace Quorate.Simulation;

/// <summary>
/// Takes a scenario that is hard on disks, and runs it with encryption at rest. Keys and values of registers are
/// marked, so that <see cref="CiphertextInvariant"/> recognizes them.
/// </summary>
internal static class EncryptionScenario
{
    public static SimPlan Plan(ulong seed)
    {
        SimPlan plan = (seed % 8) switch
        {
            1 => NarrowScenarios.Recovery(seed),
            2 => NarrowScenarios.Snapshots(seed),
            3 => NarrowScenarios.Damage(seed),
            4 => WithForgery(NarrowScenarios.Damage(seed)),
            5 => NarrowScenarios.Refusals(seed),
            6 => WithFullDisks(NarrowScenarios.Recovery(seed)),
            7 => SwarmScenario.Registers(seed),
            _ => EverythingScenario.Plan(seed),
        };
        return plan with
        {
            Options = plan.Options with { EncryptsAtRest = true },
            Workloads = [.. plan.Workloads.Select(Marked)],
        };
    }

    // Each fault that damages files chooses its own minority, so a plan has only one.
    private static SimPlan WithForgery(SimPlan plan) => plan with
    {
        Faults = [.. plan.Faults.Where(static fault => fault is not DamageFault), new ForgedBatches()],
    };

    private static SimPlan WithFullDisks(SimPlan plan) => plan with
    {
        Faults = [.. plan.Faults, new FullDisks { Interval = TimeSpan.FromSeconds(2), For = TimeSpan.FromSeconds(3) }],
    };

    private static SimWorkload Marked(SimWorkload workload) =>
        workload is RegisterWorkload { Store: EtcdRegisters } registers
            ? registers with { Store = new EtcdRegisters { Mark = CiphertextInvariant.Mark.ToArray() } }
            : workload;
}
