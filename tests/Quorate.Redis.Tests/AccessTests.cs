using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests;

/// <summary>Users and their rights. Replies are those of Redis 7.0.15.</summary>
public sealed class AccessTests
{
    private readonly StructuresHarness _redis = new();

    [Theory]
    [InlineData("ACL LIST => *1 $34 user default on nopass ~* &* +@all", "ACL SETUSER a => +OK", "ACL USERS => *2 $1 a $7 default", "ACL LIST => *2 $30 user a off resetchannels -@all $34 user default on nopass ~* &* +@all", "ACL GETUSER none => $-1", "ACL DELUSER a none => :1", "ACL DELUSER a default => -ERR The 'default' user cannot be removed", "ACL GETUSER default => *12 $5 flags *2 $2 on $6 nopass $9 passwords *0 $8 commands $5 +@all $4 keys $2 ~* $8 channels $2 &* $9 selectors *0")]
    [InlineData("ACL SETUSER a on >p >q ~x ~y %R~z %W~w &c +get +client|id +select|0 => +OK", "ACL GETUSER a => *12 $5 flags *1 $2 on $9 passwords *2 $64 148de9c5a7a44d19e56cd9ae1a554bf67847afb0c58f6e12fa29ac7ddfca9940 $64 8e35c2cd3bf6641bdb0e2050b76932cbb2e6034a0ddacc1d9bea82a6ba57f7cf $8 commands $31 -@all +get +client|id +select|0 $4 keys $15 ~x ~y %R~z %W~w $8 channels $2 &c $9 selectors *0", "ACL SETUSER a <p !8e35c2cd3bf6641bdb0e2050b76932cbb2e6034a0ddacc1d9bea82a6ba57f7cf => +OK", "ACL LIST => *2 $74 user a on ~x ~y %R~z %W~w resetchannels &c -@all +get +client|id +select|0 $34 user default on nopass ~* &* +@all", "ACL SETUSER a <p => -ERR Error in ACL SETUSER modifier '<p': The password you are trying to remove from the user does not exist", "ACL SETUSER a nopass %W~z %R~w => +OK", "ACL LIST => *2 $77 user a on nopass ~x ~y ~z ~w resetchannels &c -@all +get +client|id +select|0 $34 user default on nopass ~* &* +@all", "ACL SETUSER a reset => +OK", "ACL LIST => *2 $47 user a off sanitize-payload resetchannels -@all $34 user default on nopass ~* &* +@all")]
    [InlineData("ACL SETUSER a (+get ~a) (+set %W~b &c ) ( ~d ) () (allcommands allkeys allchannels) => +OK", "ACL LIST => *2 $156 user a off resetchannels -@all (~a resetchannels -@all +get) (%W~b resetchannels &c -@all +set) (~d resetchannels -@all) (resetchannels -@all) (~* &* +@all) $34 user default on nopass ~* &* +@all", "ACL GETUSER a => *12 $5 flags *1 $3 off $9 passwords *0 $8 commands $5 -@all $4 keys $0  $8 channels $0  $9 selectors *5 *6 $8 commands $10 -@all +get $4 keys $2 ~a $8 channels $0  *6 $8 commands $10 -@all +set $4 keys $4 %W~b $8 channels $2 &c *6 $8 commands $5 -@all $4 keys $2 ~d $8 channels $0  *6 $8 commands $5 -@all $4 keys $0  $8 channels $0  *6 $8 commands $5 +@all $4 keys $2 ~* $8 channels $2 &*", "ACL SETUSER a clearselectors => +OK", "ACL LIST => *2 $30 user a off resetchannels -@all $34 user default on nopass ~* &* +@all", "ACL SETUSER a (+get ~a => -ERR Unmatched parenthesis in acl selector starting at '(+get'.", "ACL SETUSER a (on) => -ERR Error in ACL SETUSER modifier '(on)': Syntax error", "ACL SETUSER a ) => -ERR Error in ACL SETUSER modifier ')': Syntax error", "ACL SETUSER a (+get)x => -ERR Unmatched parenthesis in acl selector starting at '(+get)x'.")]
    [InlineData("ACL SETUSER a foo => -ERR Error in ACL SETUSER modifier 'foo': Syntax error", "ACL SETUSER a +nocmd => -ERR Error in ACL SETUSER modifier '+nocmd': Unknown command or category name in ACL", "ACL SETUSER a +@nocat => -ERR Error in ACL SETUSER modifier '+@nocat': Unknown command or category name in ACL", "ACL SETUSER a #abc => -ERR Error in ACL SETUSER modifier '#abc': The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters", "ACL SETUSER a %X~a => -ERR Error in ACL SETUSER modifier '%X~a': Syntax error", "ACL SETUSER a %~a => -ERR Error in ACL SETUSER modifier '%~a': Syntax error", "ACL SETUSER a +config|get|a => -ERR Error in ACL SETUSER modifier '+config|get|a': Allowing first-arg of a subcommand is not supported", "ACL SETUSER a +get|a|b => -ERR Error in ACL SETUSER modifier '+get|a|b': Unknown command or category name in ACL", "ACL SETUSER a -get|a => -ERR Error in ACL SETUSER modifier '-get|a': Unknown command or category name in ACL", "ACL SETUSER a +config|x => -ERR Error in ACL SETUSER modifier '+config|x': Unknown command or category name in ACL", "ACL SETUSER a +get| => -ERR Error in ACL SETUSER modifier '+get|': Syntax error", "ACL SETUSER a allkeys ~a => -ERR Error in ACL SETUSER modifier '~a': Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. Try 'resetkeys' to start with an empty list of patterns", "ACL SETUSER a &* &a => -ERR Error in ACL SETUSER modifier '&a': Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any effect. Try 'resetchannels' to start with an empty list of channels", "ACL GETUSER a => $-1")]
    [InlineData("ACL SETUSER a +@all -get => +OK", "ACL LIST => *2 $35 user a off resetchannels +@all -get $34 user default on nopass ~* &* +@all", "ACL SETUSER a +@all => +OK", "ACL LIST => *2 $30 user a off resetchannels +@all $34 user default on nopass ~* &* +@all", "ACL SETUSER a +memory|doctor -@all +memory|doctor +memory => +OK", "ACL LIST => *2 $38 user a off resetchannels -@all +memory $34 user default on nopass ~* &* +@all", "ACL SETUSER a allcommands -client|kill -client => +OK", "ACL LIST => *2 $38 user a off resetchannels +@all -client $34 user default on nopass ~* &* +@all", "ACL SETUSER a nocommands +debug|object => +OK", "ACL LIST => *2 $44 user a off resetchannels -@all +debug|object $34 user default on nopass ~* &* +@all")]
    public void Users_are_what_their_rules_say(params string[] steps) => Run(steps);

