using System.Text;
using Quorate.Core;
using Quorate.Storage.Engine;
using Xunit;

namespace Quorate.Tests.Storage.Engine;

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
            Assert.All(model, pair => Assert.True(MemTable.Key(table.FirstFrom(Encoding.ASCII.GetBytes(pair.Key), ulong.MaxValue)).SequenceEqual(Encoding.ASCII.GetBytes(pair.Key))));
        }
        finally
        {
            table.Release();
        }
    }

    private static byte[] Key(int number) => Encoding.ASCII.GetBytes($"{number:000000}v");

    private static bool MayContain(MemTable table, int number) => table.MayContain(BloomFilter.Hash(Key(number).AsSpan(0, 6)));
}
