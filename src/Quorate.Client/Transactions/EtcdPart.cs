using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Client.Calls;
using Target = Quorate.FrontDoors.Etcd.Protos.Compare.Types.CompareTarget;

namespace Quorate.Client;

/// <summary>The part of an etcd keyspace in a <see cref="QuorateTransaction"/>.</summary>
public sealed class EtcdPart : TransactionPart
{
    // The server takes one write for a key, so a later one replaces the earlier one.
    private readonly Dictionary<Blob, Write> _writes = [];

    internal EtcdPart(QuorateTransaction transaction, string keyspace)
        : base(transaction, keyspace)
    {
    }

    /// <summary>Reads a key now. The transaction commits only if the key has not changed by then.</summary>
    /// <returns>
    /// Null if the key does not exist. After a put in this transaction, the result has the written value and lease. Its
    /// revisions and version are 0, because only the commit assigns them.
    /// </returns>
    public Task<KeyValue?> GetAsync(Blob key)
    {
        key = key.Copy();
        return GuardRead([new(key)], () => ReadAsync(key));
    }

    /// <summary>
    /// Requires that a condition holds before the transaction, such as <see cref="Compare.Missing"/> or
    /// <see cref="LockHandle.StillHeld"/>.
    /// </summary>
    /// <exception cref="ArgumentException">It does not compare one key with <see cref="Relation.Equal"/>.</exception>
    public void Require(Compare condition)
    {
        ArgumentNullException.ThrowIfNull(condition);
        if (!condition.Message.RangeEnd.IsEmpty || (Relation)condition.Message.Result != Relation.Equal)
        {
            throw new ArgumentException(
                "A transaction across keyspaces can only compare single keys with Relation.Equal. For other "
                + "conditions, read the key with GetAsync.",
                nameof(condition));
        }

        (string field, JsonNode value) = condition.Message.Target switch
        {
            Target.Value => ("value", ToJson(new(condition.Message.Value))),
            Target.Version => ("version", (JsonNode)condition.Message.Version),
            Target.Create => ("createRevision", (JsonNode)condition.Message.CreateRevision),
            Target.Mod => ("modRevision", (JsonNode)condition.Message.ModRevision),
            _ => ("lease", (JsonNode)condition.Message.Lease),
        };
        var key = new Blob(condition.Message.Key);
        lock (Gate)
        {
            AddCondition(new() { ["key"] = ToJson(key), [field] = value });
            if (_writes.TryGetValue(key, out Write? write)) { _writes[key] = write with { IsFinal = true }; }
        }
    }

    /// <summary>Writes a key at the commit.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="leaseId">
    /// A lease of this keyspace to attach the key to. With 0, the key loses its lease, as in etcd.
    /// </param>
    public void Put(Blob key, Blob value, long leaseId = 0)
    {
        (key, value) = (key.Copy(), value.Copy());
        JsonArray json = leaseId == 0
            ? new("put", ToJson(key), ToJson(value))
            : new("put", ToJson(key), ToJson(value), new JsonObject { ["lease"] = leaseId });
        lock (Gate) { Replace(key, json, new(key, value, 0, 0, 0, leaseId)); }
    }

    /// <summary>Deletes a key at the commit. The result is true if the key existed.</summary>
    public PendingResult<bool> Delete(Blob key)
    {
        key = key.Copy();
        lock (Gate)
        {
            Write? earlier = _writes.GetValueOrDefault(key);
            Operation operation = Replace(key, new("delete", ToJson(key)), state: null);
            return ResultOf(
                operation,
                result => earlier is null ? result.ValueKind != JsonValueKind.Null : earlier.State is not null);
        }
    }

    private protected override string Describe(JsonObject condition) =>
        $"on the {condition.GetAt(1).Key} of the key '{condition["key"]}'";

    private async Task<KeyValue?> ReadAsync(Blob key)
    {
        lock (Gate)
        {
            ThrowIfClosed();
            if (_writes.TryGetValue(key, out Write? write)) { return write.State; }
        }

        JsonElement found = await FetchAsync(
            new("get", ToJson(key)),
            result => new() { ["key"] = ToJson(key), ["modRevision"] = NumberOf(result, "modRevision") })
            .ConfigureAwait(false);
        return found.ValueKind == JsonValueKind.Null ? null : new(
            key, ToBlob(found.GetProperty("value")), NumberOf(found, "createRevision"), NumberOf(found, "modRevision"),
            NumberOf(found, "version"),
            long.Parse(found.GetProperty("lease").GetString()!, CultureInfo.InvariantCulture));
    }

    private Operation Replace(Blob key, JsonArray json, KeyValue? state)
    {
        Write? earlier = _writes.GetValueOrDefault(key);
        if (earlier is { IsFinal: true }) { throw RequiredBetweenWrites($"the key '{key}'"); }
        Operation operation = AddOperation(json);
        Note(AccessKind.Overwrite, new Place(key));
        if (earlier is { IsFirst: true, State: null })
        {
            // The result of that delete depends on the stored key.
            earlier.Operation.Json = new("get", ToJson(key));
        }
        else if (earlier is not null)
        {
            operation.Complete = earlier.Operation.Complete;
            Remove(earlier.Operation);
        }

        _writes[key] = new(operation, state, IsFirst: earlier is null);
        return operation;
    }

    private long NumberOf(JsonElement found, string field) => found.ValueKind == JsonValueKind.Null ? 0
        : TransactionRpc.Field(found, field) is { ValueKind: JsonValueKind.Number } number ? number.GetInt64()
        : throw new RefusedException(
            StatusCode.InvalidArgument, $"The keyspace '{Keyspace}' is not an etcd keyspace.", Outcome.NothingHappened);

    private sealed record Write(Operation Operation, KeyValue? State, bool IsFirst, bool IsFinal = false);
}
