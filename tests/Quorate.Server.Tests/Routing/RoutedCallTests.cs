using System.Net;
using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Doors.Host;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node.Peers;
using Quorate.Node.Tls;
using Quorate.Rpc.Http2;
using Xunit;
using StatusCode = Quorate.Client.StatusCode;

namespace Quorate.Server.Tests.Routing;

/// <summary>Clients ask a member that does not have the keyspace, and are served as by one that has it.</summary>
public sealed class RoutedCallTests
{
    private static readonly TimeSpan Patience = Eventually.Deadline;
    private static readonly ByteString Zero = ByteString.CopyFromUtf8("\0");

    // Goal: every form of call is served elsewhere, and its answer says by whom.
    [Fact]
    public async Task Whoever_is_asked_answers()
    {
        await using MemberDoors members = await MemberDoors.Open(2);
        EtcdDoor asked = members[0];
        asked.Node.IsAbsent = true;
        Assert.Equal(MemberDoors.IdOf(1).Value, (await asked.Put("a", "1")).Header.MemberId);
        int connections = members.ConnectionsTo(1); // More than one if the first took too long.
        Assert.Equal("1", (await asked.Call(Rpcs.Range, EtcdDoor.NewRange("a"))).Kvs.Single().Value.ToStringUtf8());
        TxnResponse txn = await asked.Call(Rpcs.Txn, new TxnRequest { Success = { new RequestOp { RequestPut = EtcdDoor.NewPut("b", "2") } } });
        Assert.True(txn.Succeeded);
        Assert.Equal(1, (await asked.Call(Rpcs.DeleteRange, new DeleteRangeRequest { Key = ByteString.CopyFromUtf8("b") })).Deleted);
        Assert.NotEmpty((await asked.Call(Rpcs.MemberList, new MemberListRequest { Linearizable = true })).Members);
        Assert.Equal(MemberDoors.IdOf(0).Value, (await asked.Call(Rpcs.Status, new StatusRequest())).Header.MemberId); // Of itself it speaks itself.
        Assert.Equal("InvalidArgument: etcdserver: key is not provided", await asked.ErrorOf(Rpcs.Put, new PutRequest()));

        await using RpcStream<WatchRequest, WatchResponse> watch = asked.OpenStream(Rpcs.Watch);
        await watch.WriteAsync(new WatchRequest { CreateRequest = new() { Key = ByteString.CopyFromUtf8("a") } });
        Assert.True((await watch.ReadAsync())!.Created);
        await members[1].Put("a", "3");
        Assert.Equal("3", (await watch.ReadAsync())!.Events.Single().Kv.Value.ToStringUtf8());

        LeaseGrantResponse lease = await asked.Call(Rpcs.LeaseGrant, new LeaseGrantRequest { TTL = 60 });
        await using RpcStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse> renewals = asked.OpenStream(Rpcs.LeaseKeepAlive);
        for (int i = 0; i < 3; i++)
        {
            await renewals.WriteAsync(new LeaseKeepAliveRequest { ID = lease.ID });
            Assert.Equal(60, (await renewals.ReadAsync())!.TTL);
        }

        LockResponse held = await asked.Call(Rpcs.Lock, new LockRequest { Name = ByteString.CopyFromUtf8("l"), Lease = lease.ID });
        await asked.Call(Rpcs.Unlock, new UnlockRequest { Key = held.Key });
        Assert.Equal(connections, members.ConnectionsTo(1));
    }

    // Goal: answers and requests of any size arrive whole, also those that are made while they are sent, and who does not read his holds up nobody.
    [Fact]
    public async Task Large_calls_arrive_whole_and_a_slow_reader_holds_up_nobody()
    {
        await using MemberDoors members = await MemberDoors.Open(2);
        members[0].Node.IsAbsent = true;
        string value = new('v', 1_000_000);
        for (int i = 0; i < 8; i++) { await members[0].Put($"k{i}", value); }
        var all = new RangeRequest { Key = Zero, RangeEnd = Zero };
        var slow = new List<RpcStream<RangeRequest, RangeStreamResponse>>();
        for (int i = 0; i < 4; i++)
        {
            slow.Add(members[0].OpenStream(Rpcs.RangeStream));
            await slow[i].WriteAsync(all);
        }

        RangeResponse whole = await members[0].Call(Rpcs.Range, all);
        Assert.Equal(Enumerable.Repeat(1_000_000, 8), whole.Kvs.Select(static kv => kv.Value.Length));
        foreach (RpcStream<RangeRequest, RangeStreamResponse> stream in slow)
        {
            long bytes = 0;
            while (await stream.ReadAsync() is { } part) { bytes += part.RangeResponse.Kvs.Sum(static kv => kv.Value.Length); }
            Assert.Equal(8_000_000, bytes);
            await stream.DisposeAsync();
        }
    }

