using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;

namespace Quorate.Amqp.Door.Management.Definitions;

/// <summary>Turns a file's policies into standing ones, or into arguments by RabbitMQ's rules of precedence.</summary>
/// <param name="findings">Gets what cannot be turned into arguments.</param>
internal sealed class Policies(Findings findings)
{
    private const int MaxCount = 1000; // Each is matched against every name.
    private const string ExchangeKey = StandingPolicy.ExchangeKey;

    private readonly Dictionary<string, List<Policy>> _byVirtualHost = new(StringComparer.Ordinal);
    private readonly OrderedDictionary<Policy, int> _uses = new(ReferenceEqualityComparer.Instance);
    private readonly HashSet<Policy> _standing = new(ReferenceEqualityComparer.Instance);

    /// <summary>Adds a policy, and reports those of its keys that have no argument.</summary>
    public void Add(string virtualHost, Policy policy)
    {
        if (_uses.Count == MaxCount)
        {
            findings.Error(policy.Subject, $"a file can have at most {MaxCount} policies");
            return;
        }

        if (!_byVirtualHost.TryGetValue(virtualHost, out List<Policy>? all)) { _byVirtualHost[virtualHost] = all = []; }
        all.Add(policy);
        _uses[policy] = 0;
        if (policy.Definition.TryGetValue(ExchangeKey, out JsonElement name) && name.ValueKind != JsonValueKind.String)
        {
            findings.Error(policy.Subject, $"'{ExchangeKey}' must be a string");
        }

        foreach (string key in policy.Definition.Keys.Except(StandingPolicy.Keys))
        {
            findings.Skip(
                $"'{key}' of {policy.Subject}",
                StandingPolicy.IsOfStorage(key)
                    ? "These policy keys are not needed: every queue is replicated."
                    : "These policy keys have no equivalent argument.");
        }
    }

    /// <summary>Takes the policies of those virtual hosts in which all of them can be standing ones.</summary>
    /// <param name="tableOf">Converts a definition, and reports its errors under a subject.</param>
    public List<StandingPolicy> TakeStanding(Func<string, Dictionary<string, JsonElement>, FieldTable> tableOf)
    {
        List<StandingPolicy> taken = [];
        foreach ((string host, List<Policy> all) in _byVirtualHost)
        {
            List<StandingPolicy> standing = all.ConvertAll(one => new StandingPolicy(
                host, one.Name, one.Pattern.ToString(), one.ApplyTo, one.Priority,
                tableOf(one.Subject, new(one.Definition.Where(static field => IsKnown(field.Key))))));
            if (all.Exists(static one => one.IsOperator) || !StandingPolicy.Fit(standing)) { continue; }
            taken.AddRange(standing);
            _standing.UnionWith(all);
        }

        return taken;

        static bool IsKnown(string key) => StandingPolicy.Keys.Contains(key) || StandingPolicy.IsOfStorage(key);
    }

    /// <summary>Returns what policies set for an exchange or a queue, under the names of the arguments.</summary>
    /// <param name="resource">The exchange or the queue.</param>
    /// <param name="queueType">The queue's type. It is null for an exchange.</param>
    public Dictionary<string, JsonElement> ArgumentsOf(Resource resource, string? queueType)
    {
        Dictionary<string, JsonElement> added = new(StringComparer.Ordinal);
        string[] keys = [.. StandingPolicy.KeysFor(queueType)];
        foreach (Policy policy in Winners(resource, queueType))
        {
            if (keys.Any(policy.Definition.ContainsKey)) { _uses[policy]++; }
            if (_standing.Contains(policy)) { continue; }
            foreach (string key in keys.Where(policy.Definition.ContainsKey))
            {
                (string name, JsonElement value) = (queueType is null ? key : $"x-{key}", policy.Definition[key]);
                if ((key, queueType) is ("overflow", "quorum")
                    && resource.Arguments.TryGetValue(name, out JsonElement own) && !JsonElement.DeepEquals(own, value))
                {
                    findings.Skip(
                        $"'{key}' of {policy.Subject} for {resource.Subject}",
                        "These policy keys override an argument in RabbitMQ. Here the argument applies.");
                }
                else if (!added.TryGetValue(name, out JsonElement other)
                    || (StandingPolicy.Limits.Contains(key) ? LimitOf(value) < LimitOf(other) : policy.IsOperator))
                {
                    added[name] = value;
                }
            }
        }

        return added;
    }

    /// <summary>True if a policy applies to an exchange or a queue, even if it sets no argument.</summary>
    public bool AppliesTo(Resource resource, string? queueType) => Winners(resource, queueType).Any();

    /// <summary>Returns the policies that were applied, and reports the others.</summary>
    public JsonArray Report()
    {
        var applied = new JsonArray();
        foreach ((Policy policy, int uses) in _uses)
        {
            bool stands = _standing.Contains(policy);
            JsonNode json = new JsonObject { ["policy"] = policy.Subject, ["matches"] = uses, ["standing"] = stands };
            if (uses > 0 || stands) { applied.Add(json); }
            else { findings.Skip(policy.Subject, "These policies set no argument of an imported queue or exchange."); }
        }

        return applied;
    }

    // A negative delivery limit means no limit. What is no number wins, so that the declaration is refused.
    private static double LimitOf(JsonElement value) =>
        value.ValueKind != JsonValueKind.Number || !value.TryGetDouble(out double number) ? double.MinValue
        : number < 0 ? double.MaxValue
        : number;

    private IEnumerable<Policy> Winners(Resource resource, string? queueType)
    {
        foreach (IGrouping<bool, Policy> matching in _byVirtualHost.GetValueOrDefault(resource.VirtualHost, [])
            .Where(policy => policy.Matches(resource.Name, queueType)).GroupBy(static policy => policy.IsOperator))
        {
            long highest = matching.Max(static policy => policy.Priority);
            Policy[] best = [.. matching.Where(policy => policy.Priority == highest)];
            if (best.Length == 1 || _standing.Contains(best[0]))
            {
                yield return best.MinBy(static policy => policy.Name, StringComparer.Ordinal)!;
            }
            else
            {
                findings.Skip(
                    $"{best[0].Subject} and {best[1].Subject} for {resource.Subject}",
                    "RabbitMQ picks any of these policies, because they have the same priority. Raise one priority.");
            }
        }
    }
}
