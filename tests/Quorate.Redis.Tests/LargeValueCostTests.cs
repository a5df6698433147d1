using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests;

/// <summary>Counts what small commands cost beside large strings, documents, scripts and libraries.</summary>
public sealed class LargeValueCostTests
{
    private const int Before = FeatureLevel.SixthRelease - 1;
    private const int Little = 1024;

    private static readonly string Page = string.Concat(Enumerable.Range(0, 20_000).Select(static i => $"{i}."));

    private static readonly string Items = string.Join(
        ',', Enumerable.Range(0, 10_000).Select(static i => $$"""{"id":{{i}},"name":"item {{i}}"}"""));

    private static readonly string Document = $$"""{"visits":0,"items":[{{Items}}],"last":"a"}""";

    private readonly StructuresHarness _redis = new();

    [Theory]
    [InlineData("EXPIRE k 100", "k")]
    [InlineData("PERSIST k", "k")]
    [InlineData("TTL k", "k")]
    [InlineData("EXISTS k", "k")]
    [InlineData("TYPE k", "k")]
    [InlineData("STRLEN k", "k")]
    [InlineData("OBJECT ENCODING k", "k")]
    [InlineData("MEMORY USAGE k", "k")]
    [InlineData("RENAME k other", "other")]
    [InlineData("SET k small", null)]
    [InlineData("DEL k", null)]
    public void A_command_about_the_key_does_not_touch_its_value(string command, string? holder)
    {
        _redis.Do("SET", "k", Page, "EX", "1000");
        Assert.InRange(Cost(command).Moved, 1, Little);
        _redis.Restart();
        if (holder is not null) { Assert.Equal($"${Page.Length} {Page}", _redis.Read($"GET {holder}")); }
        else { Assert.DoesNotContain(_redis.Store.Records, static row => StoreRows.RowsIn(row.Key) is not null); }
    }

    [Theory]
    [InlineData(Before, 100_000)]
    [InlineData(FeatureLevel.Newest, 5000)]
    public void A_string_in_its_record_is_moved_by_its_first_expiry(int level, int length)
    {
        _redis.Level = level;
        _redis.Do("SET", "k", Page[..length]);
        Assert.Equal(2, _redis.Store.Count); // The key, and the record of the shard.
        _redis.Level = FeatureLevel.Newest;
        _redis.Do("EXPIRE k 100");
        Assert.InRange(Cost("EXPIRE k 200").Moved, 1, Little);
        Assert.InRange(Cost("GETEX k EX 300").Moved, length, length + Little);
        Assert.Equal($":{length + 1}", _redis.Do("APPEND k x"));
        Assert.Equal($"${length + 1} {Page[..length]}x", _redis.Do("GET k"));
    }

    // The parts of transactions follow an earlier level.
    [Fact]
    public void Commands_of_an_earlier_level_keep_the_rows_that_they_find()
    {
        _redis.Do("SET", "page", Page);
        _redis.Do("JSON.SET", "k", "$", Document);
        _redis.Level = FeatureLevel.ScriptCommands;
        _redis.Do("SET", "page", Page[1..]);
        Assert.InRange(Cost("EXPIRE page 100").Moved, 1, Little);
        Assert.InRange(Cost("JSON.NUMINCRBY k $.visits 1").Moved - Document.Length, 0, 10 * 1024);
        Assert.Equal("$3 [1]", _redis.Do("JSON.GET k $.visits"));
    }

    [Fact]
    public void A_backup_with_the_new_rows_needs_their_level()
    {
        foreach (string[] command in (string[][])[["SET", "k", Page], ["JSON.SET", "k", "$", Document],
            ["FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() end)"]])
        {
            Assert.InRange(LevelAfter(command, Before), FeatureLevel.First, Before);
            Assert.Equal(FeatureLevel.SixthRelease, LevelAfter(command, FeatureLevel.SixthRelease));
        }

        static int LevelAfter(string[] command, int level)
        {
            var redis = new StructuresHarness { Level = level };
            redis.Do(command);
            return redis.Store.Records.Max(static row => DumpedRows.LevelOf(row.Key, row.Value));
        }
    }

    [Fact]
    public void A_cache_forgets_the_size_of_a_deleted_value()
    {
        _redis.Do("CONFIG SET maxmemory 100mb");
        _redis.Do("SET k small");
        (long used, int rows) = (MemoryLimit.Read(_redis.Store)!.Used, _redis.Store.Count);
        _redis.Do("SET", "k", Page);
        _redis.Do("SET", "k", Page[..50_000]);
        Assert.InRange(MemoryLimit.Read(_redis.Store)!.Used - used, 50_000, 50_100);
        _redis.Do("SET k small");
        Assert.Equal((used, rows), (MemoryLimit.Read(_redis.Store)!.Used, _redis.Store.Count));
    }

