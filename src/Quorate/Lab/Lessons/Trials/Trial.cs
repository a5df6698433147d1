using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Amqp.Verbs.Lesson;
using Quorate.Client;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Lab.Lessons.Trials;

/// <summary>
/// A small program that a lesson runs on the real nodes, where clicks do not suffice: what applications do, once naively and once right. It ends within some seconds, and
/// what it found fills holes in the lesson's text.
/// </summary>
/// <param name="Name">In files: <c>{"do":"try","what":"count","way":"again"}</c>.</param>
/// <param name="Ways">How it can be done.</param>
/// <param name="RunAsync">Runs it in one of its ways.</param>
internal sealed record Trial(
    string Name, ImmutableArray<string> Ways, Func<TrialLab, string, CancellationToken, Task<JsonObject>> RunAsync)
{
    /// <summary>To add one: a class in this folder, and a line here.</summary>
    public static readonly ImmutableArray<Trial> All =
    [
        new("own-writes", ["as-it-is", "with-revision"], OwnWrites.RunAsync),
        new("count", ["again", "compare"], Counting.RunAsync),
        new("fence", ["without-token", "with-token"], Fencing.RunAsync),
        new("two-phase", ["before-decision", "after-decision"], TwoPhaseTransfer.RunAsync),
        new("saga", ["refund"], static (TrialLab lab, string _, CancellationToken stop) =>
            SagaTransfer.RunAsync(lab, stop)),
        new("lose-disk", ["upload", "destroy", "repair"], LostDisk.RunAsync),
        new("redeliver", ["kill-consumer", "kill-leader"], Redelivery.RunAsync),
        new("overload", ["retry", "back-off", "refuse"], Overload.RunAsync),
    ];

    private Trial(
        string name, ImmutableArray<string> ways,
        Func<ImmutableArray<Uri>, string, CancellationToken, Task<JsonObject>> run)
        : this(name, ways, (TrialLab lab, string way, CancellationToken stop) => run(lab.Nodes, way, stop))
    {
    }

    /// <summary>Waits until all nodes follow one leader: those that were just mended may still elect one, and a write that is under way then has an unknown outcome.</summary>
    /// <param name="nodes">Where they take requests.</param>
    /// <param name="patience">After that it goes on as it is.</param>
    /// <param name="stop">Ends the wait.</param>
    public static async Task SettledAsync(ImmutableArray<Uri> nodes, TimeSpan patience, CancellationToken stop)
    {
        for (DateTimeOffset until = DateTimeOffset.UtcNow + patience; DateTimeOffset.UtcNow < until; await Task.Delay(100, stop))
        {
            ulong[] leaders = await Task.WhenAll(nodes.Select(node => LeaderAsync(node, stop)));
            if (leaders[0] != 0 && leaders.All(leader => leader == leaders[0])) { return; }
        }
    }

    /// <summary>The position of a node that runs and does not lead.</summary>
    public static async Task<int> FollowerAsync(ImmutableArray<Uri> nodes, CancellationToken stop)
    {
        for (int i = 0; ; i = (i + 1) % nodes.Length)
        {
            using var client = new RpcClient([nodes[i]]);
            try
            {
                StatusResponse status = await client.CallAsync(Rpcs.Status, new StatusRequest(), TimeSpan.FromSeconds(1), stop);
                if (status.Leader != 0 && status.Leader != status.Header.MemberId) { return i; }
            }
            catch (RpcFailure)
            {
                await Task.Delay(100, stop);
            }
        }
    }

    /// <summary>A number as a value.</summary>
    public static Blob Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    /// <summary>The number that a key has; 0 if there is none.</summary>
    public static long NumberOf(Client.KeyValue? item) => item is null ? 0 : long.Parse(item.Value.ToString(), CultureInfo.InvariantCulture);

    // 0: it does not answer, or knows none.
    private static async Task<ulong> LeaderAsync(Uri node, CancellationToken stop)
    {
        using var client = new RpcClient([node]);
        try
        {
            return (await client.CallAsync(Rpcs.Status, new StatusRequest(), TimeSpan.FromSeconds(1), stop)).Leader;
        }
        catch (RpcFailure)
        {
            return 0;
        }
    }
}
