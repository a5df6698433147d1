using System.Net;
using System.Net.Sockets;
using Quorate.Client.Calls;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Leases;
using Quorate.Replication;
using Xunit;

namespace Quorate.Cli.Tests;

public sealed class LeaseRenewalsTests
{
    // Goal: a refusal that may pass does not end the renewals: the lease has time left.
    [Theory]
    [InlineData(RequestOutcome.TooBusy)]
    [InlineData(RequestOutcome.NoSpace)]
    [InlineData(RequestOutcome.NoLeader)]
    public async Task A_refusal_that_may_pass_is_tried_again(RequestOutcome refusal)
    {
        await using EtcdDoor door = await EtcdDoor.Open();
        await door.Call(Rpcs.LeaseGrant, new LeaseGrantRequest { ID = 7, TTL = 60 });
        door.Node.Outcome = refusal;
        using RpcClient client = Client(door);
        Task<LeaseKeepAliveResponse> renewal = new LeaseRenewals(client, 7, Eventually.Deadline).RenewAsync(TestContext.Current.CancellationToken);
        await Eventually.TrueAsync(() => door.Node.Refusals >= 2 || renewal.IsCompleted);
        Assert.False(renewal.IsCompleted);
        door.Node.Outcome = RequestOutcome.Done;
        Assert.Equal(60, (await renewal).TTL);
    }

    // Goal: a server that takes the call and never answers does not use up the whole time.
    [Fact]
    [Trait("Category", "Long")]
    public async Task An_endpoint_that_hangs_is_passed_over()
    {
        await using EtcdDoor door = await EtcdDoor.Open();
        await door.Call(Rpcs.LeaseGrant, new LeaseGrantRequest { ID = 7, TTL = 60 });
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        using RpcClient client = Client(door, new Uri($"http://{silent.LocalEndpoint}"));
        LeaseKeepAliveResponse response =
            await new LeaseRenewals(client, 7, TimeSpan.FromSeconds(10)).RenewAsync(TestContext.Current.CancellationToken);
        Assert.Equal(60, response.TTL);
    }

    // Goal: it gives up when the time is over, with the last refusal as the reason.
    [Fact]
    public async Task It_ends_with_the_time()
    {
        await using EtcdDoor door = await EtcdDoor.Open();
        door.Node.Outcome = RequestOutcome.NoSpace;
        using RpcClient client = Client(door);
        CliException e = await EndAsync();
        for (int i = 0; i < 10 && e.Code == ExitCode.CannotConnect; i++) { e = await EndAsync(); } // On a busy machine the time may be over before the last refusal comes.
        Assert.Contains("database space exceeded", e.Message, StringComparison.Ordinal);

        Task<CliException> EndAsync() => Assert.ThrowsAsync<CliException>(
            () => new LeaseRenewals(client, 7, TimeSpan.FromSeconds(1)).RenewAsync(TestContext.Current.CancellationToken));
    }

    private static RpcClient Client(EtcdDoor door, params Uri[] before) =>
        new([.. before, new Uri($"http://{door.Address}")], Eventually.Deadline, RetryRules.Never);
}
