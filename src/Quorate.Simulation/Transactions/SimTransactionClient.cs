using Quorate.Core;

namespace Quorate.Simulation;

/// <summary>Sends transactions to random nodes, and repeats those with an id until it knows their outcome.</summary>
/// <param name="cluster">The cluster.</param>
/// <param name="random">Chooses nodes, delays and timeouts.</param>
/// <param name="timeoutMicros">The longest time that it waits for an answer; the shortest is a tenth.</param>
internal sealed class SimTransactionClient(SimCluster cluster, Prng random, long timeoutMicros)
{
    private const int MaxTries = 6;

    /// <summary>Commits a transaction.</summary>
    /// <param name="request">The transaction.</param>
    /// <param name="done">Takes the answer once, in an event of its own.</param>
    public void Commit(SimTransaction request, Action<SimCommit> done) => Try(request, 1, wasUnknown: false, done);

    private void Try(SimTransaction request, int tries, bool wasUnknown, Action<SimCommit> done) =>
        Send(request, answer =>
        {
            if (wasUnknown && answer.Fate == CommitFate.Refused) { answer = new(CommitFate.Unknown); }
            if (answer.Fate != CommitFate.Unknown || request.Id is null || tries == MaxTries) { done(answer); }
            else { cluster.After(random.Between(0, 50_000), () => Try(request, tries + 1, wasUnknown: true, done)); }
        });

    private void Send(SimTransaction request, Action<SimCommit> done)
    {
        int members = cluster.Options.HasStandby ? cluster.Nodes.Length : cluster.Options.Nodes;
        SimNode node = cluster.Nodes[random.Below(members)];
        if (node.Core is null)
        {
            cluster.After(Delay(), () => done(new(CommitFate.Refused)));
            return;
        }

        bool isOver = false;
        int life = node.Lives;
        long connection = 0;
        connection = node.Connect(() => Answer(new(CommitFate.Unknown)));
        cluster.After(random.Between(timeoutMicros / 10, timeoutMicros), () => Answer(new(CommitFate.Unknown)));
        cluster.After(Delay(), () =>
        {
            if (node.Lives != life || IsLost(cluster.ClientLinks.LoseRequestPercent, "request-lost")) { return; }
            node.Do(_ => cluster.Transactions!.Servers[node.Index].Serve(request, answer =>
            {
                if (!isOver && !IsLost(cluster.ClientLinks.LoseAnswerPercent, "answer-lost")) { Answer(answer); }
            }));
        });

        bool IsLost(int percent, string what)
        {
            if (!random.Chance(percent, 100)) { return false; }
            cluster.Strike("K1", what, node.Index);
            Answer(new(CommitFate.Unknown));
            return true;
        }

        void Answer(SimCommit answer)
        {
            if (isOver) { return; }
            isOver = true;
            node.HangUp(connection);
            cluster.Trace(node.Index, "transaction", (ulong)answer.Fate, $"{request.Id} {answer.Fate}");
            cluster.After(Delay(), () => done(answer));
        }
    }

    private long Delay() => random.Between(cluster.Options.MinDelayMicros, cluster.Options.MaxDelayMicros);
}
