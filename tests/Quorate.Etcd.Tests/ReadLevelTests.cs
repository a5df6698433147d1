using System.Net;
using System.Text;
using Google.Protobuf;
using Quorate.Client;
using Quorate.Client.Calls;
using Quorate.Doors.Host;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Replication;
using Xunit;
using ReadLevel = Quorate.Replication.ReadLevel;

namespace Quorate.Etcd.Tests;

/// <summary>How fresh reads are, by metadata, header and port.</summary>
public sealed class ReadLevelTests
{
    [Theory]
    [InlineData("any", ReadKind.Local, 0)]
    [InlineData("linearizable", ReadKind.Linearizable, 0)]
    [InlineData("bounded=500ms", ReadKind.Bounded, 500)]
    [InlineData("bounded=2s", ReadKind.Bounded, 2_000)]
    [InlineData("bounded=1m", ReadKind.Bounded, 60_000)]
    [InlineData("bounded=3h", ReadKind.Bounded, 10_800_000)]
    [InlineData("bounded=1000000000h", ReadKind.Bounded, 100_000_000_000_000)]
    [InlineData("bounded=1000entries", ReadKind.BoundedEntries, 1_000)]
    [InlineData("bounded=0entries", ReadKind.BoundedEntries, 0)]
    public void Levels_are_read(string text, ReadKind kind, long most)
    {
        Assert.True(ReadLevelText.TryParse(text, out ReadLevel level));
        Assert.Equal((kind, most), (level.Kind, level.MaxStaleness));
    }

