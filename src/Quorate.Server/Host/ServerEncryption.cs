using Quorate.Node.Encryption;
using Quorate.Node.Logging;
using Quorate.Settings;

namespace Quorate.Host;

/// <summary>Turns a server's settings for encryption at rest into keys.</summary>
internal static class ServerEncryption
{
    /// <summary>Reads the key file, or runs the key command. Returns null if neither is set.</summary>
    /// <exception cref="MasterKeyException">The keys cannot be read.</exception>
    public static MasterKeys? LoadKeys(ServerSettings settings)
    {
        (string file, string command) = (settings.EncryptionKeyFile, settings.EncryptionKeyCommand);
        return file.Length > 0 && IsInside(file, settings.DataDir)
            ? throw new MasterKeyException(
                $"{KeysFile.Flag}-file {file} is inside the data directory, so every copy of the data would include "
                + "its key. Keep the key on another disk.")
            : MasterKeys.Load(KeysFile.Flag, file.Length > 0 ? file : null, command.Length > 0 ? command : null);
    }

    /// <summary>Warns if a member encrypts its disk, but sends the same data to its peers in the clear.</summary>
    public static void WarnOfPlainPeers(ServerSettings settings, bool hasPeers, INodeLog log)
    {
        if (!settings.EncryptsAtRest || !hasPeers || settings.UsesPeerTls) { return; }
        const string Message = "data is encrypted at rest, but not between members; use https peer URLs";
        log.Write(LogSeverity.Warning, "peers-without-tls", new LogField("message", Message));
    }

    private static bool IsInside(string file, string directory) => Path.GetFullPath(file).StartsWith(
        Path.GetFullPath(directory + Path.DirectorySeparatorChar), StringComparison.Ordinal);
}
