using System.Net;
using System.Net.Sockets;
using Quorate.Doors.Audit;
using Quorate.Host;
using Quorate.Node.Files;
using Quorate.Node.Tls;
using Quorate.Seeding;

namespace Quorate.Settings;

/// <summary>What is wrong with settings on this machine now: ports that are taken, directories that cannot be written.</summary>
internal static class MachineProbe
{
    /// <summary>Tries every port and looks at the data directory. All problems at once; nothing is created or changed.</summary>
    /// <param name="settings">The settings to check.</param>
    /// <param name="allowsTakenPorts">Whether a port may be in use, because the server is already running.</param>
    public static IEnumerable<string> Problems(ServerSettings settings, bool allowsTakenPorts = false)
    {
        foreach ((SettingKey key, ServerUrl url) in settings.Listeners)
        {
            if (url.BindAddress is { } address && BindError(address) is { } error
                && !(allowsTakenPorts && error == SocketError.AddressAlreadyInUse))
            {
                yield return $"{settings.Written(key)} has {url}, {PortProblem(url, error)}";
            }
        }

        var misnamed = new HashSet<SettingKey>();
        foreach ((SettingKey key, string path) in Paths(settings))
        {
            if ((key == SettingKeys.DataDir ? PathRules.Objection(path) : PathRules.FileObjection(path)) is not { } objection) { continue; }
            misnamed.Add(key);
            yield return $"{settings.Written(key)} {objection}.";
        }

        if (!misnamed.Contains(SettingKeys.InitialRootPasswordFile) && RootPassword.Problem(settings, out _) is { } why)
        {
            yield return why;
        }

        if (settings.Seed.Length > 0 && !misnamed.Contains(SettingKeys.Seed))
        {
            foreach (string problem in SeedFile.ProblemsOf(settings.Seed)) { yield return problem; }
        }

        foreach (string problem in TlsProblems(settings, misnamed)) { yield return problem; }
        if (!misnamed.Contains(SettingKeys.AuthToken) && JwtProblem(settings) is { } jwt) { yield return jwt; }
        if (!misnamed.Contains(SettingKeys.DataDir) && DirectoryProblem(settings.Written(SettingKeys.DataDir), settings.DataDir) is { } directory) { yield return directory; }
    }

    private static IEnumerable<(SettingKey Key, string Path)> Paths(ServerSettings settings) =>
    [
        .. settings.Paths,
        .. ((string?[])[settings.Door.Jwt?.PublicKey, settings.Door.Jwt?.PrivateKey]).OfType<string>().Select(p => (SettingKeys.AuthToken, p)),
        .. settings.Door.LogOutputs.Where(static o => o is not ("default" or "stderr" or "stdout" or "systemd/journal")).Select(o => (SettingKeys.LogOutputs, o)),
        .. new[] { settings.Door.AuditLog }.Where(AuditDestination.IsFile).Select(path => (SettingKeys.AuditLog, path)),
    ];

    private static string? JwtProblem(ServerSettings settings)
    {
        try
        {
            settings.Door.Jwt?.Open().Dispose();
            return null;
        }
        catch (Exception e) when (e is ArgumentException or IOException or UnauthorizedAccessException)
        {
            return $"{settings.Written(SettingKeys.AuthToken)} cannot be used: {e.Message.TrimEnd('.')}. "
                + "Check the files of pub-key and priv-key.";
        }
    }

    // Only where the settings themselves are good: files that --auto-tls makes need not be there yet.
    private static IEnumerable<string> TlsProblems(ServerSettings settings, HashSet<SettingKey> misnamed)
    {
        if (TlsRules.Problems(settings).Any()) { yield break; }
        foreach ((TlsIdentity? options, TlsSettings tls, TlsSettingKeys keys) in new[]
        {
            (ServerTls.ForClients(settings), settings.ClientTls, TlsSettingKeys.Client), (ServerTls.ForPeers(settings), settings.PeerTls, TlsSettingKeys.Peer),
        })
        {
            if (options is null || !tls.HasFiles) { continue; }
            TlsFileException? defect = Defect(options);
            if (defect is not null && !misnamed.Contains(keys.Of(defect.File))) { yield return $"{settings.Written(keys.Of(defect.File))} is {defect.Path}, which {defect.Defect.TrimEnd('.')}."; }
        }
    }

    private static TlsFileException? Defect(TlsIdentity options)
    {
        try
        {
            CertificateReloader.ValidateFiles(options);
            return null;
        }
        catch (TlsFileException e)
        {
            return e;
        }
    }

    /// <summary>True if the port can be bound on the address now.</summary>
    public static bool IsFree(IPEndPoint address) => BindError(address) is null;

    /// <summary>Whether a running server holds the lock of the data directory.</summary>
    public static bool IsInUse(string dataDirectory)
    {
        try
        {
            // Taking the lock would create its file.
            if (File.Exists(Path.Combine(dataDirectory, DataDirectoryLock.FileName)))
            {
                DataDirectoryLock.Acquire(dataDirectory).Dispose();
            }

            return false;
        }
        catch (IOException e)
        {
            return e is DataDirectoryInUseException;
        }
    }

    private static string PortProblem(ServerUrl url, SocketError error) => error switch
    {
        SocketError.AddressAlreadyInUse =>
            $"but port {url.Port} is taken by another process. Stop that process, or use another port.",
        SocketError.AddressNotAvailable =>
            $"but {url.Host} is not an address of this machine. Use one that is, or 0.0.0.0 for all interfaces.",
        SocketError.AccessDenied =>
            $"but this user is not permitted to listen on port {url.Port}. Use another port, usually above 1023.",
        _ => $"but the server cannot listen there ({error}). Use another address.",
    };

    private static SocketError? BindError(IPEndPoint address)
    {
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            if (address.Address.Equals(IPAddress.IPv6Any)) { socket.DualMode = true; } // As who listens there will.
            socket.Bind(address);
            socket.Listen(1); // On Linux two sockets may be bound to a port as long as none listens.
            return null;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode;
        }
    }

    private static string? DirectoryProblem(string writtenAs, string path)
    {
        if (path.Length == 0) { return null; } // Said already.
        string Problem(string reason) => $"{writtenAs} is '{path}', which cannot be written: {reason.TrimEnd('.')}. "
            + "Fix its owner and permissions, or use another directory.";
        try
        {
            return RealFileSystem.CheckDataDirectory(path) is { } objection ? Problem(objection.Message) : null;
        }
        catch (ArgumentException e)
        {
            return Problem(e.Message);
        }
    }
}
