using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Quorate.Client;
using Quorate.Client.Calls;
using Xunit;

namespace Quorate.Conformance.Tests.Transactions;

/// <summary>Runs the cases that all client libraries share. clients/cases.md describes their format.</summary>
[Collection(nameof(ClientServer))]
public sealed class SharedCaseTests(ClientServer server)
{
    private static readonly Dictionary<string, string> Cases = Load();

    private readonly ConcurrentQueue<Action> _checks = [];
    private readonly TaskCompletionSource _allHaveMet = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _absentPieces;

    public static TheoryData<string> Names => [.. Cases.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public async Task The_client_passes(string name)
    {
        JsonNode test = JsonNode.Parse(Cases[name].Replace("$", server.Unique(), StringComparison.Ordinal))!;
        if (test["setup"] is JsonArray setup) { await server.CommitAsync(setup); }
        QuorateClientOptions options = server.Options();
        using var transport = new LosingTransport(options) { LosesAnswer = (bool?)test["loseAnswer"] == true };
        using var client = new QuorateClient(options, transport);
        JsonArray runs = test["runs"]!.AsArray();
        int run = 0;

        Exception? failure =
            await Record.ExceptionAsync(() => client.TransactAsync(one => StepsAsync(one, runs[run++])));

        if (failure is ConcurrentUseException && (bool?)test["mayRefuseConcurrentUse"] == true) { return; }
        Assert.Equal((string?)test["outcome"], failure switch
        {
            null => "committed",
            ConditionFailedException => "condition-failed",
            TransactionAbortedException abort => $"aborted: {abort.Reason}",
            ArithmeticException => "thrown",
            RefusedException { Status: StatusCode.InvalidArgument } => "refused",
            OutcomeUnknownException => "unknown",
            ConcurrentUseException => "concurrent-use",
            NestedTransactionException => "nested",
            InvalidOperationException when failure.Message.StartsWith("A write has no", StringComparison.Ordinal) =>
                "misuse",
            _ => failure.ToString(),
        });
        Assert.Equal((runs.Count, false), (run, transport.LosesAnswer));
        Assert.All(_checks, static check => check());
        if (test["state"] is JsonArray state) { await server.CommitAsync(state); }
    }

    private static Dictionary<string, string> Load([CallerFilePath] string file = "") =>
        JsonNode.Parse(File.ReadAllText(Path.Combine(Path.GetDirectoryName(file)!, "../../../clients/cases.json")))!
            .AsArray().ToDictionary(static one => (string)one!["name"]!, static one => one!.ToJsonString());

    private static Blob Bytes(JsonNode? json) =>
        json is JsonObject ? (Blob)Convert.FromBase64String((string)json["base64"]!) : (Blob)(string)json!;

    private static Dictionary<string, DynamoDbValue> Item(JsonNode? json) => (json?.AsObject() ?? [])
        .ToDictionary(static one => one.Key, static one => DynamoDbValue.FromJson(one.Value!.ToJsonString()));

    private async Task StepsAsync(QuorateTransaction transaction, JsonNode? steps)
    {
        foreach (JsonNode? step in steps!.AsArray()) { await StepAsync(transaction, step!.AsObject()); }
    }

    private async Task StepAsync(QuorateTransaction transaction, JsonObject step)
    {
        JsonNode?[] call = [.. step["do"]!.AsArray()];
        if ((bool?)step["throws"] == true)
        {
            Exception? refusal = await Record.ExceptionAsync(() => CallAsync(transaction, call));
            _checks.Enqueue(() => Assert.True(refusal is InvalidOperationException or ArgumentException, $"{step}"));
            return;
        }

        if ((bool?)step["catch"] == true)
        {
            await Record.ExceptionAsync(() => CallAsync(transaction, call));
            return;
        }

        Func<JsonNode?>? actual = await CallAsync(transaction, call);
        if (step.TryGetPropertyValue("returns", out JsonNode? expected)
            || step.TryGetPropertyValue("result", out expected))
        {
            _checks.Enqueue(() => Assert.True(JsonNode.DeepEquals(expected, actual!()), $"{step} gave {actual!()}"));
        }
    }

    // The function returns the value of a read, or after the commit the result of a write.
    private async Task<Func<JsonNode?>?> CallAsync(QuorateTransaction transaction, JsonNode?[] call)
    {
        (EtcdPart etcd, RedisPart redis) = (transaction.Etcd("default"), transaction.Redis("redis"));
        (DynamoDbPart tables, KafkaPart kafka) = (transaction.DynamoDb("dynamodb"), transaction.Kafka("kafka"));
        switch (Text(0))
        {
            case "etcd.get":
                KeyValue? found = await etcd.GetAsync(Bytes(call[1]));
                return () => found is null ? null : TransactionPart.ToJson(found.Value);
            case "redis.read":
                RedisReply reply = await redis.ReadAsync(Text(1), [.. call[2..].Select(Bytes)]);
                return () => JsonNode.Parse(reply.Json.GetRawText());
            case "redis.execute":
                PendingResult<RedisReply> pending = redis.Execute(Text(1), [.. call[2..].Select(Bytes)]);
                return () => JsonNode.Parse(pending.Value.Json.GetRawText());
            case "dynamodb.get":
                Dictionary<string, DynamoDbValue>? item = await tables.GetAsync(
                    Text(1), Item(call[2]), [.. call.ElementAtOrDefault(3)?.AsArray().GetValues<string>() ?? []]);
                return () => item is null ? null : new JsonObject(
                    item.Select(static one => KeyValuePair.Create(one.Key, JsonNode.Parse(one.Value.ToString()))));
            case "kafka.offset":
                long? offset = await kafka.GetOffsetAsync(Text(1), Text(2), (int)call[3]!);
                return () => offset;
            case "queues.topic":
                Dictionary<string, object> attributes = new() { ["n"] = (int)call[3]!, ["to"] = new[] { Text(4) } };
                PendingResult<int> copies =
                    transaction.Queues("amqp").PublishToTopic(Text(1), Text(2), new() { Attributes = attributes });
                return () => copies.Value;
            case "queues.publish":
                JsonNode? with = call.ElementAtOrDefault(4);
                (string? group, string? id) = ((string?)with?["group"], (string?)with?["deduplicationId"]);
                PendingResult<int> queues = transaction.Queues("amqp").Publish(
                    Text(1), Text(2), Bytes(call[3]),
                    (bool?)with?["mandatory"] is { } isMandatory
                        ? new() { Group = group, DeduplicationId = id, Mandatory = isMandatory }
                        : new() { Group = group, DeduplicationId = id });
                return () => queues.Value;
            case "etcd.add":
                long stored = long.Parse($"{(await etcd.GetAsync(Text(1)))!.Value}", provider: null);
                etcd.Put(Text(1), $"{stored + (long)call[2]!}");
                break;
            case "redis.add": redis.Set(Text(1), (await redis.GetInt64Async(Text(1)) ?? 0) + (long)call[2]!); break;
            case "redis.delete": redis.Delete([.. call[1..].Select(Bytes)]); break;
            case "together":
                _absentPieces = call.Length - 1;
                await Task.WhenAll(call[1..].Select(piece => StepsAsync(transaction, piece)));
                break;
            case "meet":
                if (Interlocked.Decrement(ref _absentPieces) == 0) { _allHaveMet.SetResult(); }
                await _allHaveMet.Task.WaitAsync(Eventually.Deadline);
                break;
            case "nested" or "independent":
                await server.Client.TransactAsync(
                    inner => StepsAsync(inner, call[1]), new() { Independent = Text(0) == "independent" });
                break;
            case "useResult": etcd.Put(Text(1), $"{redis.Increment(Text(1))}"); break;
            case "dynamodb.putIf": tables.PutIf(Text(1), Item(call[2]), Item(call[3]), Text(4), Item(call[5])); break;
            case "dynamodb.updateIf": tables.UpdateIf(Text(1), Item(call[2]), Text(3), Text(4), Item(call[5])); break;
            case "dynamodb.deleteIf": tables.DeleteIf(Text(1), Item(call[2]), Text(3), Item(call[4])); break;
            case "etcd.put": etcd.Put(Bytes(call[1]), Bytes(call[2])); break;
            case "etcd.delete": etcd.Delete(Bytes(call[1])); break;
            case "etcd.require" when call[2] is null: etcd.Require(Compare.Missing(Bytes(call[1]))); break;
            case "etcd.require": etcd.Require(Compare.Value(Bytes(call[1]), Relation.Equal, Bytes(call[2]))); break;
            case "dynamodb.put": tables.Put(Text(1), Item(call[2])); break;
            case "dynamodb.delete": tables.Delete(Text(1), Item(call[2])); break;
            case "dynamodb.update": tables.Update(Text(1), Item(call[2]), Text(3), Item(call[4])); break;
            case "dynamodb.require": tables.Require(Text(1), Item(call[2]), Text(3), Item(call[4])); break;
            case "kafka.produce": kafka.Produce(Text(1), Optional(2), Optional(3)); break;
            case "kafka.commit": kafka.CommitOffset(Text(1), Text(2), (int)call[3]!, (long)call[4]!); break;
            case "kafka.require": kafka.RequireOffset(Text(1), Text(2), (int)call[3]!, (long?)call[4]); break;
            case "other": await server.CommitAsync(call[1..]); break;
            case "abort": transaction.Abort(Text(1)); break;
            case "throw": throw new ArithmeticException();
            default: throw new NotSupportedException(Text(0));
        }

        return null;

        string Text(int position) => (string)call[position]!;

        Blob? Optional(int position) => call[position] is { } value ? Bytes(value) : default(Blob?);
    }

    /// <summary>Loses the answer to the first request that has an id.</summary>
    private sealed class LosingTransport(QuorateClientOptions options) : ITransport
    {
        private readonly GrpcTransport _real = new(options);

        public bool LosesAnswer { get; set; }

        public async Task<TResponse> CallAsync<TRequest, TResponse>(
            Uri endpoint, Rpc<TRequest, TResponse> rpc, TRequest request, CallHeaders headers,
            CancellationToken cancellationToken)
            where TRequest : IMessage<TRequest>
            where TResponse : class, IMessage<TResponse>
        {
            Task<TResponse> call = _real.CallAsync(endpoint, rpc, request, headers, cancellationToken);
            if (!LosesAnswer || request is not BytesValue json || JsonNode.Parse(json.Value.Span)!["id"] is null)
            {
                return await call;
            }

            LosesAnswer = false;
            await Record.ExceptionAsync(() => call);
            throw new RpcFailure(StatusCode.Unavailable, "The connection broke.", wasSent: true);
        }

        public IResponses<TResponse> Open<TRequest, TResponse>(
            Uri endpoint, Rpc<TRequest, TResponse> rpc, TRequest? first, CallHeaders headers,
            CancellationToken cancellationToken)
            where TRequest : IMessage<TRequest>
            where TResponse : class, IMessage<TResponse> => throw new NotSupportedException();

        public void Dispose() => _real.Dispose();
    }
}
