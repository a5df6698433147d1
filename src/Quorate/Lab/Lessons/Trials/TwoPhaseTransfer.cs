using System.Diagnostics;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Client;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Host;
using Quorate.Lab.Processes;

namespace Quorate.Lab.Lessons.Trials;

/// <summary>
/// Transfers money between two keyspaces with <c>POST /v1/transactions</c>. The member that takes the request also
/// leads the coordinator's shard, and is killed between two phases. Meanwhile a client pays from the locked account.
/// </summary>
internal static class TwoPhaseTransfer
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    public static async Task<JsonObject> RunAsync(TrialLab lab, string way, CancellationToken stop)
    {
        if (lab.Cluster.Nodes.Length < 3)
        {
            throw new CliException(ExitCode.Precondition, "the lesson needs 'quorate dev' with three members or more");
        }

        await Trial.SettledAsync(lab.Nodes, Patience, stop);
        using RpcClient from = await Bank.OpenAsync(lab.Nodes, Bank.From, stop);
        using RpcClient to = await Bank.OpenAsync(lab.Nodes, Bank.To, stop);
        ulong leader = (await to.CallAsync(Rpcs.Status, new StatusRequest(), Patience, stop)).Leader;
        DevNode coordinator = lab.Cluster.Nodes.FirstOrDefault(node => node.Id.Value == leader)
            ?? throw new CliException(ExitCode.Precondition, $"the keyspace {Bank.To} has no leader");
        bool isDecided = way == "after-decision";
        await coordinator.DieBeforeAsync(isDecided ? LabSurroundings.Settle : LabSurroundings.Decide, stop);
        await TransferAsync(coordinator, stop);
        coordinator.Kill();

        long began = Stopwatch.GetTimestamp();
        using var survivors = new RpcClient([.. lab.Nodes.Where((_, i) => lab.Cluster.Nodes[i] != coordinator)]);
        await PayAsync(survivors.Typed, stop);
        double blocked = Math.Round(Stopwatch.GetElapsedTime(began).TotalSeconds, 1);
        (long first, long second) = (0, 0);
        await survivors.Typed.RunTransactionAsync(
            async both => (first, second) = (await BalanceAsync(both, Bank.From), await BalanceAsync(both, Bank.To)),
            stop);
        string suffix = isDecided ? "AfterDecision" : "";
        return new()
        {
            ["member"] = coordinator.Name,
            [$"blocked{suffix}"] = blocked,
            [$"moved{suffix}"] = second - Bank.Each,
            [$"sum{suffix}"] = first + second,
        };
    }

    // The first etcd keyspace of a request is its coordinator. No answer comes, because the member dies.
    private static async Task TransferAsync(DevNode coordinator, CancellationToken stop)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var request = new StringContent($$"""
            {"parts":[{"keyspace":"{{Bank.To}}","then":[["put","{{Bank.Account}}",{{Bank.Each + Bank.Amount}}]]},
              {"keyspace":"{{Bank.From}}","then":[["put","{{Bank.Account}}",{{Bank.Each - Bank.Amount}}]]}]}
            """);
        try
        {
            using HttpResponseMessage answer =
                await http.PostAsync(new Uri($"{coordinator.ClientUrl}/v1/transactions"), request, stop);
            coordinator.Kill();
            throw new CliException(ExitCode.Failed, $"the transfer ended early with status {(int)answer.StatusCode}");
        }
        catch (HttpRequestException)
        {
            while (coordinator.IsRunning) { await Task.Delay(Pause, stop); }
        }
    }

    private static Task<TransactionResult> PayAsync(QuorateClient client, CancellationToken stop) =>
        client.RunTransactionAsync(
            async payment =>
                payment.Etcd(Bank.From).Put(Bank.Account, Trial.Text(await BalanceAsync(payment, Bank.From) - 1)),
            stop);

    private static async Task<long> BalanceAsync(QuorateTransaction transaction, string keyspace) =>
        Trial.NumberOf(await transaction.Etcd(keyspace).GetAsync(Bank.Account));
}
