using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Node;

namespace Quorate.Amqp.Door.Management.Definitions;

/// <summary>Checks a whole definitions file against a keyspace, and then creates what the keyspace lacks.</summary>
internal sealed class DefinitionsImport
{
    private const int MaxBatchSteps = 500;
    private const int MaxBatchBytes = 1024 * 1024;
    private const int MaxTableBytes = 128 * 1024; // A client could not declare more, because it is one frame.

    private static readonly string[] Sections = ["vhosts", "exchanges", "queues", "bindings"];

    // A rehearsal holds a file's topology in memory, so a member runs one at a time.
    private static readonly ConditionalWeakTable<INodeClient, SemaphoreSlim> Turns = [];

    private readonly AdminCall _call;
    private readonly DefinitionsFile _file;
    private readonly Rehearsal _rehearsal = new();
    private readonly List<Step> _steps = [];
    private readonly Dictionary<(string Section, string Identity), bool> _exists = [];

    private DefinitionsImport(AdminCall call)
    {
        (_call, _file) = (call, new(call.Fields, call.Target.VirtualHost));
        _file.Findings.ThrowIfInvalid();
        foreach (string host in QueueQueries.VirtualHosts(call.View))
        {
            _rehearsal.Try(QueueQueries.DefaultHost, to => to.AddVirtualHost(host));
        }

        foreach (string name in _file.VirtualHosts.Keys)
        {
            _exists[("vhosts", name)] = QueueQueries.HasVirtualHost(call.View, name);
            Add(new($"vhost '{name}'", QueueQueries.DefaultHost, batch => batch.AddVirtualHost(name)));
        }

        if (call.Node.Level >= FeatureLevel.QueuePolicies) { PlanPolicies(); }
        ILookup<string, Resource> exchanges = _file.Exchanges.ToLookup(static one => one.VirtualHost);
        ILookup<string, Resource> queues = _file.Queues.ToLookup(static one => one.VirtualHost);
        ILookup<string, Link> links = _file.Bindings.ToLookup(static one => one.VirtualHost);
        foreach (string host in exchanges.Concat(queues).Select(static group => group.Key)
            .Union(links.Select(static group => group.Key)))
        {
            PlanExchanges(host, exchanges[host]);
            PlanQueues(host, queues[host], links[host]);
            PlanBindings(host, links[host]);
        }

        _file.Findings.ThrowIfInvalid();
    }

    /// <summary>Refuses a sender who is not an administrator.</summary>
    public static ValueTask Authorize(AdminCall call) => call.Rights.IsRoot
        ? default
        : throw ManagementException.Denied("Only an administrator of the keyspace can import definitions.");

    /// <summary>Imports the file, and writes the report.</summary>
    public static ValueTask RunAsync(AdminCall call) => ServeAsync(call, applies: true);

    /// <summary>Writes the report of an import, and changes nothing.</summary>
    public static ValueTask CheckAsync(AdminCall call) => ServeAsync(call, applies: false);

    private static async ValueTask ServeAsync(AdminCall call, bool applies)
    {
        await Authorize(call).ConfigureAwait(false);
        SemaphoreSlim turn = Turns.GetValue(call.Node, static _ => new(1));
        await turn.WaitAsync(call.Stop).ConfigureAwait(false);
        try
        {
            var import = new DefinitionsImport(call);
            if (applies) { await import.ApplyAsync().ConfigureAwait(false); }
            import.Report().WriteTo(call.Json);
        }
        finally
        {
            turn.Release();
        }
    }

    private static Traits TraitsOf(Resource resource) => (resource.IsDurable ? Traits.Durable : Traits.None)
        | (resource.IsAutoDelete ? Traits.AutoDelete : Traits.None)
        | (resource.IsInternal ? Traits.Internal : Traits.None);

    private static string IdentityOf(BindingDefinition binding) => RabbitReports.Binding(binding).ToJsonString();

    // The highest priority comes first, so that no queue has the limits of a lower one in between.
    private void PlanPolicies()
    {
        List<StandingPolicy> policies = _file.Policies.TakeStanding(TableOf);
        foreach (StandingPolicy one in StandingPolicy.Ordered(policies))
        {
            Add(new($"policy '{one.Name}' in vhost '{one.VirtualHost}'", one.VirtualHost, to => to.SetPolicy(one)));
        }

        if (policies.Count == 0) { return; }
        _steps.Add(new("the policies", QueueQueries.DefaultHost, static batch => batch.AwaitPolicies()));
    }

    private void PlanExchanges(string host, IEnumerable<Resource> exchanges)
    {
        HashSet<string> existing = [];
        foreach (ExchangeDefinition old in QueueQueries.Exchanges(_call.View, host).Where(static one => one.Id != 0))
        {
            existing.Add(old.Name);
            _rehearsal.Try(host, batch =>
            {
                if (old.IsSns) { batch.CreateTopic(old.Name, default); }
                else { batch.DeclareExchange(old.Name, old.Type, old.Traits, old.Arguments); }
            });
        }

        foreach (Resource one in exchanges)
        {
            FieldTable arguments = TableOf(one.Subject, one.Arguments);
            FieldTable policy = TableOf(one.Subject, _file.Policies.ArgumentsOf(one, queueType: null));
            bool replaces = !policy.IsEmpty || _file.Policies.AppliesTo(one, queueType: null);
            _exists[("exchanges", one.Subject)] = existing.Contains(one.Name);
            Add(new(one.Subject, host, batch =>
                batch.DeclareExchange(one.Name, one.Type, TraitsOf(one), arguments, replaces ? policy : null)));
        }
    }

