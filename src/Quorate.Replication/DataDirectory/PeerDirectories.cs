using System.Collections.Immutable;
using System.Globalization;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The file "peers", which records the data directory ID of each node that has ever connected to this node. Raft relies
/// on stable storage (Raft paper, figure 2). A node that reconnects with a different directory ID has lost its votes
/// and acknowledged entries, so its messages must be ignored.
/// </summary>
/// <remarks>
/// A node cannot detect the lost disk of a peer that has never connected to it, so all members should be connected to
/// each other at least once.
/// </remarks>
internal sealed class PeerDirectories
{
    private const string FileName = "peers";
    private const string Format = "quorate-peers 1";
    private readonly IFileSystem _files;

    /// <summary>Reads the file, if it exists.</summary>
    /// <exception cref="CorruptFileException">The file is corrupt.</exception>
    public PeerDirectories(IFileSystem files)
    {
        _files = files;
        if (!files.Exists(FileName)) { return; }
        string[] lines = ChecksummedTextFile.Read(files, FileName);
        if (lines[0] != Format) { throw new WrongDataDirectoryException($"the file 'peers' has format '{lines[0]}'; this build reads '{Format}'"); }
        foreach (string line in lines[1..])
        {
            string[] words = line.Split(' ');
            (ulong node, ulong directory) = (0, 0);
            bool isValid = words is ["node", _, "directory", _] && TryParseHex(words[1], out node)
                && TryParseHex(words[3], out directory) && !DirectoryIds.ContainsKey(new(node));
            if (!isValid) { throw new CorruptFileException(FileName, 0, $"'{line}' does not name a member and its directory"); }
            DirectoryIds = DirectoryIds.Add(new(node), directory);
        }
    }

    /// <summary>The id of the data directory of each node that has connected to this node.</summary>
    public ImmutableSortedDictionary<NodeId, ulong> DirectoryIds { get; private set; } =
        ImmutableSortedDictionary<NodeId, ulong>.Empty;

    /// <summary>
    /// Returns true if the directory ID matches the ID recorded for the node. For an unknown node, this method records
    /// the ID durably and returns true.
    /// </summary>
    /// <exception cref="DiskException">The write failed, and the node is still unknown.</exception>
    public bool VerifyOrRecord(NodeId node, ulong directory)
    {
        if (DirectoryIds.TryGetValue(node, out ulong known)) { return known == directory; }
        IEnumerable<KeyValuePair<NodeId, ulong>> all = DirectoryIds.Append(new(node, directory));
        ChecksummedTextFile.Write(_files, FileName, [Format, .. all.Select(peer => string.Create(
            CultureInfo.InvariantCulture, $"node {peer.Key.Value:x16} directory {peer.Value:x16}"))]);
        DirectoryIds = DirectoryIds.Add(node, directory);
        return true;
    }

    private static bool TryParseHex(string word, out ulong number) =>
        ulong.TryParse(word, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out number);
}
