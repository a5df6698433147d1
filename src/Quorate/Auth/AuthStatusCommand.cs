using System.CommandLine;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Quorate.Admin;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.StateMachines.Cluster;

namespace Quorate.Auth;

/// <summary><c>quorate auth status</c>.</summary>
internal static class AuthStatusCommand
{
    /// <summary>Creates the command.</summary>
    public static Command Create()
    {
        var (endpoints, timeout, format) = (Common.Endpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "status",
            "Show whether authentication is enabled, and list the open ports and keyspaces. The status needs no login. "
            + "The list needs the role root once authentication is enabled, and is left out with --keyspace.",
            "quorate auth status", "quorate auth status --user root", "quorate auth status --format json")
        {
            endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, stop) =>
        {
            using RpcClient client = Common.Client(parsed, endpoints);
            TimeSpan time = Common.TimeoutOf(parsed, timeout);
            AuthStatusResponse status = await VerbCalls.CallAsync(
                client, Rpcs.AuthStatus, new AuthStatusRequest(), time, isWrite: false, stop);
            ExposureResult? exposure = endpoints.Keyspace(parsed) is null or KeyspaceRules.DefaultName
                ? await ExposureResult.AskAsync(client, time, stop)
                : null;
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (Common.IsJson(parsed, format)) { output.WriteLine(Json(status, exposure)); }
            else { Write(output, status, exposure); }
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static void Write(TextWriter output, AuthStatusResponse status, ExposureResult? exposure)
    {
        output.WriteLine($"Authentication Status: {(status.Enabled ? "true" : "false")}");
        output.WriteLine($"AuthRevision: {status.AuthRevision}");
        if (exposure is null) { return; }
        if (exposure.List is not { } list)
        {
            output.WriteLine($"Open ports and keyspaces are not listed: {exposure.Problem}; {exposure.Advice}.");
            return;
        }

        output.WriteLine($"Cluster Locked: {(list.Locked ? "true" : "false")}");
        ExposureEntry[] shown = [.. list.Entries.Where(static entry => entry.State != ExposureRules.Closed)];
        output.WriteLine();
        if (shown.Length == 0) { output.WriteLine("No port or keyspace is open to anonymous clients."); }
        foreach (ExposureEntry entry in shown)
        {
            output.WriteLine($"{entry.State,-11} {ExposureResult.NameOf(entry)}");
            output.WriteLine($"{"",11} why: {entry.Reason}");
            output.WriteLine($"{"",11} fix: {entry.Fix}");
        }
    }

    // The status keeps its exact form, which scripts may match as text, and the list follows as one more key.
    private static string Json(AuthStatusResponse status, ExposureResult? exposure)
    {
        string json = KvOutput.JsonOf(status);
        string? more = exposure switch
        {
            null => null,
            { List: IMessage list } => $"\"exposure\": {KvOutput.JsonOf(list)}",
            _ => $"\"exposure_error\": {JsonValue.Create(exposure.Problem).ToJsonString()}",
        };
        return more is null ? json : $"{json[..^1].TrimEnd()}{(status.CalculateSize() > 0 ? "," : "")} {more} }}";
    }
}
