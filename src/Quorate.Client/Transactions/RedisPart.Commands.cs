using System.Globalization;
using System.Runtime.CompilerServices;

namespace Quorate.Client;

// Typed forms of common commands. Those that return a task read now, and the others run at the commit.
public sealed partial class RedisPart
{
    /// <summary>Reads a string as bytes (<c>GET</c>). Returns null if the key does not exist.</summary>
    public Task<Blob?> GetAsync(Blob key) => ReadAsync(BlobOrNull, "GET", key);

    /// <summary>Reads a string as text (<c>GET</c>). Returns null if the key does not exist.</summary>
    /// <exception cref="InvalidOperationException">The value is not UTF-8.</exception>
    public Task<string?> GetStringAsync(Blob key) => ReadAsync(static reply => BlobOrNull(reply)?.ToText(), "GET", key);

    /// <summary>Reads a counter (<c>GET</c>). Returns null if the key does not exist.</summary>
    /// <exception cref="InvalidOperationException">The value is not an integer.</exception>
    public Task<long?> GetInt64Async(Blob key) =>
        ReadAsync(static reply => reply.IsNull ? default(long?) : reply.AsInt64(), "GET", key);

    /// <summary>Reads whether a key exists (<c>EXISTS</c>).</summary>
    public Task<bool> ExistsAsync(Blob key) => ReadAsync(IsPositive, "EXISTS", key);

    /// <summary>Sets a string, and removes the key's expiry (<c>SET</c>).</summary>
    public void Set(Blob key, Blob value) => Execute("SET", key, value);

    /// <summary>Sets a counter, and removes the key's expiry (<c>SET</c>).</summary>
    public void Set(Blob key, long value) => Set(key, Text(value));

    /// <summary>Sets a string of one character, and removes the key's expiry (<c>SET</c>).</summary>
    public void Set(Blob key, char value) => Set(key, value.ToString());

    /// <summary>Sets a string that expires (<c>SET PX</c>).</summary>
    public void Set(Blob key, Blob value, TimeSpan timeToLive) =>
        Execute("SET", key, value, "PX", Milliseconds(timeToLive));

    /// <summary>Adds to a counter (<c>INCRBY</c>). The result is the new value.</summary>
    public PendingResult<long> Increment(Blob key, long amount = 1) => Execute(Integer, "INCRBY", key, Text(amount));

    /// <summary>Deletes a key (<c>DEL</c>). The result is true if it existed.</summary>
    public PendingResult<bool> Delete(Blob key) => Execute(IsPositive, "DEL", key);

    /// <summary>Deletes several keys (<c>DEL</c>). The result is the number of those that existed.</summary>
    public PendingResult<long> Delete(params Blob[] keys) => Execute(Integer, "DEL", keys);

    /// <summary>Lets a key expire (<c>PEXPIRE</c>). The result is true if the key exists.</summary>
    public PendingResult<bool> Expire(Blob key, TimeSpan timeToLive) =>
        Execute(IsPositive, "PEXPIRE", key, Milliseconds(timeToLive));

    /// <summary>Removes a key's expiry (<c>PERSIST</c>). The result is true if it had one.</summary>
    public PendingResult<bool> Persist(Blob key) => Execute(IsPositive, "PERSIST", key);

    /// <summary>Reads a field of a hash (<c>HGET</c>). Returns null if it does not exist.</summary>
    public Task<Blob?> HashGetAsync(Blob key, Blob field) => ReadAsync(BlobOrNull, "HGET", key, field);

    /// <summary>Reads all fields of a hash (<c>HGETALL</c>).</summary>
    public Task<IReadOnlyDictionary<Blob, Blob>> HashGetAllAsync(Blob key) =>
        ReadAsync<IReadOnlyDictionary<Blob, Blob>>(
            static reply => Blobs(reply).Chunk(2).ToDictionary(static pair => pair[0], static pair => pair[1]),
            "HGETALL", key);

    /// <summary>Sets a field of a hash (<c>HSET</c>). The result is true if the field is new.</summary>
    public PendingResult<bool> HashSet(Blob key, Blob field, Blob value) =>
        Execute(IsPositive, "HSET", key, field, value);

    /// <summary>Adds to a field of a hash (<c>HINCRBY</c>). The result is the new value.</summary>
    public PendingResult<long> HashIncrement(Blob key, Blob field, long amount = 1) =>
        Execute(Integer, "HINCRBY", key, field, Text(amount));

    /// <summary>Deletes a field of a hash (<c>HDEL</c>). The result is true if it existed.</summary>
    public PendingResult<bool> HashDelete(Blob key, Blob field) => Execute(IsPositive, "HDEL", key, field);

    /// <summary>Reads elements of a list (<c>LRANGE</c>). Both positions are inclusive, and -1 is the last.</summary>
    public Task<IReadOnlyList<Blob>> ListRangeAsync(Blob key, long start = 0, long stop = -1) =>
        ReadAsync(Blobs, "LRANGE", key, Text(start), Text(stop));

