using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Unicode;

namespace Quorate.Client;

/// <summary>What a <see cref="QuorateTransaction"/> reads, requires and writes in one keyspace.</summary>
public abstract class TransactionPart
{
    private readonly QuorateTransaction _transaction;
    private readonly List<(JsonObject Json, bool IsRead)> _conditions = [];
    private readonly List<(JsonArray Json, Action<JsonElement> Complete)> _operations = [];
    private (string User, string Password)? _login;
    private int _reads;

    private protected TransactionPart(QuorateTransaction transaction, string keyspace) =>
        (_transaction, Keyspace) = (transaction, keyspace);

    /// <summary>The keyspace's name.</summary>
    public string Keyspace { get; }

    internal bool HasOperations => _operations.Count > 0;

    internal bool IsEmpty => !HasOperations && _conditions.Count == 0;

    internal bool IsReading => _reads > 0;

    /// <summary>Uses a user of this keyspace in place of the client's user. Call it before the first read.</summary>
    public void LogIn(string user, string password)
    {
        ArgumentNullException.ThrowIfNull(user);
        ArgumentNullException.ThrowIfNull(password);
        _login = (user, password);
    }

    internal static JsonNode ToJson(Blob value) => Utf8.IsValid(value.Memory.Span)
        ? JsonValue.Create(value.ToString())
        : new JsonObject { ["base64"] = Convert.ToBase64String(value.Memory.Span) };

    internal static Blob ToBlob(JsonElement value) => value.ValueKind == JsonValueKind.String
        ? value.GetString()!
        : Blob.FromMemory(value.GetProperty("base64").GetBytesFromBase64());

    internal bool IsRead(int condition) => _conditions[condition].IsRead;

    internal JsonObject ToJson()
    {
        JsonObject json = NewJson();
        json["if"] = new JsonArray([.. _conditions.Select(static one => one.Json)]);
        json["then"] = new JsonArray([.. _operations.Select(static one => one.Json)]);
        return json;
    }

    internal void Complete(JsonElement results)
    {
        if (results.ValueKind != JsonValueKind.Array) { return; }
        for (int i = 0; i < _operations.Count; i++) { _operations[i].Complete(results[i]); }
    }

    private protected static JsonObject ToJson<T>(
        IEnumerable<KeyValuePair<string, T>> fields, Func<T, JsonNode> valueOf) =>
        new(fields.Select(field => KeyValuePair.Create<string, JsonNode?>(field.Key, valueOf(field.Value))));

    private protected void AddCondition(JsonObject condition, bool isRead = false)
    {
        lock (_transaction.Gate)
        {
            _transaction.ThrowIfClosed();
            _conditions.Add((condition, isRead));
        }
    }

    private protected PendingResult<T> AddOperation<T>(JsonArray operation, Func<JsonElement, T> resultOf)
    {
        var result = new PendingResult<T>();
        lock (_transaction.Gate)
        {
            _transaction.ThrowIfClosed();
            _operations.Add((operation, json => result.Set(resultOf(json))));
        }

        return result;
    }

    /// <summary>Runs an operation now, and makes the commit depend on its result.</summary>
    private protected async Task<JsonElement> ReadAsync(JsonArray operation, Func<JsonElement, JsonObject> conditionOf)
    {
        lock (_transaction.Gate)
        {
            _transaction.ThrowIfClosed();
            _reads++;
        }

        try
        {
            JsonObject part = NewJson();
            part["then"] = new JsonArray(operation);
            JsonElement result = await _transaction.Runner.ReadAsync(part, _transaction.Stop).ConfigureAwait(false);
            AddCondition(conditionOf(result), isRead: true);
            return result;
        }
        finally
        {
            lock (_transaction.Gate) { _reads--; }
        }
    }

    private JsonObject NewJson() => _login is var (user, password)
        ? new() { ["keyspace"] = Keyspace, ["user"] = user, ["password"] = password }
        : new() { ["keyspace"] = Keyspace };
}
