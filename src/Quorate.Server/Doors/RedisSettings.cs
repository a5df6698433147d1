using Quorate.FrontDoors.Host;
using Quorate.Host;
using Quorate.Redis.Door;
using Quorate.Settings;
using Quorate.StateMachines;

namespace Quorate.Doors;

/// <summary>What the Redis door is told, from what the operator said.</summary>
internal static class RedisSettings
{
    /// <summary>The keyspace that <c>--redis-listen</c> opens.</summary>
    public const string Keyspace = "redis";

    /// <summary>Makes the door; there always is one, since clients come by other members too.</summary>
    public static IFrontDoor Make(DoorStart start)
    {
        string[] made = [.. start.Settings.KeyspaceListens.Where(static listen => listen.IsMade && listen.Url.Scheme == UrlScheme.Redis).Select(static listen => listen.Keyspace)];
        return new RedisServer(
            new RedisServerOptions
            {
                Node = start.Node,
                Listeners = start.Listeners,
                Slow = start.Host.Slow,
                Ports = start.Ports,
                PlaceOf = port => DoorTable.PlaceOf(start.Settings, port),
                MakeKeyspaces = stop => KeyspaceMaker.MakeAsync(start.Node, made, Catalog.Redis, start.Log, stop),
            });
    }
}
