using System.Text.Json;
using System.Text.Json.Nodes;
using Attributes = System.Collections.Generic.Dictionary<string, Quorate.Client.DynamoDbValue>;

namespace Quorate.Client;

/// <summary>
/// The part of a DynamoDB keyspace in a <see cref="QuorateTransaction"/>. A put or a delete replaces an earlier one of
/// the same item. An update must be the only write of its item.
/// </summary>
public sealed class DynamoDbPart : TransactionPart
{
    private readonly List<Write> _writes = [];

    // The client does not know the tables' schemas. It learns the names of their key attributes from the calls.
    private readonly Dictionary<string, string[]> _keyNames = [];
    private readonly HashSet<string> _checkedKeyNames = [];
    private readonly HashSet<Attributes> _partialItems = [];

    internal DynamoDbPart(QuorateTransaction transaction, string keyspace)
        : base(transaction, keyspace)
    {
    }

    /// <summary>
    /// Reads an item now. The transaction commits only if the attributes that it reads have not changed by then, and
    /// the item has been neither created nor deleted.
    /// </summary>
    /// <param name="table">The table.</param>
    /// <param name="key">The item's primary key.</param>
    /// <param name="attributes">The names of the top-level attributes to read. Default: the whole item.</param>
    /// <returns>Those of the attributes that the item has, or null if the item does not exist.</returns>
    /// <exception cref="InvalidOperationException">The transaction has updated the item.</exception>
    public async Task<Attributes?> GetAsync(string table, Attributes key, params string[] attributes)
    {
        ArgumentNullException.ThrowIfNull(attributes);
        JsonObject request = KeyRequest(table, key);
        JsonObject keyJson = request["Key"]!.AsObject();
        lock (Gate)
        {
            ThrowIfClosed();
            if (LastWrite(table, keyJson) is { } write)
            {
                return write.Action == "update" ? throw UnknownState($"an item of the table '{table}'")
                    : write.Action == "put" ? Select(write.Item, attributes)
                    : null;
            }
        }

        JsonElement found = await ReadAsync(
            new("get", request), item => Unchanged(table, keyJson, attributes, JsonObject.Create(item)))
            .ConfigureAwait(false);
        lock (Gate)
        {
            _checkedKeyNames.Add(SchemaOf(table, keyJson));
            return JsonObject.Create(found) is { } item ? Select(item, attributes) : null;
        }
    }

    /// <summary>Requires that a condition holds for an item before the transaction.</summary>
    /// <param name="table">The table.</param>
    /// <param name="key">The item's primary key.</param>
    /// <param name="condition">A condition expression, such as <c>stock &gt;= :sold</c>.</param>
    /// <param name="values">The expression's values, such as <c>:sold</c>.</param>
    /// <param name="names">The expression's attribute names, such as <c>#status</c>.</param>
    public void Require(
        string table, Attributes key, string condition, Attributes? values = null,
        Dictionary<string, string>? names = null)
    {
        JsonObject request = Request(table, key, "ConditionExpression", condition, values, names);
        lock (Gate)
        {
            AddCondition(request);
            LastWrite(table, request["Key"]!.AsObject())?.IsFinal = true;
        }
    }

    /// <summary>Creates an item at the commit, or replaces all attributes of an existing one.</summary>
    /// <exception cref="ArgumentException">The item is the result of a read that left attributes out.</exception>
    public void Put(string table, Attributes item)
    {
        JsonObject request = Request(table, "Item", item);
        lock (Gate)
        {
            if (_partialItems.Contains(item))
            {
                throw new ArgumentException(
                    "GetAsync has read only some attributes of this item, so Put would erase the others. Read the "
                    + "item without attribute names, or use Update.",
                    nameof(item));
            }

            AddWrite("put", table, request);
        }
    }

    /// <summary>Updates an item at the commit, or creates it.</summary>
    /// <param name="table">The table.</param>
    /// <param name="key">The item's primary key.</param>
    /// <param name="update">An update expression, such as <c>SET stock = stock - :sold</c>.</param>
    /// <param name="values">The expression's values, such as <c>:sold</c>.</param>
    /// <param name="names">The expression's attribute names, such as <c>#status</c>.</param>
    public void Update(
        string table, Attributes key, string update, Attributes? values = null,
        Dictionary<string, string>? names = null) =>
        AddWrite("update", table, Request(table, key, "UpdateExpression", update, values, names));

    /// <summary>Deletes an item at the commit.</summary>
    public void Delete(string table, Attributes key) => AddWrite("delete", table, KeyRequest(table, key));

    private protected override string Describe(JsonObject condition) =>
        $"'{condition["ConditionExpression"]}' on an item of the table '{condition["TableName"]}'";

    // An ARN ends with the table's name.
    private static string NameOf(string table) => table[(table.LastIndexOf('/') + 1)..];

    private static string SchemaOf(string table, JsonObject key) =>
        string.Join('\0', [NameOf(table), .. key.Select(static one => one.Key).Order(StringComparer.Ordinal)]);