    /// <summary>Reads the length of a list (<c>LLEN</c>).</summary>
    public Task<long> ListLengthAsync(Blob key) => ReadAsync(Integer, "LLEN", key);

    /// <summary>Prepends to a list (<c>LPUSH</c>). The result is the new length.</summary>
    public PendingResult<long> ListLeftPush(Blob key, Blob value) => Execute(Integer, "LPUSH", key, value);

    /// <summary>Appends to a list (<c>RPUSH</c>). The result is the new length.</summary>
    public PendingResult<long> ListRightPush(Blob key, Blob value) => Execute(Integer, "RPUSH", key, value);

    /// <summary>Removes the first element of a list (<c>LPOP</c>). The result is that element, or null.</summary>
    [OverloadResolutionPriority(1)]
    public PendingReply<Blob?> ListLeftPop(in Blob key) => new(Execute(BlobOrNull, "LPOP", key));

    /// <summary>Removes the first element of a list, for programs that were compiled with release 5.</summary>
    public PendingResult<Blob?> ListLeftPop(Blob key) => ListLeftPop(in key);

    /// <summary>Removes the last element of a list (<c>RPOP</c>). The result is that element, or null.</summary>
    [OverloadResolutionPriority(1)]
    public PendingReply<Blob?> ListRightPop(in Blob key) => new(Execute(BlobOrNull, "RPOP", key));

    /// <summary>Removes the last element of a list, for programs that were compiled with release 5.</summary>
    public PendingResult<Blob?> ListRightPop(Blob key) => ListRightPop(in key);

    /// <summary>Reads whether a set has a member (<c>SISMEMBER</c>).</summary>
    public Task<bool> SetContainsAsync(Blob key, Blob member) => ReadAsync(IsPositive, "SISMEMBER", key, member);

    /// <summary>Reads the members of a set (<c>SMEMBERS</c>).</summary>
    public Task<IReadOnlyList<Blob>> SetMembersAsync(Blob key) => ReadAsync(Blobs, "SMEMBERS", key);

    /// <summary>Adds a member to a set (<c>SADD</c>). The result is true if it is new.</summary>
    public PendingResult<bool> SetAdd(Blob key, Blob member) => Execute(IsPositive, "SADD", key, member);

    /// <summary>Removes a member from a set (<c>SREM</c>). The result is true if it existed.</summary>
    public PendingResult<bool> SetRemove(Blob key, Blob member) => Execute(IsPositive, "SREM", key, member);

    /// <summary>Reads a score in a sorted set (<c>ZSCORE</c>). Returns null if the member does not exist.</summary>
    public Task<double?> SortedSetScoreAsync(Blob key, Blob member) =>
        ReadAsync(static reply => reply.IsNull ? default(double?) : Score(reply), "ZSCORE", key, member);

    /// <summary>Reads members of a sorted set (<c>ZRANGE</c>). Both ranks are inclusive, and -1 is the last.</summary>
    public Task<IReadOnlyList<Blob>> SortedSetRangeAsync(Blob key, long start = 0, long stop = -1) =>
        ReadAsync(Blobs, "ZRANGE", key, Text(start), Text(stop));

    /// <summary>Sets a score in a sorted set (<c>ZADD</c>). The result is true if the member is new.</summary>
    public PendingResult<bool> SortedSetAdd(Blob key, Blob member, double score) =>
        Execute(IsPositive, "ZADD", key, Text(score), member);

    /// <summary>Adds to a score in a sorted set (<c>ZINCRBY</c>). The result is the new score.</summary>
    public PendingResult<double> SortedSetIncrement(Blob key, Blob member, double amount) =>
        Execute(Score, "ZINCRBY", key, Text(amount), member);

    /// <summary>Removes a member from a sorted set (<c>ZREM</c>). The result is true if it existed.</summary>
    public PendingResult<bool> SortedSetRemove(Blob key, Blob member) => Execute(IsPositive, "ZREM", key, member);

    private static Blob Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static Blob Text(double number) => number switch
    {
        double.PositiveInfinity => "inf",
        double.NegativeInfinity => "-inf",
        _ => number.ToString(CultureInfo.InvariantCulture),
    };

    // Redis deletes a key at once if its time is not positive.
    private static Blob Milliseconds(TimeSpan timeToLive)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeToLive, TimeSpan.Zero);
        return Text((long)Math.Ceiling(timeToLive.TotalMilliseconds));
    }

    private static long Integer(RedisReply reply) => reply.AsInt64();

    private static bool IsPositive(RedisReply reply) => reply.AsInt64() > 0;

    private static Blob? BlobOrNull(RedisReply reply) => reply.IsNull ? default(Blob?) : reply.AsBlob();

    private static IReadOnlyList<Blob> Blobs(RedisReply reply) =>
        [.. reply.AsList().Select(static item => item.AsBlob())];

    private static double Score(RedisReply reply) => reply.AsBlob().ToString() switch
    {
        "inf" => double.PositiveInfinity,
        "-inf" => double.NegativeInfinity,
        var text => double.Parse(text, CultureInfo.InvariantCulture),
    };
}
