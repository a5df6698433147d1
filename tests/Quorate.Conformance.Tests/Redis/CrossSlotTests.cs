using System.Collections.Concurrent;
using System.Globalization;
using System.Text.RegularExpressions;
using Quorate.Core;
using Xunit;

namespace Quorate.Conformance.Tests.Redis;

/// <summary>Commands with keys of several slots, at the <c>redis://</c> port of a real server.</summary>
public sealed partial class CrossSlotTests
{
    private const int KeysPerType = 4;

    // A capital letter after % stands for a key that mostly has that type, %K for any key, and %n for a small number.
    private static readonly string[] Templates =
    [
        "SET %S %n", "SET %S %n EX 100000", "RPUSH %L %n %n %n", "SADD %E %n %n m%n", "ZADD %Z %n m%n %n %n",
        "HSET %H f%n %n", "HEXPIRE %H 100000 FIELDS 1 f%n", "PFADD %P %n %n", "XADD %X 1-* f %n", "EXPIRE %K 100000",
        "XGROUP CREATE %X g 0", "XREADGROUP GROUP g c COUNT 1 STREAMS %X %X > >", "XREAD STREAMS %X %X 0 0",
        "DEL %K %K", "EXISTS %K %K %K", "MGET %S %K %S", "MSET %S %n %S %n", "MSETNX %S %n %S %n", "RENAME %K %K",
        "RENAMENX %K %K", "COPY %K %K", "COPY %K %K REPLACE", "COPY %K %K DB 1", "SMOVE %E %E %n", "RPOPLPUSH %L %L",
        "LMOVE %L %L LEFT RIGHT", "LMPOP 2 %L %L LEFT COUNT 2", "ZMPOP 2 %Z %Z MIN", "SUNION %E %E", "SDIFF %E %E",
        "SINTERCARD 2 %E %E", "SUNIONSTORE %E %E %E", "SINTERSTORE %E %E %E", "ZUNION 2 %Z %E WITHSCORES",
        "ZUNIONSTORE %Z 2 %Z %Z WEIGHTS 2 1", "ZDIFFSTORE %Z 2 %Z %Z", "ZRANGESTORE %Z %Z 0 %n", "PFCOUNT %P %P",
        "PFMERGE %P %P %P", "BITOP XOR %S %S %S", "LCS %S %S", "SORT %L STORE %L", "SORT %L GET S* GET #",
        "EVAL return{redis.call('incr',KEYS[1]),redis.call('rpush',KEYS[2],ARGV[1])} 2 %S %L %n",
    ];

    // Goal: a client cannot tell a sharded keyspace from an unsharded one, by replies or by what is stored.
    [Fact]
    public void A_sharded_keyspace_answers_random_commands_as_an_unsharded_one()
    {
        using var plain = new RedisCluster(1);
        using var sharded = new RedisCluster(1, groups: 4);
        using RedisClient expected = plain.Connect(0);
        using RedisClient actual = sharded.Connect(0);
        var random = new Prng(37);
        for (int round = 0; round < 2; round++)
        {
            Compare("FLUSHALL");
            for (int i = 0; i < 200; i++)
            {
                if (!random.Chance(1, 4))
                {
                    Compare(Any(random));
                    continue;
                }

                if (random.Chance(1, 2)) { Compare(Fill("WATCH %K %K %K", random), Fill("SET %S %n", random)); }
                Compare(["MULTI", .. Enumerable.Range(0, 1 + random.Below(4)).Select(_ => Any(random)), "EXEC"]);
            }

            Compare([.. StateReads(), "SELECT 1", .. StateReads(), "SELECT 0"]);
        }

        void Compare(params string[] lines)
        {
            // Sets have no order.
            bool isUnordered = lines.Any(static line => line.Split(' ')[0] is "SUNION" or "SDIFF");
            foreach (string line in lines)
            {
                Assert.Equal(
                    (line, Shown(expected.Do(line), isUnordered)), (line, Shown(actual.Do(line), isUnordered)));
            }
        }
    }