    [Theory]
    [InlineData("JSON.NUMINCRBY k $.visits 1000")]
    [InlineData("JSON.NUMINCRBY k $.items[5000].id 1000000")]
    [InlineData("JSON.STRAPPEND k $.last \"b\"")]
    [InlineData("JSON.SET k $.items[7] {\"id\":[]}")]
    [InlineData("JSON.SET k $.new 1")]
    [InlineData("JSON.DEL k $.items[9000].name")]
    [InlineData("JSON.ARRAPPEND k $.items {}")]
    [InlineData("JSON.ARRINSERT k $.items 5000 {}")]
    [InlineData("JSON.ARRPOP k $.items 17")]
    [InlineData("JSON.ARRTRIM k $.items 1 -1")]
    [InlineData("JSON.ARRINDEX k $.items 1")]
    [InlineData("JSON.GET k $.items[-1]")]
    [InlineData("JSON.ARRLEN k $.items")]
    public void A_small_edit_writes_one_page_and_does_not_take_the_document_apart(string command)
    {
        _redis.Do("JSON.SET", "k", "$", Document);
        _redis.Do("JSON.ARRAPPEND k $.items 1"); // This fills the pool of buffers.
        (long moved, long allocated) = Cost(command);
        Assert.InRange(moved - Document.Length, 0, 10 * 1024);

        // The checked store returns copies.
        Assert.InRange(allocated - Document.Length, 0, 50 * 1024);
        Assert.InRange(Cost("EXPIRE k 100").Moved, 1, 2 * Little);
    }

    // The earlier feature level stores a document in one row, and takes its containers apart.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Edits_of_pages_have_the_same_results_as_those_of_whole_documents(ulong seed)
    {
        var random = new Prng(seed);
        var whole = new StructuresHarness { Level = Before };
        Both("JSON.SET", "k", "$", """{"a":[],"b":{},"c":[1]}""");
        for (int i = 0; i < 400; i++)
        {
            string array = random.Chance(1, 2) ? "$.a" : "$.c";
            string path = random.Chance(1, 2) ? $"{array}[{random.Below(12) - 2}]" : $"$.b.m{random.Below(8)}";
            Both(random.Below(12) switch
            {
                < 3 => ["JSON.SET", "k", path, Value()],
                < 5 => ["JSON.ARRAPPEND", "k", array, Value(), Value()],
                5 => ["JSON.ARRPOP", "k", array, $"{random.Below(4) - 1}"],
                6 => ["JSON.DEL", "k", random.Chance(1, 2) ? path : $"{array}[3,0,3,1]"],
                7 => ["JSON.NUMINCRBY", "k", random.Chance(1, 2) ? $"{path}.n" : $"{array}[5,1,1,0,2,5].n", "995"],
                8 => ["JSON.MERGE", "k", "$.b", $$"""{"m1":null,"m{{random.Below(6) + 2}}":{{Value()}}}"""],
                9 => ["JSON.GET", "k", path, $"{array}[?(@.n>5)].n"],
                10 => ["JSON.MSET", "k", path, Value(), "k", "$.b.x", Value()],
                _ => random.Chance(1, 4) ? ["JSON.CLEAR", "k", "$.*"] : ["JSON.ARRLEN", "k", "$.*"],
            });
            Both("JSON.GET", "k");
            int length = _redis.LastReply.Length;
            int[] pages = [.. _redis.Store.Records.Where(static row => StoreRows.RowsIn(row.Key) is not null)
                .Select(static row => row.Value.Length)];
            Assert.True(pages.Sum() <= length && pages.Length <= length / 1024, $"{pages.Length} pages at step {i}");
        }

        Both("DUMP", "k");

        void Both(params string[] words) => Assert.Equal(whole.Do(words), _redis.Do(words));

        string Value() => random.Below(4) switch
        {
            0 => $"{random.Below(1000)}",
            1 => $$"""{"s":{{Text()}},"n":{{random.Below(10)}},"e":[[],{}]}""",
            2 => $"[{Text()},[{Text()}]]",
            _ => Text(),
        };

        string Text() => '"' + string.Concat(Enumerable.Range(0, random.Below(random.Chance(1, 4) ? 900 : 9)).Select(
            _ => ((string[])["\\\"", "\\\\", "]", "{", "}", "[", ",", new('x', 40), "y"])[random.Below(9)])) + '"';
    }

    [Fact]
    public void A_call_costs_no_more_beside_many_functions()
    {
        foreach ((string name, int count) in ((string, int)[])[("alone", 1), ("many", 500)])
        {
            _redis.Do("FUNCTION", "LOAD", $"#!lua name={name}\n" + string.Concat(Enumerable.Range(0, count).Select(
                i => $"redis.register_function('{name}{i}', function(k) return redis.call('INCR', k[1]) end)\n")));
        }

        _redis.Restart();
        AssertSameCost("FCALL alone0 1 counter", "FCALL many0 1 counter");
    }

    [Fact]
    public void A_call_of_a_long_script_costs_no_more()
    {
        string small = _redis.Do("SCRIPT", "LOAD", "return 1")[^40..];
        string large = _redis.Do("SCRIPT", "LOAD", $"return 1 -- {Page}")[^40..];
        _redis.Restart();
        AssertSameCost($"EVALSHA {small} 0", $"EVALSHA {large} 0");
    }

