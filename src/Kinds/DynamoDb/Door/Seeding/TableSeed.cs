using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Doors.Aws;
using Quorate.Doors.Seeding;
using Quorate.DynamoDb.Door.Api.Tables;
using Quorate.DynamoDb.Door.Json;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Door.Seeding;

/// <summary>Translates the tables and items of a seed file into requests of the API.</summary>
internal static class TableSeed
{
    private const string Provisioned = "ProvisionedThroughput";

    private static readonly (string Field, string Member)[] IndexLists =
        [("globalIndexes", "GlobalSecondaryIndexes"), ("localIndexes", "LocalSecondaryIndexes")];

    public static void Read(SeedNode section, KeyspaceSeed seed) => seed.Each(section.List("tables"), entry =>
    {
        JsonObject request = RequestOf(entry);
        TableDefinition table = Checked(entry, () => CreateTableCall.Read(new(Element(request)), encrypts: true));
        string json = request.ToJsonString();
        SeedStep step = seed.Add(new(entry, "table", table.Name)
        {
            Settings = json,
            NeedsEncryption = TableTags.Find(table.Settings, TableFeatures.Encryption) is not null,
            Inspect = async link =>
            {
                SeedReply reply = await link.PostAsync(Target("DescribeTable"), Body(table)).ConfigureAwait(false);
                if (reply.Is("ResourceNotFoundException")) { return SeedState.Missing; }
                Dictionary<string, string?> actual = Describe(reply.Json["Table"]!);
                return Describe(request).Aggregate(
                    CompareSettings(entry, reply.Json["Table"]!),
                    (sum, one) => sum.Compare(one.Key, actual.GetValueOrDefault(one.Key), one.Value));
            },
            Create = link => CallAsync(link, "CreateTable", json),
        });
        AddTags(seed, table, step);
        if (entry["ttlAttribute"] is { } attribute) { step = seed.Add(TimeToLive(attribute, table, step)); }
        OrderedDictionary<Item, SeedStep> items = [];
        var files = new ItemFiles(table, seed.Source);
        seed.Each(
            [.. files.ItemsOf(entry["items"]), .. files.ItemsOf(entry["typedItems"])],
            item => AddItem(items, table, files, item));
        seed.AddData(step, [.. items.Values]);
    });

    private static JsonObject RequestOf(SeedNode table)
    {
        OrderedDictionary<string, string?> types = [];
        var request = new JsonObject
        {
            ["TableName"] = table.Name,
            ["BillingMode"] = table["settings"]?[Provisioned] is null ? Billing.OnDemand : "PROVISIONED",
            ["KeySchema"] = Keys(table),
        };
        foreach ((string name, SeedNode value) in table.Map("settings")) { request[name] = value.ToJson(); }
        foreach ((string field, string member) in IndexLists.Where(one => table.List(one.Field).Count > 0))
        {
            request[member] = new JsonArray([.. table.List(field).Select(Index)]);
        }

        foreach (JsonNode? index in request[Provisioned] is null ? [] : request[IndexLists[0].Member]?.AsArray() ?? [])
        {
            index![Provisioned] = request[Provisioned]!.DeepClone();
        }

        request["AttributeDefinitions"] = new JsonArray([.. types.Select(static one =>
            new JsonObject { ["AttributeName"] = one.Key, ["AttributeType"] = one.Value ?? "S" })]);
        if (table["stream"] is { } view)
        {
            request["StreamSpecification"] =
                new JsonObject { ["StreamEnabled"] = true, ["StreamViewType"] = view.Text };
        }

        return request;

        JsonObject Index(SeedNode index) => new()
        {
            ["IndexName"] = index.Name,
            ["KeySchema"] = Keys(index),
            ["Projection"] = index["projection"] is { IsScalar: false } names
                ? new JsonObject { ["ProjectionType"] = "INCLUDE", ["NonKeyAttributes"] = names.ToJson() }
                : new JsonObject { ["ProjectionType"] = index["projection"]?.Text ?? "ALL" },
        };

        JsonArray Keys(SeedNode owner) =>
            new([.. Part(owner["partitionKey"], "HASH"), .. Part(owner["sortKey"], "RANGE")]);

        IEnumerable<JsonNode> Part(SeedNode? part, string role) =>
            (part is null ? [] : part.Kind == JsonValueKind.Array ? part.Items : [part]).Select(key => Key(key, role));

        JsonObject Key(SeedNode key, string role)
        {
            (string? known, string? type) = (types.GetValueOrDefault(key.Name), key["type"]?.Text);
            types[key.Name] = known is null || type is null || known == type
                ? known ?? type
                : throw key.Error($"the attribute {key.Name} has the type {known} in another key");
            return new JsonObject { ["AttributeName"] = key.Name, ["KeyType"] = role };
        }
    }

