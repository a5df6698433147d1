using Quorate.Doors.Traces;
using Quorate.Fixtures;
using Quorate.Node;
using Xunit;

namespace Quorate.Server.Tests.Dashboard;

/// <summary>The stages of a slow request outside the node. The doors measure them with the test's clock.</summary>
public sealed class RequestWaitsTests
{
    [Fact]
    public void A_client_that_sends_or_reads_slowly_is_the_cause_of_its_own_request_only()
    {
        using var door = new PipedDoor();
        door.Pass(7); // An idle connection has no request.
        door.Send(PipedDoor.Head("PUT /box/k", "Content-Length: 8000") + new string('a', 4000));
        door.Pass(3);
        BecomeSlow();
        Assert.Equal("200", PipedDoor.Code(door.Send(new string('a', 4000))));

        door.Send(PipedDoor.Head("GET /box/k"), reads: false);
        door.Pass(2);
        BecomeSlow();
        Assert.Equal("200", PipedDoor.Code(door.Send("")));

        SlowRequests slow = door.Keyspace.SlowRequests;
        Assert.Equal(new RequestWaits(TimeSpan.FromSeconds(3), default), WaitsOf(slow, "PutObject"));
        Assert.Equal(new RequestWaits(default, TimeSpan.FromSeconds(2)), WaitsOf(slow, "GetObject"));
    }

    [Fact]
    public async Task Slow_chunks_are_the_cause_of_an_upload_and_a_download()
    {
        await using var server = new ApiServer();
        server.BeforeTransfer = () =>
        {
            server.Pass(TimeSpan.FromSeconds(2));
            BecomeSlow();
        };
        await server.Client.OkAsync("PUT /box/k", ApiServer.Text(500));
        await server.Client.OkAsync("GET /box/k");

        var expected = new RequestWaits(default, default, TimeSpan.FromSeconds(2));
        Assert.Equal(expected, WaitsOf(server.Keyspace.SlowRequests, "PutObject"));
        Assert.Equal(expected, WaitsOf(server.Keyspace.SlowRequests, "GetObject"));
    }

    // The real clock decides whether a request is listed.
    private static void BecomeSlow() => RealTime.Pass(RequestTimes.SlowThreshold * 1.2);

    private static RequestWaits WaitsOf(SlowRequests slow, string call)
    {
        Eventually.True(() => slow.Recent.After(0).Any(one => one.Item.Call == call), "the request to be listed");
        return slow.Recent.After(0).Single(one => one.Item.Call == call).Item.Waits;
    }
}
