using System.Buffers.Binary;
using Quorate.Storage.Engine;
using Xunit;

namespace Quorate.Engine.Tests.Storage.Engine;

/// <summary>The work that a merge does for each record.</summary>
public sealed class MergingCursorTests
{
    private const int RecordsPerSource = 1000;

    // Goal: the flushes of a queue follow each other in key order, and many of them cost no more per record than two.
    [Theory]
    [InlineData(2)]
    [InlineData(16)]
    public void Consecutive_records_of_one_source_are_not_compared_with_all_others(int count)
    {
        CountingSource[] sources =
            [.. Enumerable.Range(0, count).Select(i => new CountingSource((count - 1 - i) * RecordsPerSource))];
        var merged = new MergingCursor([.. sources]);
        int records = 0;
        for (merged.SeekFirst(); merged.IsValid; merged.Next())
        {
            Assert.Equal(records++, BinaryPrimitives.ReadInt32BigEndian(merged.Key));
        }

        Assert.Equal(count * RecordsPerSource, records);
        Assert.InRange(sources.Sum(static source => source.KeyReads), records, 5 * records);
    }

    private sealed class CountingSource(int first) : SourceCursor
    {
        private readonly byte[] _key = new byte[sizeof(int)];
        private int _at;

        public int KeyReads { get; private set; }

        public override bool IsValid => _at < RecordsPerSource;

        public override ReadOnlySpan<byte> Key
        {
            get
            {
                KeyReads++;
                BinaryPrimitives.WriteInt32BigEndian(_key, first + _at);
                return _key;
            }
        }

        public override ReadOnlySpan<byte> Value => default;

        public override bool IsTombstone => false;

        public override void SeekFirst() => _at = 0;

        public override void Next() => _at++;

        public override void SeekLast() => throw new NotSupportedException();

        public override void Seek(ReadOnlySpan<byte> key) => throw new NotSupportedException();

        public override void SeekBefore(ReadOnlySpan<byte> key) => throw new NotSupportedException();

        public override void Previous() => throw new NotSupportedException();
    }
}