    private static SeedState CompareSettings(SeedNode entry, JsonNode table)
    {
        table["TableClass"] = table["TableClassSummary"]?["TableClass"]?.ToString() ?? "STANDARD";
        table[TableFeatures.Encryption] = new JsonObject { ["Enabled"] = table["SSEDescription"] is not null };
        return Compare(SeedState.Same, entry.Map("settings"), table);

        static SeedState Compare(SeedState state, IEnumerable<(string Name, SeedNode Value)> fields, JsonNode? found) =>
            fields.Aggregate(state, (sum, one) => one.Value.IsScalar
                ? sum.Compare(one.Name, $"{found?[one.Name]}", $"{one.Value.ToJson()}")
                : Compare(sum, one.Value.Fields, found?[one.Name]));
    }

    // A request to create a table and the description of a table have these members in common.
    private static Dictionary<string, string?> Describe(JsonNode table)
    {
        Dictionary<string, string> types = Elements(table["AttributeDefinitions"])
            .ToDictionary(static one => $"{one["AttributeName"]}", static one => $"{one["AttributeType"]}");
        Dictionary<string, string?> parts = new()
        {
            ["the key"] = Key(table),
            ["the stream"] = table["StreamSpecification"]?["StreamViewType"]?.ToString(),
        };
        foreach ((string field, string member) in IndexLists)
        {
            foreach (JsonNode index in Elements(table[member]))
            {
                JsonNode projection = index["Projection"]!;
                IEnumerable<string> names = Elements(projection["NonKeyAttributes"]).Select(static one => $" {one}");
                parts[$"{index["IndexName"]} of {field}"] = $"{Key(index)} with {projection["ProjectionType"]}"
                    + string.Concat(names.Order(StringComparer.Ordinal));
            }
        }

        return parts;

        string Key(JsonNode owner) => string.Join(", ", Elements(owner["KeySchema"])
            .Select(static one => $"{one["AttributeName"]}").Select(name => $"{name} ({types[name]})"));

        static IEnumerable<JsonNode> Elements(JsonNode? list) => list?.AsArray().OfType<JsonNode>() ?? [];
    }

    private static void AddTags(KeyspaceSeed seed, TableDefinition table, SeedStep owner)
    {
        string resource = $"\"ResourceArn\":\"arn:aws:dynamodb:us-east-1:000000000000:table/{table.Name}\"";
        SeedTags.Add(seed, owner, ReadAsync, WriteAsync);

        async Task<IEnumerable<(string, string)>> ReadAsync(SeedLink link) =>
            (await CallAsync(link, "ListTagsOfResource", $"{{{resource}}}").ConfigureAwait(false))["Tags"]!.AsArray()
            .Select(static one => ($"{one!["Key"]}", $"{one["Value"]}"));

        async Task WriteAsync(SeedLink link, (string Key, string Value)[] tags)
        {
            var list = new JsonArray(
                [.. tags.Select(static one => new JsonObject { ["Key"] = one.Key, ["Value"] = one.Value })]);
            string request = $"{{{resource},\"Tags\":{list.ToJsonString()}}}";
            (await link.PostAsync(Target("TagResource"), request).ConfigureAwait(false)).Check();
        }
    }

