namespace Quorate.Cli.Tests.Kinds.Matrix;

internal sealed class KafkaRoutes : KindRoutes
{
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
    ];

    public override string[] GrantsOf(string user) => [$"readwrite kafka --exact group/own-{user}"];
}
