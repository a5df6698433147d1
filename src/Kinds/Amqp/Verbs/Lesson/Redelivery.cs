using System.Diagnostics;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Quorate.Amqp.Machine;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Doors.Dashboard;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Lab.Lessons.Trials;
using Quorate.Lab.Processes;

namespace Quorate.Amqp.Verbs.Lesson;

/// <summary>Kills a consumer or the leader while consumers hold jobs, and records what is delivered again.</summary>
internal static class Redelivery
{
    private const int Jobs = 10;
    private const ushort Prefetch = 3;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    /// <summary>Runs the trial in the way <c>kill-consumer</c> or <c>kill-leader</c>.</summary>
    public static async Task<JsonObject> RunAsync(TrialLab lab, string way, CancellationToken stop)
    {
        if (lab.Cluster.Nodes.Length < 3)
        {
            throw new CliException(ExitCode.Precondition, "the lesson needs 'quorate dev' with three members or more");
        }

        await Trial.SettledAsync(lab.Nodes, Patience, stop);
        DevNode leader = await FindLeaderAsync(lab, stop);
        using var victim = new Worker(stop);
        using var survivor = new Worker(stop);
        try
        {
            await victim.ConnectAsync(PortOf(leader));
            await survivor.ConnectAsync(PortOf(lab.Cluster.Nodes.First(node => node != leader && node.IsRunning)));
            await victim.PublishAsync(Jobs);

            // The delivery that follows an acknowledgement proves that the acknowledgement has been committed.
            List<Job> held = await victim.ConsumeAsync(Prefetch);
            Job finished = held[0];
            victim.Acknowledge(finished);
            held = [.. held[1..], await victim.NextAsync()];
            List<Job> received = await survivor.ConsumeAsync(Prefetch);
            string kept = Numbers(received);

            long began = Stopwatch.GetTimestamp();
            bool killsLeader = way == "kill-leader";
            if (killsLeader) { await KillAsync(lab, leader); }
            victim.Dispose();
            await DrainAsync(survivor, received, finished);
            List<Job> again = received.FindAll(static job => job.IsRedelivered);
            string suffix = killsLeader ? "AfterLeader" : "";
            return new()
            {
                ["member"] = leader.Name,
                [$"acknowledged{suffix}"] = finished.Number,
                [$"held{suffix}"] = Numbers(held),
                [$"kept{suffix}"] = kept,
                [$"again{suffix}"] = Numbers(again),
                [$"seconds{suffix}"] = Math.Round(Stopwatch.GetElapsedTime(began).TotalSeconds, 1),
                [$"done{suffix}"] = 1 + received.Count,
            };
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            throw new CliException(ExitCode.Failed, e.Message, e);
        }
    }

    // Acknowledges deliveries until every job but the finished one has arrived.
    private static async Task DrainAsync(Worker worker, List<Job> received, Job finished)
    {
        received.ForEach(worker.Acknowledge);
        while (received.Append(finished).DistinctBy(static job => job.Number).Count() < Jobs)
        {
            received.Add(await worker.NextAsync());
            worker.Acknowledge(received[^1]);
        }

        await worker.CloseAsync();
    }

    private static async Task<DevNode> FindLeaderAsync(TrialLab lab, CancellationToken stop)
    {
        using var client = new RpcClient(lab.Nodes, keyspace: AmqpKind.Machine.Name);
        for (; ; await Task.Delay(100, stop))
        {
            ulong id = (await client.CallAsync(Rpcs.Status, new StatusRequest(), Patience, stop)).Leader;
            if (lab.Cluster.Nodes.FirstOrDefault(node => node.Id.Value == id) is { IsRunning: true } leader)
            {
                return leader;
            }
        }
    }

    // The lab does it, so that its list of events shows it.
    private static async Task KillAsync(TrialLab lab, DevNode node)
    {
        DashboardAnswer answer = await lab.CallAsync("lab/do", new() { ["do"] = "kill", ["node"] = node.Name }, null);
        if (answer.Status != StatusCodes.Status200OK) { throw new IOException(answer.Outcome?.TrimEnd('.')); }
    }

    private static int PortOf(DevNode node) => node.PortOf(AmqpKind.Machine.Name);

    private static string Numbers(List<Job> jobs) => string.Join(", ", jobs.Select(static job => job.Number).Order());
}
