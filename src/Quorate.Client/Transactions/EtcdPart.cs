using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Target = Quorate.FrontDoors.Etcd.Protos.Compare.Types.CompareTarget;

namespace Quorate.Client;

/// <summary>The part of an etcd keyspace in a <see cref="QuorateTransaction"/>. It can write each key once.</summary>
public sealed class EtcdPart : TransactionPart
{
    internal EtcdPart(QuorateTransaction transaction, string keyspace)
        : base(transaction, keyspace)
    {
    }

    /// <summary>Reads a key now. The transaction commits only if the key has not changed by then.</summary>
    /// <returns>Null if the key does not exist.</returns>
    public async Task<KeyValue?> GetAsync(Blob key)
    {
        JsonElement found = await ReadAsync(
            new("get", ToJson(key)),
            result => new() { ["key"] = ToJson(key), ["modRevision"] = NumberOf(result, "modRevision") })
            .ConfigureAwait(false);
        return found.ValueKind == JsonValueKind.Null ? null : new(
            key, ToBlob(found.GetProperty("value")), NumberOf(found, "createRevision"), NumberOf(found, "modRevision"),
            NumberOf(found, "version"),
            long.Parse(found.GetProperty("lease").GetString()!, CultureInfo.InvariantCulture));
    }

    /// <summary>
    /// Requires a condition, such as <see cref="Compare.Missing"/> or <see cref="LockHandle.StillHeld"/>.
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
        AddCondition(new() { ["key"] = ToJson(new(condition.Message.Key)), [field] = value });
    }

    /// <summary>Writes a key at the commit.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="leaseId">A lease of this keyspace to attach the key to, or 0 for none.</param>
    public void Put(Blob key, Blob value, long leaseId = 0) => AddOperation(
        leaseId == 0
            ? new("put", ToJson(key), ToJson(value))
            : new("put", ToJson(key), ToJson(value), new JsonObject { ["lease"] = leaseId }),
        static _ => true);

    /// <summary>Deletes a key at the commit. The result is true if the key existed.</summary>
    public PendingResult<bool> Delete(Blob key) =>
        AddOperation(new("delete", ToJson(key)), static result => result.ValueKind == JsonValueKind.True);

    private static long NumberOf(JsonElement found, string field) =>
        found.ValueKind == JsonValueKind.Null ? 0 : found.GetProperty(field).GetInt64();
}
