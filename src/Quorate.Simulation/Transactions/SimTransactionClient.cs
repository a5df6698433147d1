using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Quorate.Core;

namespace Quorate.Simulation;

/// <summary>What a transaction asks of one keyspace.</summary>
/// <param name="Keyspace">The keyspace's name.</param>
internal sealed record SimPart(string Keyspace)
{
    /// <summary>The conditions: etcd keys with the revisions at which the client has read them.</summary>
    public List<(string Key, long ModRevision)> Unchanged { get; } = [];

    /// <summary>The operations, as in the JSON of a request.</summary>
    public List<JsonArray> Operations { get; } = [];
}

/// <summary>A transaction that a client wants to commit.</summary>
internal sealed class SimTransaction
{
    /// <summary>The id by which the client can repeat it; null if it has none.</summary>
    public string? Id { get; init; }

    /// <summary>One for each keyspace.</summary>
    public List<SimPart> Parts { get; init; } = [];

    /// <summary>Returns the part of a keyspace, which is added if it is new.</summary>
    public SimPart In(string keyspace)
    {
        if (Parts.Find(part => part.Keyspace == keyspace) is { } known) { return known; }
        Parts.Add(new(keyspace));
        return Parts[^1];
    }

    /// <summary>Adds an operation.</summary>
    /// <returns>The position of its result.</returns>
    public (int Part, int Operation) Add(string keyspace, params JsonNode?[] operation)
    {
        SimPart part = In(keyspace);
        part.Operations.Add(new(operation));
        return (Parts.IndexOf(part), part.Operations.Count - 1);
    }
}

/// <summary>What became of a transaction.</summary>
internal enum CommitFate
{
    /// <summary>It has committed.</summary>
    Committed,

    /// <summary>A condition was false. No request with its id has committed, or ever will.</summary>
    ConditionFailed,

    /// <summary>This request changed nothing, and never will.</summary>
    Refused,

    /// <summary>It may have committed, or may still commit.</summary>
    Unknown,
}

/// <summary>The answer to a transaction.</summary>
/// <param name="Fate">What became of it.</param>
internal sealed record SimCommit(CommitFate Fate)
{
    /// <summary>For each part and operation, the value that it has read; null if it has read none.</summary>
    public ImmutableArray<ImmutableArray<string?>> Results { get; init; } = [];

    /// <summary>The value that one operation has read.</summary>
    public string? this[(int Part, int Operation) position] => Results[position.Part][position.Operation];
}

/// <summary>Sends transactions to random nodes, and repeats those that have an id until it knows their outcome.</summary>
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
        SimNode node = cluster.Nodes[random.Below(cluster.Options.Nodes)];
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
