using System.Text.Json.Nodes;
using Quorate.Amqp.Door.Management;
using Quorate.Amqp.Machine;
using Quorate.Doors.Seeding;

namespace Quorate.Amqp.Door.Seeding;

/// <summary>Translates the section <c>amqp</c> of a seed file into requests of the management API.</summary>
internal sealed class TopologySeed(QueueSeed seed)
{
    public void Read(SeedNode? section)
    {
        seed.Keyspace.Each(section?.List("exchanges"), entry => Declare(entry, "exchange"));
        seed.Keyspace.Each(section?.List("queues"), entry => Declare(entry, "queue"));
        seed.Keyspace.Each(section?.List("bindings"), Bind);
        seed.Keyspace.Each(section?.List("policies"), AddPolicy);
    }

    private static string PathOf(params string[] parts) =>
        $"/api/{string.Join('/', parts.Select(Uri.EscapeDataString))}";

    private static FieldTable TableOf(SeedNode at, JsonNode arguments) =>
        QueueSeed.Checked(at, () => FieldJson.ToTable("arguments", QueueSeed.Element(arguments)));

    private static async Task<JsonNode?> GetAsync(SeedLink link, string path)
    {
        SeedReply reply = await link.SendAsync(SeedLink.Request(HttpMethod.Get, path)).ConfigureAwait(false);
        return reply.Status == 404 ? null : reply.Json;
    }

    private static async Task SendAsync(SeedLink link, HttpMethod method, string path, string json) =>
        (await link.SendAsync(SeedLink.Request(method, path, new StringContent(json))).ConfigureAwait(false)).Check();

    // An entry declares its virtual host by naming it.
    private (string Name, SeedStep[] Needs) HostOf(SeedNode entry)
    {
        if (entry["vhost"] is not { Text: not QueueQueries.DefaultHost and var name } at)
        {
            return (QueueQueries.DefaultHost, []);
        }

        string path = PathOf("vhosts", name);
        var step = new SeedStep(at, "vhost", name)
        {
            Inspect = async link => SeedState.Of(await GetAsync(link, path).ConfigureAwait(false) is not null),
            Create = link => SendAsync(link, HttpMethod.Put, path, "{}"),
        };
        return (name, [seed.Keyspace.Find("vhost", name) ?? seed.Add(step, batch => batch.AddVirtualHost(name))]);
    }

    private void Declare(SeedNode entry, string what)
    {
        string name = entry.Name.Length > 0 ? entry.Name : throw entry.Error("the name is empty");
        (string host, SeedStep[] needs) = HostOf(entry);
        (bool isQueue, string path) = (what == "queue", PathOf($"{what}s", host, name));
        JsonNode arguments = entry["arguments"]?.ToJson() ?? new JsonObject();
        if (isQueue && entry["type"] is { } given) { arguments["x-queue-type"] = given.Text; }
        string type = entry["type"]?.Text ?? (isQueue ? arguments["x-queue-type"]?.ToString() ?? "classic" : "direct");
        Traits traits = (entry["durable"]?.Flag == false ? Traits.None : Traits.Durable)
            | (entry["autoDelete"]?.Flag == true ? Traits.AutoDelete : Traits.None)
            | (entry["internal"]?.Flag == true ? Traits.Internal : Traits.None);
        FieldTable table = TableOf(entry, arguments);
        JsonObject wanted = RabbitReports.Resource(host, name, type, traits, table);
        if (!isQueue) { wanted["internal"] = traits.HasFlag(Traits.Internal); }
        string json = wanted.ToJsonString();
        var step = new SeedStep(entry, what, name)
        {
            Scope = host,
            Needs = needs,
            Settings = json,
            Inspect = async link => await GetAsync(link, path).ConfigureAwait(false) is { } found
                ? wanted.Aggregate(
                    SeedState.Same, (sum, one) => sum.Compare(one.Key, Normal(found[one.Key]), Normal(one.Value)))
                : SeedState.Missing,
            Create = link => SendAsync(link, HttpMethod.Put, path, json),
        };
        seed.Add(step, isQueue
            ? batch => batch.DeclareQueue(name, traits, table)
            : batch => batch.DeclareExchange(name, type, traits, table));
        MessageSeed.AddForAmqp(seed.Keyspace, step);
    }

