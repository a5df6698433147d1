using System.Diagnostics;
using System.Text.Json.Nodes;
using Quorate.Client;
using Quorate.Client.Calls;
using static Quorate.Lab.Lessons.Trials.Bank;

namespace Quorate.Lab.Lessons.Trials;

/// <summary>
/// Transfers money between two keyspaces with a saga, whose coordinator is down for three seconds after the debit and
/// then refunds it. Meanwhile a client pays from the first account.
/// </summary>
internal static class SagaTransfer
{
    private static readonly TimeSpan Down = TimeSpan.FromSeconds(3);

    public static async Task<JsonObject> RunAsync(TrialLab lab, CancellationToken stop)
    {
        await Trial.SettledAsync(lab.Nodes, TimeSpan.FromSeconds(20), stop);
        using RpcClient one = await OpenAsync(lab.Nodes, From, stop);
        using RpcClient other = await OpenAsync(lab.Nodes, To, stop);
        (KvClient from, KvClient to) = (one.Typed.Kv, other.Typed.Kv);

        // The debit and its record are one write, so the next coordinator finds what is left to do.
        await AddAsync(from, -Amount, [Op.Put(Saga, Trial.Text(Amount))], stop);
        Task back = Task.Delay(Down, stop);
        long began = Stopwatch.GetTimestamp();
        await AddAsync(from, -1, [], stop);
        double blocked = Stopwatch.GetElapsedTime(began).TotalSeconds;
        long underWay = (2 * Each) - 1 - await SumAsync(from, to, stop);
        await back;
        await AddAsync(
            from, Trial.NumberOf(await from.GetAsync(Saga, cancellationToken: stop)), [Op.Delete(Saga)], stop);
        return new()
        {
            ["blockedBySaga"] = Math.Round(blocked, 1),
            ["underWay"] = underWay,
            ["sumAfterSaga"] = await SumAsync(from, to, stop),
        };
    }

    private static async Task AddAsync(KvClient bank, long amount, Op[] also, CancellationToken stop)
    {
        while (true)
        {
            KeyValue account = (await bank.GetAsync(Account, cancellationToken: stop))!;
            Txn change = Txn.If(Compare.ModRevision(Account, Relation.Equal, account.ModRevision))
                .Then([Op.Put(Account, Trial.Text(Trial.NumberOf(account) + amount)), .. also]);
            if ((await bank.CommitAsync(change, stop)).Succeeded) { return; }
        }
    }

    private static async Task<long> SumAsync(KvClient from, KvClient to, CancellationToken stop) =>
        Trial.NumberOf(await from.GetAsync(Account, cancellationToken: stop))
        + Trial.NumberOf(await to.GetAsync(Account, cancellationToken: stop));
}
