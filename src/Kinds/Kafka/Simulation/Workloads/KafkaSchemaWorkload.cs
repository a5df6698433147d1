using System.Text;
using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Core;
using Quorate.Kafka.Machine.Registry;
using Quorate.Simulation;

namespace Quorate.Kafka.Simulation;

/// <summary>
/// Clients register schemas under one subject at once, and read them by id. No acknowledged schema is lost, and no
/// version follows one with which it is incompatible.
/// </summary>
public sealed record KafkaSchemaWorkload() : KafkaWorkload("register")
{
    // The first two conflict, and each is compatible with the third.
    private const string Number = """{"name":"x","type":"int","default":0}""";
    private const string Text = """{"name":"x","type":"string","default":""}""";
    private const string Other = """{"name":"y","type":"int","default":0}""";

    private readonly List<(string Key, int Id)> _acknowledged = [];
    private int _schemas;

    /// <inheritdoc/>
    public override string Name => "kafka-schemas";

    /// <inheritdoc/>
    public override void Settle(SimCluster cluster) => WaitForLooks(cluster);

    /// <inheritdoc/>
    public override void Finish(SimCluster cluster) => ReadEverywhere(cluster, view =>
    {
        int[] ids = [.. SchemaQueries.Versions(view, Name).Select(static one => one.Id)];
        cluster.Demand(_acknowledged.All(one => ids.Contains(one.Id)), SimCheck.Answers, "a schema version is lost");
        string before = Other;
        foreach (int id in ids)
        {
            JsonNode schema = JsonNode.Parse(SchemaQueries.Find(view, id)!.Text)!;
            (string key, JsonNode first) = ((string)schema["doc"]!, schema["fields"]![0]!);
            string field = (string?)first["name"] == "y" ? Other : (string?)first["type"] == "int" ? Number : Text;
            cluster.Demand(
                field == before || field == Other || before == Other, SimCheck.Answers,
                $"the schema {key} follows a version that it cannot read");
            History.Complete(
                History.Invoke(NewProcess(), "read", cluster.Now, key), HistoryEventType.Ok, cluster.Now, key);
            before = field;
        }
    });

    private protected override void StartClient(SimCluster cluster, int number, Prng random, long end)
    {
        SimRegistryServer[] servers = cluster.DoorOf<SimRegistryServer[]>(
            Shard, () => [.. cluster.Nodes.Select(node => new SimRegistryServer(cluster, node, Shard))]);
        int client = cluster.ClientLinks.NextClient();
        SimHttpLink? link = null;
        Go();

        void Go() => Later(cluster, random, end, () =>
        {
            if (_acknowledged.Count > 0 && random.Chance(1, 3)) { Read(_acknowledged[^1].Key, _acknowledged[^1].Id); }
            else { Register($"s{++_schemas}", random.Below(4) switch { 0 => Number, 1 => Text, _ => Other }); }
        });

        void Register(string key, string field)
        {
            HistoryOperation asked = History.Invoke(NewProcess(), "write", cluster.Now, key, key);
            string schema = $$"""{"type":"record","name":"R","doc":"{{key}}","fields":[{{field}}]}""";
            Send($"POST /subjects/{Name}/versions", new JsonObject { ["schema"] = schema }.ToJsonString(), response =>
            {
                if (response.IsSuccess) { _acknowledged.Add((key, (int)JsonNode.Parse(response.Body)!["id"]!)); }
                HistoryEventType outcome = response.IsSuccess ? HistoryEventType.Ok
                    : response.IsUnknown ? HistoryEventType.Info : HistoryEventType.Fail;
                History.Complete(asked, outcome, cluster.Now);
            });
        }

        void Read(string key, int id)
        {
            HistoryOperation asked = History.Invoke(NewProcess(), "read", cluster.Now, key);
            Send($"GET /schemas/ids/{id}/schema", "", response => History.Complete(
                asked, response.IsSuccess ? HistoryEventType.Ok : HistoryEventType.Fail, cluster.Now,
                response.IsSuccess ? (string?)JsonNode.Parse(response.Body)!["doc"] : null));
        }

        void Send(string line, string body, Action<SimHttpResponse> done)
        {
            if (link is null or { IsOver: true })
            {
                SimRegistryServer server = servers[random.Below(servers.Length)];
                link =
                    SimClientLink.CanOpen(cluster, client, server.Node) ? new(cluster, client, server, random) : null;
            }

            string request = $"{line} HTTP/1.1\r\nHost: registry\r\nContent-Length: {body.Length}\r\n\r\n{body}";
            if (link is null) { Take(SimHttpResponse.NotSent); }
            else { link.Send(Encoding.ASCII.GetBytes(request), 0, 0, (long)Patience.TotalMicroseconds, Take); }

            void Take(SimHttpResponse response)
            {
                cluster.Demand(
                    response.Status is <= 200 or 409 or >= 500, SimCheck.Answers, $"{line} got {response.Status}");
                done(response);
                Rest();
                Go();
            }
        }
    }
}
