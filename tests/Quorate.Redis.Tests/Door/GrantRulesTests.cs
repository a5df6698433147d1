using System.Text;
using Quorate.Redis.Machine;
using Quorate.StateMachines.Common;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>Which Redis commands the grants of the cluster's users allow.</summary>
public sealed class GrantRulesTests
{
    // A grant is a right and a name. The name is a prefix if it ends with an asterisk.
    [Theory]
    [InlineData("write k*", "SET k v NX|ZADD k 1 ch|DELEX k|PUBLISH k m|EVAL s 0|PING", "SET x v|GET k|SUBSCRIBE k")]
    [InlineData("write *", "MSET a 1 b 2", "SET k v GET|SET k v IFEQ w|DELEX k IFEQ v|ZADD k NX INCR 1 m|KEYS *")]
    [InlineData("write *", "XADD k * f v", "XREADGROUP GROUP g c STREAMS k >|FLUSHALL|SORT k STORE b|PSUBSCRIBE *")]
    [InlineData("read,write k", "GETSET k v|SET k v IFEQ w|SUBSCRIBE k|EVAL s 1 k", "GET k2|SET k2 v|PUBLISH k2 m")]
    [InlineData("read,write *", "KEYS *|INCR k|SORT k STORE b", "FLUSHALL|SWAPDB 0 1|FUNCTION FLUSH|CONFIG GET a")]
    [InlineData("read *;write k*", "INCR k|COPY a k|XREADGROUP GROUP g c STREAMS k >", "COPY k a|INCR a")]
    [InlineData("read a;write k", "COPY a k", "XREADGROUP GROUP g c STREAMS a >|RENAME k a|COPY k k")]
    [InlineData("readwrite a*;write k", "INCR a|SET k v", "INCR k|STRLEN k|XCLAIM k g c 0 1-1")]
    [InlineData("manage *", "FLUSHALL|FUNCTION LOAD f|SCRIPT FLUSH", "GET k|SET k v|SCAN 0|SUBSCRIBE k|ACL LIST")]
    [InlineData("write,manage k*", "DEL k", "FLUSHALL|FUNCTION LOAD f")]
    [InlineData("readwrite *", "FLUSHALL|FUNCTION LOAD f|INCR k", "ACL LIST")]
    [InlineData("readwrite k?", "INCR k?", "INCR kk|INCR k?2")]
    public void Grants_allow_their_commands(string grants, string allowed, string denied)
    {
        AccessUser user = UserOf(grants);

        // The other shards of a keyspace get the rules as text.
        foreach (AccessUser one in (AccessUser[])[user, AccessUser.ReadOrNobody(user.Name, user.Rights)])
        {
            Assert.Equal(allowed.Split('|'), $"{allowed}|{denied}".Split('|').Where(line => Allows(one, line)));
        }
    }

    // A new command must either need the right to read, or be reviewed and added here.
    [Fact]
    public void A_writer_can_use_a_key_only_with_commands_that_reveal_no_value()
    {
        const string Reviewed =
            "append del delex expire expireat geoadd hdel hmset hset hsetex hsetnx lpush lpushx lset ltrim mset "
            + "msetex msetnx persist pexpire pexpireat pfadd psetex restore rpush rpushx sadd set setex setnx setrange "
            + "srem unlink xack xackdel xadd xdel xdelex xgroup|create xgroup|createconsumer xgroup|delconsumer "
            + "xgroup|destroy xgroup|setid xsetid xtrim zadd zrem zremrangebyrank";
        AccessUser writer = UserOf("write *");
        IEnumerable<string> allowed =
            from spec in CommandTable.WithSubcommands
            let words = WordsOf([.. spec.Name.Split('|'), .. Enumerable.Repeat("1", spec.Name == "delex" ? 1 : 8)])
            where CommandKeys.Of(spec, words).Count > 0 && writer.Judge(spec, words) is null
            select spec.Name;
        Assert.Equal(Reviewed, string.Join(' ', allowed.Order(StringComparer.Ordinal)));
    }

    [Fact]
    public void A_writer_keeps_no_subscription() => Assert.Equal(
        (false, true), (UserOf("write *").MayHear("k"u8, false), UserOf("read,write *").MayHear("k"u8, false)));

    [Fact]
    public void Clients_cannot_use_the_rule_of_such_grants() =>
        Assert.Equal("Syntax error", AccessUser.New("app", made: 1, hasAllChannels: false).Apply("(strict ~* +@all)"));

    [Fact]
    public void The_work_for_a_user_grows_linearly_with_the_grants()
    {
        long few = AllocatedFor(500);
        Assert.InRange(AllocatedFor(5000), few, 20 * few);

        static long AllocatedFor(int count)
        {
            string grants = string.Join(';', Enumerable.Range(10_000, count).Select(static i => $"read,write k{i}"));
            long before = GC.GetAllocatedBytesForCurrentThread();
            AccessUser user = UserOf(grants);
            long bytes = GC.GetAllocatedBytesForCurrentThread() - before;
            Assert.Equal((true, false), (Allows(user, "INCR k10499"), Allows(user, "INCR k104990")));
            return bytes;
        }
    }

    [Fact]
    public void Exact_names_are_not_scanned_and_match_as_patterns_do()
    {
        string[] texts = ["", "a", "*", "a*", "?", "[a]", "]", @"\", @"\a", @"a\", @"\*", @"\\", @"\\*", @"\[a\]"];
        var exact = new AccessPatterns();
        foreach (string text in texts)
        {
            exact.Add(AccessPatterns.Escape(text));
            var one = new AccessPatterns();
            byte[] pattern = one.Add(text).Bytes;
            Assert.All(
                texts.Select(static name => Encoding.Latin1.GetBytes(name)),
                name => Assert.Equal(Glob.Matches(pattern, name), one.Match(name)));
        }

        Assert.Equal((texts.Length, 0), (exact.All.Count, exact.ScannedCount));
    }

    private static AccessUser UserOf(string grants)
    {
        IEnumerable<KeyspaceGrant> all = grants.Split(';').Select(static grant => grant.Split(' ')).Select(
            static words => new KeyspaceGrant("redis", KeyspaceRights.Parse(words[0]), words[1].TrimEnd('*'))
            {
                IsExact = !words[1].EndsWith('*'),
            });
        return ClusterRules.UserOf(new("app", default, default, [.. all]), version: 1);
    }

    private static bool Allows(AccessUser user, string line)
    {
        Arguments words = WordsOf(line.Split(' '));
        return user.Judge(CommandTable.Resolve(words)!, words) is null;
    }

    private static Arguments WordsOf(string[] texts)
    {
        var words = new Arguments();
        words.Set([.. texts.Select(Encoding.Latin1.GetBytes)]);
        return words;
    }
}
