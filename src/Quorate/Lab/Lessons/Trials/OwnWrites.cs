using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Quorate.Client;

namespace Quorate.Lab.Lessons.Trials;

/// <summary>A client writes and then reads what it has written from a node that is behind. Either it takes what comes, or it remembers the revision of its write and asks until the node has that.</summary>
internal static class OwnWrites
{
    private const int Times = 10;
    private const string Key = "lesson/own-writes";

    private static readonly RangeOptions AsItIs = new() { Serializable = true };

    public static async Task<JsonObject> RunAsync(ImmutableArray<Uri> nodes, string way, CancellationToken stop)
    {
        int behind = await Trial.FollowerAsync(nodes, stop);
        using var writer = new QuorateClient([.. nodes.RemoveAt(behind).Select(static node => node.ToString())]);
        using var reader = new QuorateClient(nodes[behind].ToString());
        int missed = 0;
        for (int i = 1; i <= Times; i++)
        {
            PutResult written = await RepeatAsync(() => writer.Kv.PutAsync(Key, Trial.Text(i), null, stop));
            RangeResult read = await reader.Kv.RangeAsync(Key, AsItIs, stop);
            while (way == "with-revision" && read.Revision < written.Revision)
            {
                await Task.Delay(20, stop);
                read = await reader.Kv.RangeAsync(Key, AsItIs, stop);
            }

            if (read.Items.IsEmpty || read.Items[0].ModRevision < written.Revision) { missed++; }
        }

        await RepeatAsync(() => writer.Kv.DeleteAsync(Key, cancellationToken: stop));
        return new JsonObject { [way == "with-revision" ? "missedWithRevision" : "missed"] = missed, ["writes"] = Times };
    }

    // Slow links can cause an election. A write that applies twice does no harm here, and the lesson has a time limit.
    private static async Task<T> RepeatAsync<T>(Func<Task<T>> write)
    {
        while (true)
        {
            try { return await write(); }
            catch (OutcomeUnknownException) { }
        }
    }
}
