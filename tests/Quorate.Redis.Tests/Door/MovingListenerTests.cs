using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>The keyspace leaves the member of a client that listens. The tests apply the entries.</summary>
public sealed class MovingListenerTests
{
    private static readonly ShardId First = new(2);

    private readonly SpreadNode _all = new(2);
    private readonly PartNode _leaving;
    private readonly RedisKeyspace _old;
    private readonly RedisKeyspace _new;
    private readonly RespClient _client;

    public MovingListenerTests()
    {
        _new = new(_all, new(), "cache", RedisKind.Machine.Id);
        _leaving = new(_all, _new) { SendsClientsOn = true };
        _old = new(_leaving, new(), "cache", RedisKind.Machine.Id);
        _client = new(_old);
        Assert.True(_old.TryFind(out _, out _) && _new.TryFind(out _, out _));
    }

    [Fact]
    public async Task A_subscriber_gets_each_message_once_and_is_counted_once()
    {
        await _client.DoTogether("SUBSCRIBE news", "PSUBSCRIBE n*", "SSUBSCRIBE slot");
        BeginMove();
        Apply(_old, entry: 7, "news 1", "no 2");
        Apply(_new, entry: 7, "news 1", "no 2", "no 3", "other 4");
        Apply(_new, entry: 8, "slot 5");
        RespClient moved = (await MoveAsync())!;
        Apply(_new, entry: 9, "news 6");
        Assert.Equal(["1", "1", "2"], Texts(await _client.DoTogether()));
        Assert.Equal(["3", "5", "6", "6"], Texts(await moved.Do("PING")));
        Assert.Equal(":2", await new RespClient(_new).Do("PUBLISH news 7"));
    }

    [Theory]
    [InlineData("began late")]
    [InlineData("snapshot")]
    [InlineData("too old")]
    [InlineData("too large")]
    public async Task A_subscriber_that_would_miss_a_message_is_disconnected(string reason)
    {
        await _client.Do("SUBSCRIBE news");
        if (reason != "began late") { BeginMove(); }
        Apply(_old, entry: 7, "news 1");
        Apply(_new, entry: 7, "news 1", "news 2");
        BeginMove();
        if (reason == "snapshot") { _new.Delivery.Missed(First); }
        for (int i = 0; reason == "too old" && i <= MessageHistory.KeptTicks; i++) { _new.History.Tick(); }
        Apply(_new, entry: 8, reason == "too large" ? "news " + new string('x', 17 * 1024 * 1024) : "news 3");
        Assert.Null(await MoveAsync());
    }

    [Fact]
    public void Messages_take_memory_only_during_a_move()
    {
        Apply(_new, entry: 7, "news 1");
        Assert.Equal(0, _new.Memory.Taken);
        BeginMove();
        Apply(_new, entry: 8, "news 2");
        Assert.NotEqual(0, _new.Memory.Taken);
        _all.PlacementMap = null;
        for (int i = 0; i <= MessageHistory.KeptTicks; i++) { _new.History.Tick(); }
        Assert.Equal((0, false), (_new.Memory.Taken, _new.IsListening));
    }

    [Fact]
    public async Task A_tracking_client_drops_its_cache_and_keeps_its_prefixes()
    {
        await _client.DoTogether("HELLO 3", "CLIENT TRACKING ON BCAST PREFIX a NOLOOP");
        string before = await _client.Do("CLIENT TRACKINGINFO");
        RespClient moved = (await MoveAsync())!;
        Assert.Equal($">2 $10 invalidate _ {before}", await moved.Do("CLIENT TRACKINGINFO"));
    }

    [Theory]
    [InlineData("MONITOR")]
    [InlineData("SUBSCRIBE __redis__:invalidate")]
    [InlineData("CLIENT TRACKING ON REDIRECT 1")]
    public async Task A_client_whose_gap_cannot_be_filled_is_disconnected(string command)
    {
        await _client.Do(command);
        _leaving.Away.Add(First);
        _old.LookForLeft();
        Assert.True(_client.IsCut);
    }

    private static string[] Texts(string replies) =>
        [.. replies.Split(' ').Where(static word => word is [>= '0' and <= '9'])];

    private static void Apply(RedisKeyspace door, ulong entry, params string[] messages)
    {
        door.Reaches(First, new(entry), EmptyStore.Instance);
        foreach (string[] words in messages.Select(static message => message.Split(' ')))
        {
            door.Delivery.Published(
                Encoding.ASCII.GetBytes(words[0]), Encoding.ASCII.GetBytes(words[1]), words[0] == "slot", First);
        }
    }

    private void BeginMove() => _all.PlacementMap = PlacementTable.Empty.With(
        new(First, [new(new(1), _leaving.Node, ReplicaRole.None)], default, [], default));

    // Returns the client at the next member, or null if that has refused it.
    private async Task<RespClient?> MoveAsync()
    {
        _leaving.Away.Add(First);
        _client.Session.Handover.Wake = () => _client.Session.TryLeave();
        _old.LookForLeft();
        Assert.False(_client.IsCut);
        ReadOnlyMemory<byte> known = _client.Session.TellNext([])!.WrittenMemory;
        await _client.Session.Output.FlushAsync();
        _client.Session.End();
        var next = new RespClient(_new);
        return await next.Session.GoOnAsync(known) is null ? null : next;
    }
}
