using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.FrontDoors.Host;
using Quorate.FrontDoors.Transactions;
using Quorate.Node;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;
using Quorate.StateMachines.Transactions;

namespace Quorate.Simulation;

/// <summary>The production door of transactions on one simulated node, with its driver and its recovery.</summary>
internal sealed class SimTransactionServer : SimDoorServer
{
    private const long StartMicros = 100_000;

    private static readonly Keyspace First =
        new(KeyspaceRules.DefaultName, ShardId.First, Catalog.KeyValue.Id, [], QuotaBytes: 0);

    private readonly SimCluster _cluster;
    private readonly Prng _random;
    private (int Life, TransactionDoor Door)? _open;
    private int _requests;

    public SimTransactionServer(SimCluster cluster, SimNode node, Prng random)
        : base(node, ShardId.First)
    {
        (_cluster, _random) = (cluster, random);
        cluster.After(0, KeepOpen);
    }

    /// <summary>True if it works on no request.</summary>
    public bool IsIdle => !IsOpen || _requests == 0;

    private bool IsOpen => _open?.Life == Node.Lives;

    /// <summary>Serves a client's request. Call it only within <see cref="SimNode.Do"/>.</summary>
    /// <param name="request">The request.</param>
    /// <param name="answer">Takes the answer, unless the node dies first.</param>
    public void Serve(SimTransaction request, Action<SimCommit> answer)
    {
        SimDoorNode door = TryOpen()!;
        var result = new SimCommit(CommitFate.Unknown);
        _requests++;
        door.Step(() => _ = RunAsync(door, CommitAsync, () =>
        {
            _requests--;
            answer(result);
        }));

        async Task CommitAsync()
        {
            ImmutableArray<PlannedPart> parts = [.. request.Parts.Select(Plan)];
            TransactionOutcome outcome = await _open!.Value.Door.Driver.RunAsync(new(() => new(new TransactionPlan(parts)))
            {
                Client = request.Id is { } id ? ClientId.Of(Encoding.UTF8.GetBytes(id), []) : null,
                AwaitsSettle = true,
            }).ConfigureAwait(false);
            result = outcome.Status switch
            {
                TransactionStatus.Done => new(CommitFate.Committed)
                {
                    Results = [.. outcome.Results.OrderBy(static part => part.Label.Span[0]).Select(ResultsOf)],
                },
                TransactionStatus.ConditionFailed => new(CommitFate.ConditionFailed),
                TransactionStatus.Unknown => result,
                _ => new(CommitFate.Refused),
            };
        }
    }

    protected override Keyspace FindKeyspace() => First;

    protected override SimDoorNode Open(Keyspace keyspace)
    {
        Prng life = _random.Split((ulong)Node.Lives);
        var door = new SimDoorNode(_cluster, Node, life.Split(0));
        var log = new SimDoorLog(_cluster, Node, door);
        door.Supervisor = new(log, door);
        door.ShardCalls = new SimShardCalls(_cluster, Node, door, doors: [], life.Split(1));
        (_open, _requests) = ((Node.Lives, new(door, door, log)), 0);
        door.Begin(_open.Value.Door.Start);
        return door;
    }

    protected override Task ServeAsync(ConnectionContext connection) =>
        throw new NotSupportedException("The door of transactions has no port.");

    protected override async ValueTask<ProposeResult> AnswerAsync(ShardRequest question, CancellationToken stop)
    {
        ShardAnswer answer =
            await _open!.Value.Door.AnswerAsync(question.Shard, question.Body, stop).ConfigureAwait(false);
        return new(answer.Outcome, answer.Reply);
    }

    private static ImmutableArray<string?> ResultsOf(PartResult part) =>
    [
        .. KvPart.ReadResults(part.Bytes.Span)
            .Select(static one => one.Record is { } record ? Encoding.UTF8.GetString(record.Value.Span) : null),
    ];

    private PlannedPart Plan(SimPart part, int position) => new(
        _cluster.Created.Find(part.Keyspace)!.Shard,
        KvPart.Encode(
            [.. part.Unchanged.Select(static one => new KvCompare
            {
                Key = Encoding.UTF8.GetBytes(one.Key),
                Target = KvCompareTarget.Mod,
                Number = one.ModRevision,
            })],
            [.. part.Operations.Select(static KvCommand.Op (one) =>
            {
                byte[] key = Encoding.UTF8.GetBytes((string)one[1]!);
                return (string)one[0]! switch
                {
                    "put" => new KvCommand.Put(key, Encoding.UTF8.GetBytes((string)one[2]!))
                    {
                        Lease = one is [_, _, _, JsonObject options] ? (long)options["lease"]! : 0,
                    },
                    "get" => new KvCommand.Range(new() { Key = key }),
                    _ => new KvCommand.DeleteRange(key, default),
                };
            })],
            caller: null))
    {
        Label = new[] { (byte)position },
    };

    // Recovery runs even if no request reaches the node.
    private void KeepOpen()
    {
        if (!IsOpen) { Node.Do(_ => TryOpen()); }
        _cluster.After(StartMicros, KeepOpen);
    }
}