    private static JsonObject Unchanged(string table, JsonObject key, string[] attributes, JsonObject? found)
    {
        var condition = new JsonObject { ["TableName"] = table, ["Key"] = key.DeepClone() };
        if (found is not null && attributes.Length == 0)
        {
            condition["Item"] = found;
            return condition;
        }

        List<string> terms = [found is null ? "attribute_not_exists(#k)" : "attribute_exists(#k)"];
        var names = new JsonObject { ["#k"] = key.GetAt(0).Key };
        var values = new JsonObject();
        for (int i = 0; found is not null && i < attributes.Length; i++)
        {
            UnicodeText.Check(attributes[i]);
            names[$"#a{i}"] = attributes[i];
            JsonNode? value = found[attributes[i]];
            if (value is not null) { values[$":a{i}"] = value.DeepClone(); }
            terms.Add(value is null ? $"attribute_not_exists(#a{i})" : $"#a{i} = :a{i}");
        }

        condition["ConditionExpression"] = string.Join(" AND ", terms);
        if (values.Count > 0) { condition["ExpressionAttributeValues"] = values; }
        condition["ExpressionAttributeNames"] = names;
        return condition;
    }

    private static JsonObject KeyRequest(string table, Attributes key) => key is { Count: 0 }
        ? throw new ArgumentException("The key has no attribute.", nameof(key))
        : Request(table, "Key", key);

    private static JsonObject Request(string table, string field, Attributes attributes)
    {
        ArgumentException.ThrowIfNullOrEmpty(table);
        ArgumentNullException.ThrowIfNull(attributes);
        return new() { ["TableName"] = table, [field] = ToJson(attributes, static value => value.ToJson()) };
    }

    private static JsonObject Request(
        string table, Attributes key, string field, string expression, Attributes? values,
        Dictionary<string, string>? names)
    {
        ArgumentException.ThrowIfNullOrEmpty(expression);
        JsonObject request = KeyRequest(table, key);
        request[field] = expression;
        if (values is { Count: > 0 })
        {
            request["ExpressionAttributeValues"] = ToJson(values, static value => value.ToJson());
        }

        if (names is { Count: > 0 }) { request["ExpressionAttributeNames"] = ToJson(names, static name => name); }
        return request;
    }

    private Attributes Select(JsonObject item, string[] attributes)
    {
        Attributes selected = item.Where(one => attributes.Length == 0 || attributes.Contains(one.Key))
            .ToDictionary(static one => one.Key, static one => DynamoDbValue.FromJson(one.Value!.ToJsonString()));
        if (selected.Count < item.Count) { _partialItems.Add(selected); }
        return selected;
    }

    private void AddWrite(string action, string table, JsonObject request)
    {
        JsonObject item = request[action == "put" ? "Item" : "Key"]!.AsObject();
        lock (Gate)
        {
            JsonObject? key = action != "put" ? item
                : _keyNames.TryGetValue(NameOf(table), out string[]? names) && names.All(item.ContainsKey)
                    ? new(item.Where(one => names.Contains(one.Key))
                        .Select(static one => KeyValuePair.Create(one.Key, one.Value?.DeepClone())))
                : null;
            if (key is not null && LastWrite(table, key) is { IsFinal: true })
            {
                throw RequiredBetweenWrites($"an item of the table '{table}'");
            }

            _writes.Add(new(AddOperation(new(action, request)), action, NameOf(table), item));
            if (key is not null) { LastWrite(table, key); }
        }
    }

    // Returns the last write of an item. The server takes only one, so this drops those that it replaces.
    private Write? LastWrite(string table, JsonObject key)
    {
        string name = NameOf(table);
        _keyNames[name] = [.. key.Select(static one => one.Key)];
        List<Write> writes = _writes.FindAll(write => write.Table == name && key.All(
            one => DynamoDbValue.IdentityOf(one.Value) == DynamoDbValue.IdentityOf(write.Item[one.Key])));
        if (writes.Exists(static write => write.Action == "update")) { return writes[^1]; }
        foreach (Write replaced in writes.SkipLast(1))
        {
            // With wrong key names, different items would look equal. The server refuses a read with such a key.
            _writes.Remove(replaced);
            if (_checkedKeyNames.Add(SchemaOf(table, key)))
            {
                var read = new JsonObject { ["TableName"] = table, ["Key"] = key.DeepClone() };
                replaced.Operation.Json = new("get", read);
            }
            else { Remove(replaced.Operation); }
        }

        return writes.LastOrDefault();
    }

    private sealed class Write(Operation operation, string action, string table, JsonObject item)
    {
        public Operation Operation => operation;

        public string Action => action;

        public string Table => table;

        /// <summary>The whole item of a put, and otherwise its key.</summary>
        public JsonObject Item => item;

        /// <summary>True if a Require of the item followed.</summary>
        public bool IsFinal { get; set; }
    }
}