    [Fact]
    public void Interpreters_share_their_compiled_scripts()
    {
        _redis.Do("SET k v");
        var data = new Dataset(_redis.Store, StateHead.Read(_redis.Store)!);
        var compiled = new CompiledScripts();
        byte[] source = Encoding.ASCII.GetBytes("return 1");
        Assert.Same(
            new DraftScripts(compiled).For(data).Compile("hash", source, out _),
            new DraftScripts(compiled).For(data).Compile("hash", source, out _));
    }

    [Fact]
    public void Array_commands_have_the_same_results_in_the_text_as_in_an_array_that_is_taken_apart()
    {
        var random = new Prng(3);
        var whole = new StructuresHarness { Level = Before };
        string[] others = ["null", "\"a,]\"", "[1,2]", "[]", """{"a":1,"b":[3]}""", """{"b":[3],"a":1}"""];
        for (int i = 0; i < 300; i++)
        {
            if (i % 6 == 0)
            {
                int length = random.Below(random.Chance(1, 4) ? 3 : 1200);
                Both("JSON.SET", "k", "$", $"[[{string.Join(',', Enumerable.Range(0, length).Select(_ => Value()))}]]");
            }

            string path = ((string[])["$[0]", "[0]", "$[0]", "$..*", "$[0,0,0,0,0,0]"])[random.Below(5)];
            Both(random.Below(4) switch
            {
                0 => ["JSON.ARRINSERT", "k", path, Index(), Value(), Value()],
                1 => ["JSON.ARRPOP", "k", path, Index()],
                2 => ["JSON.ARRTRIM", "k", path, Index(), Index()],
                _ => ["JSON.ARRINDEX", "k", path, random.Chance(1, 2) ? Value() : others[4], Index(), Index()],
            });
            Both("JSON.GET", "k");
        }

        void Both(params string[] words) => Assert.Equal(whole.Do(words), _redis.Do(words));

        string Value() => random.Chance(1, 60) ? others[random.Below(others.Length)] : $"{random.Below(120)}";

        string Index() => $"{(random.Chance(1, 2) ? random.Below(5) - 2 : random.Below(2000) - 1000)}";
    }

    [Theory]
    [InlineData("MGET k k k k k k k k", 8)]
    [InlineData("HMGET h f f f f f f f f", 8)]
    [InlineData("HEXISTS h f", 0)]
    public void A_view_holds_one_large_value_at_a_time(string command, int values)
    {
        CountingView view = ReadLargeValues(command, maxReplyBytes: 10 * Page.Length);
        Assert.Equal((values, Math.Min(1, values)), (view.Values, view.MaxHeld));
    }

    [Fact]
    public void A_view_reads_no_more_values_once_the_reply_has_no_room() =>
        Assert.Equal(2, ReadLargeValues("MGET k k k k k k k k", maxReplyBytes: Page.Length + Little).Values);

    private CountingView ReadLargeValues(string command, int maxReplyBytes)
    {
        _redis.Do("SET", "k", Page);
        _redis.Do("HSET", "h", "f", Page);
        var view = new CountingView(_redis.Store);
        var reader = new StructureReader(view, _redis.Clock, _redis.UnixTime, seed: 1);
        reader.LimitReplies(maxReplyBytes);
        reader.Run(database: 0, StructuresHarness.Words(command.Split(' ')), new ReplyWriter(new ByteWriter()));
        return view;
    }

    private void AssertSameCost(string small, string large)
    {
        _redis.Do(small);
        _redis.Do(large);
        ((long Moved, long Allocated) one, (long Moved, long Allocated) other) = (Cost(small), Cost(large));
        Assert.InRange(other.Moved, 1, one.Moved + Little);
        Assert.InRange(other.Allocated, 1, one.Allocated + Little);
    }

    private (long Moved, long Allocated) Cost(string command)
    {
        (long moved, long allocated) = (_redis.Store.BytesMoved, GC.GetAllocatedBytesForCurrentThread());
        string reply = _redis.Do(command);
        (moved, allocated) = (_redis.Store.BytesMoved - moved, GC.GetAllocatedBytesForCurrentThread() - allocated);
        Assert.DoesNotMatch("^-", reply);
        return (moved, allocated);
    }

    // Counts the large values that are read, and the most that were held at a time.
    private sealed class CountingView(IStoreReader store) : IReadView
    {
        private int _held;

        public int Values { get; private set; }

        public int MaxHeld { get; private set; }

        public LogIndex AppliedIndex => default;

        public IStoreReader Flushed => store;

        public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
        {
            bool isThere = store.TryGet(key, out value);
            if (value.Length >= Page.Length) { (Values, MaxHeld) = (Values + 1, Math.Max(MaxHeld, ++_held)); }
            return isThere;
        }

        public bool TryGetHead(ReadOnlySpan<byte> key, out ValueHead head) => store.TryGetHead(key, out head);

        public bool TryGetFirst(
            ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from,
            out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) =>
            store.TryGetFirst(prefix, from, out key, out value);

        public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) => store.OpenCursor(lower, upper);

        public void ReleaseValues() => _held = 0;

        public void Dispose()
        {
        }
    }
}
