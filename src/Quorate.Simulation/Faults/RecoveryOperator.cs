using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Simulation;

/// <summary>
/// Drives a recovery as the command does: it surveys the survivors one by one, plans, and sends the orders. Some orders
/// are lost or late, and now and then the command is interrupted and run again.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="random">Its own stream.</param>
/// <param name="survivors">The members that it asks.</param>
/// <param name="mayBegin">False while it is to wait.</param>
internal sealed class RecoveryOperator(SimCluster cluster, Prng random, SimNode[] survivors, Func<bool> mayBegin)
{
    private const long RoundMicros = 100_000;

    private RecoveryRequest? _request;

    /// <summary>Raised when it has sent orders, and when it is done.</summary>
    public event Action? Stepped;

    /// <summary>True once a confirmed plan was done.</summary>
    public bool IsDone { get; private set; }

    /// <summary>True if the operator gives up the missing members even if every shard has a quorum.</summary>
    public bool Insists { get; set; }

    /// <summary>What the last plan objected to or waited for.</summary>
    public string State { get; private set; } = "";

    /// <summary>Begins after a delay.</summary>
    public void Start(long micros) => cluster.After(micros, () =>
    {
        var surveys = new List<RecoveryReport>();
        foreach (SimNode node in mayBegin() ? survivors : [])
        {
            Ask(node, RoundMicros / 4, core => surveys.Add(RecoveryReport.Decode(core.GetRecoveryReport().Encode())!));
        }

        cluster.After(RoundMicros / 2, () =>
        {
            if (surveys.Count == survivors.Length) { Step(surveys); }
            if (!IsDone) { Start(RoundMicros / 2); }
        });
    });

    private static string Describe(RecoveryPlan plan) =>
        $"{string.Join(' ', plan.Survivors)}; {string.Join(' ', plan.DeclaredLost)}; {string.Join(' ', plan.Shards)}; "
        + $"{plan.RefusalReason}; {plan.TakeoverRisk}; {plan.KeepsTransactions}; {plan.IsDone}; "
        + string.Join(' ', plan.Orders.Select(static order => Convert.ToHexString(order.Encode())));

    // Each survivor is the first endpoint once.
    private void DemandOnePlan(List<RecoveryReport> surveys, RecoveryPlan plan)
    {
        for (int first = 1; first < surveys.Count; first++)
        {
            string other = Describe(RecoveryPlan.Make([.. surveys[first..], .. surveys[..first]], _request));
            cluster.Demand(other == Describe(plan), SimCheck.Protocol, $"another order of the survivors gives {other}");
        }
    }

    private void Step(List<RecoveryReport> surveys)
    {
        if (random.Chance(1, 20)) { _request = null; }
        var plan = RecoveryPlan.Make(surveys, _request);
        DemandOnePlan(surveys, plan);
        cluster.Recovery?.Surveyed(surveys, plan);
        State = plan.RefusalReason ?? plan.WaitingFor ?? "";
        cluster.Note(-1, $"recovery: {State}; {string.Join(' ', plan.Shards)}");
        if (plan.RefusalReason is not null)
        {
            _request = null;
            return;
        }

        IsDone = plan.IsDone && _request is not null;
        _request ??= new((Insists && plan.IsDone ? RecoveryPlan.Make(surveys, new([])) : plan).DeclaredLost)
        {
            StartsEmpty = true,
            AllowsPartial = true,
            Level = survivors.Min(static node => node.Level),
        };
        foreach (RecoveryOrder order in plan.Orders.Where(_ => !random.Chance(1, 10)))
        {
            long delay = random.Chance(1, 10) ? 5 * RoundMicros : RoundMicros / 4;
            SimNode member = survivors.Single(node => node.Id == order.Member);
            Ask(member, delay, core => core.Recover(RecoveryOrder.Decode(order.Encode())!));
        }

        if (IsDone || !plan.Orders.IsEmpty) { Stepped?.Invoke(); }
    }

    private void Ask(SimNode node, long withinMicros, Action<NodeCore> call) =>
        cluster.After(random.Between(1, withinMicros), () => node.Do(call));
}