    [Theory]
    [InlineData("ACL SETUSER a +@all -@dangerous +config|get -client|id +select|0 => +OK", "ACL DRYRUN a CONFIG GET x => +OK", "ACL DRYRUN a CONFIG SET x y => $60 This user has no permissions to run the 'config|set' command", "ACL DRYRUN a CLIENT ID => $59 This user has no permissions to run the 'client|id' command", "ACL DRYRUN a CLIENT GETNAME => +OK", "ACL DRYRUN a KEYS x => $54 This user has no permissions to run the 'keys' command", "ACL DRYRUN a GET x => $50 This user has no permissions to access the 'x' key", "ACL SETUSER a allkeys => +OK", "ACL DRYRUN a GET x => +OK")]
    [InlineData("ACL SETUSER a +select|0 +@hash -hset ~* => +OK", "ACL DRYRUN a SELECT 0 => +OK", "ACL DRYRUN a SELECT 1 => $56 This user has no permissions to run the 'select' command", "ACL DRYRUN a HGET a b => +OK", "ACL DRYRUN a HSET a b c => $54 This user has no permissions to run the 'hset' command", "ACL DRYRUN a AUTH x => +OK", "ACL DRYRUN a XX => -ERR Command 'XX' not found", "ACL DRYRUN none GET a => -ERR User 'none' not found", "ACL DRYRUN a GET => -ERR wrong number of arguments for 'get' command", "ACL DRYRUN a CONFIG XX => -ERR Command 'CONFIG' not found", "ACL DRYRUN a CONFIG|GET a => -ERR Command 'CONFIG|GET' not found")]
    [InlineData("ACL SETUSER a +@all %R~read* %W~write* %RW~rw* => +OK", "ACL DRYRUN a GET read => +OK", "ACL DRYRUN a GET write => $54 This user has no permissions to access the 'write' key", "ACL DRYRUN a LPUSH write 1 => +OK", "ACL DRYRUN a LPUSH read 1 => $53 This user has no permissions to access the 'read' key", "ACL DRYRUN a SET write 1 => +OK", "ACL DRYRUN a SET write 1 GET => $54 This user has no permissions to access the 'write' key", "ACL DRYRUN a SET rw 1 GET => +OK", "ACL DRYRUN a COPY read write => +OK", "ACL DRYRUN a COPY write read => $54 This user has no permissions to access the 'write' key", "ACL DRYRUN a EXISTS read write => +OK", "ACL DRYRUN a EXISTS read none => $53 This user has no permissions to access the 'none' key", "ACL DRYRUN a TYPE write => +OK")]
    [InlineData("ACL SETUSER a +@all %R~read* %W~write* %RW~rw* => +OK", "ACL DRYRUN a SORT read STORE write => +OK", "ACL DRYRUN a SORT read STORE read => $53 This user has no permissions to access the 'read' key", "ACL DRYRUN a BITFIELD read GET u4 0 => +OK", "ACL DRYRUN a BITFIELD read SET u4 0 1 => $53 This user has no permissions to access the 'read' key", "ACL DRYRUN a BITFIELD write SET u4 0 1 => $54 This user has no permissions to access the 'write' key", "ACL DRYRUN a PFCOUNT read read => +OK", "ACL DRYRUN a EVAL x 1 rw => +OK", "ACL DRYRUN a EVAL x 1 read => $53 This user has no permissions to access the 'read' key", "ACL DRYRUN a EVAL_RO x 1 read => +OK", "ACL DRYRUN a EVAL x 0 none => +OK", "ACL DRYRUN a EVAL x 3 none none => +OK", "ACL DRYRUN a XREAD COUNT 1 STREAMS read none 0 0 => $53 This user has no permissions to access the 'none' key", "ACL DRYRUN a ZUNIONSTORE write 2 read none => $53 This user has no permissions to access the 'none' key", "ACL DRYRUN a SINTERCARD 2 write read => $54 This user has no permissions to access the 'write' key", "ACL DRYRUN a RENAME rw write => +OK", "ACL DRYRUN a RENAME write rw => $54 This user has no permissions to access the 'write' key")]
    [InlineData("ACL SETUSER a +@all &c &news:* => +OK", "ACL DRYRUN a PUBLISH c x => +OK", "ACL DRYRUN a PUBLISH news:1 x => +OK", "ACL DRYRUN a SPUBLISH d x => $54 This user has no permissions to access the 'd' channel", "ACL DRYRUN a SUBSCRIBE c news:2 d => $54 This user has no permissions to access the 'd' channel", "ACL DRYRUN a PSUBSCRIBE news:* => +OK", "ACL DRYRUN a PSUBSCRIBE news:1* => $60 This user has no permissions to access the 'news:1*' channel", "ACL DRYRUN a UNSUBSCRIBE d => +OK", "ACL DRYRUN a SSUBSCRIBE c => +OK")]
    [InlineData("ACL SETUSER a +mget ~key (+mget ~key ~other) => +OK", "ACL DRYRUN a GET key => $53 This user has no permissions to run the 'get' command", "ACL DRYRUN a MGET key other => +OK", "ACL DRYRUN a MGET other some => $53 This user has no permissions to access the 'some' key", "ACL DRYRUN a MGET key some => $53 This user has no permissions to access the 'some' key")]
    public void A_command_needs_rights_to_itself_its_keys_and_its_channels(params string[] steps) => Run(steps);

