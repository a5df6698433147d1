using System.Numerics;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using Quorate.Client.Calls;

namespace Quorate.Client;

/// <summary>What a <see cref="QuorateTransaction"/> reads, requires and writes in one keyspace.</summary>
public abstract class TransactionPart
{
    private readonly QuorateTransaction _transaction;
    private readonly List<(JsonObject Json, Origin Origin)> _conditions = [];
    private readonly List<Operation> _operations = [];
    private (string User, string Password)? _login;
    private bool _hasRead;

    private protected TransactionPart(QuorateTransaction transaction, string keyspace) =>
        (_transaction, Keyspace) = (transaction, keyspace);

    /// <summary>Why a part has a condition or an operation.</summary>
    internal enum Origin
    {
        /// <summary>The callback has added it.</summary>
        Callback,

        /// <summary>It keeps the result of a read valid.</summary>
        Read,

        /// <summary>It acknowledges the message of a consumer.</summary>
        Message,
    }

    /// <summary>The keyspace's name.</summary>
    public string Keyspace { get; }

    internal int OperationCount => _operations.Count;

    internal bool IsEmpty => _operations.Count == 0 && _conditions.Count == 0;

    internal bool HasReadConditions => _conditions.Exists(static one => one.Origin == Origin.Read);

    private protected Lock Gate => _transaction.Gate;

    /// <summary>Uses a user of this keyspace in place of the client's user. Call it before the first read.</summary>
    /// <exception cref="InvalidOperationException">The part has already been used with another login.</exception>
    public void LogIn(string user, string password)
    {
        ArgumentNullException.ThrowIfNull(user);
        ArgumentNullException.ThrowIfNull(password);
        UnicodeText.Check(user);
        UnicodeText.Check(password);
        lock (Gate)
        {
            _transaction.ThrowIfClosed();
            if (_login != (user, password) && (_hasRead || (_login is not null && !IsEmpty)))
            {
                throw new InvalidOperationException(
                    $"A transaction has one login for the keyspace '{Keyspace}'. Call LogIn before the first read.");
            }

            _login = (user, password);
        }
    }

    internal static JsonNode ToJson(Blob value) => Utf8.IsValid(value.Memory.Span)
        ? JsonValue.Create(value.ToString())
        : new JsonObject { ["base64"] = Convert.ToBase64String(value.Memory.Span) };

    internal static Blob ToBlob(JsonElement value) => value.ValueKind == JsonValueKind.String
        ? value.GetString()!
        : Blob.FromMemory(value.GetProperty("base64").GetBytesFromBase64());

    /// <summary>Returns the origin of what an element of the answer's "failed" names.</summary>
    internal Origin OriginOf(JsonElement failure) => failure.TryGetProperty("condition", out JsonElement condition)
        ? _conditions[condition.GetInt32()].Origin
        : _operations[failure.GetProperty("operation").GetInt32()].Origin;

    /// <summary>Returns a sentence about an element of the answer's "failed". It contains no stored value.</summary>
    internal string Describe(JsonElement failure) => failure.TryGetProperty("condition", out JsonElement condition)
        ? $"The condition {Describe(_conditions[condition.GetInt32()].Json)} is false in the keyspace '{Keyspace}'."
        : $"A receipt is stale in the keyspace '{Keyspace}'.";

    internal JsonObject ToJson()
    {
        JsonObject json = NewJson();
        json["if"] = new JsonArray([.. _conditions.Select(static one => one.Json)]);
        json["then"] = new JsonArray([.. _operations.Select(static one => one.Json)]);
        return json;
    }

    /// <summary>Returns a part that only checks whether the reads are still valid.</summary>
    internal JsonObject ReadsToJson()
    {
        JsonObject json = NewJson();
        json["if"] = new JsonArray(
            [.. _conditions.Where(static one => one.Origin == Origin.Read).Select(static one => one.Json.DeepClone())]);
        return json;
    }

    /// <summary>Adds the conditions of one message's "acknowledge", and the operations of another's.</summary>
    internal void AddAcknowledgement(JsonElement first, JsonElement last)
    {
        lock (Gate)
        {
            _conditions.AddRange(Elements(first, "if").Select(static one => (JsonObject.Create(one)!, Origin.Message)));
            _operations.AddRange(
                Elements(last, "then").Select(static one => new Operation(JsonArray.Create(one)!, Origin.Message)));
        }

        static JsonElement[] Elements(JsonElement acknowledge, string name) =>
            acknowledge.TryGetProperty(name, out JsonElement all) ? [.. all.EnumerateArray()] : [];
    }

    /// <summary>Runs after the callback and before the commit.</summary>
    /// <param name="operations">The number of operations in all parts.</param>
    internal virtual Task PrepareAsync(int operations) => Task.CompletedTask;

    /// <summary>Passes the results of a commit on. They are undefined if the server has omitted them.</summary>
    internal void Complete(JsonElement results)
    {
        if (results.ValueKind != JsonValueKind.Array) { return; }
        for (int i = 0; i < _operations.Count; i++) { _operations[i].Complete?.Invoke(results[i]); }
    }

