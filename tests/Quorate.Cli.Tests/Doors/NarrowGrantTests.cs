using Google.Protobuf;
using Quorate.Cli.Tests.Kinds;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;
using static Quorate.Cli.Tests.Kinds.RightsCluster;

namespace Quorate.Cli.Tests.Doors;

/// <summary>How operators manage exact grants and separate rights, and what those allow in etcd.</summary>
[Trait("Category", "Long")]
public sealed class NarrowGrantTests
{
    [Fact]
    public async Task Commands_grant_list_and_revoke_them_once_all_members_support_them()
    {
        await using RightsCluster rights = await StartAsync([]);
        await rights.AddUserAsync(
            "write,read a --exact orders", "manage a --prefix orders", "manage,read,write b", "read a --exact x");
        Assert.Equal(
            ["read,write a (exact orders)", "manage a (prefix orders)", "readwrite b", "read a (exact x)"],
            await ListAsync());
        await RunAsync("role revoke-keyspace user1 a --exact orders");
        await RunAsync("role grant-keyspace user1 write a --exact x");
        Assert.Equal(["manage a (prefix orders)", "readwrite b", "write a (exact x)"], await ListAsync());

        await RefusedAsync("role revoke-keyspace user1 a --prefix x", "not granted");
        await RefusedAsync("role revoke-keyspace user1 a --exact ", "cannot be empty");
        await RefusedAsync("role grant-keyspace user1 read a --exact ", "cannot be empty");
        await RefusedAsync("role grant-keyspace user1 read a --exact x --prefix y", "either --prefix or --exact");
        await RefusedAsync("role grant-keyspace user1 admin a --exact x", "omit the name");
        await RefusedAsync("role grant-keyspace user1 read,admin a", "the right must be");

        // An earlier release would ignore the field "exact", so no client may rely on it beside "right".
        using RpcClient root = rights.Cluster.Admin("a", user: Root);
        var mixed = new GrantedRight { Keyspace = "a", Right = "read", Prefix = "x", Exact = true };
        await Assert.ThrowsAsync<RpcFailure>(
            () => root.CallAsync(Rpcs.KeyspaceGrant, new() { Role = "user1", Grant = mixed }, Eventually.Deadline));

        // It would also ignore "exact_name", and then must find no grant for the prefix that the command sends.
        var unguarded = new KeyspaceRevokeRequest { Role = "user1", Keyspace = "a", ExactName = "x" };
        var asSeenEarlier = new KeyspaceRevokeRequest { Role = "user1", Keyspace = "a", Prefix = " " };
        await Assert.ThrowsAsync<RpcFailure>(() => root.CallAsync(Rpcs.KeyspaceRevoke, unguarded, Eventually.Deadline));
        await Assert.ThrowsAsync<RpcFailure>(
            () => root.CallAsync(Rpcs.KeyspaceRevoke, asSeenEarlier, Eventually.Deadline));
        KeyspaceGrantsResponse listed =
            await root.CallAsync(Rpcs.KeyspaceGrants, new() { Role = "user1" }, Eventually.Deadline);
        Assert.Equal(["", "readwrite", ""], listed.Grants.Select(static grant => grant.Right));

        await RunAsync("role revoke-keyspace user1 a");
        await rights.Cluster.NodeOf("a").CallAsync(static core => core.Level = FeatureLevel.NarrowGrants - 1);
        await RefusedAsync("role grant-keyspace user1 write a", "not all members");
        await RefusedAsync("role grant-keyspace user1 read a --exact x", "not all members");
        await RunAsync("role grant-keyspace user1 read a --prefix x");
        Assert.Equal(["readwrite b", "read a (prefix x)"], await ListAsync());

        Task<string> RunAsync(string command) => rights.Cluster.RunAsync(command + AsRoot);

        async Task<string[]> ListAsync() =>
            (await RunAsync("role keyspaces user1")).Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries);

        async Task RefusedAsync(string command, string reason)
        {
            (int code, string output) = await rights.Cluster.TryRunAsync(command + AsRoot);
            Assert.True(code != 0 && output.Contains(reason, StringComparison.Ordinal), $"{command}: {code} {output}");
        }
    }

    [Theory]
    [InlineData("default")]
    [InlineData("etcd")]
    public async Task An_etcd_writer_reads_nothing_and_the_role_API_neither_shows_nor_widens_its_grant(string keyspace)
    {
        KindSample etcd = Sample("etcd");
        await using RightsCluster rights = await StartAsync([etcd]);
        UserLogin user = await rights.AddUserAsync($"write {keyspace} --exact k", $"read {keyspace} --exact r");
        using RpcClient root = rights.Cluster.Admin("a", user: Root);
        Assert.Empty((await root.CallAsync(Rpcs.RoleGet, new() { Role = user.Name }, Eventually.Deadline)).Perm);
        await rights.Cluster.RunAsync(
            $"role grant-permission {user.Name} readwrite k{AsRoot}", $"role revoke-permission {user.Name} k{AsRoot}");

        using RpcClient client = rights.Cluster.Admin("a", keyspace == etcd.Name ? etcd : null, user);
        (ByteString k, ByteString r) = (ByteString.CopyFromUtf8("k"), ByteString.CopyFromUtf8("r"));
        await client.CallAsync(Rpcs.Put, new() { Key = k }, Eventually.Deadline);
        await client.CallAsync(Rpcs.Range, new() { Key = r }, Eventually.Deadline);
        await DeniedAsync(Rpcs.Put, new() { Key = ByteString.CopyFromUtf8("k2") });
        await DeniedAsync(Rpcs.Put, new() { Key = r });
        await DeniedAsync(Rpcs.Put, new() { Key = k, PrevKv = true });
        await DeniedAsync(Rpcs.Range, new() { Key = k });
        await DeniedAsync(Rpcs.Range, new() { Key = r, RangeEnd = ByteString.CopyFromUtf8("s") });
        await DeniedAsync(Rpcs.DeleteRange, new() { Key = k, PrevKv = true });
        await DeniedAsync(Rpcs.Txn, new() { Compare = { new Compare { Key = k, Version = 1 } } });
        Assert.False(await rights.CommitsAsync(user, keyspace, """["get","k"]"""));
        Assert.False(await rights.CommitsAsync(user, keyspace, """["put","k","v"]""", """{"key":"k","value":""}"""));
        Assert.True(await rights.CommitsAsync(user, keyspace, """["delete","k"]"""));

        async Task DeniedAsync<TRequest, TResponse>(Rpc<TRequest, TResponse> rpc, TRequest request)
            where TRequest : IMessage<TRequest>
            where TResponse : class, IMessage<TResponse>
        {
            RpcFailure failure =
                await Assert.ThrowsAsync<RpcFailure>(() => client.CallAsync(rpc, request, Eventually.Deadline));
            Assert.Contains("permission denied", failure.Message, StringComparison.Ordinal);
        }
    }
}
