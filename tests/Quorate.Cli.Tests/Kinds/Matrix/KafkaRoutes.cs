using Quorate.Fixtures;

namespace Quorate.Cli.Tests.Kinds.Matrix;

internal sealed class KafkaRoutes : KindRoutes
{
    private string _schemaId = "";

    public override string Kind => "kafka";

    public override IEnumerable<Route> Routes =>
    [
        Route.OfConsole("streams/messages", "'topic':'list','position':'earliest'"),
        Route.Of("receive over HTTP", Need.Read, static (visitor, _) => visitor.HttpAsync(
            "/v1/messages/receive",
            $"{{'keyspace':'kafka','topic':'list','group':'own-{visitor.Name}','consumer':'c','waitMs':0}}")),
        Route.Of("names in metrics", Need.ReadAll, static async (visitor, secret) =>
            (await visitor.HttpAsync("/metrics")).Replace("topic=\"list\"", secret, StringComparison.Ordinal)) with
        {
            IsForwarded = false,
        },
        new("schemas", Need.Read | Need.Write, async visitor =>
        {
            KindConnection client = await visitor.ConnectAsync();
            return async _ => await GetAsync("schemas") + await GetAsync($"schemas/ids/{_schemaId}")
                + await GetAsync("subjects/list-value/versions/latest");

            async Task<string> GetAsync(string path) =>
                (await client.CallRegistryAsync($"GET /{path}", user: visitor.Login)).Text;
        }),
    ];

    public override async Task WriteAsync(Visitor root, string[] users, string secret) =>
        _schemaId = await (await root.ConnectAsync()).RegisterAsync(secret, root.Login);

    public override string[] GrantsOf(string user) => [$"readwrite kafka --exact group/own-{user}"];
}
