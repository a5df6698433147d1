using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Traces;
using Quorate.Node;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Transactions;
using static Quorate.StateMachines.Transactions.TransactionCommand;

namespace Quorate.Doors.Transactions;

/// <summary>The trace of one transaction, with a span for each command that its driver sends.</summary>
internal sealed class TransactionTrace
{
    private const string Name = "transaction";
    private const int MaxSteps = 1000;

    private readonly long _begun = Stopwatch.GetTimestamp();
    private readonly ConcurrentQueue<TracedStep> _steps = [];
    private readonly INodeClient _node;
    private readonly RequestTraces _traces;
    private readonly ActivityContext _parent;
    private Task _lastRound = Task.CompletedTask;
    private ShardId _coordinator;

    private TransactionTrace(INodeClient node, RequestTraces traces, ActivityContext parent)
    {
        (_node, _traces, _parent) = (node, traces, parent);
        ActivityTraceId trace = parent.TraceId == default ? ActivityTraceId.CreateRandom() : parent.TraceId;
        Span = new(trace, ActivitySpanId.CreateRandom(), ActivityTraceFlags.Recorded);
    }

    /// <summary>The ids of the transaction's own span.</summary>
    public ActivityContext Span { get; }

    /// <summary>Begins a trace. Returns null if the transaction is not sampled.</summary>
    public static TransactionTrace? Begin(INodeClient node, RequestTraces? traces, string? traceParent) =>
        traces is not null && traces.Wants(traceParent, maySample: true, out ActivityContext parent)
            ? new(node, traces, parent)
            : null;

    /// <summary>Sends the commands of a round in parallel, and records a span for each.</summary>
    public Task<TransactionReply[]> SendAsync(ImmutableArray<ShardCommand> commands)
    {
        Task<TransactionReply[]> round = Task.WhenAll(commands.Select(SendAsync));
        _lastRound = round;
        return round;
    }

    /// <summary>Ends the trace. The participants may settle after the client has its response.</summary>
    public async Task EndAsync(TransactionOutcome outcome)
    {
        TimeSpan took = Stopwatch.GetElapsedTime(_begun);
        await _lastRound.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        string word = TransactionMeter.WordOf(outcome);
        string status = outcome.Status == TransactionStatus.Done ? "ok" : word;
        _traces.Add(new(
            Name, new(DoorNames.Transactions, Name, [], took, status, "", "", Times: null), _begun, _parent,
            _coordinator, [new("quorate.transaction.outcome", word)])
        {
            Error = outcome.IsTransient || outcome.Status == TransactionStatus.Unknown ? word : null,
            Steps = [.. _steps.OrderBy(static step => step.Begun)],
            Span = Span,
        });
    }

    private async Task<TransactionReply> SendAsync(ShardCommand sent)
    {
        long begun = Stopwatch.GetTimestamp();
        TransactionReply reply = await _node.SendAsync(sent).ConfigureAwait(false);
        (string name, AttemptId? attempt) = sent.Command switch
        {
            Claim => ("claim", (AttemptId?)null),
            Prepare prepare => ("prepare", prepare.Attempt),
            Decide decide => ("decide", decide.Attempt),
            Resolve resolve => ("resolve", resolve.Attempt),
            _ => ("settle", ((Settle)sent.Command).Attempts[0].Attempt),
        };
        if (sent.Command is Decide) { _coordinator = sent.Shard; }
        if (_steps.Count >= MaxSteps) { return reply; }
        string keyspace =
            sent.Shard == ShardId.First ? KeyspaceRules.DefaultName : _node.Keyspaces.Find(sent.Shard)?.Name ?? "";
        _steps.Enqueue(new($"{name} {keyspace}", begun, Stopwatch.GetTimestamp(),
        [
            new("quorate.keyspace", keyspace), new("quorate.shard", (long)sent.Shard.Value),
            new("quorate.transaction.attempt", attempt?.ToString() ?? ""),
            new("quorate.transaction.reply", TraceNames.Constant(reply.Status)),
        ]));
        return reply;
    }
}
