using System.Collections.Immutable;
using System.Globalization;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>A present or former member of the cluster.</summary>
/// <param name="Id">The member.</param>
/// <param name="DeclaredLostAt">
/// The Unix time in milliseconds at which a forced recovery declared the member lost; 0 if no recovery has done so.
/// </param>
/// <param name="PeerUrls">
/// The member's last known peer addresses, separated by spaces; empty if they are unknown.
/// </param>
public sealed record KnownMember(NodeId Id, long DeclaredLostAt, string PeerUrls);

/// <summary>
/// The file "known-members", which keeps the addresses of members after their removal. Each line has the fields of a
/// <see cref="KnownMember"/>, with the numbers in hexadecimal. This class is not thread-safe.
/// </summary>
public sealed class KnownMembers
{
    private const string FileName = "known-members";
    private const string Format = "quorate-known-members 1";
    private const int MaxRemoved = 64;

    private readonly IFileSystem _files;
    private ImmutableList<KnownMember> _saved = [];

    /// <summary>
    /// Reads the file. A corrupt file counts as empty; its content is learned again from the other members.
    /// </summary>
    public KnownMembers(IFileSystem files)
    {
        _files = files;
        try
        {
            if (!files.Exists(FileName) || ChecksummedTextFile.Read(files, FileName) is not [Format, .. var lines])
            {
                return;
            }

            All = _saved = [.. lines.Select(static line => line.Split(' ', 3))
                .Select(static words => new KnownMember(new(Hex(words[0])), (long)Hex(words[1]), words[2]))];
        }
        catch (CorruptFileException)
        {
            // The next change writes the file again.
        }
    }

    /// <summary>The other members, in the order in which this member learned of them.</summary>
    public ImmutableList<KnownMember> All { get; private set; } = [];

    /// <summary>
    /// Merges information about a member. The earliest time of loss and the latest address are kept.
    /// </summary>
    public void Merge(KnownMember member)
    {
        if (All.Find(known => known.Id == member.Id) is not { } old)
        {
            All = All.Add(member);
            return;
        }

        bool isEarlier =
            member.DeclaredLostAt != 0 && (old.DeclaredLostAt == 0 || member.DeclaredLostAt < old.DeclaredLostAt);
        var merged = new KnownMember(
            old.Id, (isEarlier ? member : old).DeclaredLostAt, (member.PeerUrls.Length > 0 ? member : old).PeerUrls);
        if (merged != old) { All = All.Replace(old, merged); }
    }

    /// <summary>
    /// Writes the file if anything has changed. Of the members that were removed normally, only the last 64 are kept.
    /// </summary>
    public void Save(ImmutableArray<NodeId> present)
    {
        if (All == _saved) { return; }
        All = All.RemoveRange(
            All.Where(known => known.DeclaredLostAt == 0 && !present.Contains(known.Id)).SkipLast(MaxRemoved));
        try
        {
            ChecksummedTextFile.Write(_files, FileName, [Format, .. All.Select(Line)]);
            _saved = All;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The write failed, perhaps because the disk is full. The next call tries again.
        }
    }

    private static ulong Hex(string word) => ulong.Parse(word, NumberStyles.HexNumber, CultureInfo.InvariantCulture);

    private static string Line(KnownMember member) =>
        $"{member.Id.Value:x} {member.DeclaredLostAt:x} {member.PeerUrls}";
}
