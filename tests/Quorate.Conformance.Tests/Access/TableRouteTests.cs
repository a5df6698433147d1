using System.Net;
using Xunit;
using static Quorate.Conformance.Tests.Access.ProtectedServer;

namespace Quorate.Conformance.Tests.Access;

/// <summary>The routes of the Tables page have the rights of a DynamoDB client with the same user.</summary>
[Trait("Category", "Long")]
public sealed class TableRouteTests(ProtectedServer server) : IClassFixture<ProtectedServer>
{
    private const string Root = "root:of-shop";

    [Fact]
    public async Task Tables_need_a_login_with_rights()
    {
        server.Run(ClusterRoot, "keyspace", "create", "shop", "--kind", "dynamodb").Succeeded();
        string[] commands =
        [
            $"user add {Root}", "user grant-role root root", "user add app:pw", "role add reader",
            "role grant-permission reader read mine", "user grant-role app reader", "auth enable",
        ];
        foreach (string line in commands) { server.Run(null, [.. line.Split(' '), "--keyspace", "shop"]).Succeeded(); }
        Assert.Equal(HttpStatusCode.OK, await CallAsync("ListTables", "mine", Root));
        Assert.Equal(HttpStatusCode.Forbidden, await CallAsync("ListTables", "mine", null));

        // Only a user who may read a table learns that it does not exist.
        foreach (string operation in (string[])["DescribeTable", "Scan"])
        {
            Assert.Equal(HttpStatusCode.NotFound, await CallAsync(operation, "mine", "app:pw"));
            foreach (string? login in (string?[])[null, "app:pw", "root:wrong"])
            {
                Assert.Equal(HttpStatusCode.Forbidden, await CallAsync(operation, "theirs", login));
            }
        }

        Assert.Equal(HttpStatusCode.BadRequest, await CallAsync("DeleteTable", "mine", Root));

        // A change needs the right to write, and the audit log must get the name of its table.
        foreach (string? login in (string?[])[null, "app:pw", "root:wrong"])
        {
            Assert.Equal(HttpStatusCode.Forbidden, await CallAsync("DeleteTable", "mine", login, "write"));
        }

        Assert.Equal(HttpStatusCode.NotFound, await CallAsync("DeleteTable", "mine", Root, "write"));
        Assert.Equal(HttpStatusCode.BadRequest, await CallAsync("DeleteTable", "theirs", Root, "write"));
        await Eventually.HoldsAsync(() => Assert.Contains(
            "\"operation\":\"DeleteTable\",\"table\":\"mine\"", File.ReadAllText(server.AuditFile),
            StringComparison.Ordinal));
    }

    private async Task<HttpStatusCode> CallAsync(string operation, string table, string? login, string route = "read")
    {
        string body = $$"""
            {"keyspace":"shop","request":{"TableName":"{{table}}"},"operation":"{{operation}}","table":"mine"}
            """;
        return (await server.DashboardAsync(ClusterRoot, $"tables/{route}", body, login)).Status;
    }
}
