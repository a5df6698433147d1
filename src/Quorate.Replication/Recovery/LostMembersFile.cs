using System.Collections.Immutable;
using System.Globalization;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The file "given-up", which records the members that a forced recovery from quorum loss declared permanently lost. It
/// exists only on members that took part in such a recovery, or learned of it.
/// </summary>
/// <param name="Members">The members that this member has declared lost. Each is stored in a line "member ID".</param>
/// <param name="ReportedBy">
/// The member that reported that this member itself was declared lost, or none. It is stored in a line "by ID".
/// </param>
internal sealed record LostMembersFile(ImmutableSortedSet<NodeId> Members, NodeId ReportedBy)
{
    private const string FileName = "given-up";
    private const string Format = "quorate-given-up 1";

    /// <summary>Reads the file, if there is one.</summary>
    /// <exception cref="CorruptFileException">The file is corrupt.</exception>
    public static LostMembersFile Read(IFileSystem files)
    {
        var found = new LostMembersFile([], NodeId.None);
        if (!files.Exists(FileName)) { return found; }
        string[] lines = ChecksummedTextFile.Read(files, FileName);
        if (lines[0] != Format)
        {
            throw new WrongDataDirectoryException(
                $"the file '{FileName}' has format '{lines[0]}'; this build reads '{Format}'");
        }

        foreach (string line in lines[1..])
        {
            found = line.Split(' ') switch
            {
                ["member", var id] when TryParse(id, out NodeId node) => new(found.Members.Add(node), found.ReportedBy),
                ["by", var id] when TryParse(id, out NodeId node) => found with { ReportedBy = node },
                _ => throw new CorruptFileException(FileName, 0, $"'{line}' does not name a member"),
            };
        }

        return found;
    }

    /// <summary>Replaces the file. It is durable when this returns.</summary>
    /// <exception cref="DiskException">A disk operation failed.</exception>
    public void Write(IFileSystem files)
    {
        List<string> lines = [Format, .. Members.Select(static member => Line("member", member))];
        if (ReportedBy != NodeId.None) { lines.Add(Line("by", ReportedBy)); }
        ChecksummedTextFile.Write(files, FileName, lines);
    }

    private static string Line(string word, NodeId node) =>
        string.Create(CultureInfo.InvariantCulture, $"{word} {node.Value:x16}");

    private static bool TryParse(string text, out NodeId node)
    {
        bool isHex = ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id);
        node = new(id);
        return isHex;
    }
}
