using System.CommandLine;
using System.Text.Json.Nodes;
using Quorate.Auth;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Host;
using Quorate.Node.Encryption;
using Quorate.Node.Files;
using Quorate.Settings;

namespace Quorate.Doctor;

/// <summary><c>quorate doctor</c>: what would keep a server from running well here. Changes nothing.</summary>
internal static class DoctorCommand
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(7);

    /// <summary>Creates the verb.</summary>
    public static Command Create()
    {
        var options = new SettingOptions();
        Option<string> format = Common.Format();
        EndpointsOption endpoints = Common.ClusterEndpoints();
        endpoints.Description = "Comma-separated addresses of members to ask for the open ports and keyspaces. "
            + "Default: the client URL of the settings, if that server is running.";
        var verify = new Option<uint>("--verify-seconds")
        {
            Description = "How long to verify the tables and chunks of a stopped server. Its log is always read "
                + "completely.",
            DefaultValueFactory = static _ => (uint)DamageChecks.DefaultTime.TotalSeconds,
        };
        var verb = new Verb(
            "doctor",
            "Diagnose this machine and a server's settings. Give the settings as for 'quorate start'. The checks cover "
            + "file limits, memory, the clock, disk space, fsync latency, the data directory, damaged files, ports, "
            + "certificates, the other members, and the ports and keyspaces that are open to anonymous clients. Each "
            + "finding explains its cause and what to do. The command changes nothing. Exit code 10 if it finds a "
            + "problem.",
            "quorate doctor", "quorate doctor --config /etc/quorate.json", "quorate doctor --data-dir /var/lib/quorate --format json")
        {
            format,
            endpoints,
            verify,
        };
        options.AddTo(verb);
        verb.SetAction(async (parsed, stop) =>
        {
            var problems = new List<string>();
            ServerSettings settings = options.Read(parsed, problems, out _);
            List<Finding> findings =
                await ExamineAsync(settings, problems, TimeSpan.FromSeconds(parsed.GetValue(verify)));
            findings.Add(SystemCallChecks.Run(SystemCallChecks.All));
            if (problems.Count == 0)
            {
                using RpcClient? client = ClientOf(parsed, endpoints, settings, IsRunning(findings));
                findings.AddRange(AccessChecks.All(
                    settings, client is null ? null : await ExposureResult.AskAsync(client, CallTimeout, stop)));
            }

            TextWriter output = parsed.InvocationConfiguration.Output;
            if (Common.IsJson(parsed, format)) { output.WriteLine(Json(findings).ToJsonString()); }
            else { Write(output, findings); }
            return (int)(findings.Exists(f => f.Severity == Severity.Problem) ? ExitCode.Unhealthy : ExitCode.Ok);
        });
        return verb;
    }

    /// <summary>Makes all checks.</summary>
    /// <param name="settings">As read.</param>
    /// <param name="problems">What is wrong with them.</param>
    /// <param name="verifyTime">See <see cref="DiskChecks.All"/>.</param>
    public static async Task<List<Finding>> ExamineAsync(
        ServerSettings settings, IReadOnlyCollection<string> problems, TimeSpan? verifyTime = null)
    {
        Finding? encryption = CheckKeys(settings, out MasterKeys? masters);
        List<Finding> findings =
        [
            MachineChecks.Files(OpenFiles.Count().Limit), MachineChecks.Memory(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes), MachineChecks.Clock(),
            .. DiskChecks.All(settings.DataDir, verifyTime, masters), .. SettingChecks.Settings(settings, problems),
        ];
        if (encryption is not null) { findings.Add(encryption); }
        if (problems.Count > 0) { return findings; }
        findings.AddRange(SettingChecks.Machine(settings, IsRunning(findings)));
        findings.AddRange(SettingChecks.Certificates(settings, DateTimeOffset.UtcNow));
        findings.AddRange(await SettingChecks.PeersAsync(settings));
        return findings;
    }

    // Returns null if the settings name no keys.
    private static Finding? CheckKeys(ServerSettings settings, out MasterKeys? masters)
    {
        masters = null;
        try
        {
            masters = ServerEncryption.LoadKeys(settings);
            if (ServerEncryption.Exposures(settings, masters).FirstOrDefault() is { } exposure)
            {
                return Finding.Warning("encryption", exposure, "other people can use the key", "rotate the key");
            }

            return masters is null ? null : Finding.Ok("encryption", $"the current master key is {masters.Current}");
        }
        catch (MasterKeyException e)
        {
            return Finding.Problem("encryption", e.Message, "the server does not start", "correct the key's source");
        }
    }

    private static bool IsRunning(List<Finding> findings) => findings.Exists(
        static f => f.Check == "data-directory" && f.What.Contains("in use by", StringComparison.Ordinal));

    // Null if there is no server to ask. Without one in the data directory, another program may have the client port.
    private static RpcClient? ClientOf(
        ParseResult parsed, EndpointsOption endpoints, ServerSettings settings, bool isRunning)
    {
        if (parsed.GetResult(endpoints) is { Implicit: false }) { return Common.Client(parsed, endpoints); }
        if (!isRunning) { return null; }
        ServerUrl own = settings.ListenClientUrls[0];
        var url = new Uri((own.IsWildcard ? own.At(settings.AdvertiseClientUrls[0].Host, own.Port) : own).Text);
        return endpoints.Access(parsed).Connect(url);
    }

    private static void Write(TextWriter output, List<Finding> findings)
    {
        foreach (Finding finding in findings.OrderByDescending(f => f.Severity))
        {
            output.WriteLine($"{finding.Severity.ToString().ToLowerInvariant(),-8} {finding.Check,-16} {finding.What}");
            if (finding.Why.Length > 0) { output.WriteLine($"{"",25} why:  {finding.Why}"); }
            if (finding.Next.Length > 0) { output.WriteLine($"{"",25} next: {finding.Next}"); }
        }
    }

    private static JsonArray Json(List<Finding> findings) => new([.. findings.Select(f => new JsonObject
    {
        ["check"] = f.Check,
        ["verdict"] = f.Severity.ToString().ToLowerInvariant(),
        ["what"] = f.What,
        ["why"] = f.Why,
        ["next"] = f.Next,
    })]);
}