    private void PlanQueues(string host, IEnumerable<Resource> queues, IEnumerable<Link> links)
    {
        Dictionary<string, QueueDefinition> existing = queues.Select(static one => one.Name)
            .Union(links.Where(static link => link.IsToQueue).Select(static link => link.Destination))
            .Select(name => QueueQueries.Queue(_call.View, host, name)).OfType<QueueDefinition>()
            .ToDictionary(static queue => queue.Name);
        foreach (QueueDefinition old in existing.Values)
        {
            if (old.Owner != 0) { _file.Findings.Error($"queue '{old.Name}' in vhost '{host}'", "it is exclusive"); }
            int level = old.Traits.HasFlag(Traits.Typed) ? FeatureLevel.Newest : FeatureLevel.TypedQueues - 1;
            _rehearsal.Try(host, batch => batch.DeclareQueue(old.Name, old.Traits, old.Arguments, old.Policy), level);
        }

        foreach (Resource one in queues)
        {
            FieldTable arguments = TableOf(one.Subject, one.Arguments);
            FieldTable policy = TableOf(one.Subject, _file.Policies.ArgumentsOf(one, one.Type));
            if (one.Type != "classic") { arguments = arguments.With("x-queue-type", FieldValue.Of(one.Type)); }
            _exists[("queues", one.Subject)] = existing.TryGetValue(one.Name, out QueueDefinition? old);
            bool isSqs = old?.Settings().IsSqs == true;
            if (!policy.IsEmpty && isSqs)
            {
                _file.Findings.Error(one.Subject, "it is an SQS queue, whose attributes a policy would replace");
            }

            // As in RabbitMQ, an earlier policy stays unless one of the file takes its place.
            FieldTable earlier = old?.Policy ?? default;
            if (policy.IsEmpty && !earlier.IsEmpty && (isSqs || !_file.Policies.AppliesTo(one, one.Type)))
            {
                policy = earlier;
            }

            // Its application may rely on the default type of the virtual host, and declare none.
            if (one.Type == "quorum" && policy["x-queue-type"] is null
                && (_file.VirtualHosts.GetValueOrDefault(host) == one.Type || earlier["x-queue-type"] is not null))
            {
                policy = policy.With("x-queue-type", FieldValue.Of(one.Type));
            }

            bool replaces = !policy.Bytes.Span.SequenceEqual(earlier.Bytes.Span);
            Add(new(one.Subject, host, batch =>
                batch.DeclareQueue(one.Name, TraitsOf(one), arguments, replaces ? policy : null)));
        }
    }

    private void PlanBindings(string host, IEnumerable<Link> links)
    {
        HashSet<string> existing = [.. QueueQueries.Bindings(_call.View, host).Select(IdentityOf)];
        foreach (Link one in links)
        {
            FieldTable arguments = TableOf(one.Subject, one.Arguments);
            string identity = IdentityOf(
                new(0, host, one.Source, one.Destination, !one.IsToQueue, one.RoutingKey, arguments));
            _exists[("bindings", identity)] = existing.Contains(identity);
            Add(new(one.Subject, host, batch =>
                batch.Bind(one.Source, one.Destination, one.RoutingKey, arguments, !one.IsToQueue)));
        }
    }

    private FieldTable TableOf(string subject, Dictionary<string, JsonElement> fields)
    {
        try
        {
            if (FieldJson.ToTable(fields) is { Bytes.Length: <= MaxTableBytes } table) { return table; }
            _file.Findings.Error(subject, $"its arguments exceed {MaxTableBytes} bytes");
        }
        catch (OverflowException)
        {
            _file.Findings.Error(subject, $"the name of an argument exceeds {QueueLimits.NameBytes} bytes");
        }

        return default;
    }

    private void Add(Step step)
    {
        _call.Stop.ThrowIfCancellationRequested();
        if (_rehearsal.Try(step.VirtualHost, step.Write) is { } error) { _file.Findings.Error(step.Subject, error); }
        _steps.Add(step);
    }

    // Every step can be repeated, so an import that has stopped halfway is completed by the next one.
    private async ValueTask ApplyAsync()
    {
        for (int next = 0; next < _steps.Count;)
        {
            (int first, string host) = (next, _steps[next].VirtualHost);
            var batch = new BatchWriter(host, _call.Caller);
            while (next < _steps.Count && _steps[next].VirtualHost == host
                && batch.Count < MaxBatchSteps && batch.Length < MaxBatchBytes)
            {
                _steps[next++].Write(batch);
            }

            List<OpResult> results = await _call.RunAsync(batch).ConfigureAwait(false);
            if (results.FindIndex(static result => result.Outcome != Outcome.Done) is >= 0 and var failed)
            {
                ManagementException failure = ManagementException.Of(results[failed]);
                throw new ManagementException(
                    failure.Status,
                    $"The import stopped at {_steps[first + failed].Subject}. {failure.Message} What it has created "
                    + "stays; remove the cause and import the file again.");
            }
        }
    }

    private JsonObject Report() => new()
    {
        ["created"] = Count(exists: false),
        ["existing"] = Count(exists: true),
        ["policies"] = _file.Policies.Report(),
        ["notImported"] = _file.Findings.Skipped(),
    };

    private JsonObject Count(bool exists) => new(Sections.Select(section => KeyValuePair.Create(
        section, (JsonNode?)_exists.Count(one => one.Key.Section == section && one.Value == exists))));

    private sealed record Step(string Subject, string VirtualHost, Action<BatchWriter> Write);
}