    [Theory]
    [InlineData("ACL SETUSER a on >p +eval +set +get +mget +publish ~a* &c => +OK", "@a", "SET a 1 => +OK", "GET a => $1 1", "GET b => -NOPERM this user has no permissions to access one of the keys used as arguments", "MGET a b => -NOPERM this user has no permissions to access one of the keys used as arguments", "INCR a => -NOPERM this user has no permissions to run the 'incr' command", "PUBLISH c x => :0", "PUBLISH d x => -NOPERM this user has no permissions to access one of the channels used as arguments", "CONFIG GET a => -NOPERM this user has no permissions to run the 'config|get' command", "EVAL return(redis.call('set','ab',1)) 0 => +OK", "EVAL return(redis.call('set','b',1)) 0 => -ERR The user executing the script can't access at least one of the keys mentioned in the command arguments script: 3619c59214d9caa5faf170ced3a01e641f569b07, on @user_script:1.", "EVAL return(redis.pcall('incr','a')) 0 => -ERR The user executing the script can't run this command or subcommand", "EVAL return(redis.call('publish','d','x')) 0 => -ERR The user executing the script can't publish to the channel mentioned in the command script: 75821f17eb8a0e6a780aa25d6cb38f158dc941ba, on @user_script:1.", "EVAL x 1 b => -NOPERM this user has no permissions to access one of the keys used as arguments")]
    [InlineData("ACL SETUSER a on >p +eval +set ~a => +OK", "@a", "EVAL return({redis.acl_check_cmd('set','a',1),redis.acl_check_cmd('set','b',1),redis.acl_check_cmd('get','a'),1}) 0 => *4 :1 $-1 $-1 :1", "EVAL return(redis.acl_check_cmd('none')) 0 => -ERR Invalid command passed to redis.acl_check_cmd() script: 9abbe81f2e74cfe6a5beff2c3e4429183ddb3bdc, on @user_script:1.", "EVAL return(redis.acl_check_cmd()) 0 => -ERR Please specify at least one argument for this redis lib call script: 698dcf22f9fffbe5e1f84647f6799034f84a2eba, on @user_script:1.")]
    [InlineData("RPUSH a 1 2 => :2", "SET v1 x => +OK", "SET v2 y => +OK", "ACL SETUSER a on >p +sort ~a ~v* => +OK", "@a", "SORT a => *2 $1 1 $1 2", "SORT a BY v* => -ERR BY option of SORT denied due to insufficient ACL permissions.", "SORT a BY v => *2 $1 1 $1 2", "SORT a GET # => -ERR GET option of SORT denied due to insufficient ACL permissions.", "SORT a STORE w => -NOPERM this user has no permissions to access one of the keys used as arguments", "@", "ACL SETUSER a %R~* => +OK", "@a", "SORT a GET v* => *2 $1 x $1 y", "SORT a STORE w => -NOPERM this user has no permissions to access one of the keys used as arguments")]
    public void Rights_are_judged_where_a_command_is_applied(params string[] steps) => Run(steps);

