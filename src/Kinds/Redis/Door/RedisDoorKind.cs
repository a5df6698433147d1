using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Dashboard.Keys;
using Quorate.Doors.Host;
using Quorate.Doors.Kinds;
using Quorate.Doors.Seeding;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.StateMachines;

namespace Quorate.Redis.Door;

/// <summary>Describes the Redis protocol to a server.</summary>
internal sealed class RedisDoorKind : DoorKind
{
    /// <summary>For clients of one Redis server.</summary>
    public static readonly UrlScheme Scheme = new("redis", "rediss", 6379);

    /// <summary>For clients of Redis Cluster.</summary>
    public static readonly UrlScheme ClusterScheme = new("redis+cluster", "rediss+cluster", 7000);

    /// <summary>For clients of Redis Sentinel.</summary>
    public static readonly UrlScheme SentinelScheme = new("redis+sentinel", "rediss+sentinel", 26379);

    private readonly ShardListeners _listeners = new();
    private volatile Func<string, RedisKeyspace>? _served;

    /// <summary>Describes the protocol to one server.</summary>
    /// <param name="keyspaceOf">Finds the keyspaces of a simulated member. Default: those of the opened door.</param>
    public RedisDoorKind(Func<INodeClient, Keyspace, RedisKeyspace?>? keyspaceOf = null)
    {
        Machine = RedisKind.WithListeners(_listeners.Of);
        Planner = new RedisPartPlanner(keyspaceOf ?? ((_, keyspace) => _served?.Invoke(keyspace.Name)));
    }

    public override MachineKind Machine { get; }

    public override string Title => "Redis";

    public override ImmutableArray<UrlScheme> Schemes => [Scheme, ClusterScheme, SentinelScheme];

    public override IFrontDoor Open(DoorContext context)
    {
        var server = new RedisServer(new RedisServerOptions
        {
            Node = context.Node,
            Listeners = _listeners,
            Slow = context.Host.Slow,
            Transactions = context.Host.Transactions,
            Audit = context.Host.Options.Audit,
            Memory = context.Memory,
            Ports = context.Ports,
            PlaceOf = context.PlaceOf,
            MakeKeyspaces = context.MakeKeyspaces,
        });
        _served = server.Served;
        return server;
    }

    public override string HowToRequireLogin(string keyspace) =>
        "'CONFIG SET requirepass PASSWORD' at its Redis port, and give every 'nopass' user a password";

    public override void ReadSeed(SeedNode sections, KeyspaceSeed seed)
    {
        KeySeed.Read(sections[Name]!, seed);
        ServerSeed.Read(sections[Name]!, seed);
    }

    public override string Example(int port) => $"redis-cli -p {port} set greeting hello";

    public override (string Name, string Value)[] VariablesOf(string address) => [("REDIS_URL", $"redis://{address}")];

    public override string SecureExample(Uri url) =>
        $"REDISCLI_AUTH=\"$QUORATE_PASSWORD\" redis-cli -h {url.IdnHost} -p {url.Port} --tls "
        + "--cacert \"$QUORATE_CACERT\" --user root set greeting hello";

    public override bool IsAdvertised(
        UrlScheme scheme, IReadView keyspace, NodeId member, IReadOnlyList<(string Host, int Port)> addresses) =>
        scheme != ClusterScheme || addresses.Any(address => ServingNodes.Find(keyspace, member) == address);

    public override IKeyBrowser KeysOf(DoorHost host, INodeClient node, Keyspace keyspace) =>
        new RedisKeys(host, node, keyspace, host.Doors.OfType<RedisServer>().First().Served(keyspace.Name));
}
