using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Quorate.Client.Calls;
using Attributes = System.Collections.Generic.Dictionary<string, Quorate.Client.DynamoDbValue>;

namespace Quorate.Client;

/// <summary>
/// The part of a DynamoDB keyspace in a <see cref="QuorateTransaction"/>. A put or a delete replaces an earlier one of
/// the same item. An update must be the only write of its item.
/// </summary>
public sealed partial class DynamoDbPart : TransactionPart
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
    /// <exception cref="ArgumentException">A name is a path into an attribute of the item.</exception>
    public Task<Attributes?> GetAsync(string table, Attributes key, params string[] attributes)
    {
        ArgumentNullException.ThrowIfNull(attributes);
        JsonObject request = KeyRequest(table, key);
        Place place = PlaceOf(table, request["Key"]!.AsObject());
        return GuardRead([place], () => ReadAsync(table, request, [.. attributes]));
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

    /// <summary>Puts an item, and requires that a condition holds for it before the transaction.</summary>
    /// <param name="table">The table.</param>
    /// <param name="key">The item's primary key.</param>
    /// <param name="item">The item, including its key.</param>
    /// <param name="condition">A condition expression, such as <c>attribute_not_exists(id)</c>.</param>
    /// <param name="values">The expression's values.</param>
    /// <param name="names">The expression's attribute names.</param>
    /// <exception cref="InvalidOperationException">The transaction has already written the item.</exception>
    public void PutIf(
        string table, Attributes key, Attributes item, string condition, Attributes? values = null,
        Dictionary<string, string>? names = null)
    {
        if (!HasKey(Request(table, "Item", item)["Item"]!.AsObject(), KeyRequest(table, key)["Key"]!.AsObject()))
        {
            throw new ArgumentException("The item does not have this key.", nameof(item));
        }

        WriteIf(table, key, condition, values, names, () => Put(table, item));
    }

    /// <summary>Updates an item, and requires that a condition holds for it before the transaction.</summary>
    /// <param name="table">The table.</param>
    /// <param name="key">The item's primary key.</param>
    /// <param name="update">An update expression, such as <c>SET stock = stock - :sold</c>.</param>
    /// <param name="condition">A condition expression, such as <c>stock &gt;= :sold</c>.</param>
    /// <param name="values">The values of both expressions.</param>
    /// <param name="names">The attribute names of both expressions.</param>
    /// <exception cref="InvalidOperationException">The transaction has already written the item.</exception>
    public void UpdateIf(
        string table, Attributes key, string update, string condition, Attributes? values = null,
        Dictionary<string, string>? names = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(update);
        ArgumentException.ThrowIfNullOrEmpty(condition);
        WriteIf(
            table, key, condition, ShareOf(values, condition, update), ShareOf(names, condition, update),
            () => Update(table, key, update, ShareOf(values, update, condition), ShareOf(names, update, condition)));
    }

    /// <summary>Deletes an item, and requires that a condition holds for it before the transaction.</summary>
    /// <inheritdoc cref="Require" path="/param"/>
    /// <exception cref="InvalidOperationException">The transaction has already written the item.</exception>
    public void DeleteIf(
        string table, Attributes key, string condition, Attributes? values = null,
        Dictionary<string, string>? names = null) =>
        WriteIf(table, key, condition, values, names, () => Delete(table, key));

    private protected override string Describe(JsonObject condition) =>
        $"'{condition["ConditionExpression"]}' on an item of the table '{condition["TableName"]}'";

    // An ARN ends with the table's name.
    private static string NameOf(string table) => table[(table.LastIndexOf('/') + 1)..];

    private static Place PlaceOf(string table, JsonObject key) => new($"{NameOf(table)}: " + string.Join(
        ", ", key.OrderBy(static one => one.Key, StringComparer.Ordinal)
            .Select(static one => $"{one.Key}={DynamoDbValue.IdentityOf(one.Value)}")));

    private static bool HasKey(JsonObject item, JsonObject key) =>
        key.All(one => DynamoDbValue.IdentityOf(one.Value) == DynamoDbValue.IdentityOf(item[one.Key]));

    // The server refuses what an expression does not use. What neither uses stays, so that the server reports it.
    private static Dictionary<string, T>? ShareOf<T>(Dictionary<string, T>? all, string expression, string other) =>
        all?.Where(one => Uses(expression, one.Key) || !Uses(other, one.Key)).ToDictionary();

    private static bool Uses(string expression, string placeholder) =>
        Placeholder().Matches(expression).Any(match => match.Value == placeholder);

    [GeneratedRegex("[#:][A-Za-z0-9_]+")]
    private static partial Regex Placeholder();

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

    private async Task<Attributes?> ReadAsync(string table, JsonObject request, string[] attributes)
    {
        JsonObject key = request["Key"]!.AsObject();
        lock (Gate)
        {
            ThrowIfClosed();
            if (LastWrite(table, key) is { } write)
            {
                return write.Action == "update" ? throw UnknownState($"an item of the table '{table}'")
                    : write.Action == "put" ? Select(write.Item, attributes)
                    : null;
            }
        }

        JsonElement found = await FetchAsync(
            new("get", request), item => Unchanged(table, key, attributes, JsonObject.Create(item)))
            .ConfigureAwait(false);
        lock (Gate)
        {
            _checkedKeyNames.Add(SchemaOf(table, key));
            return JsonObject.Create(found) is { } item ? Select(item, attributes) : null;
        }
    }

    private Attributes Select(JsonObject item, string[] attributes)
    {
        // The name of a top-level attribute may contain a dot too.
        foreach (string name in attributes)
        {
            if (!item.ContainsKey(name) && name.Split('.', '[')[0] is var top && item.ContainsKey(top))
            {
                throw new ArgumentException(
                    $"A transaction reads only top-level attributes. Read '{top}' in place of '{name}'.",
                    nameof(attributes));
            }
        }

        Attributes selected = item.Where(one => attributes.Length == 0 || attributes.Contains(one.Key))
            .ToDictionary(static one => one.Key, static one => DynamoDbValue.FromJson(one.Value!.ToJsonString()));
        if (selected.Count < item.Count) { _partialItems.Add(selected); }
        return selected;
    }

    private void WriteIf(
        string table, Attributes key, string condition, Attributes? values, Dictionary<string, string>? names,
        Action write)
    {
        JsonObject request = Request(table, key, "ConditionExpression", condition, values, names);
        UnicodeText.Check(request);
        lock (Gate)
        {
            if (LastWrite(table, request["Key"]!.AsObject()) is not null)
            {
                throw UnknownState($"an item of the table '{table}' for a condition");
            }

            write();
            AddCondition(request);
        }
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
            if (key is null) { return; }
            LastWrite(table, key);
            Note(action == "update" ? AccessKind.Change : AccessKind.Overwrite, PlaceOf(table, key));
        }
    }

    // Returns the last write of an item. The server takes only one, so this drops those that it replaces.
    private Write? LastWrite(string table, JsonObject key)
    {
        string name = NameOf(table);
        _keyNames[name] = [.. key.Select(static one => one.Key)];
        List<Write> writes = _writes.FindAll(write => write.Table == name && HasKey(write.Item, key));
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