    // Goal: concurrent moves between shards neither lose nor double an element, and no reader sees one in flight.
    [Fact]
    public async Task Concurrent_moves_keep_every_element_once()
    {
        using var redis = new RedisCluster(1, groups: 4);
        string[] lists = ["a", "b", "c", "d"];
        using (RedisClient first = redis.Connect(0)) { first.Do("RPUSH a 1 2 3 4 5 6"); }
        await Task.WhenAll(Enumerable.Range(0, 4).Select(number => CrossSlotChecks.OnThread(() => Move(number))));

        void Move(int number)
        {
            using RedisClient client = redis.Connect(0);
            var random = new Prng((ulong)number);
            for (int i = 0; i < 30; i++)
            {
                string moved = client.Do($"LMOVE {lists[random.Below(4)]} {lists[random.Below(4)]} LEFT RIGHT");
                Assert.DoesNotContain("-", moved, StringComparison.Ordinal);
                client.Do("MULTI");
                foreach (string list in lists) { client.Do($"LRANGE {list} 0 -1"); }
                Assert.Equal("1 2 3 4 5 6", Shown(client.Do("EXEC"), isUnordered: true));
            }
        }
    }

    // Goal: no client of a busy key gets an error, whichever member and kind of command it uses, and each increment
    // returns a number of its own.
    [Fact]
    [Trait("Category", "Long")]
    public async Task None_of_64_clients_on_one_shared_key_gets_an_error()
    {
        const int Clients = 64;
        const int Rounds = 8;
        const string Declares = "redis.call('incr', KEYS[1]) return redis.call('incr', KEYS[2])";
        const string Builds = "redis.call('incr', KEYS[1]) return redis.call('incr', 'sha' .. ARGV[1])";
        using var redis = new RedisCluster(3, groups: 8);
        await redis.Cluster.SettledAsync();
        var replies = new ConcurrentBag<string>();
        using var start = new Barrier(Clients);
        await Task.WhenAll(Enumerable.Range(0, Clients).Select(number => CrossSlotChecks.OnThread(() => Add(number))));

        Assert.Equal(
            Enumerable.Range(1, Clients * Rounds).Select(static sum => $"{sum}").Order(StringComparer.Ordinal),
            replies.Order(StringComparer.Ordinal));
        using RedisClient reader = redis.Connect(0);
        Assert.Equal($"{Clients * Rounds}", reader.Do("GET shared"));
        for (int number = 0; number < Clients; number++) { Assert.Equal($"{Rounds}", reader.Do($"GET own{number}")); }

        void Add(int number)
        {
            start.SignalAndWait(TestContext.Current.CancellationToken);
            using RedisClient client = redis.Connect(number % 3);
            string own = $"own{number}";
            for (int round = 1; round <= Rounds; round++)
            {
                string reply = ((number + round) % 4) switch
                {
                    0 => client.Do("EVAL", Declares, "2", own, "shared"),
                    1 => client.Do("EVAL", Builds, "1", own, "red"),
                    2 => CrossSlotChecks.Transact(client, $"INCR {own}", "INCR shared"),
                    _ => $"{client.Do("INCR", own)} {client.Do("INCR shared")}",
                };
                Assert.Matches($@"^\[?({round} )?\d+\]?$", reply);
                replies.Add(reply.TrimEnd(']').Split(' ')[^1]);
            }
        }
    }

    private static IEnumerable<string> StateReads()
    {
        yield return "DBSIZE";
        foreach (string key in "SLEZHPX".SelectMany(
            static type => Enumerable.Range(0, KeysPerType).Select(i => $"{type}{i}")))
        {
            string[] reads =
            [
                $"GET {key}", $"LRANGE {key} 0 -1", $"SORT {key} ALPHA", $"ZRANGE {key} 0 -1 WITHSCORES",
                $"XRANGE {key} - +", $"XPENDING {key} g", $"HMGET {key} f0 f1 f2 f3",
                $"HPERSIST {key} FIELDS 4 f0 f1 f2 f3", $"PERSIST {key}",
            ];
            foreach (string read in reads) { yield return read; }
        }
    }

    private static string Any(Prng random) => Fill(Templates[random.Below(Templates.Length)], random);

    private static string Fill(string template, Prng random) => Placeholder().Replace(template, match =>
    {
        char type = match.Value[1];
        if (type == 'K' || (type != 'n' && random.Chance(1, 30))) { type = "SLEZHPX"[random.Below(7)]; }
        return (type == 'n' ? "" : type.ToString()) + random.Below(KeysPerType).ToString(CultureInfo.InvariantCulture);
    });

    private static string Shown(string reply, bool isUnordered) => !isUnordered ? reply
        : string.Join(
            ' ', reply.Split([' ', '[', ']'], StringSplitOptions.RemoveEmptyEntries).Order(StringComparer.Ordinal));

    [GeneratedRegex("%[A-Zn]")]
    private static partial Regex Placeholder();
}
