using System.Text;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Storage.Engine;
using Xunit;

namespace Quorate.Engine.Tests.Storage.Engine;

public sealed class MemTableTests
{
    // Goal: whatever is there passes the filter at every size, and of what is not little does: else a look-up would miss a record, or the filter save nothing.
    [Fact]
    public void The_filter_passes_all_that_is_there_and_little_else()
    {
        const int Keys = 20_000;
        var table = new MemTable(static _ => 6);
        try
        {
            for (int i = 0; i < Keys; i++)
            {
                table.Add((ulong)i + 1, Key(i), [], isTombstone: i % 7 == 0);
                if (i % 997 == 0) { Assert.All(Enumerable.Range(0, i + 1), known => Assert.True(MayContain(table, known), $"{known} of {i + 1}")); }
            }

            Assert.All(Enumerable.Range(0, Keys), known => Assert.True(MayContain(table, known), $"{known}"));
            Assert.InRange(Enumerable.Range(Keys, Keys).Count(unknown => MayContain(table, unknown)), 1, Keys / 12);
        }
        finally
        {
            table.Release();
        }
    }

    // Goal: without a filter everything may be there.
    [Fact]
    public void A_table_without_a_filter_passes_all()
    {
        var table = new MemTable();
        Assert.True(MayContain(table, 1));
        table.Release();
    }

    // Property: keys that ascend in several places at once, mixed with others and written again, stand in order, each with its newest value first.
    [Theory]
    [InlineData("")]
    [InlineData("they all")]
    [InlineData("they all begin")]
    [Trait("Category", "Long")]
    public unsafe void Inserts_in_several_places_at_once_keep_the_order(string beginning)
    {
        var random = new Prng(5);
        var model = new SortedDictionary<string, ulong>(StringComparer.Ordinal);
        int[] next = new int[5];
        var table = new MemTable();
        try
        {
            for (ulong sequence = 1; sequence <= 60_000; sequence++)
            {
                int place = random.Below(next.Length + 1);
                string key = beginning + (place == next.Length ? $"{random.Below(next.Length)}{random.Below(20_000):00000}" : $"{place}{next[place] += random.Below(3):00000}") + new string('\0', random.Below(4));
                table.Add(sequence, Encoding.ASCII.GetBytes(key), BitConverter.GetBytes(sequence), isTombstone: false);
                model[key] = sequence;
            }

            var found = new List<(string, ulong)>();
            for (byte* node = table.First(ulong.MaxValue); node != null; node = table.FirstAfter(node, ulong.MaxValue))
            {
                found.Add((Encoding.ASCII.GetString(MemTable.Key(node)), BitConverter.ToUInt64(MemTable.Value(node))));
            }

            Assert.Equal(model.Select(static pair => (pair.Key, pair.Value)), found);
            Assert.All(model, pair => Assert.True(MemTable.Key(table.FirstAtOrAfter(Encoding.ASCII.GetBytes(pair.Key), ulong.MaxValue)).SequenceEqual(Encoding.ASCII.GetBytes(pair.Key))));
        }
        finally
        {
            table.Release();
        }
    }

    // Goal: an insert reads few other nodes, each of which is a cache miss, however long the keys' common prefix is.
    [Theory]
    [InlineData(0, 0.1)]
    [InlineData(8, 6)]
    [InlineData(100, 6)]
    public void An_insert_compares_few_keys(int prefixBytes, double mostReads)
    {
        const int Keys = 50_000;
        var random = new Prng(7);
        var table = new MemTable();
        for (ulong sequence = 1; sequence <= Keys; sequence++)
        {
            table.Add(sequence, [.. new byte[prefixBytes], .. BitConverter.GetBytes(random.Next())], [], false);
        }

        long reads = table.KeyReads;
        table.Release();
        Assert.InRange((double)reads / Keys, 0, mostReads);
    }

