using Google.Protobuf;
using Quorate.Etcd.Door;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;

namespace Quorate.Server.Tests.Routing;

/// <summary>What the next member is asked for when a stream goes on there, and what its client hears of that.</summary>
public sealed class ResumableStreamTests
{
    // Goal: each watch goes on behind what its client was told, under its id; what was not answered is asked for again, what was is not; and the client hears no second "created".
    [Fact]
    public void Watches_go_on_behind_what_was_told()
    {
        var watches = new CarriedWatches();
        watches.Sent(Create("a", start: 0));
        watches.Sent(Create("b", start: 3));
        Assert.True(watches.Told(Response(10, 0, created: true)));
        Assert.True(watches.Told(Response(10, 1, created: true)));
        Assert.True(watches.Told(Response(14, 1)));
        watches.Sent(Create("c", start: 0));
        watches.Sent(new WatchRequest { CancelRequest = new() { WatchId = 0 } });
        Assert.Equal(["a from 11 id 0", "b from 15 id 1", "c from 0 id 0", "cancel 0"], watches.Opening().Select(Text));

        Assert.False(watches.Told(Response(9, 0, created: true))); // A member that lags.
        Assert.False(watches.Told(Response(9, 1, created: true)));
        Assert.True(watches.Told(Response(16, 2, created: true)));
        Assert.True(watches.Told(Response(16, 0, canceled: true)));
        watches.Sent(new WatchRequest { ProgressRequest = new() });
        Assert.Equal(["b from 15 id 1", "c from 17 id 2", "progress"], watches.Opening().Select(Text));
        Assert.False(watches.Told(Response(20, 1, created: true)));
        Assert.False(watches.Told(Response(20, 2, created: true)));
        Assert.True(watches.Told(Response(20, -1)));
        Assert.Equal(["b from 21 id 1", "c from 21 id 2"], watches.Opening().Select(Text));
    }

    [Fact]
    public void An_idle_watch_goes_on_where_the_handler_left_it_while_another_request_is_unanswered()
    {
        var watches = new CarriedWatches();
        watches.Sent(Create("a", start: 0));
        watches.Told(Response(10, 0, created: true));
        watches.Sent(Create("b", start: 0));
        var served = new CarriedWatches();
        served.Add(0, Create("a", start: 50).CreateRequest);
        Assert.Equal(["a from 50 id 0", "b from 0 id 0"], watches.After(served).Opening().Select(Text));
    }

    // Goal: who has a part of a revision, or whose watch the next member refuses, is not left with less than he thinks: the stream ends, and he asks himself.
    [Fact]
    public void What_cannot_go_on_unnoticed_does_not()
    {
        var watches = new CarriedWatches();
        watches.Sent(Create("a", start: 0));
        watches.Told(Response(1, 0, created: true));
        watches.Told(Response(2, 0, fragment: true));
        Assert.False(watches.CanGoOn);
        watches.Told(Response(2, 0));
        Assert.True(watches.CanGoOn);
        watches.Opening();
        Assert.False(watches.Told(Response(2, -1, created: true, canceled: true)));
        Assert.False(watches.CanGoOn);
    }

    [Fact]
    public void Renewals_without_an_answer_are_sent_again()
    {
        var renewals = new CarriedRenewals();
        for (int lease = 1; lease <= 3; lease++) { renewals.Sent(new LeaseKeepAliveRequest { ID = lease }); }
        Assert.True(renewals.Told(default));
        Assert.Equal([2L, 3L], renewals.Opening().Select(static request => ((LeaseKeepAliveRequest)request).ID));
    }

    [Fact]
    public void A_leader_is_told_once()
    {
        var observed = new CarriedObservation();
        observed.Sent(new LeaderRequest { Name = ByteString.CopyFromUtf8("e") });
        ReadOnlyMemory<byte> first = new LeaderResponse { Kv = new KeyValue { Key = ByteString.CopyFromUtf8("e/1"), ModRevision = 5 } }.ToByteArray();
        ReadOnlyMemory<byte> next = new LeaderResponse { Kv = new KeyValue { Key = ByteString.CopyFromUtf8("e/2"), ModRevision = 6 } }.ToByteArray();
        Assert.True(observed.Told(first));
        Assert.Single(observed.Opening());
        Assert.False(observed.Told(first));
        Assert.True(observed.Told(next));
    }

    private static WatchRequest Create(string key, long start) => new() { CreateRequest = new() { Key = ByteString.CopyFromUtf8(key), StartRevision = start } };

    private static ReadOnlyMemory<byte> Response(long revision, long id, bool created = false, bool canceled = false, bool fragment = false) =>
        new WatchResponse { Header = new() { Revision = revision }, WatchId = id, Created = created, Canceled = canceled, Fragment = fragment }.ToByteArray();

    private static string Text(IMessage message) => (WatchRequest)message switch
    {
        { CreateRequest: { } create } => $"{create.Key.ToStringUtf8()} from {create.StartRevision} id {create.WatchId}",
        { CancelRequest: { } cancel } => $"cancel {cancel.WatchId}",
        _ => "progress",
    };
}
