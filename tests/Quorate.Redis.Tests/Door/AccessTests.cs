using System.Text;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>Users at the door. Two doors over one state are those of two nodes that hear of changes sooner or later.</summary>
public sealed class AccessTests
{
    private static readonly RespLimits Limits = new(1024 * 1024, 1000, 1024 * 1024);

    private readonly RedisKeyspace _first;
    private readonly RedisKeyspace _second;

    public AccessTests()
    {
        var node = new FakeNode(RedisKind.Machine);
        _first = new RedisKeyspace(node, new ShardListeners(), "cache", RedisKind.Machine.Id);
        _second = new RedisKeyspace(node, new ShardListeners(), "cache", RedisKind.Machine.Id);
    }

    [Fact]
    public async Task A_client_that_the_log_has_admitted_stays_logged_in_if_a_password_overtakes_its_reply()
    {
        var client = new RespClient(_first);
        await client.Session.TakeAsync(RespClient.Words("SET a 1"));
        Assert.True(client.Session.TryBeginBatch());
        client.Session.Runner.Accept(await client.Session.Runner.ProposeFirstAsync());
        await new RespClient(_second).Do("CONFIG SET requirepass secret");
        await _first.Configuration.RefreshAsync();
        Assert.Null(client.Session.User);

        Assert.Equal("+OK", await client.DoTogether());
        Assert.Equal("$1 1", await client.Do("GET a"));
    }

    [Fact]
    public async Task A_password_is_asked_for_at_every_node_once_it_was_set()
    {
        var before = new RespClient(_second);
        Assert.Equal("+OK", await before.Do("SET a 1"));
        var newcomer = new RespClient(_second);
        Assert.Equal("+OK", await new RespClient(_first).Do("CONFIG SET requirepass secret"));
        Assert.Equal("-NOAUTH Authentication required.", await newcomer.Do("GET a"));
        Assert.Equal("-NOAUTH Authentication required.", await newcomer.Do("SET a 2"));
        Assert.Equal("-WRONGPASS invalid username-password pair or user is disabled.", await newcomer.Do("AUTH other"));
        Assert.Equal("+OK", await newcomer.Do("AUTH secret"));
        Assert.Equal("$1 1", await newcomer.Do("GET a"));
        Assert.Equal("$1 1", await before.Do("GET a")); // As in Redis.

        await _second.Configuration.RefreshAsync();
        var stranger = new RespClient(_second);
        Assert.Equal("-NOAUTH Authentication required.", await stranger.Do("PING"));
        Assert.StartsWith("-NOAUTH HELLO must be called with the client already authenticated", await stranger.Do("HELLO 3"), StringComparison.Ordinal);
        Assert.Equal(RespLimits.Unauthenticated, stranger.Session.LimitsOf(Limits));
        Assert.StartsWith("%7 $6 server", await stranger.Do("HELLO 3 AUTH default secret"), StringComparison.Ordinal);
        Assert.Equal(Limits, stranger.Session.LimitsOf(Limits));
        Assert.Equal("+RESET", await stranger.Do("RESET"));
        Assert.Equal("-NOAUTH Authentication required.", await stranger.Do("PING"));
    }

    [Fact]
    public async Task Who_loses_what_he_listens_to_or_is_deleted_is_cut_off()
    {
        var admin = new RespClient(_first);
        Assert.Equal("+OK", await admin.Do("ACL SETUSER bob on >p +@all ~* &news"));
        RespClient[] bobs = [new(_first), new(_first), new(_first)];
        foreach (RespClient bob in bobs) { Assert.Equal("+OK", await bob.Do("AUTH bob p")); }
        Assert.Equal("*3 $9 subscribe $4 news :1", await bobs[0].Do("SUBSCRIBE news"));
        Assert.Equal("-NOPERM this user has no permissions to access one of the channels used as arguments", await bobs[1].Do("SUBSCRIBE other"));
        Assert.Equal("+OK", await admin.Do("ACL SETUSER bob &more"));
        Assert.False(bobs[0].IsCut);
        Assert.Equal("+OK", await admin.Do("ACL SETUSER bob resetchannels"));
        Assert.Equal([true, false, false], bobs.Select(static bob => bob.IsCut));

        // He gets his answer first.
        Assert.Equal(":1", await bobs[1].Do("ACL DELUSER bob"));
        Assert.Equal([true, false, true], bobs.Select(static bob => bob.IsCut));
        Assert.True(bobs[1].Session.IsClosing);
        Assert.False(admin.Session.IsClosing);
    }

    [Fact]
    public async Task What_is_refused_stands_in_the_log()
    {
        var admin = new RespClient(_first);
        await admin.Do("ACL SETUSER bob on >p +get +multi ~a");
        var bob = new RespClient(_first);
        await bob.Do("AUTH bob wrong");
        await bob.Do("AUTH bob p");
        await bob.Do("GET b");
        await bob.Do("GET b");
        await bob.Do("MULTI");
        Assert.Equal("-NOPERM this user has no permissions to run the 'set' command", await bob.Do("SET a 1"));
        string log = await admin.Do("ACL LOG");
        int[] places =
        [
            log.IndexOf("$5 count :1 $6 reason $7 command $7 context $5 multi $6 object $3 set $8 username $3 bob", StringComparison.Ordinal),
            log.IndexOf("$5 count :2 $6 reason $3 key $7 context $8 toplevel $6 object $1 b $8 username $3 bob", StringComparison.Ordinal),
            log.IndexOf("$5 count :1 $6 reason $4 auth $7 context $8 toplevel $6 object $4 AUTH $8 username $3 bob", StringComparison.Ordinal),
        ];
        Assert.DoesNotContain(-1, places);
        Assert.Equal(places.Order(), places); // The newest first.
        Assert.Equal("+OK", await admin.Do("ACL LOG RESET"));
        Assert.Equal("*0", await admin.Do("ACL LOG"));
    }

    [Theory]
    [InlineData("ACL SETUSER a >p <p ~x", "ACL SETUSER a #148de9c5a7a44d19e56cd9ae1a554bf67847afb0c58f6e12fa29ac7ddfca9940 !148de9c5a7a44d19e56cd9ae1a554bf67847afb0c58f6e12fa29ac7ddfca9940 ~x", "ACL SETUSER a (redacted) (redacted) (redacted)")]
    [InlineData("CONFIG SET hz 10 requirepass p", "CONFIG SET hz 10 requirepass #148de9c5a7a44d19e56cd9ae1a554bf67847afb0c58f6e12fa29ac7ddfca9940", "CONFIG SET hz 10 requirepass (redacted)")]
    [InlineData("HELLO 3 AUTH a p SETNAME x", "HELLO 3 AUTH a p SETNAME x", "HELLO 3 AUTH a (redacted) SETNAME x")]
    [InlineData("AUTH a p", "AUTH a p", "AUTH (redacted) (redacted)")]
    [InlineData("SET requirepass p", "SET requirepass p", "SET requirepass p")]
    public void Passwords_are_neither_logged_nor_shown(string line, string logged, string shown)
    {
        Arguments words = RespClient.Words(line);
        CommandSpec spec = CommandTable.Resolve(words)!;
        Assert.Equal(logged, Text(PasswordArguments.Hash(spec, words)));
        Assert.Equal(shown, Text(PasswordArguments.Hide(spec, words)));
    }

    private static string Text(Arguments words) => string.Join(' ', Enumerable.Range(0, words.Count).Select(i => Encoding.Latin1.GetString(words[i])));
}
