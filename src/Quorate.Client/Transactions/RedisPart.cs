using System.Collections.Frozen;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Client.Calls;

namespace Quorate.Client;

/// <summary>The part of a Redis keyspace in a <see cref="QuorateTransaction"/>.</summary>
public sealed partial class RedisPart : TransactionPart
{
    private const int MaxRepeatedBytes = 256 * 1024;

    // A read is sent at once, so a write must not pass for one. The replies of these depend on the data alone.
    private static readonly FrozenSet<string> Reads = FrozenSet.Create(
        "BITCOUNT", "EXISTS", "GET", "GETBIT", "GETRANGE", "HEXISTS", "HGET", "HGETALL", "HKEYS", "HLEN", "HMGET",
        "HSTRLEN", "HVALS", "JSON.GET", "LINDEX", "LLEN", "LPOS", "LRANGE", "MGET", "SCARD", "SISMEMBER", "SMEMBERS",
        "SMISMEMBER", "STRLEN", "TYPE", "XLEN", "XRANGE", "XREVRANGE", "ZCARD", "ZCOUNT", "ZMSCORE", "ZRANGE", "ZRANK",
        "ZREVRANK", "ZSCORE");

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
    /// An earlier command of the transaction may have changed the key or the field. Only <c>GET</c>, <c>MGET</c>,
    /// <c>EXISTS</c>, <c>HGET</c> and <c>HEXISTS</c> return what <c>SET</c>, <c>DEL</c> and <c>HSET</c> have written.
    /// </exception>
    public Task<RedisReply> ReadAsync(string command, params Blob[] arguments) =>
        ReadAsync(static reply => reply, command, arguments);

    /// <summary>
    /// Runs a command at the commit. Unlike in <c>MULTI</c>, an error such as <c>WRONGTYPE</c> aborts the whole
    /// transaction.
    /// </summary>
    [OverloadResolutionPriority(1)]
    public PendingReply<RedisReply> Execute(in string command, params Blob[] arguments) =>
        new(Execute(static reply => reply, command, arguments));

    /// <summary>Runs a command at the commit, for programs that were compiled with release 5.</summary>
    public PendingResult<RedisReply> Execute(string command, params Blob[] arguments) => Execute(in command, arguments);

    private static (string Command, Blob[] Arguments) Checked(string command, Blob[] arguments)
    {
        ArgumentException.ThrowIfNullOrEmpty(command);
        ArgumentNullException.ThrowIfNull(arguments);
        return (command.ToUpperInvariant(), Array.ConvertAll(arguments, static argument => argument.Copy()));
    }

    private static JsonArray CommandOf(string command, Blob[] arguments) =>
        new([(JsonNode)command, .. arguments.Select(static argument => ToJson(argument))]);

    private static RedisReply ReplyOf(string json) => new(JsonElement.Parse(json));

    // A large value in the condition would count toward the size of the transaction a second time.
    private static JsonObject Unchanged(JsonArray read, JsonElement reply) =>
        reply.ValueKind is JsonValueKind.String or JsonValueKind.Object
        && new RedisReply(reply) is { Error: null } text && text.AsBlob() is { Length: > MaxRepeatedBytes } large
            ? new() { ["read"] = read, ["sha256"] = Convert.ToHexStringLower(SHA256.HashData(large.Memory.Span)) }
            : new() { ["read"] = read, ["equals"] = JsonNode.Parse(reply.GetRawText()) };

    private Task<T> ReadAsync<T>(Func<RedisReply, T> resultOf, string command, params Blob[] arguments)
    {
        (command, arguments) = Checked(command, arguments);
        if (!Reads.Contains(command))
        {
            string advice = command is "TTL" or "PTTL" or "HTTL" or "HPTTL"
                ? "Its reply changes with time. Store the deadline in a value, or use Execute and the result after "
                    + "the commit."
                : $"Use Execute, or one of {string.Join(", ", Reads.Order())}.";
            return Task.FromException<T>(
                new ArgumentException($"A transaction cannot read with {command}. {advice}", nameof(command)));
        }

        return GuardRead(
            RedisWrites.PlacesOf(command, arguments, isRead: true),
            async () => resultOf(await AnswerAsync(command, arguments).ConfigureAwait(false)));
    }

    private async Task<RedisReply> AnswerAsync(string command, Blob[] arguments)
    {
        // The keys may be in different slots, and the transaction may have written some of them.
        if (command is "MGET" or "EXISTS" && arguments.Length > 1)
        {
            RedisReply[] replies =
                await Task.WhenAll(arguments.Select(key => AnswerAsync(command, [key]))).ConfigureAwait(false);
            return ReplyOf(command == "MGET"
                ? $"[{string.Join(',', replies.Select(static one => one.Json[0].GetRawText()))}]"
                : Text(replies.Sum(Integer)).ToString());
        }

        lock (Gate)
        {
            ThrowIfClosed();
            if (_writes.MayHaveChanged(command, arguments))
            {
                return _writes.TryAnswer(command, arguments, out JsonNode? known)
                    ? ReplyOf(known?.ToJsonString() ?? "null")
                    : throw UnknownState($"{command} {string.Join(' ', arguments)}");
            }
        }

        return new(await FetchAsync(
            CommandOf(command, arguments), reply => Unchanged(CommandOf(command, arguments), reply))
            .ConfigureAwait(false));
    }

    private PendingResult<T> Execute<T>(Func<RedisReply, T> resultOf, string command, params Blob[] arguments)
    {
        (string name, arguments) = Checked(command, arguments);
        JsonArray json = CommandOf(command, arguments);
        lock (Gate)
        {
            PendingResult<T> result = AddOperation(json, reply => resultOf(new(reply)));
            if (!Reads.Contains(name))
            {
                _writes.Add(name, arguments);
                Note(RedisWrites.KindOf(name), RedisWrites.PlacesOf(name, arguments, isRead: false));
            }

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
