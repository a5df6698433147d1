using Quorate.Checking.Checkers;
using Quorate.Core;
using Quorate.Simulation;

namespace Quorate.Redis.Simulation;

/// <summary>
/// Lists as queues: some clients push at the end, others pop at the front, at once or waiting for something to come. When all is healed, whoever waits on any node must be served.
/// </summary>
public sealed record RedisQueueWorkload() : RedisWorkload("queue")
{
    private const long WaitMicros = 1_000_000;
    private const int WorkersPerNode = 2;

    private static readonly TimeSpan ServedWithin = TimeSpan.FromSeconds(20);

    private int _elements;

    /// <summary>True if a blocking pop names two queues, which lie in different slots.</summary>
    public bool PopsFromTwo { get; init; }

    /// <summary>True if the queues' front is the right end of their lists.</summary>
    public bool IsReversed { get; init; }

    /// <inheritdoc/>
    public override string Name => "redis-queue";

    private protected override bool CrossesSlots => PopsFromTwo;

    /// <inheritdoc/>
    public override void Settle(SimCluster cluster)
    {
        if (CrossesSlots) { RunCalmly(cluster); }
        else { WaitForSlowedJobs(cluster); }
        var random = new Prng(cluster.Seed).Split(Shard.Value);
        SimNode[] members = [.. MembersOf(cluster, Shard)];
        int left = 0;
        foreach (SimNode node in members)
        {
            string own = $"wake{node.Index}";
            Serve(node.Index, ["RPUSH", own, "x"], ["BLPOP", own, "0"]);
            for (int worker = 0; worker < WorkersPerNode; worker++)
            {
                string name = $"{own}-{worker}";

                // The workers of all nodes compete for as many elements as there are workers.
                Serve(node.Index, ["RPUSH", "{w}jobs", "x"], ["BLMOVE", "{w}jobs", "{w}taken", "LEFT", "RIGHT", "0"]);
                Serve(
                    node.Index, ["XADD", "wakes", "*", "f", "x"], ["XGROUP", "CREATE", "wakes", "g", "0", "MKSTREAM"],
                    ["XREADGROUP", "GROUP", "g", name, "COUNT", "1", "BLOCK", "0", "STREAMS", "wakes", ">"]);
            }
        }

        cluster.RunUntil(_ => left == 0, ServedWithin);

        // One waits on this node, and another pushes through some other one a moment later.
        void Serve(int place, string[] push, params string[][] wait)
        {
            left += 2;
            var waiter = new SimRedisClient(cluster.RedisOf(Shard), random.Split(random.Next()), place);
            waiter.Send(wait, (long)ServedWithin.TotalMicroseconds, replies =>
            {
                left--;
                if (replies is not [.., object?[] or "x"]) { Serve(place, push, wait); }
            });
            int other = members[random.Below(members.Length)].Index;
            var pusher = new SimRedisClient(cluster.RedisOf(Shard), random.Split(random.Next()), other);
            cluster.After(WaitMicros, Push);

            void Push() => pusher.Send([push], WaitMicros, replies =>
            {
                if (replies is [long or string]) { left--; }
                else { cluster.After(WaitMicros, Push); }
            });
        }
    }

    /// <inheritdoc/>
    public override void Finish(SimCluster cluster)
    {
        for (int i = 0; i < Keys; i++)
        {
            string queue = $"q{i}";
            ReadEverywhere(cluster, ["LRANGE", queue, "0", "-1"], rest =>
            {
                if (IsReversed) { Array.Reverse((object?[])rest!); }
                NoteRead(cluster, "rest", queue, null, Numbers(rest));
            });
        }
    }

    private protected override void Ask(Session session)
    {
        int number = session.Random.Below(Keys);
        (string queue, string pop) = ($"q{number}", IsReversed ? "RPOP" : "LPOP");
        switch (session.Random.Below(4))
        {
            case < 2: Push(session, queue); break;
            case 2: Pop(session, queue, pop, queue); break;
            case 3 when PopsFromTwo: PopEither(session, "B" + pop, [queue, $"q{(number + 1) % Keys}"]); break;
            default: Pop(session, queue, "B" + pop, queue, session.Random.Chance(1, 2) ? "0.1" : "2"); break;
        }
    }

    private void Push(Session session, string queue)
    {
        int element = ++_elements;
        HistoryOperation push = session.Begin("push", queue, element);
        session.Send(
            answers =>
            {
                if (answers[0].Fate == Fate.Done) { session.Ok(push); }
                else { session.NotDone(push, answers[0].Fate); }
                session.Idle();
            },
            [IsReversed ? "LPUSH" : "RPUSH", queue, Text(element)]);
    }

    // To the model it is a pop of each queue. Those before the one that has served it were empty.
    private static void PopEither(Session session, string command, string[] queues)
    {
        HistoryOperation[] pops = [.. queues.Select(queue => session.Begin("pop", queue, alone: true))];
        session.Send(
            answers =>
            {
                object?[]? pair = (object?[]?)answers[0].Reply;
                int served = pair is null ? queues.Length : Array.IndexOf(queues, pair[0]);
                for (int i = 0; i < pops.Length; i++)
                {
                    if (answers[0].Fate != Fate.Done) { session.NotDone(pops[i], answers[0].Fate); }
                    else if (i > served) { session.Refused(pops[i]); }
                    else { session.Ok(pops[i], i == served ? Number(pair![1]) : null); }
                }

                session.Idle();
            },
            [command, .. queues, session.Random.Chance(1, 2) ? "0.1" : "2"]);
    }

    private static void Pop(Session session, string queue, params string[] command)
    {
        HistoryOperation pop = session.Begin("pop", queue);
        session.Send(
            answers =>
            {
                object? reply = answers[0].Reply is object?[] pair ? pair[1] : answers[0].Reply; // BLPOP names the list.
                if (answers[0].Fate == Fate.Done) { session.Ok(pop, reply is null ? null : Number(reply)); }
                else { session.NotDone(pop, answers[0].Fate); }
                session.Idle();
            },
            command);
    }
}
