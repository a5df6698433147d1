using System.Collections.Frozen;

namespace Quorate.Client;

/// <summary>What the commands of a <see cref="RedisPart"/> will have done to their keys.</summary>
internal sealed class RedisWrites
{
    // These change only their first argument. Of any other command, every argument counts as a key.
    private static readonly FrozenSet<string> SingleKey = FrozenSet.Create(
        "APPEND", "BITFIELD", "DECR", "DECRBY", "EXPIRE", "EXPIREAT", "GEOADD", "GETDEL", "GETEX", "GETSET", "HDEL",
        "HINCRBY", "HINCRBYFLOAT", "HMSET", "HSET", "HSETNX", "INCR", "INCRBY", "INCRBYFLOAT", "LINSERT", "LPOP",
        "LPUSH", "LPUSHX", "LREM", "LSET", "LTRIM", "PERSIST", "PEXPIRE", "PEXPIREAT", "PFADD", "PSETEX", "RPOP",
        "RPUSH", "RPUSHX", "SADD", "SET", "SETBIT", "SETEX", "SETNX", "SETRANGE", "SPOP", "SREM", "XACK", "XADD",
        "XDEL", "XTRIM", "ZADD", "ZINCRBY", "ZPOPMAX", "ZPOPMIN", "ZREM", "ZREMRANGEBYLEX", "ZREMRANGEBYRANK",
        "ZREMRANGEBYSCORE");

    // These can change keys that they do not name.
    private static readonly FrozenSet<string> AnyKey =
        FrozenSet.Create("EVAL", "EVALSHA", "FCALL", "FLUSHALL", "FLUSHDB", "SWAPDB");

    // The changed keys, each with the replies that are known: those of HGET by field, or that of GET.
    private readonly Dictionary<Blob, Known> _keys = [];
    private bool _isAnyChanged;

    public void Add(string command, Blob[] arguments)
    {
        command = command.ToUpperInvariant();
        switch (command, arguments)
        {
            case ("SET", [var key, var value]):
                _keys[key] = new() { HasValue = true, Value = value };
                break;
            case ("DEL", _):
                foreach (Blob key in arguments) { _keys[key] = new() { HasValue = true }; }
                break;
            case ("HSET", [var key, _, _, ..]) when arguments.Length % 2 == 1:
                Known hash = _keys[key] = _keys.GetValueOrDefault(key) is { HasValue: false } known ? known : new();
                for (int i = 1; i < arguments.Length; i += 2) { hash.Fields[arguments[i]] = arguments[i + 1]; }
                break;
            case var _ when AnyKey.Contains(command):
                _keys.Clear();
                _isAnyChanged = true;
                break;
            default:
                IEnumerable<Blob> keys = SingleKey.Contains(command) ? arguments.Take(1)
                    : command is "MSET" or "MSETNX" ? arguments.Where(static (_, i) => i % 2 == 0)
                    : arguments;
                foreach (Blob key in keys) { _keys[key] = new(); }
                break;
        }
    }

    /// <summary>True if the cluster's reply to a read may differ from its reply after the commands.</summary>
    public bool MayHaveChanged(string read, Blob[] arguments) => _isAnyChanged
        || arguments.Take(read.Equals("EXISTS", StringComparison.OrdinalIgnoreCase) ? arguments.Length : 1)
            .Any(_keys.ContainsKey);

    /// <summary>Returns true if the commands alone determine the reply to a read.</summary>
    public bool TryAnswer(string read, Blob[] arguments, out Blob? reply)
    {
        reply = null;
        if (arguments.Length == 0 || !_keys.TryGetValue(arguments[0], out Known? known)) { return false; }
        switch (read.ToUpperInvariant(), arguments)
        {
            case ("GET", [_]):
                reply = known.Value;
                return known.HasValue;
            case ("HGET", [_, var field]) when known.Fields.TryGetValue(field, out Blob value):
                reply = value;
                return true;
            default:
                return false;
        }
    }

    private sealed class Known
    {
        public bool HasValue { get; init; }

        public Blob? Value { get; init; }

        public Dictionary<Blob, Blob> Fields { get; } = [];
    }
}
