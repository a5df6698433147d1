using System.Net.Sockets;
using Quorate.Host;
using Quorate.Node.Tls;
using Quorate.Settings;

namespace Quorate.Doctor;

/// <summary>What follows from a server's settings: addresses, certificates, the other members.</summary>
internal static class SettingChecks
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    // A month to get a new one.
    private static readonly TimeSpan LeastLeft = TimeSpan.FromDays(30);

    /// <summary>What is wrong or doubtful in the settings themselves.</summary>
    public static IEnumerable<Finding> Settings(ServerSettings settings, IReadOnlyCollection<string> problems)
    {
        foreach (string problem in problems)
        {
            yield return Finding.Problem(
                "settings", problem, "the server does not start",
                "change the setting; 'quorate start --help' describes all settings");
        }

        if (problems.Count > 0) { yield break; }
        foreach (string warning in settings.Warnings())
        {
            yield return Finding.Warning(
                "settings", warning, "the server starts anyway", "change the setting if this is not intended");
        }

        if (BrowserRules.Danger(settings) is { } danger)
        {
            yield return Finding.Warning(
                "browsers", danger, "only password authentication, if it is enabled, prevents such access",
                BrowserRules.Advice);
        }

        if (settings.Members.Count() is var members && members > 1 && members % 2 == 0)
        {
            yield return Finding.Warning(
                "settings", $"the cluster has {members} members",
                $"it tolerates the loss of {(members - 1) / 2}, the same as a cluster of {members - 1}",
                "use an odd number of members");
        }

        yield return Finding.Ok("settings", $"member {settings.Name} of {members}, data in {settings.DataDir}");
    }

    /// <summary>What keeps addresses, certificates and directory from being used now.</summary>
    public static IEnumerable<Finding> Machine(ServerSettings settings, bool isRunning)
    {
        string[] problems = [.. MachineProbe.Problems(settings)];

        // While the server runs its ports are taken, by itself as far as can be told.
        foreach (string problem in problems.Where(p => !isRunning || !p.Contains("is taken", StringComparison.Ordinal)))
        {
            yield return Finding.Problem(
                "ports-and-files", problem, "the server does not start",
                "free the port or choose another one, or fix the file");
        }

        if (problems.Length == 0) { yield return Finding.Ok("ports-and-files", "all listen addresses are available"); }
    }

    /// <summary>Until when certificates are good.</summary>
    public static IEnumerable<Finding> Certificates(ServerSettings settings, DateTimeOffset now)
    {
        foreach (TlsIdentity? options in new[] { ServerTls.ForClients(settings), ServerTls.ForPeers(settings) })
        {
            if (options is null || !File.Exists(options.CertificateFile)) { continue; } // --auto-tls makes it.
            yield return Certificate(options.CertificateFile, now);
            if (options.TrustedCaFile is { } authorities) { yield return Certificate(authorities, now); }
            if (options.CallerCertificateFile is { } caller) { yield return Certificate(caller, now); }
        }
    }

    /// <summary>The other members, by a connection to each peer URL.</summary>
    public static async Task<IReadOnlyList<Finding>> PeersAsync(ServerSettings settings) =>
        await Task.WhenAll(settings.InitialCluster.Where(m => m.Name != settings.Name).Select(PeerAsync));

    /// <summary>Until when the certificates in a file are good.</summary>
    public static Finding Certificate(string path, DateTimeOffset now)
    {
        const string Why = "new connections fail after a certificate expires";
        try
        {
            DateTimeOffset end = TlsFiles.ReadAuthorities(path).Min(c => new DateTimeOffset(c.NotAfter.ToUniversalTime(), TimeSpan.Zero));
            string what = $"{path} is valid until {end:yyyy-MM-dd}";
            return end <= now
                ? Finding.Problem(
                    "certificates", $"{path} expired on {end:yyyy-MM-dd}", Why,
                    "replace the file; the server reloads it without a restart")
                : end - now < LeastLeft
                    ? Finding.Warning(
                        "certificates", what, Why, "replace the file; the server reloads it without a restart")
                    : Finding.Ok("certificates", what);
        }
        catch (TlsFileException e)
        {
            return Finding.Problem(
                "certificates", e.Message, "the server does not start", "give the path of a valid certificate");
        }
    }

    private static async Task<Finding> PeerAsync(InitialMember member)
    {
        using var patience = new CancellationTokenSource(Patience);
        using var client = new TcpClient();
        try
        {
            await client.ConnectAsync(member.PeerUrl.Host, member.PeerUrl.Port, patience.Token);
            return Finding.Ok("peers", $"{member.Name} is reachable at {member.PeerUrl}");
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            string reason = e is SocketException ? e.Message : $"no response within {Patience.TotalSeconds:0} s";
            return Finding.Warning(
                "peers", $"{member.Name} is unreachable at {member.PeerUrl}: {reason}",
                "a cluster is available only while a quorum of members can reach each other",
                "start the member; if it is running, check DNS, routes and firewalls");
        }
    }
}
