using System.Net;
using Xunit;
using static Quorate.Conformance.Tests.Access.ProtectedServer;

namespace Quorate.Conformance.Tests.Access;

/// <summary>The routes of the Objects page have the rights of an S3 client with the same user.</summary>
[Trait("Category", "Long")]
public sealed class ObjectRouteTests(ProtectedServer server) : IClassFixture<ProtectedServer>
{
    private const string Root = "root:of-files";
    private const string Object = """ "bucket":"box","key":"a/../b" """;

    [Fact]
    public async Task Objects_need_a_login_of_their_keyspace()
    {
        server.Run(ClusterRoot, "keyspace", "create", "files", "--kind", "s3").Succeeded();
        string[] commands = [$"user add {Root}", "user grant-role root root", "user add app:pw", "auth enable"];
        foreach (string line in commands) { server.Run(null, [.. line.Split(' '), "--keyspace", "files"]).Succeeded(); }
        Assert.Equal(HttpStatusCode.OK, await CallAsync("write", """ "method":"PUT","bucket":"box" """));
        Assert.Equal(HttpStatusCode.OK, await CallAsync("write", Object + ""","method":"PUT" """));

        const string Delete = Object + ""","method":"DELETE" """;
        const string Head = Object + ""","method":"HEAD" """;
        const string Chunks = Object + ""","query":{"chunks":""}""";
        foreach (string? login in (string?[])[null, "app:pw", "root:wrong"])
        {
            Assert.Equal(HttpStatusCode.Forbidden, await CallAsync("read", Object, login));
            Assert.Equal(HttpStatusCode.Forbidden, await CallAsync("read", Head, login));
            Assert.Equal(HttpStatusCode.Forbidden, await CallAsync("read", Chunks, login));
            Assert.Equal(HttpStatusCode.Forbidden, await CallAsync("write", Delete, login));
        }

        // A read cannot choose a method that writes, or add a header, so it changes nothing.
        Assert.Equal(HttpStatusCode.OK, await CallAsync("read", Delete));
        Assert.Equal(HttpStatusCode.BadRequest, await CallAsync("read", Object + ""","range":"bytes=0-\r\nA: b" """));
        Assert.Equal(HttpStatusCode.BadRequest, await CallAsync("read", Object + ""","query":7"""));
        Assert.Equal(HttpStatusCode.OK, await CallAsync("read", Chunks));
        Assert.Equal(HttpStatusCode.NotFound, await CallAsync("read", """ "bucket":"box","key":"b" """));
    }

    private async Task<HttpStatusCode> CallAsync(string route, string fields, string? login = Root)
    {
        string body = $$"""{"keyspace":"files",{{fields}}}""";
        return (await server.DashboardAsync(ClusterRoot, $"objects/{route}", body, login)).Status;
    }
}