    private static SeedStep TimeToLive(SeedNode attribute, TableDefinition table, SeedStep owner)
    {
        if (attribute.Text.Length is 0 or > 255) { throw attribute.Error("the name must have 1 to 255 characters"); }
        var setting = new JsonObject { ["Enabled"] = true, ["AttributeName"] = attribute.Text };
        string request = Body(table, $"\"TimeToLiveSpecification\":{setting.ToJsonString()}");
        return new(attribute, "TTL setting", $"of {table.Name}")
        {
            Needs = [owner],
            Settings = attribute.Text,
            Inspect = async link =>
            {
                JsonNode reply = await CallAsync(link, "DescribeTimeToLive", Body(table)).ConfigureAwait(false);
                string? actual = reply["TimeToLiveDescription"]!["AttributeName"]?.ToString();
                bool hasItems = actual is null && (int)(await CallAsync(link, "Scan", Body(table, "\"Limit\":1"))
                    .ConfigureAwait(false))["Count"]! > 0;
                return SeedState.Same.Compare("it", actual, attribute.Text, isFixed: actual is not null, hasItems);
            },
            Create = SetAsync,
            Update = SetAsync,
        };

        Task SetAsync(SeedLink link) => CallAsync(link, "UpdateTimeToLive", request);
    }

    private static void AddItem(
        OrderedDictionary<Item, SeedStep> items, TableDefinition table, ItemFiles files, SeedNode at)
    {
        JsonObject typed = files.Typed(at) as JsonObject ?? throw at.Error("an item must be a mapping");
        Item item = Checked(at, () => ValueJson.ReadItem(Element(typed)));
        if (ItemRules.CheckItem(table, item) is { } problem) { throw at.Error(problem); }
        string shown = string.Join(' ', table.Key.Names.Select(name => $"{typed[name]!.AsObject().First().Value}")
            .Select(static text => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'"));
        Item identity = item.Only(table.Key.Names);
        if (items.TryAdd(identity, StepOf(table, files, at, shown))) { return; }
        throw at.Error($"the item on line {items[identity].At.Line} has the same key");
    }

    // A member keeps the step for its whole life, so the requests are built only when they are sent.
    private static SeedStep StepOf(TableDefinition table, ItemFiles files, SeedNode at, string name) =>
        new(at, "item", name)
        {
            Scope = table.Name,
            Inspect = link => InspectItemAsync(link, table, files.Typed(at)!),
            Create = link => CallAsync(link, "PutItem", Body(
                table, $"\"Item\":{files.Typed(at)!.ToJsonString()}",
                "\"ConditionExpression\":\"attribute_not_exists(#k)\"",
                $"\"ExpressionAttributeNames\":{{\"#k\":\"{JsonEncodedText.Encode(table.Key.Partition.Name)}\"}}")),
        };

    private static async Task<SeedState> InspectItemAsync(SeedLink link, TableDefinition table, JsonNode typed)
    {
        var key = new JsonObject(table.Key.Names.Select(name => KeyValuePair.Create(name, typed[name]?.DeepClone())));
        string get = Body(table, $"\"Key\":{key.ToJsonString()}", "\"ConsistentRead\":true");
        return (await CallAsync(link, "GetItem", get).ConfigureAwait(false))["Item"] is { } found
            ? SeedState.OfValue(ValueJson.ReadItem(Element(found)).Equals(ValueJson.ReadItem(Element(typed))))
            : SeedState.Missing;
    }

    private static T Checked<T>(SeedNode at, Func<T> read)
    {
        try { return read(); }
        catch (Exception e) when (e is AwsException or ValidationException) { throw at.Error(e.Message); }
    }

    private static JsonElement Element(JsonNode json) => JsonElement.Parse(json.ToJsonString());

    private static string Target(string operation) => $"DynamoDB_20120810.{operation}";

    // A valid name of a table needs no escapes.
    private static string Body(TableDefinition table, params string[] members) =>
        $"{{{string.Join(',', members.Prepend($"\"TableName\":\"{table.Name}\""))}}}";

    private static async Task<JsonNode> CallAsync(SeedLink link, string operation, string json) =>
        (await link.PostAsync(Target(operation), json).ConfigureAwait(false)).Json;
}