    // Goal: words that look like options hide no key.
    [Theory]
    [InlineData("XREADGROUP COUNT 1 GROUP g STREAMS STREAMS secret >")]
    [InlineData("XREADGROUP GROUP STREAMS NOACK STREAMS secret >")]
    [InlineData("SORT a STORE secret GET STORE LIMIT 0 1")]
    [InlineData("SORT a STORE a STORE secret")]
    [InlineData("SORT a STORE secret STORE a")]
    public void No_key_is_hidden_among_options(string line)
    {
        _redis.Do("ACL SETUSER a +@all ~a ~g ~[A-Z]* ~0 ~1");
        Assert.EndsWith("This user has no permissions to access the 'secret' key", _redis.Do("ACL DRYRUN a " + line), StringComparison.Ordinal);
    }

    // Goal: what was changed holds for the next command, whatever the node that sends it knows of it.
    [Fact]
    public void A_command_comes_in_the_name_of_the_user_as_he_is_now()
    {
        _redis.Do("ACL SETUSER a on nopass +@all ~*");
        _redis.Login("a");
        AccessUser before = _redis.User;
        Assert.Equal("*2 +OK :2", _redis.Transaction("SET n 1", "INCR n"));
        _redis.Login("default");
        _redis.Do("ACL SETUSER a -incr");
        _redis.User = before;
        Assert.Equal(
            "*2 +OK -NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command is no longer allowed for the following reason: no permission to execute the command or subcommand",
            _redis.Transaction("SET n 1", "INCR n"));
        Assert.Equal("$1 1", _redis.Read("GET n"));
        Assert.Equal("denied a incr", _redis.Heard.Lines[^1]);

        // Another one of the same name.
        _redis.Login("default");
        _redis.Do("ACL DELUSER a");
        _redis.Do("ACL SETUSER a on nopass +@all ~*");
        _redis.User = before;
        Assert.Equal("-NOAUTH Authentication required.", _redis.Do("GET n"));
        Assert.Equal("-NOAUTH Authentication required.", _redis.Read("GET n"));
        _redis.Restart();
        _redis.Login("a");
        Assert.Equal("$1 1", _redis.Do("GET n"));
    }

