using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.Rpc;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;
using Quorate.StateMachines.Transactions;

namespace Quorate.Etcd.Door;

/// <summary>Plans the parts of etcd keyspaces, each of which has one shard.</summary>
/// <param name="serviceOf">Returns the service of a keyspace, which knows its limits.</param>
internal sealed class KvPlanner(Func<string, RpcService?> serviceOf) : IPartPlanner
{
    /// <summary>Reads the conditions and operations of a part.</summary>
    /// <exception cref="PartRefusedException">They are malformed.</exception>
    public static KvCommand.Txn Parse(ImmutableArray<JsonElement> conditions, ImmutableArray<JsonElement> operations)
    {
        var txn = new KvCommand.Txn([.. conditions.Select(ConditionOf)], [.. operations.Select(OperationOf)], []);
        return KvPart.ProblemOf(txn) is { } problem ? throw new PartRefusedException(problem) : txn;
    }

    /// <inheritdoc/>
    public ImmutableArray<ShardPlan> Plan(IReadView view, PartRequest request)
    {
        KvCommand.Txn txn = Parse(request.Conditions, request.Operations);
        if (serviceOf(request.Keyspace.Name)?.Keys is EtcdService service)
        {
            CheckLimits(service, view, txn, request.Caller);
        }

        var part = new PlannedPart(request.Keyspace.Shard, KvPart.Encode(txn.Compares, txn.Success, request.Caller))
        {
            Rank = PartRank.Preferred,
        };
        return [new(part, [.. Enumerable.Range(0, txn.Compares.Length)], [.. Enumerable.Range(0, txn.Success.Length)])];
    }

    /// <inheritdoc/>
    public bool OnlyReads(JsonElement operation) => operation[0].ValueEquals("get");

    /// <inheritdoc/>
    /// <remarks>
    /// A put, and a get or a delete that finds no key, give null. A delete that finds its key gives true.
    /// </remarks>
    public IEnumerable<JsonNode?> ResultsOf(ReadOnlyMemory<byte> results) =>
        KvPart.ReadResults(results.Span).Select(static JsonNode? (result) => result.Record is { } record
            ? new JsonObject
            {
                ["value"] = JsonBytes.Write(record.Value.Span),
                ["createRevision"] = record.CreateRevision,
                ["modRevision"] = record.ModRevision,
                ["version"] = record.Version,
                ["lease"] = record.Lease.ToString(CultureInfo.InvariantCulture), // Too large for many JSON parsers.
            }
            : result.Existed ? JsonValue.Create(true) : null);

    private static void CheckLimits(EtcdService service, IReadView view, KvCommand.Txn txn, KvCaller? caller)
    {
        int max = service.Served.Member.MaxTxnOps;
        if (Math.Max(txn.Compares.Length, txn.Success.Length) > max)
        {
            throw new PartRefusedException($"It has more conditions or operations than --max-txn-ops, which is {max}.");
        }

        // A sender who may not write must not raise the alarm. The shard refuses that sender.
        AuthGate gate = service.Served.Access.Gate;
        if (service.ExceedsQuota(txn)
            && gate.Check(view, gate.StateOf(view), caller ?? KvCaller.Nobody, KvNeeds.Txn(txn)) == KvRefusal.None)
        {
            throw new PartRefusedException("It has reached its quota.", TransactionStatus.NoSpace);
        }
    }

    private static KvCompare ConditionOf(JsonElement condition, int position)
    {
        if (condition.GetPropertyCount() == 2 && condition.TryGetProperty("key", out JsonElement key))
        {
            JsonProperty field = condition.EnumerateObject().First(static field => !field.NameEquals("key"));
            KvCompareTarget? target = field.Name switch
            {
                "modRevision" => KvCompareTarget.Mod,
                "createRevision" => KvCompareTarget.Create,
                "version" => KvCompareTarget.Version,
                "lease" => KvCompareTarget.Lease,
                "value" => KvCompareTarget.Value,
                _ => null,
            };
            if (target is { } known)
            {
                var compare =
                    new KvCompare { Target = known, Result = KvCompareResult.Equal, Key = JsonBytes.ReadName(key) };
                return known == KvCompareTarget.Value
                    ? compare with { Value = JsonBytes.Read(field.Value) }
                    : compare with { Number = NumberOf(field.Value, field.Name) };
            }
        }

        throw new PartRefusedException(
            $"Condition {position} must have a \"key\" and one of \"modRevision\", \"createRevision\", \"version\", "
            + "\"value\" and \"lease\".");
    }

    private static KvCommand.Op OperationOf(JsonElement operation, int position) =>
        (operation[0].GetString(), operation.GetArrayLength()) switch
        {
            ("put", 3) => new KvCommand.Put(JsonBytes.ReadName(operation[1]), JsonBytes.Read(operation[2])),
            ("put", 4) when operation[3] is { ValueKind: JsonValueKind.Object } options
                && options.GetPropertyCount() == 1 && options.TryGetProperty("lease", out JsonElement lease) =>
                new KvCommand.Put(JsonBytes.ReadName(operation[1]), JsonBytes.Read(operation[2]))
                {
                    Lease = NumberOf(lease, "lease"),
                },
            ("get", 2) => new KvCommand.Range(new RangeQuery { Key = JsonBytes.ReadName(operation[1]) }),
            ("delete", 2) => new KvCommand.DeleteRange(JsonBytes.ReadName(operation[1]), RangeEnd: default),
            _ => throw new PartRefusedException(
                $"Operation {position} must be "
                + """["put",KEY,VALUE], ["put",KEY,VALUE,{"lease":ID}], ["get",KEY] or ["delete",KEY]."""),
        };

    // etcd's JSON gateway writes its numbers as strings.
    private static long NumberOf(JsonElement value, string field) =>
        (value.ValueKind == JsonValueKind.Number && value.TryGetInt64(out long number))
        || (value.ValueKind == JsonValueKind.String
            && long.TryParse(
                value.GetString(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out number))
            ? number
            : throw new PartRefusedException($"The field \"{field}\" must be a 64-bit integer.");
}
