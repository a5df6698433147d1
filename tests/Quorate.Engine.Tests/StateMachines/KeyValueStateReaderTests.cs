using System.Text;
using Quorate.Fixtures;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Engine.Tests.StateMachines;

public sealed class KeyValueStateReaderTests
{
    private readonly KeyValueHarness _kv = new();

    // Goal: the order is that of the revisions, however little memory there is and however small the steps are, and who asks again where he was loses nothing.
    [Theory]
    [InlineData(1_000_000, 1_000_000)]
    [InlineData(300, 1_000_000)]
    [InlineData(1, 1_000_000)]
    [InlineData(1_000_000, 100)]
    [InlineData(300, 100)]
    public void Keys_come_in_the_order_of_their_last_change(int memory, int step)
    {
        for (int i = 0; i < 40; i++) { _kv.Do(KeyValueHarness.Put($"key{i * 7 % 20}", $"{i}")); } // Revisions 2 to 41.
        _kv.Do(KeyValueHarness.Delete("key5"));
        _kv.Do(KeyValueHarness.Put("key6", "later"));
        _kv.Do(KeyValueHarness.Put("key7", "too late"));
        var reader = new KvStateReader(_kv.Writer, revision: 43, memory);
        var told = new List<string>();
        (long revision, uint number) = (0, 0);
        while (!reader.IsAtEnd)
        {
            long bytes = step;
            reader.Seek(revision, number); // As a consumer does that gets one record at a time.
            if (!reader.MoveNext(ref bytes)) { continue; }
            KeyValueRecord record = reader.Read();
            told.Add($"{Encoding.UTF8.GetString(record.Key.Span)}={Encoding.UTF8.GetString(record.Value.Span)}@{reader.Revision}");
            (revision, number) = (reader.Revision, reader.Number + 1);
        }

        // The last round of 20 has them all; key5 is gone, key6 was written at the revision itself, which has a change of its own.
        Assert.Equal(Enumerable.Range(20, 20).Where(static i => i * 7 % 20 is not (5 or 6)).Select(static i => $"key{i * 7 % 20}={i}@{i + 2}"), told);
    }
}
