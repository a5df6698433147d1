using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Host;

/// <summary>The answer to a <see cref="RunQuestion"/>.</summary>
/// <remarks>
/// Format: u8 (1) | cluster u64 | node u64 | age in milliseconds u64 | own run | asker's run | keyspace text |
/// given-up members, each u64, to the end. A run: number u64 | token u64 | peer URLs as one text, separated by spaces.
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

    /// <summary>The members that recoveries from quorum loss have given up.</summary>
    public ImmutableArray<NodeId> GivenUp { get; init; } = [];

    /// <summary>Reads an answer; null if it is empty or malformed.</summary>
    public static RunAnswer? Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        byte format = reader.U8();
        var answer = new RunAnswer(
            new(reader.U64()), new(reader.U64()), reader.U64(), ReadRun(ref reader), ReadRun(ref reader),
            reader.Text());
        List<NodeId> givenUp = [];
        while (reader.Remaining > 0) { givenUp.Add(new(reader.U64())); }
        bool isValid = format == Format && reader.AtEnd && !givenUp.Contains(NodeId.None);
        return isValid ? answer with { GivenUp = [.. givenUp] } : null;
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
        foreach (NodeId member in GivenUp) { writer.U64(member.Value); }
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
