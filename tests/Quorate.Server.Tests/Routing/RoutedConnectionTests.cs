using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Quorate.Doors.Host;
using Quorate.Fixtures;
using Quorate.Kafka.Door;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Brokers;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Server.Tests.Routing;

/// <summary>Clients of protocols whose requests do not stand alone, at a member that does not have their keyspace, or has it no longer.</summary>
public sealed class RoutedConnectionTests
{
    // Goal: all that a client sends and gets goes by another member, in pieces of any size, until either side hangs up.
    [Fact]
    [Trait("Category", "Long")]
    public async Task A_redis_client_is_served_by_a_member_that_has_the_keyspace()
    {
        await using MemberDoors members = await OpenRedis(2);
        members[0].Node.IsAbsent = true;
        using EtcdDoor.RawConnection client = await Connect(members[0]);
        string value = new('v', 3_000_000);
        await client.Send($"*3\r\n$3\r\nSET\r\n$1\r\na\r\n${value.Length}\r\n{value}\r\nGET a\r\nCLIENT INFO\r\n");
        string answer = $"+OK\r\n${value.Length}\r\n{value}\r\n";
        Assert.Equal(answer, Encoding.Latin1.GetString(await client.Read(answer.Length)));
        Assert.Contains("addr=127.0.0.1:", await ReadBulk(client), StringComparison.Ordinal);
        await client.Send("QUIT\r\n");
        Assert.Equal("+OK\r\n", Encoding.Latin1.GetString(await client.ReadToEnd()));

        using EtcdDoor.RawConnection waiting = await Connect(members[0]);
        await waiting.Send("PING\r\n");
        await waiting.Read("+PONG\r\n".Length);
        members.Cut(1);
        Assert.Empty(await waiting.ReadToEnd()); // As by a server that dies.
        members[0].Node.IsAbsent = false;
        using EtcdDoor.RawConnection next = await Connect(members[0]);
        await next.Send("EXISTS a\r\n");
        Assert.Equal(":0\r\n", Encoding.Latin1.GetString(await next.Read(4))); // These members have a store each.
    }

    [Fact(Timeout = 120_000)]
    [Trait("Category", "Long")]
    public async Task A_pipeline_that_is_sent_before_it_is_read_ends_with_the_member_that_serves_it()
    {
        await using MemberDoors members = await OpenRedis(2);
        members[0].Node.IsAbsent = true;
        using EtcdDoor.RawConnection client = await Connect(members[0]);
        string echo = $"*2\r\n$4\r\nECHO\r\n$1000000\r\n{new string('v', 1_000_000)}\r\n";
        await SendAsync(); // More than the sockets hold, in both directions.
        members.Cut(1);
        await Assert.ThrowsAsync<SocketException>(SendAsync);

        async Task SendAsync()
        {
            for (int i = 0; i < 80; i++) { await client.Send(echo); }
        }
    }

    // Goal: when the keyspace leaves a member, its clients go on elsewhere with the next command, which finds what they had said of themselves: there and back again.
    [Fact]
    public async Task A_redis_client_goes_on_elsewhere()
    {
        await using MemberDoors members = await OpenRedis(2);
        using EtcdDoor.RawConnection other = await Connect(members[1]);
        await other.Send("SELECT 3\r\nWATCH w\r\n"); // These members have a store each, and replicas share the marker.
        await other.Read("+OK\r\n".Length * 2);
        members[1].Node.IsAbsent = true;
        using EtcdDoor.RawConnection client = await Connect(members[0]);
        await client.Send("SELECT 3\r\nCLIENT SETNAME me\r\nWATCH w\r\nSET here 0\r\n");
        await client.Read("+OK\r\n".Length * 4);
        for (int holder = 1; holder < 4; holder++)
        {
            members[holder % 2].Node.IsAbsent = false;
            members[(holder + 1) % 2].Node.IsAbsent = true;
            await client.Send($"SET here {holder}\r\nGET here\r\nCLIENT GETNAME\r\nCLIENT INFO\r\n");
            string answer = $"+OK\r\n$1\r\n{holder}\r\n$2\r\nme\r\n";
            Assert.Equal(answer, Encoding.Latin1.GetString(await client.Read(answer.Length)));
            Assert.Contains("db=3", await ReadBulk(client), StringComparison.Ordinal);
        }

        // What he watches goes with him: nobody has changed it.
        await client.Send("MULTI\r\nSET w 1\r\nEXEC\r\n");
        Assert.Equal("+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n", Encoding.Latin1.GetString(await client.Read("+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n".Length)));
    }

