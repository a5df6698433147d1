using System.Text.RegularExpressions;
using Streamiz.Kafka.Net;
using Streamiz.Kafka.Net.Crosscutting;
using Streamiz.Kafka.Net.Processors.Public;
using Streamiz.Kafka.Net.SerDes;
using Streamiz.Kafka.Net.State;
using Streamiz.Kafka.Net.Stream;
using Streamiz.Kafka.Net.Table;

/// <summary>The computation: it splits posts into terms, and counts each term in each window.</summary>
internal static partial class PostTopology
{
    private const string CountStore = "counts";

    /// <summary>The state stores that the tasks of each input topic use.</summary>
    public static readonly Dictionary<string, string[]> StoresByTopic = new()
    {
        [Contract.Posts] = [LatenessRule.Store],
        [Contract.Terms] = [CountStore],
    };

    public static Topology Build()
    {
        var builder = new StreamBuilder();
        SplitPosts(builder);
        CountTerms(builder);
        return builder.Build();
    }

    private static void SplitPosts(StreamBuilder builder)
    {
        var rule = TransformerBuilder.New<string, string, string, CheckedPost>()
            .Transformer<LatenessRule>()
            .StateStore(Stores.KeyValueStoreBuilder(
                Stores.InMemoryKeyValueStore(LatenessRule.Store), new StringSerDes(), new Int64SerDes()))
            .Build();
        IKStream<string, CheckedPost> posts = builder.Stream<string, string>(Contract.Posts).TransformValues(rule);
        posts.Filter(static (_, post, _) => post.IsLate)
            .MapValues(static (post, _) => post.Text)
            .To<StringSerDes, StringSerDes>(Contract.LatePosts);
        posts.FlatMap(static (_, post, _) => TermsOf(post).Select(static term => KeyValuePair.Create(term, "1")))
            .To<StringSerDes, StringSerDes>(Contract.Terms);
    }

    private static void CountTerms(StreamBuilder builder)
    {
        var size = TimeSpan.FromMilliseconds(Contract.WindowMs);
        var history = TimeSpan.FromMilliseconds(Contract.HistoryMs);
        var store = Materialized<string, long, IWindowStore<Bytes, byte[]>>
            .Create(Stores.InMemoryWindowStore(CountStore, history + size, size))
            .With<StringSerDes, Int64SerDes>();

        // LatenessRule has already decided what counts. These windows stay open much longer, so that they still
        // accept the terms of an instance that has fallen behind.
        builder.Stream<string, string>(Contract.Terms)
            .GroupByKey()
            .WindowedBy(TumblingWindowOptions.Of(size, history))
            .Count(store)
            .ToStream()
            .Map(static (term, count, _) => KeyValuePair.Create($"{term.Window.StartMs}/{term.Key}", $"{count}"))
            .To<StringSerDes, StringSerDes>(Contract.Counts);
    }

    private static IEnumerable<string> TermsOf(CheckedPost post) => post.IsLate
        ? [Contract.Late]
        : [Contract.OnTime, .. Hashtag().Matches(post.Text).Select(tag => tag.Value.ToLowerInvariant()).Distinct()];

    [GeneratedRegex(@"\B#\w{1,50}\b")]
    private static partial Regex Hashtag();
}
