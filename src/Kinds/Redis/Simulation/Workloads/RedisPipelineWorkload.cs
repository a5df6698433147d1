using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Simulation;

namespace Quorate.Redis.Simulation;

/// <summary>
/// Pipelines: many appends to a list at once, with reads between them. Each command must see all before it on its connection, whatever became of leaders, nodes and the connection
/// meanwhile. A full list is followed by the next.
/// </summary>
public sealed record RedisPipelineWorkload() : RedisWorkload("log")
{
    private readonly List<(string List, int[] Values)> _pipelines = []; // In the order of sending.
    private int _values;

    /// <summary>Values after which a list is left alone. Default: 100.</summary>
    public int ListSize { get; init; } = 100;

    /// <inheritdoc/>
    public override string Name => "redis-pipelines";

    /// <inheritdoc/>
    public override void Finish(SimCluster cluster)
    {
        for (int list = 0; list <= _values / ListSize; list++)
        {
            string name = $"p{list}";
            ReadEverywhere(cluster, ["LRANGE", name, "0", "-1"], reply =>
            {
                int[] values = [.. ((object?[])reply!).Select(Number)];
                foreach ((_, int[] sent) in _pipelines.Where(pipeline => pipeline.List == name))
                {
                    int[] there = [.. values.Where(sent.Contains)]; // Some may have been refused, which nobody heard.
                    cluster.Demand(
                        there.SequenceEqual(sent.Where(there.Contains)), SimCheck.Histories,
                        $"a pipeline of appends ({string.Join(", ", sent)}) has left {string.Join(", ", there)}: each comes after those before it");
                }

                var records = new JsonArray([.. values.Select(static (value, i) => new JsonArray(i, value))]);
                NoteRead(cluster, "drain", name, null, null, ("records", records));
            });
        }
    }

    private protected override void Ask(Session session)
    {
        string list = $"p{_values / ListSize}";
        var commands = new List<string[]>();
        var sends = new List<(int At, int Value, HistoryOperation Send)>();
        for (int left = 2 + session.Random.Below(8); left > 0; left--)
        {
            if (session.Random.Chance(2, 3))
            {
                sends.Add((commands.Count, ++_values, session.Begin("send", list, _values, alone: true)));
                commands.Add(["RPUSH", list, Text(_values)]);
            }
            else if (session.Random.Chance(1, 6)) { commands.Add(["BLPOP", $"{{{list}}}empty", "0.01"]); }
            else { commands.Add(session.Random.Chance(2, 3) ? ["LLEN", list] : ["LRANGE", list, "0", "-1"]); }
        }

        session.Send(
            answers =>
            {
                DemandOrder(session, list, commands, answers);
                foreach ((int at, _, HistoryOperation send) in sends)
                {
                    if (answers[at] is { Fate: Fate.Done, Reply: long length }) { session.Ok(send, null, ("offset", length - 1)); }
                    else { session.NotDone(send, answers[at].Fate); }
                }

                _pipelines.Add((list, [.. sends.Select(static send => send.Value)]));
                session.Idle();
            },
            [.. commands]);
    }

    // The list only grows: each command sees it at least as long as the one before, and longer if it appends.
    private static void DemandOrder(Session session, string list, List<string[]> commands, Answer[] answers)
    {
        long longest = 0;
        for (int i = 0; i < commands.Count; i++)
        {
            if (answers[i].Fate != Fate.Done || commands[i][0] == "BLPOP") { continue; }
            long length = answers[i].Reply is object?[] all ? all.Length : (long)answers[i].Reply!;
            bool isBehind = commands[i][0] == "RPUSH" ? length > longest : length >= longest;
            session.Cluster.Demand(isBehind, SimCheck.Histories, $"command {i + 1} of a pipeline, {commands[i][0]} {list}, sees {length} values, one before it {longest}");
            longest = length;
        }
    }
}