    private protected static JsonObject ToJson<T>(
        IEnumerable<KeyValuePair<string, T>> fields, Func<T, JsonNode> valueOf) =>
        new(fields.Select(field => KeyValuePair.Create<string, JsonNode?>(field.Key, valueOf(field.Value))));

    /// <summary>Returns the words that follow "The condition".</summary>
    private protected virtual string Describe(JsonObject condition) => condition.ToJsonString();

    private protected void ThrowIfClosed() => _transaction.ThrowIfClosed();

    private protected InvalidOperationException UnknownState(string what) => new(
        $"The transaction cannot read {what} in the keyspace '{Keyspace}', because an earlier operation may have "
        + "changed it, and operations run only at the commit. Read it before that operation, or use the operation's "
        + "result after the commit.");

    private protected InvalidOperationException RequiredBetweenWrites(string what) => new(
        $"The transaction cannot write {what} in the keyspace '{Keyspace}' again after Require, because Require "
        + "checks the state before the first write. Read it with GetAsync, and check it in the callback.");

    private protected void AddCondition(JsonObject condition)
    {
        UnicodeText.Check(condition);
        lock (Gate)
        {
            ThrowIfClosed();
            _conditions.Add((condition, Origin.Callback));
        }
    }

    private protected Operation AddOperation(JsonArray json)
    {
        UnicodeText.Check(json);
        lock (Gate)
        {
            ThrowIfClosed();
            var operation = new Operation(json, Origin.Callback);
            _operations.Add(operation);
            return operation;
        }
    }

    private protected PendingResult<T> AddOperation<T>(JsonArray json, Func<JsonElement, T> resultOf) =>
        ResultOf(AddOperation(json), resultOf);

    private protected PendingResult<T> ResultOf<T>(Operation operation, Func<JsonElement, T> resultOf)
    {
        var result = new PendingResult<T>(_transaction);
        operation.Complete += reply => result.Set(() => resultOf(reply));
        return result;
    }

    /// <summary>Removes an operation that a later one replaces. The caller holds the gate.</summary>
    private protected void Remove(Operation operation) => _operations.Remove(operation);

    /// <summary>Shows an access to the <see cref="ConcurrencyGuard"/>. The caller holds the gate.</summary>
    /// <remarks>A conflict does not throw here, because an exception on a bare thread would end the process.</remarks>
    private protected BigInteger Note(AccessKind kind, params Place[] places)
    {
        if (!_transaction.Guard.TryAdd(this, kind, places, out BigInteger bit))
        {
            _transaction.Fail(new ConcurrentUseException(Keyspace, places[0].Key));
        }

        return bit;
    }

    /// <summary>Runs a read of the callback. Neither this method nor its callers may be async.</summary>
    private protected Task<T> GuardRead<T>(Place[] places, Func<Task<T>> read)
    {
        BigInteger bit;
        lock (Gate) { bit = Note(AccessKind.Read, places); }
        Task<T> reading = ReadAndEndAsync();
        if (reading.IsCompleted)
        {
            CallbackContext.Note(_transaction.Run, bit);
            return reading;
        }

        var answer = new TaskCompletionSource<T>();
        BigInteger past = bit | (CallbackContext.AnswerOf(_transaction.Run)?.Past ?? BigInteger.Zero);
        reading.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(
            () => CallbackContext.HandOut(_transaction.Run, past, () => answer.SetFromTask(reading)));
        return answer.Task;

        async Task<T> ReadAndEndAsync()
        {
            try
            {
                _transaction.ThrowIfFailed();
                return await read().ConfigureAwait(false);
            }
            finally
            {
                lock (Gate) { _transaction.Guard.EndRead(bit); }
                _transaction.ThrowIfFailed();
            }
        }
    }

    /// <summary>Runs an operation now, and makes the commit depend on its result.</summary>
    private protected async Task<JsonElement> FetchAsync(JsonArray operation, Func<JsonElement, JsonObject> conditionOf)
    {
        UnicodeText.Check(operation);
        JsonObject part;
        lock (Gate)
        {
            _hasRead = true;
            part = NewJson();
        }

        part["then"] = new JsonArray(operation);
        JsonElement result;
        try
        {
            result = await _transaction.Runner.ReadAsync(part, _transaction.Ended).ConfigureAwait(false);
        }
        catch (CallCanceledException)
        {
            if (!_transaction.Stop.IsCancellationRequested) { ThrowIfClosed(); }
            throw new CallCanceledException(Outcome.NothingHappened, _transaction.Stop);
        }

        JsonObject condition = conditionOf(result);
        lock (Gate)
        {
            _transaction.ThrowIfAbandoned();
            _conditions.Add((condition, Origin.Read));
        }

        return result;
    }

    private JsonObject NewJson() => _login is var (user, password)
        ? new() { ["keyspace"] = Keyspace, ["user"] = user, ["password"] = password }
        : new() { ["keyspace"] = Keyspace };

    /// <summary>An element of the part's "then".</summary>
    private protected sealed class Operation(JsonArray json, Origin origin)
    {
        public JsonArray Json { get; set; } = json;

        public Origin Origin => origin;

        public Action<JsonElement>? Complete { get; set; }
    }
}
