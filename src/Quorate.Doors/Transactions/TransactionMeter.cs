using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Metrics;
using Quorate.Doors.Traces;
using Quorate.Node;
using Quorate.Raft;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Transactions;

namespace Quorate.Doors.Transactions;

/// <summary>Counts the transactions of all drivers of one member, and writes the metrics. Thread-safe.</summary>
internal sealed class TransactionMeter() : CallMeter("transaction", Endings.Length)
{
    /// <summary>The words for the outcomes that it counts.</summary>
    public static readonly ImmutableArray<string> Endings =
        ["committed", "condition_failed", "refused", "conflict", "unavailable", "unknown", "repeated"];

    /// <summary>The words for the values of <see cref="TransactionDetail"/>.</summary>
    public static readonly ImmutableArray<string> DetailNames =
        ["read", "retries", "invalid", "missing", "too_large", "denied", "no_space", "duplicate"];

    private readonly long[] _details = new long[DetailNames.Length];
    private long _attempts;

    /// <summary>Takes the transactions that are traced; null if tracing is off.</summary>
    public RequestTraces? Traces { get; init; }

    /// <summary>The transactions with each of the <see cref="Endings"/>, and then the attempts.</summary>
    public IEnumerable<long> Counts => Endings.Select((_, i) => Ended(i)).Append(Volatile.Read(ref _attempts));

    /// <summary>The count for each of the <see cref="DetailNames"/>.</summary>
    public IEnumerable<long> Details => DetailNames.Select((_, i) => Volatile.Read(ref _details[i]));

    /// <summary>The word by which metrics and traces name an outcome.</summary>
    public static string WordOf(TransactionOutcome outcome) => Endings[EndingOf(outcome)];

    /// <summary>Writes what the shards hold. Only leaders report, so that sums count a shard once.</summary>
    /// <param name="page">The page.</param>
    /// <param name="node">This member.</param>
    /// <param name="only">The only keyspace that the reader may know of; null for all.</param>
    public static void WriteShards(MetricsText page, INodeClient node, string? only)
    {
        KeyspaceList list = node.Keyspaces;
        (string Name, (bool Leads, TransactionCounts Counts)[] Shards)[] keyspaces =
        [
            .. list.All.Select(static keyspace => (keyspace.Name, keyspace.Shards))
                .Prepend((Name: KeyspaceRules.DefaultName, Shards: [ShardId.First]))
                .Where(keyspace => only is null || keyspace.Name == only)
                .Select(keyspace => (keyspace.Name, keyspace.Shards.Select(node.StatusOf).OfType<ShardStatus>()
                    .Select(static status => (status.Role == Role.Leader, status.Transactions)).ToArray())),
        ];
        Write("quorate_transaction_prepared_parts", "Parts that wait for a decision.", static one => one.Prepared);
        Write("quorate_transaction_overdue_parts", "Prepared parts older than 10 s.", static one => one.Overdue);
        Write("quorate_transaction_locks", "Locks of prepared parts.", static one => one.Locks);
        Write("quorate_transaction_commit_records", "Commit records of coordinators.", static one => one.Records);
        Write("quorate_transaction_closed_gates", "Gates that refuse transactions.", static one => one.ClosedGates);
        page.One(
            "quorate_transaction_mismatches_total", "counter",
            "Parts whose results at commit differed from their trial run, on this member's replicas.",
            keyspaces.Sum(static keyspace => keyspace.Shards.Sum(static shard => shard.Counts.Mismatches)));

        // An idle keyspace has no sample, because a cluster may have thousands.
        void Write(string name, string help, Func<TransactionCounts, long> count)
        {
            page.Begin(name, "gauge", $"{help} A shard's leader reports them.");
            foreach ((string keyspace, (bool Leads, TransactionCounts Counts)[] shards) in keyspaces)
            {
                long sum = shards.Where(static shard => shard.Leads).Sum(shard => count(shard.Counts));
                if (sum > 0 || keyspace == (only ?? KeyspaceRules.DefaultName))
                {
                    page.Sample(name, sum, ("keyspace", keyspace));
                }
            }
        }
    }

    /// <summary>Counts an attempt.</summary>
    public void NoteAttempt() => Interlocked.Increment(ref _attempts);

    /// <summary>Counts that a transaction runs again.</summary>
    public void NoteRetry() => Note(TransactionDetail.Retry);

    /// <summary>Counts a transaction that has ended.</summary>
    /// <param name="outcome">How it has ended.</param>
    /// <param name="took">Its duration.</param>
    /// <param name="isRead">True if it only reads.</param>
    /// <param name="reason">The reason of a refusal, if the caller knows more than the outcome says.</param>
    public void NoteOutcome(
        TransactionOutcome outcome, TimeSpan took, bool isRead = false, TransactionDetail? reason = null)
    {
        int ending = EndingOf(outcome);
        Note(ending, took);
        if (isRead && Endings[ending] == "committed") { Note(TransactionDetail.Read); }
        if (Endings[ending] == "refused") { Note(reason ?? ReasonOf(outcome.Status)); }
    }

    /// <summary>Writes what it has counted.</summary>
    public void Write(MetricsText page)
    {
        page.Begin("quorate_transactions_total", "counter", "Transactions that this member has driven, by outcome.");
        for (int i = 0; i < Endings.Length; i++)
        {
            page.Sample("quorate_transactions_total", Ended(i), ("outcome", Endings[i]));
        }

        page.One(
            "quorate_transaction_attempts_total", "counter",
            "Attempts of those transactions. A conflict causes another attempt.", Volatile.Read(ref _attempts));
        (long[] counts, double sum) = Times;
        page.Begin("quorate_transaction_duration_seconds", "histogram", "Transaction latency, with all attempts.");
        page.Histogram("quorate_transaction_duration_seconds", Bounds, counts, sum);
    }

    private void Note(TransactionDetail detail) => Interlocked.Increment(ref _details[(int)detail]);

    private static TransactionDetail ReasonOf(TransactionStatus refusal) => refusal switch
    {
        TransactionStatus.Invalid => TransactionDetail.Invalid,
        TransactionStatus.Denied => TransactionDetail.Denied,
        TransactionStatus.NoSpace => TransactionDetail.NoSpace,
        _ => TransactionDetail.Duplicate,
    };

    private static int EndingOf(TransactionOutcome outcome) => Endings.IndexOf(outcome.Status switch
    {
        TransactionStatus.IdReused or TransactionStatus.Displaced => "refused",
        TransactionStatus.Passed => "repeated",
        _ when outcome.IsRepeated => "repeated",
        TransactionStatus.Done => "committed",
        TransactionStatus.ConditionFailed => "condition_failed",
        TransactionStatus.Invalid or TransactionStatus.Denied or TransactionStatus.NoSpace => "refused",
        TransactionStatus.Wait or TransactionStatus.Conflict => "conflict",
        TransactionStatus.Unknown => "unknown",
        _ => "unavailable",
    });
}
