using System.Text.Json;
using System.Text.Json.Nodes;
using Attributes = System.Collections.Generic.Dictionary<string, Quorate.Client.DynamoDbValue>;

namespace Quorate.Client;

/// <summary>
/// The part of a DynamoDB keyspace in a <see cref="QuorateTransaction"/>. It can change each item once.
/// </summary>
public sealed class DynamoDbPart : TransactionPart
{
    internal DynamoDbPart(QuorateTransaction transaction, string keyspace)
        : base(transaction, keyspace)
    {
    }

    /// <summary>
    /// Reads attributes of an item now. The transaction commits only if these attributes have not changed by then, and
    /// the item has been neither created nor deleted.
    /// </summary>
    /// <param name="table">The table.</param>
    /// <param name="key">The item's primary key.</param>
    /// <param name="attributes">The names of the top-level attributes to read.</param>
    /// <returns>Those of the attributes that the item has, or null if the item does not exist.</returns>
    public async Task<Attributes?> GetAsync(string table, Attributes key, params string[] attributes)
    {
        ArgumentNullException.ThrowIfNull(attributes);
        Attributes? found = null;
        await ReadAsync(new("get", Request(table, "Key", key)), item =>
        {
            found = item.ValueKind == JsonValueKind.Null ? null : item.EnumerateObject()
                .Where(one => attributes.Contains(one.Name))
                .ToDictionary(static one => one.Name, static one => DynamoDbValue.FromJson(one.Value.GetRawText()));
            return Unchanged(table, key, attributes, found);
        }).ConfigureAwait(false);
        return found;
    }

    /// <summary>Requires that a condition holds for an item before the transaction.</summary>
    /// <param name="table">The table.</param>
    /// <param name="key">The item's primary key.</param>
    /// <param name="condition">A condition expression, such as <c>stock &gt;= :sold</c>.</param>
    /// <param name="values">The expression's values, such as <c>:sold</c>.</param>
    /// <param name="names">The expression's attribute names, such as <c>#status</c>.</param>
    public void Require(
        string table, Attributes key, string condition, Attributes? values = null,
        Dictionary<string, string>? names = null) =>
        AddCondition(Request(table, key, "ConditionExpression", condition, values, names));

    /// <summary>Creates or replaces an item at the commit.</summary>
    public void Put(string table, Attributes item) =>
        AddOperation(new("put", Request(table, "Item", item)), static _ => true);

    /// <summary>Updates an item at the commit, or creates it.</summary>
    /// <param name="table">The table.</param>
    /// <param name="key">The item's primary key.</param>
    /// <param name="update">An update expression, such as <c>SET stock = stock - :sold</c>.</param>
    /// <param name="values">The expression's values, such as <c>:sold</c>.</param>
    /// <param name="names">The expression's attribute names, such as <c>#status</c>.</param>
    public void Update(
        string table, Attributes key, string update, Attributes? values = null,
        Dictionary<string, string>? names = null) =>
        AddOperation(new("update", Request(table, key, "UpdateExpression", update, values, names)), static _ => true);

    /// <summary>Deletes an item at the commit.</summary>
    public void Delete(string table, Attributes key) =>
        AddOperation(new("delete", Request(table, "Key", key)), static _ => true);

    private static JsonObject Unchanged(string table, Attributes key, string[] attributes, Attributes? found)
    {
        List<string> terms = [found is null ? "attribute_not_exists(#k)" : "attribute_exists(#k)"];
        Dictionary<string, string> names = new() { ["#k"] = key.Keys.First() };
        Attributes values = [];
        for (int i = 0; found is not null && i < attributes.Length; i++)
        {
            names[$"#a{i}"] = attributes[i];
            if (found.TryGetValue(attributes[i], out DynamoDbValue? value)) { values[$":a{i}"] = value; }
            terms.Add(value is null ? $"attribute_not_exists(#a{i})" : $"#a{i} = :a{i}");
        }

        return Request(table, key, "ConditionExpression", string.Join(" AND ", terms), values, names);
    }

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
        JsonObject request = Request(table, "Key", key);
        request[field] = expression;
        if (values is { Count: > 0 })
        {
            request["ExpressionAttributeValues"] = ToJson(values, static value => value.ToJson());
        }

        if (names is { Count: > 0 }) { request["ExpressionAttributeNames"] = ToJson(names, static name => name); }
        return request;
    }
}
