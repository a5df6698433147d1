using System.Text;
using Quorate.Fixtures;

namespace Quorate.Cli.Tests.Kinds.Matrix;

internal sealed class RedisRoutes : KindRoutes
{
    public override string Kind => "redis";

    public override IEnumerable<Route> Routes =>
    [
        Route.OfConsole("keys/show", $"'key64':'{Visitor.Base64("list")}'"),
        .. Route.OfTransaction("['GET','list-SECRET']"),
        new("change topic", Need.ReadAll, static visitor => visitor.ConsumeAsync("changes.redis")),
        Request(Need.Read, "KEYS *"),
        Request(Need.Read, "SCAN 0 COUNT 1000"),
        Request(Need.Read, "EVAL_RO return(redis.call('LRANGE','list',0,-1)) 0"),
        Request(Need.Read, "COPY list own-USER REPLACE", "LRANGE own-USER 0 -1"),
        Request(Need.Read, "SORT list ALPHA STORE own-USER", "LRANGE own-USER 0 -1"),
        Request(Need.Admin, "SLOWLOG GET 10000") with { IsForwarded = false },
        Subscription(Need.Read, "SUBSCRIBE list"),
        Subscription(Need.ReadAll, "PSUBSCRIBE __keyevent@0__:set"),
        Subscription(Need.ReadAll, "HELLO 3", "CLIENT TRACKING ON BCAST"),
        Subscription(Need.Admin, "MONITOR") with { IsForwarded = false },
    ];

    public override string[] GrantsOf(string user) => [$"readwrite redis --exact own-{user}"];

    public override async Task PrepareAsync(Visitor root, string[] users)
    {
        await root.Cluster.RunAsync("keyspace update redis --changes on" + RightsCluster.AsRoot);
        await AskAsync(
            await root.ConnectAsync(), "CONFIG SET notify-keyspace-events EA", "CONFIG SET slowlog-log-slower-than 0",
            "CONFIG SET slowlog-max-len 1000");
    }

    public override async Task WriteAsync(Visitor root, string[] users, string secret) =>
        await AskAsync(await root.ConnectAsync(), $"SET list-{secret} {secret}", $"PUBLISH list {secret}");

    private static Route Request(Need need, params string[] commands) => new(commands[0], need, async visitor =>
    {
        KindConnection client = await visitor.ConnectAsync();
        return _ =>
            AskAsync(client, commands.Select(one => one.Replace("USER", visitor.Name, StringComparison.Ordinal)));
    });

    private static Route Subscription(Need need, params string[] commands) => new(commands[^1], need, async visitor =>
    {
        KindConnection client = await visitor.ConnectAsync();
        await AskAsync(client, commands);
        return _ => AskAsync(client);
    });

    // An unknown command ends the replies, because it gets the same error in every state of a connection.
    private static async Task<string> AskAsync(KindConnection client, params IEnumerable<string> commands)
    {
        await client.SendAsync([.. commands.Append("LAST").SelectMany(one => RedisSample.Command(one.Split(' ')))]);
        var text = new StringBuilder();
        return await client.TryAsync(ReadAsync, null) ?? text.ToString();

        async Task<string?> ReadAsync(KindConnection open)
        {
            while (await open.ReadLineAsync() is var line && !line.Contains("'LAST'", StringComparison.Ordinal))
            {
                text.Append(line);
            }

            return text.ToString();
        }
    }
}