    // Goal: a client of a member that never has the keyspace goes on however often that moves, and nothing of what he sends meanwhile is lost.
    [Fact]
    public async Task A_client_of_a_member_without_the_keyspace_goes_on_however_often_it_moves()
    {
        await using MemberDoors members = await OpenRedis(3);
        members[0].Node.IsAbsent = members[2].Node.IsAbsent = true;
        using EtcdDoor.RawConnection client = await Connect(members[0]);
        await client.Send("CLIENT SETNAME me\r\n");
        await client.Read("+OK\r\n".Length);
        for (int move = 1; move <= 7; move++)
        {
            members[1 + (move % 2)].Node.IsAbsent = false;
            members[2 - (move % 2)].Node.IsAbsent = true;
            string value = new((char)('a' + move), 2_000_000);
            await client.Send($"*3\r\n$3\r\nSET\r\n$1\r\na\r\n${value.Length}\r\n{value}\r\nGET a\r\nCLIENT GETNAME\r\n");
            string answer = $"+OK\r\n${value.Length}\r\n{value}\r\n$2\r\nme\r\n";
            Assert.Equal(answer, Encoding.Latin1.GetString(await client.Read(answer.Length)));
        }
    }

    // Goal: what a client had sent when his keyspace left counts until the next member has it, and not for as long as he is connected: a few who send much would keep out all others.
    [Fact]
    public async Task What_was_given_back_is_held_until_the_next_member_has_it()
    {
        await using MemberDoors members = await OpenRedis(3);
        members[0].Node.IsAbsent = true;
        var clients = new List<EtcdDoor.RawConnection>();
        string value = new('v', 2_000_000);
        for (int i = 0; i < 10; i++) // Together more than is held for one member.
        {
            (members[1].Node.IsAbsent, members[2].Node.IsAbsent) = (false, true);
            var gate = new TaskCompletionSource();
            members[1].Node.Gate = gate.Task;
            clients.Add(await Connect(members[0]));
            await clients[i].Send($"SET a 1\r\n*3\r\n$3\r\nSET\r\n$1\r\na\r\n${value.Length}\r\n{value}\r\n");
            await Eventually.TrueAsync(() => members[1].Node.Waiting == 1);
            await RealTime.PassAsync(50, TestContext.Current.CancellationToken); // The rest comes there, too.
            (members[1].Node.IsAbsent, members[2].Node.IsAbsent) = (true, false);
            gate.SetResult();
            Assert.Equal("+OK\r\n+OK\r\n", Encoding.Latin1.GetString(await clients[i].Read("+OK\r\n+OK\r\n".Length)));
        }

        clients.ForEach(static client => client.Dispose());
    }

    // Goal: a session's first read elsewhere is no older than what it has seen before.
    [Fact]
    public async Task A_session_does_not_go_back_when_it_moves()
    {
        await using MemberDoors members = await OpenRedis(2);
        members[1].Node.IsAbsent = true;
        using EtcdDoor.RawConnection client = await Connect(members[0]);
        await client.Send("READONLY\r\nSET a 1\r\nGET a\r\n");
        await client.Read("+OK\r\n+OK\r\n$1\r\n1\r\n".Length);
        members[1].Node.IsAbsent = false;
        members[0].Node.IsAbsent = true;
        await client.Send("GET a\r\n");
        await client.Read("$-1\r\n".Length); // These members have a store each.
        Assert.Equal("Linearizable", $"{members[1].Node.LastLevel.Kind}");
    }

