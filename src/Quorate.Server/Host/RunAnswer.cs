using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Host;

/// <summary>What a member knows of the membership of another.</summary>
internal enum MemberStanding : byte
{
    /// <summary>Nothing speaks against it.</summary>
    Member = 0,

    /// <summary>The records say that it was removed, perhaps by a recovery before this member joined.</summary>
    Removed = 1,

    /// <summary>This member gave it up in a recovery from quorum loss.</summary>
    GivenUp = 2,
}

/// <summary>The answer to a <see cref="RunQuestion"/>.</summary>
/// <remarks>
/// Format: u8 (1) | cluster u64 | node u64 | age in milliseconds u64 | own run | asker's run | keyspace text |
/// asker's standing u8. A run: number u64 | token u64 | peer URLs as one text, separated by spaces.
/// </remarks>
/// <param name="Cluster">The cluster of the server that answers.</param>
/// <param name="Node">Its member id.</param>
/// <param name="AgeMilliseconds">The time since its data directory was created.</param>
/// <param name="Own">Its current run.</param>
/// <param name="OfAsker">The latest run of the asker that it has on record.</param>
/// <param name="UnreplicatedKeyspace">
/// If that run supersedes the asker's: a keyspace with a shard whose only replica is on the asker. Otherwise empty.
/// </param>
internal sealed record RunAnswer(
    ClusterId Cluster, NodeId Node, ulong AgeMilliseconds, MemberRun Own, MemberRun OfAsker,
    string UnreplicatedKeyspace)
{
    private const byte Format = 1;

    /// <summary>Whether the asker is still a member.</summary>
    public MemberStanding Standing { get; init; }

    /// <summary>Reads an answer; null if it is empty or malformed.</summary>
    public static RunAnswer? Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        byte format = reader.U8();
        var answer = new RunAnswer(
            new(reader.U64()), new(reader.U64()), reader.U64(), ReadRun(ref reader), ReadRun(ref reader),
            reader.Text())
        {
            Standing = (MemberStanding)reader.U8(),
        };
        return format == Format && reader.AtEnd ? answer : null;
    }

    /// <summary>The answer's bytes.</summary>
    public byte[] Write()
    {
        var writer = new ByteWriter();
        writer.U8(Format);
        writer.U64(Cluster.Value);
        writer.U64(Node.Value);
        writer.U64(AgeMilliseconds);
        foreach (MemberRun run in (MemberRun[])[Own, OfAsker])
        {
            writer.U64(run.Number);
            writer.U64(run.Token);
            writer.Text(string.Join(' ', run.PeerUrls));
        }

        writer.Text(UnreplicatedKeyspace);
        writer.U8((byte)Standing);
        return writer.ToArray();
    }

    /// <summary>
    /// Why the asker must not run on its directory; null if it may. An old copy that was put back in the member's place
    /// may run as long as other replicas can bring all of it up to date.
    /// </summary>
    /// <param name="last">The last run of the asker's directory.</param>
    /// <param name="peerUrls">Where the asker runs now.</param>
    public string? Doubt(MemberRun last, ImmutableArray<string> peerUrls)
    {
        if (!OfAsker.Supersedes(last)) { return null; }
        string ran = $"this data directory is an outdated copy: the member has since run on another copy "
            + $"(start {OfAsker.Number}, at {string.Join(',', OfAsker.PeerUrls)})";
        if (!OfAsker.PeerUrls.Intersect(peerUrls).Any())
        {
            return $"{ran}. Start the member on that copy. To add this machine as a new member, start it with an "
                + "empty data directory and --join";
        }

        return UnreplicatedKeyspace.Length == 0
            ? null
            : $"{ran}. The member holds the only replica of data in keyspace {UnreplicatedKeyspace}, so the writes "
                + "since this copy was taken would be lost. Start the member on the newer copy";
    }

    private static MemberRun ReadRun(ref ByteReader reader) =>
        new(reader.U64(), reader.U64(), [.. reader.Text().Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries)]);
}
