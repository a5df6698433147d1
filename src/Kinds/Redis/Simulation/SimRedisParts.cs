using System.Text;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Kinds;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Simulation;

namespace Quorate.Redis.Simulation;

/// <summary>The numbers and lists that transactions across keyspaces keep in a Redis keyspace.</summary>
internal sealed class SimRedisParts : ISimValues
{
    private const string SumScript = "local sum = 0 for i, key in ipairs(KEYS) do "
        + "sum = sum + (ARGV[i] and redis.call('INCRBY', key, ARGV[i]) or redis.call('GET', key) or 0) end return sum";

    /// <inheritdoc/>
    public DoorKind Door { get; } = new RedisDoorKind(static (node, keyspace) =>
    {
        (SimCluster cluster, int index) = ((SimDoorNode)node).Place;
        return cluster.RedisOf(keyspace.Shard).Servers[index].Served;
    });

    /// <inheritdoc/>
    public JsonArray Add(string key, long amount) => new("INCRBY", key, amount);

    /// <inheritdoc/>
    public JsonArray ReadNumber(string key) => new("GET", key);

    /// <inheritdoc/>
    public JsonArray Join(IReadOnlyList<JsonArray> operations) => new(
    [
        "EVAL", SumScript, operations.Count, .. operations.Select(static one => one[1]!.DeepClone()),
        .. operations.Where(static one => one.Count > 2).Select(static one => one[2]!.DeepClone()),
    ]);

    /// <inheritdoc/>
    public JsonArray Append(string key, long value) => new("RPUSH", key, value);

    /// <inheritdoc/>
    public JsonArray ReadList(string key) => new("LRANGE", key, 0, -1);

    /// <inheritdoc/>
    public string? ValueIn(ISimState state, string keyspace, JsonArray read)
    {
        byte[][] command = [.. WordsOf(read).Select(Encoding.Latin1.GetBytes)];
        return state.Read(keyspace, KeySlot.Of(command[1]), view => Run(view, command));
    }

    private static string? Run(IReadView view, byte[][] command)
    {
        var words = new Arguments();
        words.Set([.. command]);
        var bytes = new ByteWriter();
        new StructureReader(view, clock: 0, unixTime: 0, seed: 0).Run(database: 0, words, new ReplyWriter(bytes));
        int at = 0;
        bool isWhole = SimReply.TryRead(bytes.Written, ref at, out object? reply);
        Invariant.Holds(isWhole, $"{Encoding.Latin1.GetString(command[0])} has no whole reply");
        return TextOf(reply);
    }

    /// <inheritdoc/>
    public SimCommandSender Connect(SimCluster cluster, string keyspace, Prng random)
    {
        var client = new SimRedisClient(cluster.RedisOf(cluster.Created.Find(keyspace)!.Shard), random);
        return (operation, timeoutMicros, done) => client.Send([WordsOf(operation)], timeoutMicros, replies =>
            done(replies switch
            {
                null or [SimRedisError { IsRefusal: true }] => new(CommitFate.Refused),
                [SimRedisError error] => throw new InvalidOperationException($"{operation[0]} gives {error.Text}"),
                [var reply] => new(CommitFate.Committed) { Results = [[TextOf(reply)]] },
                _ => new(CommitFate.Unknown),
            }));
    }

    private static string[] WordsOf(JsonArray operation) => [.. operation.Select(static word => word!.ToString())];

    private static string? TextOf(object? reply) => reply is object?[] list ? string.Join(',', list) : reply as string;
}