    // Goal: the JSON gateway goes the same way: requests, refusals, and streams.
    [Fact]
    public async Task The_gateway_is_served_elsewhere_too()
    {
        await using MemberDoors members = await MemberDoors.Open(3);
        members[0].Node.IsAbsent = members[1].Node.IsAbsent = true;
        Assert.StartsWith("200 {\"header\":{\"cluster_id\":\"193\",\"member_id\":\"162\"", await members[0].Post("/v3/kv/put", """{"key":"YQ==","value":"MQ=="}"""), StringComparison.Ordinal);
        Assert.Contains("\"value\":\"MQ==\"", await members[0].Post("/v3/kv/range", """{"key":"YQ=="}"""), StringComparison.Ordinal);
        Assert.StartsWith("400 {\"error\":\"etcdserver: key is not provided\"", await members[0].Post("/v3/kv/put", "{}"), StringComparison.Ordinal);
        using var http = new HttpClient { Timeout = Patience };
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{members[0].Address}/v3/watch") { Content = new StringContent("""{"create_request":{"key":"YQ=="}}""") };
        using HttpResponseMessage response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync());
        Assert.Contains("\"created\":true", await lines.ReadLineAsync(), StringComparison.Ordinal);
        await members[2].Put("a", "2");
        Assert.Contains("\"value\":\"Mg==\"", await lines.ReadLineAsync(), StringComparison.Ordinal);
    }

    // Goal: how fresh reads are that come in by a port is the port's to say, whoever answers, and whatever the message says.
    [Fact]
    public async Task The_level_of_a_port_goes_with_its_calls()
    {
        var port = new DoorPort("http", new IPEndPoint(IPAddress.Loopback, 0)) { ReadLevel = Quorate.Replication.ReadLevel.BoundedEntries(7) };
        await using MemberDoors members = await MemberDoors.Open(2, options => options with { Ports = [port] });
        members[0].Node.IsAbsent = true;
        members[1].Node.Levels = [];
        await members[0].Call(Rpcs.Range, new RangeRequest { Key = ByteString.CopyFromUtf8("a"), Serializable = true });
        Assert.Contains(Quorate.Replication.ReadLevel.BoundedEntries(7), members[1].Node.Levels!);
        members[1].Node.Levels = [];
        Assert.StartsWith("200 ", await members[0].Post("/v3/kv/range", """{"key":"YQ==","serializable":true}"""), StringComparison.Ordinal);
        Assert.Contains(Quorate.Replication.ReadLevel.BoundedEntries(7), members[1].Node.Levels!);
    }

    // Goal: a member that catches up does not say that there is no such keyspace: it asks the others, over gRPC and for the gateway.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Slow")]
    public async Task Only_a_member_that_has_caught_up_denies_a_keyspace(bool isGateway)
    {
        await using MemberDoors members = await MemberDoors.Open(
            2, static options => options with { Ports = [new DoorPort("http", new IPEndPoint(IPAddress.Loopback, 0)) { Keyspace = "new" }, .. options.Ports] });
        Assert.Contains("keyspace not found", await Ask(), StringComparison.Ordinal);
        Assert.Equal(0, members.ConnectionsTo(1));
        members[0].Node.IsCatchingUp = true;
        Assert.Contains("ask again, or another member", await Ask(), StringComparison.Ordinal);
        Assert.NotEqual(0, members.ConnectionsTo(1));

        Task<string> Ask() => isGateway ? members[0].Post("/v3/kv/put", """{"key":"YQ=="}""") : members[0].ErrorOf(Rpcs.Put, EtcdDoor.NewPut("a", "1"));
    }

    // Goal: when the keyspace has come, this member serves it; what was begun elsewhere goes on there.
    [Fact]
    public async Task A_watch_goes_on_when_the_keyspace_has_come()
    {
        await using MemberDoors members = await MemberDoors.Open(2);
        members[0].Node.IsAbsent = true;
        await using RpcStream<WatchRequest, WatchResponse> watch = members[0].OpenStream(Rpcs.Watch);
        await watch.WriteAsync(new WatchRequest { CreateRequest = new() { Key = ByteString.CopyFromUtf8("a") } });
        Assert.True((await watch.ReadAsync())!.Created);
        members[0].Node.IsAbsent = false;
        Assert.Equal(MemberDoors.IdOf(0).Value, (await members[0].Put("b", "1")).Header.MemberId);
        await members[1].Put("a", "1");
        Assert.Equal("1", (await watch.ReadAsync())!.Events.Single().Kv.Value.ToStringUtf8());
    }

    // Goal: a call that nobody can serve waits a moment for a keyspace that is just being made, unary or not, and is served here then.
    [Fact]
    public async Task A_call_waits_for_a_keyspace_that_is_about_to_come()
    {
        await using MemberDoors members = await MemberDoors.Open(2);
        FakeNode asked = members[0].Node;
        members[1].Node.IsAbsent = true;
        void IsAboutToCome()
        {
            asked.IsAbsent = true;
            asked.AfterLooks(8, () => asked.IsAbsent = false);
        }

        IsAboutToCome();
        Assert.Equal(MemberDoors.IdOf(0).Value, (await members[0].Put("a", "1")).Header.MemberId);
        Assert.NotEqual(0, members.ConnectionsTo(1)); // The other one was asked before.
        IsAboutToCome();
        await using RpcStream<WatchRequest, WatchResponse> watch = members[0].OpenStream(Rpcs.Watch);
        await watch.WriteAsync(new WatchRequest { CreateRequest = new() { Key = ByteString.CopyFromUtf8("a") } });
        Assert.True((await watch.ReadAsync())!.Created);
    }

    [Fact]
    public async Task What_nobody_holds_is_refused_without_harm()
    {
        await using MemberDoors members = await MemberDoors.Open(2);
        members[0].Node.IsAbsent = members[1].Node.IsAbsent = true;
        Assert.Equal(
            "Unavailable: etcdserver: this member does not hold the keyspace, or not yet; ask again, or another member", await members[0].ErrorOf(Rpcs.Put, EtcdDoor.NewPut("a", "1")));
        const string Counted = "quorate_routed_requests_total{form=\"call\",outcome=\"nowhere\"} 1";
        Assert.Contains(Counted, await members[0].GetWith("/metrics", Counted), StringComparison.Ordinal);
    }

    // Goal: a write whose member dies is never sent again, and its client hears that nobody knows; a read is asked of another one.
    [Fact]
    [Trait("Category", "Long")]
    public async Task A_write_is_sent_once_and_a_read_until_it_is_answered()
    {
        await using MemberDoors members = await MemberDoors.Open(3);
        members[0].Node.IsAbsent = true;
        members[1].Node.Gate = new TaskCompletionSource().Task;
        Task<string> put = members[0].ErrorOf(Rpcs.Put, EtcdDoor.NewPut("a", "1"));
        await Eventually.TrueAsync(() => members[1].Node.Waiting == 1);
        members.Cut(1);
        string error = await put;
        Assert.Equal("Unavailable: etcdserver: request timed out, possibly due to connection lost", error);
        Assert.Equal(FailureKind.Unknown, FailureClassifier.Of(StatusCode.Unavailable, error["Unavailable: ".Length..], wasSent: true));
        Assert.Equal(0, members[2].Node.Proposals);
        Assert.Equal(MemberDoors.IdOf(2).Value, (await members[0].Call(Rpcs.Range, EtcdDoor.NewRange("a"))).Header.MemberId);
    }

    // Goal: a connection that nobody has used for a while is not taken for a dead one while the next call takes its time.
    [Fact]
    public async Task A_call_may_take_long_after_a_pause()
    {
        var time = new FakeTime();
        await using MemberDoors members = await MemberDoors.Open(2, firstHost: new DoorHostOptions { CallClock = time });
        members[0].Node.IsAbsent = true;
        await members[0].Put("a", "1");
        int connections = members.ConnectionsTo(1);
        time.Advance(TimeSpan.FromSeconds(7)); // More than the silence that is allowed during a call.
        var gate = new TaskCompletionSource();
        members[1].Node.Gate = gate.Task;
        Task<PutResponse> put = members[0].Put("a", "2");
        await Eventually.TrueAsync(() => members[1].Node.Waiting == 1);
        time.Advance(TimeSpan.FromSeconds(2.5)); // The connection is looked at each second.
        gate.SetResult();
        await put;
        Assert.Equal(connections, members.ConnectionsTo(1));
    }

    // Goal: the client's time and its patience count there too.
    [Fact]
    public async Task Whoever_gives_up_is_heard_at_the_member_that_serves()
    {
        await using MemberDoors members = await MemberDoors.Open(2);
        members[0].Node.IsAbsent = true;
        members[1].Node.Gate = new TaskCompletionSource().Task;
        Assert.Equal("DeadlineExceeded: context deadline exceeded", await members[0].ErrorOf(Rpcs.Put, EtcdDoor.NewPut("a", "1"), TimeSpan.FromMilliseconds(300)));
        await Eventually.TrueAsync(() => members[1].Node.Waiting == 0);
        RpcStream<WatchRequest, WatchResponse> watch = members[0].OpenStream(Rpcs.Watch);
        await watch.WriteAsync(new WatchRequest { CreateRequest = new() { Key = ByteString.CopyFromUtf8("a") } });
        Assert.True((await watch.ReadAsync())!.Created);
        await Eventually.TrueAsync(() => members[1].OpenStreams == 1);
        await watch.DisposeAsync();
        await Eventually.TrueAsync(() => members[1].OpenStreams == 0);
    }

    // Goal: what waits for a member has a limit here, however it came: beyond it calls are refused at once, and work again as soon as there is room.
    [Fact]
    public async Task What_waits_for_a_member_has_a_limit()
    {
        await using MemberDoors members = await MemberDoors.Open(2);
        members[0].Node.IsAbsent = true;
        var gate = new TaskCompletionSource();
        members[1].Node.Gate = gate.Task;
        string value = new('v', 1_400_000);
        string body = $$"""{"key":"YQ==","value":"{{Convert.ToBase64String(new byte[value.Length])}}"}""";
        Task<PutResponse>[] puts = [.. Enumerable.Range(0, 6).Select(i => members[0].Put($"k{i}", value))];
        Task<string>[] posts = [.. Enumerable.Range(0, 5).Select(_ => members[0].Post("/v3/kv/put", body))]; // Together a little more than 16 MiB.
        await Eventually.TrueAsync(() => members[1].Node.Waiting == puts.Length + posts.Length);
        await using RpcStream<WatchRequest, WatchResponse> watch = members[0].OpenStream(Rpcs.Watch); // It waits: its client would not ask again.
        await watch.WriteAsync(new WatchRequest { CreateRequest = new() { Key = ByteString.CopyFromUtf8("a") } });
        Assert.Equal("ResourceExhausted: etcdserver: too many requests", await members[0].ErrorOf(Rpcs.Put, EtcdDoor.NewPut("a", "1")));
        Assert.StartsWith("429 ", await members[0].Post("/v3/kv/put", """{"key":"YQ=="}"""), StringComparison.Ordinal);
        gate.SetResult();
        await Task.WhenAll(puts);
        Assert.All(await Task.WhenAll(posts), static answer => Assert.StartsWith("200 ", answer, StringComparison.Ordinal));
        Assert.True((await watch.ReadAsync())!.Created);
        await members[0].Put("a", "1");
    }

    [Fact]
    public void What_waits_for_all_members_together_has_a_limit()
    {
        var all = new BytesUnderWay(64);
        BytesUnderWay[] each = [.. Enumerable.Range(0, 5).Select(_ => new BytesUnderWay(16, all))];
        foreach (BytesUnderWay one in each[..4]) { one.Add(15); }
        Assert.All(each, static one => Assert.True(one.HasRoom));
        each[0].Add(4);
        Assert.All(each, static one => Assert.False(one.HasRoom));
        each[1].Add(-15);
        Assert.Equal([false, true, true, true, true], each.Select(static one => one.HasRoom));
    }

    [Fact]
    public void The_last_quarter_of_both_limits_is_reserved_for_default()
    {
        var all = new BytesUnderWay(64);
        var one = new BytesUnderWay(16, all);
        one.Add(11);
        Assert.True(one.HasSharedRoom);
        one.Add(1);
        Assert.Equal((false, true), (one.HasSharedRoom, one.HasRoom));
        one.Add(-12);
        all.Add(48);
        Assert.Equal((false, true), (one.HasSharedRoom, one.HasRoom));
    }

    [Fact]
    public void A_keyspace_that_fills_the_shared_room_shuts_out_no_quiet_one()
    {
        var all = new BytesUnderWay(1024);
        var member = new BytesUnderWay(256, all);
        member.Add(200);
        Assert.False(member.HasSharedRoom);
        Assert.Equal((true, false), (member.HasReserveFor(held: 3), member.HasReserveFor(held: 4)));
        member.Add(24);
        Assert.Equal((false, true), (member.HasReserveFor(held: 0), member.HasRoom));
    }

    // Goal: where members speak TLS with each other, calls go by it too, of any size and in both directions at once.
    [Fact]
    public async Task Calls_are_encrypted_where_links_are()
    {
        using var authority = new TestAuthority();
        authority.Issue("member", hosts: ["localhost"]);
        PeerOptions Encrypted(PeerOptions options) => options with { Streams = PeerTls.Streams(new CertificateReloader(authority.Options("member"), "peer", new LogLines()), listensWithTls: true) };
        using var near = new PeerEnd(0xA0, Encrypted);
        using var far = new PeerEnd(0xA1, Encrypted);
        near.Network.SetPeer(new PeerAddress(far.Node, "localhost", far.Port, IsTls: true));
        far.Network.SetPeer(new PeerAddress(near.Node, "localhost", near.Port, IsTls: true));
        await using EtcdDoor holder =
            await EtcdDoor.Open(node: new FakeNode { Node = far.Node, CallConnections = far.Network });
        await using EtcdDoor asked = await EtcdDoor.Open(node: new FakeNode { Node = near.Node, CallConnections = near.Network, IsAbsent = true });
        CallConnection direct = near.Network.Connect(far.Node)!;
        Assert.IsType<System.Net.Security.SslStream>(direct.Stream);
        await direct.Stream.DisposeAsync();

        await using RpcStream<WatchRequest, WatchResponse> watch = asked.OpenStream(Rpcs.Watch);
        await watch.WriteAsync(new WatchRequest { CreateRequest = new() { Key = ByteString.CopyFromUtf8("k"), RangeEnd = ByteString.CopyFromUtf8("l") } });
        Assert.True((await watch.ReadAsync())!.Created);
        string value = new('v', 1_000_000);
        PutResponse[] puts = await Task.WhenAll(Enumerable.Range(0, 6).Select(i => asked.Put($"k{i}", value)));
        Assert.All(puts, put => Assert.Equal(far.Node.Value, put.Header.MemberId));
        int told = 0;
        while (told < puts.Length) { told += (await watch.ReadAsync())!.Events.Count(change => change.Kv.Value.Length == value.Length); }
        Assert.Equal(6, (await asked.Call(Rpcs.Range, new RangeRequest { Key = Zero, RangeEnd = Zero })).Kvs.Count(kv => kv.Value.Length == value.Length));
    }

    // Goal: a member that stops, whichever of the two, ends the streams that go through it with the word for it, and lets writes end.
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [Trait("Category", "Slow")]
    public async Task Streams_end_when_a_member_stops(int stopping)
    {
        await using MemberDoors members = await MemberDoors.Open(2);
        members[0].Node.IsAbsent = true;
        await using RpcStream<WatchRequest, WatchResponse> watch = members[0].OpenStream(Rpcs.Watch);
        await watch.WriteAsync(new WatchRequest { CreateRequest = new() { Key = ByteString.CopyFromUtf8("a") } });
        Assert.True((await watch.ReadAsync())!.Created);
        var gate = new TaskCompletionSource();
        members[1].Node.Gate = gate.Task;
        Task<PutResponse> put = members[0].Put("b", "1");
        await Eventually.TrueAsync(() => members[1].Node.Waiting == 1);
        Task stopped = members[stopping].Stop();
        RpcFailure ended = await Assert.ThrowsAsync<RpcFailure>(watch.ReadAsync);
        string words = stopping == 0 ? "server stopped" : "this member does not hold the keyspace, or not yet; ask again, or another member"; // Nobody is left who could go on.
        Assert.Equal((StatusCode.Unavailable, $"etcdserver: {words}"), (ended.Status, ended.Message));
        gate.SetResult();
        await put;
        await stopped;
    }

    // Goal: when the member that serves a watch stops, or dies, another one goes on behind what was told, and the client hears nothing of it.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Long")]
    public async Task A_watch_goes_on_at_another_member(bool isOrderly)
    {
        await using MemberDoors members = await MemberDoors.Open(3);
        members[0].Node.IsAbsent = true;
        foreach (int member in new[] { 1, 2 }) { await members[member].Put("a", "1"); } // Each has a store of its own.
        await using RpcStream<WatchRequest, WatchResponse> watch = members[0].OpenStream(Rpcs.Watch);
        await watch.WriteAsync(new WatchRequest { CreateRequest = new() { Key = ByteString.CopyFromUtf8("a") } });
        Assert.True((await watch.ReadAsync())!.Created);
        await members[1].Put("a", "2");
        Assert.Equal("2", (await watch.ReadAsync())!.Events.Single().Kv.Value.ToStringUtf8());
        await members[2].Put("a", "not told: it has the revision of what was");
        if (isOrderly) { await members[1].Stop(); }
        else { members.Cut(1); }
        await members[2].Put("a", "3");
        Assert.Equal("3", (await watch.ReadAsync())!.Events.Single().Kv.Value.ToStringUtf8());
        await watch.WriteAsync(new WatchRequest { CancelRequest = new() });
        Assert.True((await watch.ReadAsync())!.Canceled);
    }

    // Goal: etcdctl and Kubernetes ask for a leader with each watch, and end it where there is none. The death of the one that served it must not end it: the next one is elected in a moment.
    [Fact]
    [Trait("Category", "Long")]
    public async Task A_watch_that_wants_a_leader_outlives_the_one_that_served_it()
    {
        await using MemberDoors members = await MemberDoors.Open(3);
        members[0].Node.IsAbsent = true;
        foreach (int member in new[] { 1, 2 }) { await members[member].Put("a", "1"); } // Each has a store of its own.
        await using RpcStream<WatchRequest, WatchResponse> watch = members[0].OpenStream(Rpcs.Watch, requireLeader: true);
        await watch.WriteAsync(new WatchRequest { CreateRequest = new() { Key = ByteString.CopyFromUtf8("a") } });
        Assert.True((await watch.ReadAsync())!.Created);
        FakeNode next = members[2].Node;
        next.HasLeader = false;
        next.AfterLooks(8, () => next.HasLeader = true);
        members.Cut(1);
        await members[2].Put("a", "2");
        Assert.Equal("2", (await watch.ReadAsync())!.Events.Single().Kv.Value.ToStringUtf8());
    }

    // Goal: whoever serves judges the client by what it shows: its token, or the name in its certificate, which only another member may tell; a client that says so itself is nobody.
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Users_are_who_they_were_at_the_first_member()
    {
        using var authority = new TestAuthority();
        authority.Issue("server", hosts: ["127.0.0.1"]);
        authority.Issue("root", commonName: "root");
        await using MemberDoors members = await MemberDoors.Open(
            2,
            options => options with { Ports = [.. options.Ports, new DoorPort("https", new IPEndPoint(IPAddress.Loopback, 0)) { IsTls = true }] },
            new DoorHostOptions { Tls = new CertificateReloader(authority.Options("server"), "client", new LogLines()) });
        members[0].Node.IsAbsent = true;
        await members[0].Call(Rpcs.UserAdd, new AuthUserAddRequest { Name = "root", Password = "r" });
        await members[0].Call(Rpcs.RoleAdd, new AuthRoleAddRequest { Name = "root" });
        await members[0].Call(Rpcs.UserGrantRole, new AuthUserGrantRoleRequest { User = "root", Role = "root" });
        await members[0].Call(Rpcs.AuthEnable, new AuthEnableRequest());
        Assert.Equal("InvalidArgument: etcdserver: user name is empty", await members[0].ErrorOf(Rpcs.Put, EtcdDoor.NewPut("a", "1")));
        using var byPassword = new RpcClient([new Uri($"http://{members[0].Address}")], Patience, RetryRules.Never, user: new UserLogin("root", "r"));
        await byPassword.CallAsync(Rpcs.Put, EtcdDoor.NewPut("a", "1"), Patience);
        using var byCertificate = new RpcClient([new Uri($"https://{members[0].Addresses[1]}")], Patience, RetryRules.Never, authority.Client("root"));
        await byCertificate.CallAsync(Rpcs.Put, EtcdDoor.NewPut("a", "2"), Patience);

        using var http = new HttpClient { Timeout = Patience, DefaultRequestVersion = HttpVersion.Version20, DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact };
        foreach (int member in new[] { 0, 1 })
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{members[member].Address}/etcdserverpb.KV/Put") { Version = HttpVersion.Version20, VersionPolicy = HttpVersionPolicy.RequestVersionExact };
            request.Content = new ByteArrayContent([0, 0, 0, 0, 6, .. EtcdDoor.NewPut("a", "3").ToByteArray()]);
            request.Content.Headers.ContentType = new("application/grpc");
            request.Headers.Add("quorate-user", "root");
            using HttpResponseMessage answer = await http.SendAsync(request);
            await answer.Content.ReadAsByteArrayAsync();
            Assert.Contains("user name is empty", answer.Headers.Concat(answer.TrailingHeaders).Single(static header => header.Key == "grpc-message").Value.Single(), StringComparison.Ordinal);
        }

        Assert.Equal("2", (await byPassword.CallAsync(Rpcs.Range, EtcdDoor.NewRange("a"), Patience)).Kvs.Single().Value.ToStringUtf8());
    }

    // Goal: a watch that the next member refuses does not fall silent: its stream ends, and the client asks anew.
    [Fact]
    [Trait("Category", "Long")]
    public async Task A_watch_that_the_next_member_refuses_ends()
    {
        await using MemberDoors members = await MemberDoors.Open(3);
        members[0].Node.IsAbsent = true;
        await members[2].Call(Rpcs.UserAdd, new AuthUserAddRequest { Name = "root", Password = "r" }); // Each has a store of its own.
        await members[2].Call(Rpcs.RoleAdd, new AuthRoleAddRequest { Name = "root" });
        await members[2].Call(Rpcs.UserGrantRole, new AuthUserGrantRoleRequest { User = "root", Role = "root" });
        await members[2].Call(Rpcs.AuthEnable, new AuthEnableRequest());
        await using RpcStream<WatchRequest, WatchResponse> watch = members[0].OpenStream(Rpcs.Watch);
        await watch.WriteAsync(new WatchRequest { CreateRequest = new() { Key = ByteString.CopyFromUtf8("a") } });
        Assert.True((await watch.ReadAsync())!.Created);
        members.Cut(1);
        RpcFailure ended = await Assert.ThrowsAsync<RpcFailure>(watch.ReadAsync).WaitAsync(Patience);
        Assert.Equal(StatusCode.Unavailable, ended.Status);
    }

    // Goal: who waits for a lock is served by the next member when his stops.
    [Fact]
    public async Task A_lock_is_waited_for_elsewhere_when_a_member_stops()
    {
        await using MemberDoors members = await MemberDoors.Open(3);
        members[0].Node.IsAbsent = true;
        var request = new LockRequest { Name = ByteString.CopyFromUtf8("l") };
        await members[1].Call(Rpcs.Lock, request);
        Task<LockResponse> waiting = members[0].Call(Rpcs.Lock, request);
        await Eventually.TrueAsync(() => members[1].OpenStreams == 1);
        await members[1].Stop();
        Assert.Equal(MemberDoors.IdOf(2).Value, (await waiting).Header.MemberId); // In its own store nobody holds it.
    }

    // Goal: every header that anything looks at reaches the member that serves. Whoever adds one to HeaderName adds it to Http2Stream.WriteHeaders.
    [Fact]
    public void Each_header_that_is_looked_at_is_sent_on()
    {
        HeaderName[] ofOneConnection = [HeaderName.Other, HeaderName.Scheme, HeaderName.Authority, HeaderName.GrpcTimeout]; // The last is told anew: the time that is left.
        var stream = new Http2Stream(TestConnection.OfMember());
        foreach (HeaderName name in Enum.GetValues<HeaderName>()) { stream.Take(name, ValueOf(name)); }
        var block = new HeaderBlock();
        stream.WriteHeaders(block);
        var sentOn = new Headers();
        new HpackDecoder(64 * 1024).Decode(block.Written, sentOn);
        foreach (HeaderName name in Enum.GetValues<HeaderName>().Except(ofOneConnection)) { Assert.Equal((name, ValueOf(name)), (name, sentOn.Values.GetValueOrDefault(name))); }

        static string ValueOf(HeaderName name) => name switch
        {
            HeaderName.ContentType => "application/grpc",
            HeaderName.HasLeader => "true",
            _ => $"a value of {name}",
        };
    }

    private sealed class Headers : IHeaderSink
    {
        public Dictionary<HeaderName, string> Values { get; } = [];

        public void Take(HeaderName name, string value) => Values.Add(name, value);

        public void TakeOther(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value) => Assert.Fail("a header that nothing looks at");
    }
}