    // Goal: who waits for others is not left waiting where nothing happens any more: for a key he waits elsewhere, and who listens has to connect anew.
    [Fact]
    public async Task Whoever_waits_when_the_keyspace_leaves_hears_of_it()
    {
        await using MemberDoors members = await OpenRedis(2);
        using EtcdDoor.RawConnection blocked = await Connect(members[0]);
        using EtcdDoor.RawConnection listening = await Connect(members[0]);
        await blocked.Send("BLPOP list 0\r\n");
        await listening.Send("SUBSCRIBE news\r\n");
        await listening.Read("*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n".Length);
        using EtcdDoor.RawConnection pushing = await Connect(members[1]);
        await pushing.Send("RPUSH list x\r\n"); // Into another store, as far as these members go.
        await pushing.Read(":1\r\n".Length);
        members[0].Node.IsAbsent = true;
        Assert.Empty(await listening.ReadToEnd());
        Assert.Equal("*2\r\n$4\r\nlist\r\n$1\r\nx\r\n", Encoding.Latin1.GetString(await blocked.Read("*2\r\n$4\r\nlist\r\n$1\r\nx\r\n".Length)));
    }

    [Fact]
    public async Task What_nobody_shows_is_refused_in_redis_words()
    {
        await using MemberDoors members = await OpenRedis(2);
        members[0].Node.IsAbsent = members[1].Node.IsAbsent = true;
        using EtcdDoor.RawConnection client = await Connect(members[0]);
        await client.Send("PING\r\n");
        Assert.StartsWith("-LOADING ", Encoding.Latin1.GetString(await client.ReadToEnd()), StringComparison.Ordinal);
        const string Counted = "quorate_routed_requests_total{form=\"connection\",outcome=\"nowhere\"} 1";
        Assert.Contains(Counted, await members[0].GetWith("/metrics", Counted), StringComparison.Ordinal);
    }

    // Goal: the same for Kafka, whose requests are frames: what was begun is answered where it was, the next one elsewhere.
    [Fact]
    public async Task A_kafka_client_is_served_wherever_the_keyspace_is()
    {
        await using MemberDoors members = await MemberDoors.Open(2, kind: KafkaKind.Machine, beside: static node => new KafkaServer(new KafkaServerOptions
        {
            Node = node,
            Log = new LogLines(),
            Ports = [new DoorPort("kafka", new IPEndPoint(IPAddress.Loopback, 0)) { Keyspace = "cache" }],
            PlaceOf = _ => new BrokerPlace($"member-{node.Node.Value:x}", 9092),
        }));
        byte[] metadata = [0, 0, 0, 14, 0, 3, 0, 0, 0, 0, 0, 7, 0, 0, 0, 0, 0, 0]; // Its version 0, request 7 of a client without a name, of all topics.
        using EtcdDoor.RawConnection client = await Connect(members[0]);
        for (int holder = 0; holder < 4; holder++)
        {
            members[holder % 2].Node.IsAbsent = false;
            members[(holder + 1) % 2].Node.IsAbsent = true;

            // It tells where it is as soon as it has the keyspace.
            await Eventually.TrueAsync(async () =>
            {
                await client.Send(metadata);
                byte[] length = await client.Read(4);
                byte[] answer = await client.Read(BinaryPrimitives.ReadInt32BigEndian(length));
                Assert.Equal(7, BinaryPrimitives.ReadInt32BigEndian(answer));
                string brokers = Encoding.Latin1.GetString(answer);
                return brokers.Contains($"member-{MemberDoors.IdOf(holder % 2).Value:x}", StringComparison.Ordinal);
            });
        }
    }

    private static Task<MemberDoors> OpenRedis(int count) => MemberDoors.Open(count, kind: RedisKind.Machine, beside: static node => new RedisServer(new RedisServerOptions
    {
        Node = node,
        Listeners = new ShardListeners(),
        Ports = [new DoorPort("redis", new IPEndPoint(IPAddress.Loopback, 0)) { Keyspace = "cache" }],
    }));

    private static async Task<EtcdDoor.RawConnection> Connect(EtcdDoor door)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(door.Addresses[1]);
        return new EtcdDoor.RawConnection(socket);
    }

    private static async Task<string> ReadBulk(EtcdDoor.RawConnection client)
    {
        string length = "";
        while (!length.EndsWith("\r\n", StringComparison.Ordinal)) { length += Encoding.Latin1.GetString(await client.Read(1)); }
        return Encoding.Latin1.GetString(await client.Read(int.Parse(length.AsSpan(1, length.Length - 3), null) + 2));
    }
}
