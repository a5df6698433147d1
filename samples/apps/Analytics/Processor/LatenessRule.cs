using Streamiz.Kafka.Net.Processors.Public;
using Streamiz.Kafka.Net.State;

internal sealed record CheckedPost(string Text, bool IsLate);

/// <summary>Marks a post as late if its partition already has a post from after its window's grace period.</summary>
/// <remarks>
/// The stream time is in a state store, so the verdict depends only on the partition's records. Streamiz's own grace
/// period forgets the stream time when a task moves, and would then accept late posts.
/// </remarks>
internal sealed class LatenessRule : ITransformer<string, string, string, CheckedPost>
{
    public const string Store = "stream-time";

    private const string Key = "latest";

    private IKeyValueStore<string, long> _store = null!;

    public void Init(ProcessorContext<string, CheckedPost> context) =>
        _store = (IKeyValueStore<string, long>)context.GetStateStore(Store);

    public Record<string, CheckedPost> Process(Record<string, string> record)
    {
        long time = record.Timestamp.UnixTimestampMs;
        long streamTime = _store.Get(Key);
        if (time > streamTime) { _store.Put(Key, time); }

        bool isLate = Contract.WindowStart(time) + Contract.WindowMs + Contract.GraceMs <= streamTime;
        return Record<string, CheckedPost>.Create(record.Key, new CheckedPost(record.Value ?? "", isLate));
    }

    public void Close()
    {
    }
}
