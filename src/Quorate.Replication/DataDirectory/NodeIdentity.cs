using System.Globalization;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The file "identity", which names the owner of a data directory. Its text lines are the format, the cluster, the
/// node, the directory ID and a CRC-32C. The directory ID is random. Peers record the ID
/// (<see cref="PeerDirectories"/>), so they can detect a node that has lost its disk.
/// </summary>
internal static class NodeIdentity
{
    public const string FileName = "identity";
    private const string Format = "quorate-data 2";
    private const string EncryptedFormat = "quorate-data 3"; // Releases without encryption refuse this format.

    /// <summary>Checks the file, or writes it if the directory is new.</summary>
    /// <param name="files">The data directory.</param>
    /// <param name="cluster">The cluster that must own the directory.</param>
    /// <param name="node">The node that must own the directory.</param>
    /// <param name="newDirectoryId">The id for a new directory.</param>
    /// <returns>The directory's id.</returns>
    public static ulong CheckOrCreate(IFileSystem files, ClusterId cluster, NodeId node, ulong newDirectoryId)
    {
        if (!files.Exists(FileName))
        {
            if (files.Exists("wal") || files.Exists("shards"))
            {
                throw new WrongDataDirectoryException(
                    "the data directory holds a log but no file 'identity'; restore that file, or use an empty directory");
            }

            Create(files, cluster, node, newDirectoryId);
            return newDirectoryId;
        }

        string[] lines = ChecksummedTextFile.Read(files, FileName);
        if (lines[0] != FormatOf(files))
        {
            throw new WrongDataDirectoryException(
                $"the data directory has format '{lines[0]}'; this build reads '{FormatOf(files)}'");
        }

        string[] expected = OwnerLines(cluster, node);
        if (lines.Length == 4 && lines[1] == expected[0] && lines[2] == expected[1] && TryReadDirectoryId(lines[3], out ulong found)) { return found; }
        if (lines.Length != 4 || !TryReadDirectoryId(lines[3], out _))
        {
            throw new CorruptFileException(FileName, 0, "its content is not a valid identity");
        }

        string mismatch =
            $"the data directory belongs to {lines[1]}, {lines[2]}; this server is {expected[0]}, {expected[1]}. ";
        throw new WrongDataDirectoryException(
            mismatch.Replace(", node ", ", member ", StringComparison.Ordinal) +
            "Use the directory of this member, or an empty one to join as a new member");
    }

    /// <summary>Reads the directory's owner; null if the directory is new.</summary>
    public static (ClusterId Cluster, NodeId Node)? Read(IFileSystem files)
    {
        if (!files.Exists(FileName)) { return null; }
        string[] lines = ChecksummedTextFile.Read(files, FileName);
        if (lines[0] is not (Format or EncryptedFormat))
        {
            throw new WrongDataDirectoryException($"the data directory has format '{lines[0]}'; this build reads '{Format}'");
        }

        return lines.Length == 4 && TryRead(lines[1], "cluster ", out ulong cluster) && TryRead(lines[2], "node ", out ulong node)
            ? (new ClusterId(cluster), new NodeId(node))
            : throw new CorruptFileException(FileName, 0, "its content is not a valid identity");
    }

    /// <summary>
    /// True if the file says that the directory is encrypted; null if the file is missing or damaged.
    /// </summary>
    public static bool? IsEncrypted(IFileSystem files)
    {
        try { return files.Exists(FileName) ? ChecksummedTextFile.Read(files, FileName)[0] == EncryptedFormat : null; }
        catch (CorruptFileException) { return null; }
    }

    /// <summary>Writes the file, without checking the directory's other content.</summary>
    public static void Create(IFileSystem files, ClusterId cluster, NodeId node, ulong directoryId) =>
        ChecksummedTextFile.Write(
            files, FileName, [FormatOf(files), .. OwnerLines(cluster, node), DirectoryLine(directoryId)]);

    private static string FormatOf(IFileSystem files) => files.IsEncrypted ? EncryptedFormat : Format;

    private static string[] OwnerLines(ClusterId cluster, NodeId node) =>
    [
        string.Create(CultureInfo.InvariantCulture, $"cluster {cluster.Value:x16}"),
        string.Create(CultureInfo.InvariantCulture, $"node {node.Value:x16}"),
    ];

    private static string DirectoryLine(ulong directory) => string.Create(CultureInfo.InvariantCulture, $"directory {directory:x16}");

    private static bool TryReadDirectoryId(string line, out ulong directory) => TryRead(line, "directory ", out directory);

    private static bool TryRead(string line, string prefix, out ulong number)
    {
        number = 0;
        return line.StartsWith(prefix, StringComparison.Ordinal) &&
            ulong.TryParse(line.AsSpan(prefix.Length), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out number);
    }
}
