using System.Text;
using Quorate.Fixtures;

namespace Quorate.Cli.Tests.Kinds.Matrix;

internal sealed class S3Routes : KindRoutes
{
    public override string Kind => "s3";

    public override IEnumerable<Route> Routes =>
    [
        Route.OfConsole("objects/read", "'bucket':'list','key':'SECRET'"),
        new("versions", Need.Read, static async visitor =>
        {
            KindConnection client = await visitor.ConnectAsync();
            return async _ => (await client.InsistAsync("GET /list?versions")).Text;
        }),
        new("copy", Need.Read, static async visitor =>
        {
            KindConnection client = await visitor.ConnectAsync();
            return async secret =>
            {
                await client.InsistAsync($"PUT /own/{visitor.Name}", null, ("x-amz-copy-source", $"/list/{secret}"));
                return (await client.InsistAsync($"GET /own/{visitor.Name}")).Text;
            };
        }),
        new("event notifications", Need.Read, NotifyAsync) { IsForwarded = false },
    ];

    public override string[] GrantsOf(string user) =>
        [$"readwrite s3 --exact own/{user}", $"manage s3 --exact list-{user}"];

    public override async Task PrepareAsync(Visitor root, string[] users)
    {
        (KindConnection client, KindConnection sink) = (await root.ConnectAsync(), await root.ConnectToSinkAsync());
        await client.SucceedAsync("PUT /own");
        foreach (string user in users)
        {
            await client.SucceedAsync($"PUT /list-{user}");
            await Eventually.TrueAsync(() => KafkaSample.CreateAsync(sink, user));
        }
    }

    public override async Task WriteAsync(Visitor root, string[] users, string secret)
    {
        KindConnection client = await root.ConnectAsync();
        foreach (string bucket in users.Select(static user => $"list-{user}").Append("list"))
        {
            await client.SucceedAsync($"PUT /{bucket}/{secret}", Encoding.UTF8.GetBytes(secret));
        }
    }

    private static async Task<Flow> NotifyAsync(Visitor visitor)
    {
        byte[] rules = Encoding.UTF8.GetBytes(
            $"<NotificationConfiguration><QueueConfiguration><Queue>arn:aws:kafka::{Visitor.Sink}:{visitor.Name}"
            + "</Queue><Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>");
        await (await visitor.ConnectAsync()).InsistAsync($"PUT /list-{visitor.Name}?notification", rules);
        return await visitor.ConsumeAsync(visitor.Name, RightsCluster.Root);
    }
}