    // Property: groups of any size give the list, the filter and the size that single inserts give.
    [Theory]
    [InlineData(3, 0)]
    [InlineData(50_000, 0)]
    [InlineData(3, 1)]
    public void Groups_build_the_same_table_as_single_inserts(int distinctKeys, int ascent)
    {
        const int Records = 30_000;
        var random = new Prng(13);
        var single = new MemTable();
        var grouped = new MemTable(static key => key.Length);
        var keys = new List<byte[]>();
        for (int i = 0; i < Records; i++)
        {
            keys.Add([.. "a long prefix"u8, .. Key(random.Below(distinctKeys) + (ascent * i))]);
            single.Add((ulong)i + 1, keys[i], BitConverter.GetBytes(i), isTombstone: false);
            grouped.Stage((ulong)i + 1, keys[i], BitConverter.GetBytes(i), isTombstone: false);
            if (random.Below(20) > 0 && i < Records - 1) { continue; }
            grouped.LinkStaged();
            Assert.Equal(single.Bytes, grouped.Bytes);
        }

        byte[][] written = [.. keys];
        for (int i = 0; i < Records; i++)
        {
            Assert.True(grouped.MayContain(BloomFilter.Hash(written[i])));
            AssertFinds(grouped, written, i);
        }

        single.Release();
        grouped.Release();
    }

    // Goal: consecutive puts share their descents, and so their cache misses. About one put in 22 splits a leaf alone.
    [Fact]
    public void Consecutive_puts_descend_the_index_together()
    {
        const int Puts = 50_000;
        var random = new Prng(7);
        var keys = new EngineKeys(static key => key.Length, static _ => null);
        using var engine = StorageEngine.Open(new SimDisk(), "shard", new EngineOptions(), keys);
        for (int i = 0; i < Puts; i++) { engine.Put(BitConverter.GetBytes(random.Next()), "value"u8); }
        using IReadView view = engine.OpenReadView();
        Assert.InRange(((ReadView)view).State.MemTables[0].Descents, Puts / 16, Puts / 4);
    }

    // Property: a reader finds exactly the version that it asks for, while the writer shifts and splits index pages.
    [Theory]
    [InlineData(3)]
    [InlineData(50_000)]
    [Trait("Category", "Slow")]
    public async Task Readers_find_every_version_while_the_index_changes(int distinctKeys)
    {
        var random = new Prng(11);
        byte[][] keys =
            [.. Enumerable.Range(0, 3000)
                .Select(_ => (byte[])[.. "a long prefix"u8, .. Key(random.Below(distinctKeys))])];
        for (int round = 0; round < 100; round++)
        {
            var table = new MemTable();
            int written = 0;
            var writer = Task.Run(
                () =>
                {
                    for (int i = 0; i < keys.Length; Volatile.Write(ref written, ++i))
                    {
                        table.Add((ulong)i + 1, keys[i], BitConverter.GetBytes(i), isTombstone: false);
                    }
                },
                TestContext.Current.CancellationToken);
            while (!writer.IsCompleted)
            {
                if (Volatile.Read(ref written) is > 0 and int count) { AssertFinds(table, keys, random.Below(count)); }
            }

            await writer;
            AssertFinds(table, keys, random.Below(keys.Length));
            table.Release();
        }
    }

    private static unsafe void AssertFinds(MemTable table, byte[][] keys, int number)
    {
        byte* first = table.FirstAtOrAfter(keys[number], (ulong)number + 1);
        Assert.True(first != null && BitConverter.ToInt32(MemTable.Value(first)) == number);
        Assert.True(first == table.LastBefore([.. keys[number], 0], hasKey: true, (ulong)number + 1));
    }

    private static byte[] Key(int number) => Encoding.ASCII.GetBytes($"{number:000000}v");

    private static bool MayContain(MemTable table, int number) => table.MayContain(BloomFilter.Hash(Key(number).AsSpan(0, 6)));
}