    private void AddPolicy(SeedNode entry)
    {
        (string host, SeedStep[] needs) = HostOf(entry);
        var policy = new StandingPolicy(
            host, entry.Name, entry["pattern"]!.Text, entry["applyTo"]?.Text ?? "all", entry["priority"]?.Number ?? 0,
            TableOf(entry, entry["definition"]!.ToJson()!));
        var wanted = new JsonObject
        {
            ["pattern"] = entry["pattern"]!.Text,
            ["apply-to"] = entry["applyTo"]?.Text ?? "all",
            ["priority"] = entry["priority"]?.Number ?? 0,
            ["definition"] = FieldJson.Of(policy.Definition),
        };
        (string path, string json) = (PathOf("policies", host, entry.Name), wanted.ToJsonString());
        bool limits = entry.Map("definition").Any(static one =>
            one.Name is "message-ttl" or "expires" or "max-length" or "max-length-bytes" or "delivery-limit");
        var step = new SeedStep(entry, "policy", entry.Name)
        {
            Scope = host,
            Needs = needs,
            Settings = json,
            Inspect = InspectAsync,
            Create = link => SendAsync(link, HttpMethod.Put, path, json),
            Update = link => SendAsync(link, HttpMethod.Put, path, json),
        };
        seed.Add(step, batch => batch.SetPolicy(policy));

        async Task<SeedState> InspectAsync(SeedLink link)
        {
            JsonNode? found = await GetAsync(link, path).ConfigureAwait(false);
            SeedState state = wanted.Aggregate(
                SeedState.Same, (sum, one) => sum.Compare(one.Key, Normal(found?[one.Key]), Normal(one.Value)));
            bool mayDelete = limits && state != SeedState.Same
                && await GetAsync(link, PathOf("queues", host)).ConfigureAwait(false) is JsonArray queues
                && queues.Any(static queue => (long?)queue!["messages"] > 0);
            return mayDelete ? state with { MayDelete = true } : found is null ? SeedState.Missing : state;
        }
    }

    // The order of arguments has no meaning, and the type of a queue is compared by itself.
    private static string Normal(JsonNode? value) => value is JsonObject arguments
        ? string.Join(", ", arguments.Where(static one => one.Key != "x-queue-type")
            .Select(static one => $"{one.Key}={one.Value?.ToJsonString()}").Order(StringComparer.Ordinal))
        : $"{value}";

    private void Bind(SeedNode entry)
    {
        (string host, SeedStep[] needs) = HostOf(entry);
        (SeedNode to, string what) = (entry["queue"], entry["toExchange"]) switch
        {
            ({ } queue, null) => (queue, "queue"),
            (null, { } exchange) => (exchange, "exchange"),
            _ => throw entry.Error("a binding needs either 'queue' or 'toExchange'"),
        };
        (SeedNode from, string key) = (entry["exchange"]!, entry["routingKey"]?.Text ?? "");
        if (entry["routingKey"] is null && entry.Fields.Any(static one => one.Name == "routingKey"))
        {
            throw entry.Error("'routingKey' has no value. Put a key that begins with # in quotes");
        }

        FieldTable table = TableOf(entry, entry["arguments"]?.ToJson() ?? new JsonObject());
        string json = new JsonObject { ["routing_key"] = key, ["arguments"] = FieldJson.Of(table) }.ToJsonString();
        string arguments = Normal(FieldJson.Of(table));
        string path = PathOf("bindings", host, "e", from.Text, what[..1], to.Text);
        string name = $"'{key}' from {from.Text} to {what} {to.Text}{(table.IsEmpty ? "" : $" with {arguments}")}";
        var step = new SeedStep(entry, "binding", name)
        {
            Scope = host,
            Needs = [.. needs, .. End("exchange", from), .. End(what, to)],
            Inspect = async link => SeedState.Of(await GetAsync(link, path).ConfigureAwait(false) is JsonArray all
                && all.Any(one => $"{one!["routing_key"]}" == key && Normal(one["arguments"]) == arguments)),
            Create = link => SendAsync(link, HttpMethod.Post, path, json),
        };
        seed.Add(step, batch => batch.Bind(from.Text, to.Text, key, table, isToExchange: what == "exchange"));

        SeedStep[] End(string type, SeedNode end) =>
            end.Text.StartsWith("amq.", StringComparison.Ordinal) ? [] : [seed.Keyspace.Require(type, end, host)];
    }
}
