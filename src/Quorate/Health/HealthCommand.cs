using System.CommandLine;
using System.Globalization;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Settings;

namespace Quorate.Health;

/// <summary><c>quorate health</c>.</summary>
internal static class HealthCommand
{
    /// <summary>Creates the verb.</summary>
    public static Command Create()
    {
        var cluster = new Option<bool>("--cluster")
        {
            Description = "Check all members of the cluster, not only the given endpoints. Also exit with code 10 "
                + "unless the data is safe, as 'quorate cluster status' does.",
        };
        var watch = new Option<bool>("--watch")
        {
            Description = "Repeat the check until Ctrl+C, and print changes. JSON output has every check.",
        };
        var interval = new Option<double>("--interval")
        {
            Description = "Time between checks with --watch. A plain number means seconds. Default: 1s.",
            HelpName = "duration",
            CustomParser = Quantity.Seconds,
            DefaultValueFactory = _ => 1,
        };
        var count = new Option<int>("--count")
        {
            Description = "Number of checks with --watch. Default: 0, until Ctrl+C.",
            HelpName = "number",
        };
        var (endpoints, timeout, format) = (Common.Endpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "health",
            "Check the health of each endpoint. A healthy endpoint is reachable, has a leader, is not far behind, has "
            + "no alarms and serves a linearizable read. A full or stalled disk or a failing background task also "
            + "makes it unhealthy. No login is required. Exit code 10 if an endpoint is unhealthy, 4 if none is "
            + "reachable.",
            "quorate health", "quorate health --cluster --format json", "quorate health --endpoints http://127.0.0.1:2379,http://127.0.0.1:22379 --watch")
        {
            cluster, watch, interval, count, endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, _) =>
        {
            TimeSpan wait = Common.TimeoutOf(parsed, timeout);
            EndpointAccess access = endpoints.Access(parsed);
            bool isJson = Common.IsJson(parsed, format);
            TextWriter output = parsed.InvocationConfiguration.Output;
            double pause = parsed.GetValue(interval);
            if (pause is not (>= 0.1 and <= 3600)) { throw new CliException(ExitCode.Usage, $"--interval is {pause}; it must be 0.1 to 3600 seconds."); }
            int looks = !parsed.GetValue(watch) ? 1 : parsed.GetValue(count) is > 0 and int wanted ? wanted : int.MaxValue;
            Uri[] asked = Common.EndpointUris(parsed, endpoints);
            if (parsed.GetValue(cluster)) { asked = await MembersAsync(asked, access, wait); }
            using var signals = new StopSignals();
            return (int)await RunAsync(LookAsync, TimeSpan.FromSeconds(pause), looks, isJson, output, signals.Token);

            async Task<HealthLook> LookAsync()
            {
                HealthLook look = await HealthLook.TakeAsync(asked, access, wait, CancellationToken.None);
                return await look.WithSafetyAsync(access, parsed.GetValue(cluster), wait);
            }
        });
        return verb;
    }

    private static async Task<ExitCode> RunAsync(
        Func<Task<HealthLook>> take, TimeSpan pause, int looks, bool isJson, TextWriter output, CancellationToken stop)
    {
        ExitCode code = ExitCode.Ok;
        string gist = "";
        for (int i = 0; i < looks; i++)
        {
            HealthLook look = await take();
            code = look.Code;
            if (isJson)
            {
                output.WriteLine(look.Json().ToJsonString());
            }
            else if (look.Gist != gist)
            {
                if (looks > 1) { output.WriteLine(DateTimeOffset.Now.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture)); }
                look.Write(output);
            }

            output.Flush();
            gist = look.Gist;
            if (i + 1 < looks) { await Task.Delay(pause, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing); }
            if (stop.IsCancellationRequested || OutputPipe.IsClosed(output)) { break; }
        }

        return code;
    }

    /// <summary>A client URL of each member. Members that have not started yet have none.</summary>
    public static async Task<Uri[]> MembersAsync(Uri[] endpoints, EndpointAccess access, TimeSpan timeout)
    {
        using RpcClient client = (access with { Keyspace = null }).Connect(endpoints);
        MemberListResponse members = await VerbCalls.CallAsync(
            client, Rpcs.MemberList, new MemberListRequest(), timeout, isWrite: false, CancellationToken.None);
        Uri[] urls = [.. members.Members.Where(m => m.ClientURLs.Count > 0).Select(EndpointOf)];
        return urls.Length > 0 ? urls : endpoints;
    }

    /// <summary>The first URL of a member that can be called. If there is none, a relative one that shows what it tells.</summary>
    internal static Uri EndpointOf(Member member) =>
        member.ClientURLs.Select(text => ServerUrl.TryParse(text, out ServerUrl? url) is null ? new Uri(url!.Text) : null).FirstOrDefault(url => url is not null)
            ?? new Uri($"./{member.Name}={member.ClientURLs[0]}", UriKind.Relative);
}
