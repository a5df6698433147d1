using System.Diagnostics;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Quorate.Cli;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Dashboard.Reports;
using Quorate.Lab.Processes;

namespace Quorate.Lab.Lessons.Trials;

/// <summary>Uploads an object, destroys a disk that holds it, and follows the repair.</summary>
internal static class LostDisk
{
    private const string Bucket = "lesson-lost-disk";
    private const string Key = "film";
    private const int Bytes = 16 * 1024 * 1024;
    private const int RangeBytes = 1024 * 1024;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    public static Task<JsonObject> RunAsync(TrialLab lab, string way, CancellationToken stop) => way switch
    {
        "upload" => UploadAsync(lab, stop),
        "destroy" => DestroyAsync(lab, stop),
        _ => AwaitRepairAsync(lab, stop),
    };

    private static async Task<JsonObject> UploadAsync(TrialLab lab, CancellationToken stop)
    {
        await CallAsync(lab, "write", new() { ["method"] = "PUT", ["key"] = "" }, [], stop);
        await CallAsync(lab, "write", new() { ["method"] = "PUT", ["length"] = Bytes }, Content(), stop);
        string[][] holders = await AwaitRedundancyAsync(lab, stop);
        return new() { ["chunks"] = holders.Length, ["replicas"] = holders.Sum(static chunk => chunk.Length) };
    }

    private static async Task<JsonObject> DestroyAsync(TrialLab lab, CancellationToken stop)
    {
        string[][] holders = await AwaitRedundancyAsync(lab, stop);
        int HeldBy(DevNode node) => holders.Count(chunk => chunk.Contains(MemberNames.IdOf(node.Id)));
        DevNode victim = lab.Cluster.Nodes.OrderBy(HeldBy).ThenBy(node => node != lab.Cluster.Leader).Last();
        int lost = HeldBy(victim);
        await DiskReplacement.DestroyAsync(lab.Cluster, victim, stop);

        byte[] expected = Content();
        int right = 0;
        for (int at = 0; at < Bytes; at += RangeBytes)
        {
            var question = new JsonObject { ["range"] = $"bytes={at}-{at + RangeBytes - 1}" };
            byte[] read = await CallAsync(lab, "read", question, null, stop);
            right += read.AsSpan().CommonPrefixLength(expected.AsSpan(at, RangeBytes));
        }

        return new() { ["member"] = victim.Name, ["lost"] = lost, ["wrongBytes"] = Bytes - right };
    }

    private static async Task<JsonObject> AwaitRepairAsync(TrialLab lab, CancellationToken stop)
    {
        long began = Stopwatch.GetTimestamp();
        string[][] holders = await AwaitRedundancyAsync(lab, stop);
        return new()
        {
            ["repaired"] = holders.Sum(static chunk => chunk.Length),
            ["repairSeconds"] = Math.Round(Stopwatch.GetElapsedTime(began).TotalSeconds, 1),
        };
    }

    // Waits until three running members hold each chunk, and returns their ids.
    private static async Task<string[][]> AwaitRedundancyAsync(TrialLab lab, CancellationToken stop)
    {
        if (lab.Cluster.Nodes.Length < 3)
        {
            throw new CliException(ExitCode.Precondition, "the lesson needs 'quorate dev' with three members or more");
        }

        for (; ; await Task.Delay(Pause, stop))
        {
            var question = new JsonObject { ["query"] = new JsonObject { ["chunks"] = "" } };
            JsonArray chunks = JsonNode.Parse(await CallAsync(lab, "read", question, null, stop))!["chunks"]!.AsArray();
            IEnumerable<string> running = lab.Cluster.Nodes.Where(static node => node.Status is not null)
                .Select(static node => MemberNames.IdOf(node.Id));
            string[][] holders = [.. chunks.Select(chunk => HoldersOf(chunk!).Intersect(running).ToArray())];
            if (holders.All(static chunk => chunk.Length >= 3)) { return holders; }
        }
    }

    private static IEnumerable<string> HoldersOf(JsonNode chunk) =>
        (chunk["holders"]?.AsArray() ?? []).Select(static holder => (string)holder!["member"]!);

    // Like any client, it repeats a request that meets an election. A conflict means that the bucket exists.
    private static async Task<byte[]> CallAsync(
        TrialLab lab, string route, JsonObject request, byte[]? content, CancellationToken stop)
    {
        request["bucket"] = Bucket;
        request["key"] ??= Key;
        for (; ; await Task.Delay(Pause, stop))
        {
            DashboardAnswer answer =
                await lab.CallAsync($"objects/{route}", request, content is null ? null : new MemoryStream(content));
            if (answer.Status is StatusCodes.Status200OK or StatusCodes.Status409Conflict)
            {
                return answer.Body.ToArray();
            }

            if (answer.Status is < StatusCodes.Status500InternalServerError
                or StatusCodes.Status507InsufficientStorage)
            {
                string error = (string)JsonNode.Parse(answer.Body.Span)!["error"]!;
                throw new CliException(ExitCode.Failed, error.TrimEnd('.'));
            }
        }
    }

    private static byte[] Content()
    {
        byte[] bytes = new byte[Bytes];
        new Random(Seed: 1).NextBytes(bytes);
        return bytes;
    }
}
