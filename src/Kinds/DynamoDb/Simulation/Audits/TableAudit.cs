using System.Text;
using System.Text.Json.Nodes;
using Quorate.Simulation;
using static Quorate.DynamoDb.Simulation.SimJson;

namespace Quorate.DynamoDb.Simulation;

/// <summary>Reads a whole table of a healed cluster through the API, and checks its order and its indexes.</summary>
internal sealed class TableAudit
{
    private readonly SimTableClient _client;
    private readonly string _table;

    public TableAudit(SimTableDoor door, string name)
    {
        (Cluster, _table) = (door.Cluster, $"'TableName':'{name}'");
        _client = new(door, Cluster.StreamFor($"audit of {name} at {Cluster.Now}"));
        Description = Ask("DescribeTable", _table)["Table"]!;
        Items = Scan(Description, "'ConsistentRead':true");
    }

    public SimCluster Cluster { get; }

    public JsonNode Description { get; }

    public List<JsonNode> Items { get; }

    /// <summary>Returns the names of the key attributes in the description of a table or an index.</summary>
    public static string[] KeyOf(JsonNode description) =>
        [.. Each(description["KeySchema"]).Select(static element => (string)element["AttributeName"]!)];

    /// <summary>Makes a call that must succeed, on any member.</summary>
    public JsonNode Ask(string operation, params string[] members)
    {
        SimAnswer answer = _client.Await(operation, Map(members));
        _client.Close();
        Cluster.Demand(answer.IsSuccess, SimCheck.Answers, $"{operation} {Map(members)} gets {answer}");
        return answer.Json;
    }

    public void CheckIndexes()
    {
        IEnumerable<JsonNode> local = Each(Description["LocalSecondaryIndexes"]);
        foreach (JsonNode index in local.Concat(Each(Description["GlobalSecondaryIndexes"])))
        {
            string[] key = KeyOf(index);
            bool hasAll = (string?)index["Projection"]!["ProjectionType"] == "ALL";
            IEnumerable<string> implied = Items.Where(item => key.All(name => item[name] is not null))
                .Select(item => TextOf(item, hasAll ? null : key.Concat(KeyOf(Description))));
            List<JsonNode> rows = Scan(index, $"'IndexName':'{index["IndexName"]}'");
            Compare($"the index {index["IndexName"]}", implied, rows.Select(static row => TextOf(row)));
        }
    }

    /// <summary>Fails the run unless something has exactly the items that the table implies.</summary>
    public void Compare(string what, IEnumerable<string> implied, IEnumerable<string> found)
    {
        string[] expected = [.. implied.Order(StringComparer.Ordinal)];
        string[] actual = [.. found.Order(StringComparer.Ordinal)];
        Cluster.Demand(
            expected.SequenceEqual(actual), SimCheck.Histories,
            $"{what} of {Description["TableName"]} has {actual.Length} items for {expected.Length}; missing: "
            + $"{string.Join(", ", expected.Except(actual))}; surplus: {string.Join(", ", actual.Except(expected))}");
    }

    private static bool AreInOrder(JsonNode one, JsonNode next) => (string?)one["S"] is { } text
        ? Encoding.UTF8.GetBytes(text).AsSpan().SequenceCompareTo(Encoding.UTF8.GetBytes((string)next["S"]!)) <= 0
        : NumberIn(one) <= NumberIn(next);

    private List<JsonNode> Scan(JsonNode description, string option)
    {
        var items = new List<JsonNode>();
        JsonNode? last = null;
        do
        {
            string start = last is null ? "" : $"'ExclusiveStartKey':{last.ToJsonString()}";
            JsonNode page = Ask("Scan", _table, option, start, $"'Limit':{3 + (2 * items.Count)}");
            items.AddRange(Each(page[nameof(Items)]));
            last = page["LastEvaluatedKey"];
        }
        while (last is not null);

        if (KeyOf(description) is not [var partition, var sort]) { return items; }
        foreach ((JsonNode one, JsonNode next) in items.Zip(items.Skip(1)))
        {
            bool isRight = !JsonNode.DeepEquals(one[partition], next[partition]) || AreInOrder(one[sort]!, next[sort]!);
            Cluster.Demand(isRight, SimCheck.Answers, $"{TextOf(one)} sorts before {TextOf(next)} by {sort}");
        }

        return items;
    }
}
