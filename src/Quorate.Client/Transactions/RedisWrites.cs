using System.Collections.Frozen;
using System.Text.Json.Nodes;
using Quorate.Client.Calls;

namespace Quorate.Client;

/// <summary>
/// What the commands of a <see cref="RedisPart"/> will have done to their keys. The names of commands are upper case.
/// </summary>
internal sealed class RedisWrites
{
    // These change only their first argument. Of any other command, every argument counts as a key.
    private static readonly FrozenSet<string> SingleKey = FrozenSet.Create(
        "APPEND", "BITFIELD", "DECR", "DECRBY", "EXPIRE", "EXPIREAT", "GEOADD", "GETDEL", "GETEX", "GETSET", "HDEL",
        "HINCRBY", "HINCRBYFLOAT", "HMSET", "HSET", "HSETNX", "INCR", "INCRBY", "INCRBYFLOAT", "JSON.ARRAPPEND",
        "JSON.DEL", "JSON.MERGE", "JSON.NUMINCRBY", "JSON.SET", "LINSERT", "LPOP", "LPUSH", "LPUSHX", "LREM", "LSET",
        "LTRIM", "PERSIST", "PEXPIRE", "PEXPIREAT", "PFADD", "PSETEX", "RPOP", "RPUSH", "RPUSHX", "SADD", "SET",
        "SETBIT", "SETEX", "SETNX", "SETRANGE", "SPOP", "SREM", "XACK", "XADD", "XDEL", "XTRIM", "ZADD", "ZINCRBY",
        "ZPOPMAX", "ZPOPMIN", "ZREM", "ZREMRANGEBYLEX", "ZREMRANGEBYRANK", "ZREMRANGEBYSCORE");

    // These can change keys that they do not name.
    private static readonly FrozenSet<string> AnyKey =
        FrozenSet.Create("EVAL", "EVALSHA", "FCALL", "FLUSHALL", "FLUSHDB", "SWAPDB");

    private readonly Dictionary<Blob, Known> _keys = [];
    private bool _isAnyChanged;

    /// <summary>Returns what a read or a write touches.</summary>
    public static Place[] PlacesOf(string command, Blob[] arguments, bool isRead)
    {
        if (FieldsOf(command, arguments) is [_, ..] fields)
        {
            return [.. fields.Select(field => new Place(arguments[0], field))];
        }

        IEnumerable<Blob> keys =
            (isRead ? command is not ("EXISTS" or "MGET") : SingleKey.Contains(command)) ? arguments.Take(1)
            : command is "MSET" or "MSETNX" ? arguments.Where(static (_, i) => i % 2 == 0)
            : arguments;
        return AnyKey.Contains(command) ? [new(Key: null)] : [.. keys.Select(static key => new Place(key))];
    }

    public static AccessKind KindOf(string write) =>
        write is "DEL" or "GETSET" or "HDEL" or "HMSET" or "HSET" or "JSON.SET" or "MSET" or "PSETEX" or "SET"
            or "SETEX" or "UNLINK" ? AccessKind.Overwrite : AccessKind.Change;

    public void Add(string command, Blob[] arguments)
    {
        switch (command, arguments)
        {
            case ("SET", [var key, var value, .. var options]) when IsOnlyTimeToLive(options):
                _keys[key] = new() { IsReplaced = true, Value = value };
                break;
            case ("SETEX" or "PSETEX", [var key, _, var value]):
                _keys[key] = new() { IsReplaced = true, Value = value };
                break;
            case ("DEL", _):
                foreach (Blob key in arguments) { _keys[key] = new() { IsReplaced = true }; }
                break;
            case (_, [var key, ..]) when FieldsOf(command, arguments) is [_, ..] fields:
                // On a string, the command refuses the whole transaction.
                Known hash = _keys[key] = _keys.GetValueOrDefault(key) ?? new() { KeepsOtherFields = !_isAnyChanged };
                bool isSet = command is "HSET" or "HMSET";
                foreach ((int i, Blob field) in fields.Index())
                {
                    hash.Fields[field] = isSet ? arguments[(2 * i) + 2] : default(Blob?);
                }

                break;
            case var _ when AnyKey.Contains(command):
                _keys.Clear();
                _isAnyChanged = true;
                break;
            default:
                foreach (Place place in PlacesOf(command, arguments, isRead: false))
                {
                    _keys[(Blob)place.Key!] = new();
                }

                break;
        }
    }

    /// <summary>True if the cluster's reply to a read may differ from its reply after the commands.</summary>
    public bool MayHaveChanged(string read, Blob[] arguments) => _isAnyChanged
        || PlacesOf(read, arguments, isRead: true).Any(place => _keys.TryGetValue((Blob)place.Key!, out Known? known)
            && !(known.KeepsOtherFields && place.Field is { } field && !known.Fields.ContainsKey(field)));

    /// <summary>Returns true if the commands alone determine the reply to a read.</summary>
    public bool TryAnswer(string read, Blob[] arguments, out JsonNode? reply)
    {
        reply = null;
        if (arguments.Length == 0 || !_keys.TryGetValue(arguments[0], out Known? known)) { return false; }
        bool isPlain = known is { IsReplaced: true, Fields.Count: 0 };
        switch (read, arguments)
        {
            case ("GET" or "MGET", [_]):
                reply = read == "GET" ? JsonOf(known.Value) : new JsonArray(JsonOf(known.Value));
                return isPlain;
            case ("EXISTS", [_]):
                bool hasField = known.Fields.Values.Any(static value => value is not null);
                reply = hasField || known.Value is not null ? 1 : 0;
                return hasField || isPlain;
            case ("HGET" or "HEXISTS", [_, var field]):
                bool isWritten = known.Fields.TryGetValue(field, out Blob? value);
                reply = read == "HGET" ? JsonOf(value) : value is null ? 0 : 1;
                return isWritten ? value is not null : known is { IsReplaced: true, Value: null };
            default:
                return false;
        }
    }

    private static JsonNode? JsonOf(Blob? value) => value is { } bytes ? TransactionPart.ToJson(bytes) : null;

    // The fields of a command that touches nothing else of its hash.
    private static Blob[] FieldsOf(string command, Blob[] arguments) => (command, arguments) switch
    {
        ("HSET" or "HMSET", _) when arguments.Length % 2 == 1 => [.. arguments.Where(static (_, i) => i % 2 == 1)],
        ("HDEL" or "HMGET", [_, .. var fields]) => fields,
        ("HEXISTS" or "HGET" or "HINCRBY" or "HINCRBYFLOAT" or "HSETNX" or "HSTRLEN", [_, var field, ..]) => [field],
        _ => [],
    };

    // With any other option, SET may leave the old value, or delete the key at once.
    private static bool IsOnlyTimeToLive(Blob[] options) => options.Length == 0
        || (options[0].ToString().ToUpperInvariant(), options.Length) is ("EX" or "PX", 2) or ("KEEPTTL", 1);

    /// <summary>What is known about a changed key.</summary>
    private sealed class Known
    {
        /// <summary>True if nothing of the stored value is left.</summary>
        public bool IsReplaced { get; init; }

        /// <summary>The string that has replaced it, or null after a deletion.</summary>
        public Blob? Value { get; init; }

        /// <summary>True if only the <see cref="Fields"/> have changed.</summary>
        public bool KeepsOtherFields { get; init; }

        /// <summary>The changed fields, with null if only the server can compute the value.</summary>
        public Dictionary<Blob, Blob?> Fields { get; } = [];
    }
}
