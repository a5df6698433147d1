using Quorate.Backup;
using Quorate.Core;
using Quorate.Node;
using Quorate.Node.Encryption;
using Quorate.Node.Logging;
using Quorate.Replication;
using Quorate.Settings;

namespace Quorate.Host;

/// <summary>Turns a server's settings for encryption at rest into keys.</summary>
internal static class ServerEncryption
{
    private const string Required =
        "the cluster requires encryption at rest, because all its running members encrypt. Start this member with an "
        + $"empty data directory and with {KeysFile.FlagPrefix}-file or {KeysFile.FlagPrefix}-command";

    private const string ZeroKey = "the master key consists of zero bytes; create one with 'openssl rand -base64 32'";

    /// <summary>Reads the key file, or runs the key command. Returns null if neither is set.</summary>
    /// <exception cref="MasterKeyException">The keys cannot be read.</exception>
    public static MasterKeys? LoadKeys(ServerSettings settings)
    {
        (string file, string command) = (settings.EncryptionKeyFile, settings.EncryptionKeyCommand);
        KeyLocation.DemandOutside(KeysFile.FlagPrefix, file, settings.DataDir);
        var keys =
            MasterKeys.Load(KeysFile.FlagPrefix, file.Length > 0 ? file : null, command.Length > 0 ? command : null);

        // A directory that an earlier release has encrypted with such a key must still open.
        return IsZero(keys) && !File.Exists(Path.Combine(settings.DataDir, NodeCore.KeysFileName))
            ? throw new MasterKeyException(ZeroKey)
            : keys;
    }

    /// <summary>Lists what lets other people learn a key, each with its remedy.</summary>
    public static IEnumerable<string> Exposures(ServerSettings settings, MasterKeys? keys) =>
        KeyFiles(settings).Append(settings.InitialRootPasswordFile).Distinct()
            .Where(static file =>
                !Platform.IsWindows && File.Exists(file) && File.GetUnixFileMode(file).HasFlag(UnixFileMode.OtherRead))
            .Select(static file => $"all users may read the key file {file}; restrict it with 'chmod 600'")
            .Concat(IsZero(keys) ? [ZeroKey] : []);

    /// <summary>The same as <see cref="LoadKeys"/>, for the keys of scheduled backups.</summary>
    /// <exception cref="MasterKeyException">The keys cannot be read.</exception>
    public static BackupKeys LoadBackupKeys(ServerSettings settings)
    {
        KeyLocation.DemandOutside(BackupKeys.Flag, settings.BackupKeyFile, settings.DataDir);
        return BackupKeys.Load(settings.BackupKeyFile, settings.BackupKeyCommand);
    }

    /// <summary>Refuses to join a cluster that requires encryption without a key, before any data arrives.</summary>
    /// <exception cref="ClusterStartException">The member has no key.</exception>
    public static void CheckJoin(ServerSettings settings, bool isRequired)
    {
        if (isRequired && !settings.EncryptsAtRest) { throw new ClusterStartException(Required); }
    }

    /// <summary>
    /// Stops a member without a key once it learns that the cluster relies on it to encrypt. That takes a member that
    /// has lost its encrypted directory, and has started again under the same id. Until then, it warns once if
    /// other members encrypt.
    /// </summary>
    public static IDisposable? Watch(ServerSettings settings, INodeClient node, INodeLog log, TaskCompletionSource stop)
    {
        if (settings.EncryptsAtRest) { return null; }
        bool hasWarned = false;
        IDisposable subscription = node.Subscribe(ShardId.Cluster, Check);
        Check();
        return subscription;

        void Check()
        {
            if (!hasWarned && node.HasEncryptedData)
            {
                const string Message = "other members encrypt at rest, but this one stores their data in plaintext; "
                    + "replace it with a member that has a key";
                hasWarned = true;
                log.Write(LogSeverity.Warning, "member-unencrypted", new LogField("message", Message));
            }

            if (stop.Task.IsCompleted || node.PlacementMap?.Encryption.Includes(node.Node) != true) { return; }
            log.Write(LogSeverity.Error, "start-failed", new LogField("reason", Required));
            stop.TrySetResult();
        }
    }

    /// <summary>Warns if a member encrypts its disk, but sends the same data to its peers in the clear.</summary>
    public static void WarnOfPlainPeers(ServerSettings settings, bool hasPeers, INodeLog log)
    {
        if (!settings.EncryptsAtRest || !hasPeers || settings.UsesPeerTls) { return; }
        const string Message = "data is encrypted at rest, but not between members; use https peer URLs";
        log.Write(LogSeverity.Warning, "peers-without-tls", new LogField("message", Message));
    }

    private static string[] KeyFiles(ServerSettings settings) =>
    [
        settings.EncryptionKeyFile, settings.BackupKeyFile, settings.ClientTls.KeyFile, settings.PeerTls.KeyFile,
        settings.PeerTls.CallerKeyFile, settings.Door.Jwt?.PrivateKey ?? "",
    ];

    private static bool IsZero(MasterKeys? keys) => keys is not null && !keys.Current.Bytes.ContainsAnyExcept((byte)0);
}
