using Quorate.Simulation.Checkers;

namespace Quorate.Simulation;

/// <summary>
/// Transfers between accounts in several keyspaces, whose sum is always 0. A transfer also writes two receipts without
/// a condition, so the final state shows how often each of those parts was executed.
/// </summary>
internal sealed record BankWorkload : TransactionWorkload
{
    private readonly List<Transfer> _transfers = [];

    /// <inheritdoc/>
    public override string Name => "bank";

    /// <inheritdoc/>
    public override void Finish(SimCluster cluster)
    {
        long[] balances = new long[Keys];
        foreach (Transfer transfer in _transfers)
        {
            long[] times = [.. transfer.Receipts.Select(name => FinalValue(cluster, name, transfer.Name).Version)];
            bool isRight = times.Distinct().ToArray() is [var all] && transfer.Fate switch
            {
                CommitFate.Committed => all == 1,
                CommitFate.Unknown => all <= 1,
                _ => all == 0,
            };
            cluster.Demand(
                isRight, SimCheck.Histories,
                $"{transfer.Name} is {transfer.Fate}, and its receipts were written {string.Join(" and ", times)} times");
            foreach ((int account, long amount) in transfer.Changes) { balances[account] += times[0] * amount; }
        }

        for (int account = 0; account < Keys; account++)
        {
            long balance = Number(FinalValue(cluster, KeyspaceOf(account), KeyOf(account)).Value);
            cluster.Demand(
                balance == balances[account], SimCheck.Histories,
                $"account {account} has {balance}, but the committed transfers give {balances[account]}");
        }
    }

    /// <inheritdoc/>
    protected override void Ask(Session session)
    {
        if (session.Random.Chance(1, 5)) { Audit(session); }
        else { Move(session); }
    }

    private static string KeyOf(int account) => $"account/{Text(account)}";

    private string KeyspaceOf(int account) => Keyspaces[account % Keyspaces.Length];

    private void Audit(Session session)
    {
        HistoryOperation operation = Invoke(session.Cluster, "audit");
        var request = new SimTransaction();
        foreach (int account in Enumerable.Range(0, Keys).OrderBy(_ => session.Random.Next()))
        {
            request.Add(KeyspaceOf(account), "get", KeyOf(account));
        }

        session.Commit(request, answer =>
        {
            long sum = answer.Results.Sum(static part => part.Sum(Number));
            session.Cluster.Demand(sum == 0, SimCheck.Histories, $"the accounts have a sum of {sum}");
            session.End(operation, answer.Fate);
        });
    }

    private void Move(Session session)
    {
        // A transfer without accounts has no condition that would stop a second execution.
        long amount = 1 + session.Random.Below(100);
        int accounts = session.Random.Chance(1, 4) ? 0 : 2;
        var transfer = new Transfer(
            $"transfer/{Text(_transfers.Count)}",
            [.. Enumerable.Range(0, Keys).OrderBy(_ => session.Random.Next()).Take(Keys < 2 ? 0 : accounts)
                .Zip([amount, -amount])],
            [.. Keyspaces.OrderBy(_ => session.Random.Next()).Take(2)]);
        _transfers.Add(transfer);
        HistoryOperation operation = Invoke(session.Cluster, "transfer", transfer.Name);
        session.Read([.. transfer.Changes.Select(one => (KeyspaceOf(one.Account), KeyOf(one.Account)))], seen =>
        {
            if (seen is null)
            {
                session.End(operation, CommitFate.Refused);
                return;
            }

            var request = new SimTransaction { Id = session.Random.Chance(2, 3) ? transfer.Name : null };
            foreach (string keyspace in transfer.Receipts) { request.Add(keyspace, "put", transfer.Name, "paid"); }
            foreach ((Seen account, (_, long change)) in seen.Zip(transfer.Changes))
            {
                request.In(account.Keyspace).Unchanged.Add((account.Key, account.ModRevision));
                request.Add(account.Keyspace, "put", account.Key, Text(Number(account.Value) + change));
            }

            session.Commit(request, answer => session.End(operation, transfer.Fate = answer.Fate));
        });
    }

    private sealed record Transfer(string Name, (int Account, long Amount)[] Changes, string[] Receipts)
    {
        public CommitFate Fate { get; set; } = CommitFate.Refused;
    }
}
