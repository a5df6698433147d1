using System.Collections.Immutable;
using System.Globalization;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The file "peers", which records the data directory of each node that has ever connected to this one. Raft relies on
/// stable storage (Raft paper, figure 2). A node that returns with another directory has lost its votes and
/// acknowledged entries, so its messages must be ignored.
/// </summary>
/// <remarks>
/// Two nodes that have never connected cannot detect the loss, so all members should run together once.
/// </remarks>
internal sealed class PeerDirectories
{
    private const string FileName = "peers";
    private const string Format = "quorate-peers 1";
    private readonly IFileSystem _files;

    /// <summary>Reads the file, if there is one.</summary>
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
                && TryParseHex(words[3], out directory) && !Known.ContainsKey(new(node));
            if (!isValid) { throw new CorruptFileException(FileName, 0, $"'{line}' does not name a member and its directory"); }
            Known = Known.Add(new(node), directory);
        }
    }

    /// <summary>The id of the data directory of each node that has connected to this one.</summary>
    public ImmutableSortedDictionary<NodeId, ulong> Known { get; private set; } =
        ImmutableSortedDictionary<NodeId, ulong>.Empty;

    /// <summary>
    /// Returns true if the directory id matches the one recorded for the node. For an unknown node, it records the id
    /// durably and returns true.
    /// </summary>
    /// <exception cref="DiskException">The write failed, and the node is still unknown.</exception>
    public bool VerifyOrRecord(NodeId node, ulong directory)
    {
        if (Known.TryGetValue(node, out ulong known)) { return known == directory; }
        IEnumerable<KeyValuePair<NodeId, ulong>> all = Known.Append(new(node, directory));
        ChecksummedTextFile.Write(_files, FileName, [Format, .. all.Select(peer => string.Create(
            CultureInfo.InvariantCulture, $"node {peer.Key.Value:x16} directory {peer.Value:x16}"))]);
        Known = Known.Add(node, directory);
        return true;
    }

    private static bool TryParseHex(string word, out ulong number) =>
        ulong.TryParse(word, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out number);
}