    [Fact]
    public void Who_comes_after_a_password_was_set_has_to_show_it()
    {
        Assert.Equal("*2 $11 requirepass $0", _redis.Do("CONFIG GET requirepass"));
        _redis.IsNew = true;
        Assert.Equal("+OK", _redis.Do("SET a 1"));
        _redis.IsNew = false;
        string hash = AccessUser.HashOf("secret"u8);
        Assert.Equal("+OK", _redis.Do("CONFIG SET requirepass secret"));
        Assert.Equal($"*2 $11 requirepass $65 #{hash}", _redis.Do("CONFIG GET requirepass"));
        Assert.Equal($"*1 $93 user default on #{hash} ~* &* +@all", _redis.Do("ACL LIST"));
        Assert.Equal("$1 1", _redis.Do("GET a")); // Who was there before goes on, as in Redis.
        _redis.IsNew = true;
        Assert.Equal("-NOAUTH Authentication required.", _redis.Do("GET a"));
        Assert.Equal("-NOAUTH Authentication required.", _redis.Read("GET a"));
        _redis.IsNew = false;
        AccessUser user = _redis.OpenReader().FindUser("default")!;
        Assert.True(user.Takes("secret"u8));
        Assert.False(user.Takes("other"u8));
        Assert.Equal("+OK", _redis.Do("CONFIG SET requirepass #" + hash)); // What CONFIG GET has told.
        Assert.True(_redis.OpenReader().FindUser("default")!.Takes("secret"u8));
        Assert.Equal("+OK", _redis.Do("CONFIG", "SET", "requirepass", ""));
        Assert.True(_redis.OpenReader().FindUser("default")!.IsOpen);
    }

    // Goal: what was answered with OK can be read back, whatever words it was made of: a member that cannot read its users cannot start.
    [Fact]
    public void Rules_that_are_kept_make_the_same_user_again()
    {
        Assert.Equal("+OK", _redis.Do("ACL SETUSER a %R~* ~b %W~*"));
        Assert.Equal("*2 $33 user a off ~* resetchannels -@all $34 user default on nopass ~* &* +@all", _redis.Do("ACL LIST"));
        foreach (string rule in (string[])["+select|0 1", "+debug|x y", "(~a) +get)", "~(", "(~a) ~b)"])
        {
            _redis.Do("ACL", "SETUSER", "default", rule);
            Assert.StartsWith("*", _redis.Do("ACL LIST"), StringComparison.Ordinal);
            _redis.Restart();
            Assert.Equal("$-1", _redis.Do("GET none"));
        }
    }

    private void Run(string[] steps)
    {
        foreach (string step in steps)
        {
            if (step == "@") { _redis.Login("default"); }
            else if (step[0] == '@') { _redis.Login(step[1..]); }
            else { Steps.Run(_redis, step); }
        }
    }
}
