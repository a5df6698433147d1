using System.Collections.Frozen;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Client.Calls;

namespace Quorate.Client;

/// <summary>The part of a Redis keyspace in a <see cref="QuorateTransaction"/>.</summary>
public sealed partial class RedisPart : TransactionPart
{
    // A read is sent at once, so a write must not pass for one. The replies of these depend on the data alone.
    private static readonly FrozenSet<string> Reads = FrozenSet.Create(
        StringComparer.OrdinalIgnoreCase,
        "BITCOUNT", "EXISTS", "GET", "GETBIT", "GETRANGE", "HEXISTS", "HGET", "HGETALL", "HKEYS", "HLEN", "HMGET",
        "HSTRLEN", "HVALS", "LINDEX", "LLEN", "LPOS", "LRANGE", "SCARD", "SISMEMBER", "SMEMBERS", "SMISMEMBER",
        "STRLEN", "TYPE", "XLEN", "XRANGE", "XREVRANGE", "ZCARD", "ZCOUNT", "ZMSCORE", "ZRANGE", "ZRANK", "ZREVRANK",
        "ZSCORE");

    private readonly RedisWrites _writes = new();

    internal RedisPart(QuorateTransaction transaction, string keyspace)
        : base(transaction, keyspace)
    {
    }

    /// <summary>
    /// Runs a read command now, such as <c>HGET</c>. The transaction commits only if the command still has the same
    /// reply then.
    /// </summary>
    /// <exception cref="ArgumentException">
    /// The command is not one of the supported reads, which the message lists.
    /// </exception>
    /// <exception cref="InvalidOperationException">
    /// An earlier command of the transaction may have changed the key. Only <c>GET</c> after a plain <c>SET</c> or
    /// <c>DEL</c>, and <c>HGET</c> after <c>HSET</c>, return what was written.
    /// </exception>
    public async Task<RedisReply> ReadAsync(string command, params Blob[] arguments)
    {
        if (!Reads.Contains(command))
        {
            throw new ArgumentException(
                $"A transaction cannot read with {command}. Use Execute, or one of {string.Join(", ", Reads.Order())}.",
                nameof(command));
        }

        JsonArray json = CommandOf(command, arguments);
        lock (Gate)
        {
            ThrowIfClosed();
            if (_writes.MayHaveChanged(command, arguments))
            {
                return _writes.TryAnswer(command, arguments, out Blob? value)
                    ? new(JsonElement.Parse(value is { } bytes ? ToJson(bytes).ToJsonString() : "null"))
                    : throw UnknownState($"{command} {string.Join(' ', arguments)}");
            }
        }

        return new(await ReadAsync(
            json, reply => new() { ["read"] = json.DeepClone(), ["equals"] = JsonNode.Parse(reply.GetRawText()) })
            .ConfigureAwait(false));
    }

    /// <summary>
    /// Runs a command at the commit. Unlike in <c>MULTI</c>, an error such as <c>WRONGTYPE</c> aborts the whole
    /// transaction.
    /// </summary>
    public PendingResult<RedisReply> Execute(string command, params Blob[] arguments) =>
        Execute(static reply => reply, command, arguments);

    private static JsonArray CommandOf(string command, Blob[] arguments)
    {
        ArgumentException.ThrowIfNullOrEmpty(command);
        ArgumentNullException.ThrowIfNull(arguments);
        return new([(JsonNode)command, .. arguments.Select(static argument => ToJson(argument))]);
    }

    private PendingResult<T> Execute<T>(Func<RedisReply, T> resultOf, string command, params Blob[] arguments)
    {
        JsonArray json = CommandOf(command, arguments);
        lock (Gate)
        {
            PendingResult<T> result = AddOperation(json, reply => resultOf(new(reply)));
            if (!Reads.Contains(command)) { _writes.Add(command, arguments); }
            return result;
        }
    }
}

/// <summary>The reply to a Redis command.</summary>
public sealed class RedisReply
{
    private readonly JsonElement _json;

    internal RedisReply(JsonElement json) => _json = json;

    /// <summary>True for the null reply, as of a key that does not exist.</summary>
    public bool IsNull => _json.ValueKind == JsonValueKind.Null;

    /// <summary>The text of an error reply, or null if the command succeeded.</summary>
    public string? Error =>
        TransactionRpc.Field(_json, "error") is { ValueKind: not JsonValueKind.Undefined } error
            ? error.ToString()
            : null;

    internal JsonElement Json => _json;

    /// <summary>Returns a string reply, or the digits of an integer reply.</summary>
    /// <exception cref="InvalidOperationException">The reply is null, an array or an error.</exception>
    public Blob AsBlob() => _json.ValueKind == JsonValueKind.Number ? _json.GetRawText()
        : _json.ValueKind is JsonValueKind.String or JsonValueKind.Object && Error is null
            ? TransactionPart.ToBlob(_json)
        : throw Mismatch("a string");

    /// <summary>Returns an integer reply, or the number in a string reply.</summary>
    /// <exception cref="InvalidOperationException">The reply is neither.</exception>
    public long AsInt64() => _json.ValueKind is JsonValueKind.Number or JsonValueKind.String
        && long.TryParse(_json.ToString(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number)
            ? number
            : throw Mismatch("an integer");

    /// <summary>Returns the elements of an array reply.</summary>
    /// <exception cref="InvalidOperationException">The reply is not an array.</exception>
    public IReadOnlyList<RedisReply> AsList() => _json.ValueKind == JsonValueKind.Array
        ? [.. _json.EnumerateArray().Select(static item => new RedisReply(item))]
        : throw Mismatch("an array");

    /// <summary>Returns the text of a string reply, and the JSON of any other.</summary>
    public override string ToString() =>
        _json.ValueKind == JsonValueKind.String ? _json.GetString()! : _json.GetRawText();

    private InvalidOperationException Mismatch(string wanted) =>
        new(Error is { } error ? $"The command failed: {error}" : $"The reply is not {wanted}.");
}
