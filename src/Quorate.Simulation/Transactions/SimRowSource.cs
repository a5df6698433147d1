using Quorate.Backup;
using Quorate.Core;
using Quorate.Rpc.Transactions;
using Quorate.StateMachines;

namespace Quorate.Simulation;

/// <summary>Gives the production <see cref="RowCopy"/> the views of one keyspace, without a network.</summary>
/// <param name="views">The view of each shard, which the caller disposes of.</param>
/// <param name="content">Of their kind.</param>
internal sealed class SimRowSource(IReadOnlyList<PinnedView> views, DumpContent content) : IRowSource
{
    /// <inheritdoc/>
    public int Shards => views.Count;

    /// <inheritdoc/>
    public Task AskAsync(int shard, ReadOnlyMemory<byte> question, ByteWriter answer, CancellationToken stop)
    {
        PinnedView pinned = views[shard];
        (pinned.Comparer ??= new(pinned.View, pinned.Header, content)).Answer(question.Span, answer);
        return Task.CompletedTask;
    }

    /// <summary>Describes how a stored dump and its chunks differ from those of the views; null if not.</summary>
    public string? FindDifference(DumpReader stored, IEnumerable<ExternalChunk> listed)
    {
        List<ExternalChunk> chunks = [];
        foreach ((IReadView view, DumpHeader header) in views)
        {
            if (stored.Header != header) { return $"{header.Shard} has another header"; }
            using IDumpRecords rows = content.Records(view, header);
            while (rows.MoveNext())
            {
                chunks.AddRange(content.Chunks?.ChunksOf(rows.Key, rows.Value) ?? []);
                if (!stored.MoveNext() || !stored.Key.SequenceEqual(rows.Key)
                    || !stored.Value.SequenceEqual(rows.Value))
                {
                    return $"{header.Shard} differs at the row {Convert.ToHexString(rows.Key)}";
                }
            }

            if (stored.MoveNext()) { return $"{header.Shard} has the deleted row {Convert.ToHexString(stored.Key)}"; }
            _ = stored.NextGroup();
        }

        return BytesOf(chunks).SequenceEqual(BytesOf(listed)) ? null : "it lists other chunks";

        static IEnumerable<byte> BytesOf(IEnumerable<ExternalChunk> all) => all.SelectMany(static one => one.Encode());
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