    [Theory]
    [InlineData("")]
    [InlineData("Any")]
    [InlineData("bounded")]
    [InlineData("bounded=")]
    [InlineData("bounded=500")]
    [InlineData("bounded=0ms")]
    [InlineData("bounded=-5ms")]
    [InlineData("bounded=1.5s")]
    [InlineData("bounded=ms")]
    [InlineData("bounded=99999999999999999999ms")]
    [InlineData("bounded=9999999999999999ms")]
    [InlineData("bounded=9000000000000000000h")]
    [InlineData("bounded=5 entries")]
    [InlineData("session=")]
    [InlineData("session=-1")]
    [InlineData("session=1:")]
    [InlineData("session=1:2,")]
    [InlineData("session=*,1:2")]
    [InlineData("session=a")]
    public async Task What_is_no_level_is_refused_with_those_there_are(string text)
    {
        await using EtcdDoor door = await EtcdDoor.Open();
        RefusedException refused = await Assert.ThrowsAsync<RefusedException>(() => door.Call(Rpcs.Range, EtcdDoor.NewRange("a"), new Freshness(text)));
        Assert.Equal(Quorate.Client.StatusCode.InvalidArgument, refused.Status);
        Assert.Contains($"quorate-read is '{text}'; it must be session=REVISION, linearizable, bounded=500ms, bounded=1000entries or any", refused.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<RefusedException>(() => door.Call(Rpcs.Put, EtcdDoor.NewPut("a", "1"), new Freshness(text)));
        Assert.Equal(0, door.Node.Proposals);
    }

    // Goal: what the door hands on is what was asked for, and the caller learns what he was given, both by the direct way and by that of messages.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_caller_is_told_what_he_was_given(bool isGeneral)
    {
        await using EtcdDoor door = await EtcdDoor.Open();
        await door.Put("a", "1");
        await door.Call(Rpcs.Range, EtcdDoor.NewRange("a")); // Until the first read nobody knows whether users are asked for.
        door.Node.Served = new(ReadKind.Bounded, 120);
        door.Node.Levels = [];
        var wish = new Freshness("bounded=500ms");
        RangeRequest range = EtcdDoor.NewRange("a");
        if (isGeneral) { range.RangeEnd = ByteString.CopyFromUtf8("b"); }
        RangeResponse answer = await door.Call(Rpcs.Range, range, wish);
        Assert.Equal("1", answer.Kvs.Single().Value.ToStringUtf8());
        Assert.Contains(ReadLevel.Bounded(TimeSpan.FromMilliseconds(500)), door.Node.Levels);
        Assert.Equal("level=bounded; age-ms=120; member=a1; token=1:2", wish.Served);

        door.Node.Served = null;
        foreach ((string asked, string served) in new[] { ("any", "any"), ("linearizable", "linearizable"), ("session=2", "session"), ("session=1:2,7:9,*", "session") })
        {
            wish = new Freshness(asked);
            await door.Call(Rpcs.Range, range, wish);
            Assert.Equal($"level={served}; member=a1; token=1:2", wish.Served);
        }
    }

    [Fact]
    public async Task A_write_is_told_what_a_session_must_see_from_then_on()
    {
        await using EtcdDoor door = await EtcdDoor.Open();
        var wish = new Freshness("session=0");
        await door.Call(Rpcs.Put, EtcdDoor.NewPut("a", "1"), wish);
        Assert.Equal("member=a1; token=1:2", wish.Served);
        await door.Call(Rpcs.Status, new StatusRequest(), wish);
        Assert.Equal("member=a1", wish.Served);
    }

    // Goal: who asks for nothing special gets the bytes that he has always got.
    [Fact]
    public async Task Other_answers_are_as_before()
    {
        await using EtcdDoor door = await EtcdDoor.Open();
        using var http = new HttpClient();
        foreach (string? wish in new[] { null, "any" })
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, new Uri($"http://{door.Address}/etcdserverpb.KV/Range"))
            {
                Version = HttpVersion.Version20,
                VersionPolicy = HttpVersionPolicy.RequestVersionExact,
                Content = new ByteArrayContent([0, 0, 0, 0, 3, 0x0A, 1, (byte)'a']),
            };
            request.Content.Headers.ContentType = new("application/grpc");
            if (wish is not null) { request.Headers.Add("quorate-read", wish); }
            using HttpResponseMessage response = await http.SendAsync(request, TestContext.Current.CancellationToken);
            await response.Content.ReadAsByteArrayAsync(TestContext.Current.CancellationToken);
            Assert.Equal(wish is null ? ["grpc-status"] : ["grpc-status", "quorate-served"], response.TrailingHeaders.Select(static header => header.Key));
        }
    }

    // Goal: the JSON gateway has the same in headers, over HTTP/1.1 and HTTP/2; and a port says it for those who cannot.
    [Theory]
    [InlineData("1.1")]
    [InlineData("2.0")]
    public async Task Headers_and_ports_say_the_same(string version)
    {
        var port = new DoorPort("http", new IPEndPoint(IPAddress.Loopback, 0)) { ReadLevel = ReadLevel.BoundedEntries(7) };
        await using EtcdDoor door = await EtcdDoor.Open(options => options with { Ports = [.. options.Ports, port] });
        using var http = new HttpClient { DefaultRequestVersion = new Version(version), DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact };
        foreach ((int address, string? wish, ReadKind expected, string? served) in new[]
        {
            (0, null, ReadKind.Linearizable, null),
            (0, "bounded=100ms", ReadKind.Bounded, "level=bounded; age-ms=0; member=a1; token=1:1"),
            (1, null, ReadKind.BoundedEntries, null),
            (1, "any", ReadKind.Local, "level=any; member=a1; token=1:1"),
        })
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, new Uri($"http://{door.Addresses[address]}/v3/kv/range"))
            {
                Version = http.DefaultRequestVersion,
                VersionPolicy = http.DefaultVersionPolicy,
                Content = new StringContent("{\"key\":\"YQ==\"}", Encoding.UTF8, "application/json"),
            };
            if (wish is not null) { request.Headers.Add("quorate-read", wish); }
            door.Node.Levels = [];
            using HttpResponseMessage response = await http.SendAsync(request, TestContext.Current.CancellationToken);
            Assert.Equal(HttpStatusCode.OK, response.StatusCode);
            Assert.Contains(door.Node.Levels, level => level.Kind == expected);
            Assert.Equal(served, response.Headers.TryGetValues("quorate-served", out IEnumerable<string>? values) ? values.Single() : null);
        }
    }
}
