using Quorate.Core;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Redis.Machine;

namespace Quorate.Kafka.Door.Changes;

/// <summary>What has happened to the keys of a Redis keyspace during the last day (<see cref="ChangeJournal"/>).</summary>
internal sealed class RedisChanges(ChangesFeed feed, IReadView view) : ChangesTopic(feed)
{
    /// <inheritdoc/>
    protected override PartitionExtent Extent => new(ChangeOffset.Of((long)ChangeJournal.Extent(view).From, number: 0), NextIn(view), Bytes: 0);

    /// <summary>The offset behind the last change.</summary>
    public static long NextIn(IReadView view)
    {
        (_, ulong last, uint count) = ChangeJournal.Extent(view);
        return ChangeOffset.Of((long)last, count);
    }

    /// <inheritdoc/>
    public override void Dispose() => view.Dispose();

    /// <inheritdoc/>
    protected override (long Time, long Offset) FindTime(long time)
    {
        using var changes = new ChangeJournal.Reader(view, entry: 0, number: 0);
        while (changes.MoveNext())
        {
            if (changes.Time >= time) { return (changes.Time, ChangeOffset.Of((long)changes.Entry, changes.Number)); }
        }

        return (-1, -1);
    }

    /// <inheritdoc/>
    protected override void Copy(long offset, ChangeBatches to)
    {
        using var changes = new ChangeJournal.Reader(view, (ulong)ChangeOffset.RevisionOf(offset), ChangeOffset.NumberOf(offset));
        bool hasRoom = true;
        while (hasRoom && changes.MoveNext())
        {
            hasRoom = to.TryAdd(
                ChangeOffset.Of((long)changes.Entry, changes.Number), changes.Time, changes.Key, changes.Value,
                ("event", changes.Event), ("database", ChangeBatches.Digits(changes.Database)), ("revision", ChangeBatches.Digits((long)changes.Entry)));
        }
    }
}
