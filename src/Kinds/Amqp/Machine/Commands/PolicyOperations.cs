using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>The operations on policies. They need feature level 26, and only root may change a policy.</summary>
public static class PolicyOperations
{
    /// <summary>Adds or replaces a policy of the batch's virtual host. Returns 1 if it existed, else 0.</summary>
    public static void SetPolicy(this BatchWriter batch, StandingPolicy policy) =>
        policy.Write(batch.Add(Op.SetPolicy));

    /// <summary>Deletes a policy. Returns 1 if it existed, else 0.</summary>
    public static void DeletePolicy(this BatchWriter batch, string name) => batch.Add(Op.DeletePolicy).Text(name);

    /// <summary>Has the outcome <see cref="Outcome.Later"/> until every queue has its policy.</summary>
    public static void AwaitPolicies(this BatchWriter batch) => batch.Add(Op.AwaitPolicies);

    internal static OpResult Change(QueueState state, ref ByteReader from, bool sets)
    {
        StandingPolicy? wanted = sets ? StandingPolicy.Read(ref from) with { VirtualHost = state.Host.Name } : null;
        string name = wanted?.Name ?? from.Name();
        if (!from.AtEnd || !state.Has(FeatureLevel.QueuePolicies)) { return Refusals.Malformed; }
        string what = $"policy '{name}' in vhost '{state.Host.Name}'";
        if (!state.Rights.IsRoot) { return Refusals.Denied(state, "configure", what); }
        StandingPolicy? old = Array.Find(state.Host.Policies, one => one.Name == name);
        if (wanted is not null)
        {
            bool fits = StandingPolicy.Fit(state.Host.Policies.Where(one => one.Name != name).Append(wanted));
            if ((wanted.FindProblem() ?? (fits ? null : "the vhost has too many policies; delete some")) is { } problem)
            {
                return new(ReplyCode.PreconditionFailed, $"invalid {what}: {problem}");
            }

            // A policy with "expires" removes the leaked queues that have filled the topology.
            long growth = wanted.Weight - (old?.Weight ?? 0);
            if (Guards.CheckMemory(state, growth, QueueLimits.ConsumerReserve) is { } full) { return full; }
        }

        if (old is not null) { state.Topology.Delete(old); }
        if (wanted is not null) { state.Topology.Add(wanted); }
        PolicyWalk.Start(state, state.Host);
        return OpResult.Done(old is null ? 0 : 1);
    }
}
