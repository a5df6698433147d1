using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Node.Peers;
using Quorate.Replication;
using Quorate.Settings;
using Quorate.StateMachines.Cluster;

namespace Quorate.Host;

/// <summary>A member of a cluster, as a node of it tells those that ask.</summary>
/// <param name="Record">Its name and URLs.</param>
/// <param name="IsLearner">It has no vote.</param>
internal sealed record RosterMember(MemberRecord Record, bool IsLearner);

/// <summary>
/// Who belongs to a cluster, asked over the peer port by nodes that join or have lost touch. Question: version u8 (1) | the asker's
/// node id u64, 0 if it knows none; or version u8 (2) | the same | where the asker's peers reach it, a varuint count and texts. Answer: version u8 (1) |
/// cluster u64 | asker was removed u8 | count varuint | members: id u64, learner u8, name text, peer URLs, client URLs, each list as above. It is
/// empty where nothing is known yet, or the question's version is not. A cluster that requires encryption appends 01,
/// which earlier builds refuse as malformed.
/// </summary>
/// <param name="Cluster">The cluster.</param>
/// <param name="AskerWasRemoved">The node that asks was a member and was removed.</param>
/// <param name="Members">In order of id; empty on a node that has not heard yet who they are.</param>
internal sealed record Roster(ClusterId Cluster, bool AskerWasRemoved, ImmutableArray<RosterMember> Members)
{
    private const byte Version = 1;
    private const byte IntroducingVersion = 2;
    private const int MaxMembers = 1000;
    private const int MaxQuestionBytes = 512; // Of PeerInquiry.

    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(2);

    /// <summary>True if only a member that encrypts at rest may join.</summary>
    public bool RequiresEncryption { get; init; }

    /// <summary>Reads it out of a view.</summary>
    /// <param name="cluster">The view's cluster.</param>
    /// <param name="view">The state.</param>
    /// <param name="asker">Who asks, or none.</param>
    public static Roster Of(ClusterId cluster, IStoreReader view, NodeId asker) => new(
        cluster, asker != NodeId.None && MemberQueries.IsRemoved(view, asker),
        [
            .. ShardMembers.Read(view).Select(member => new RosterMember(
                MemberQueries.Find(view, member.Node) ?? new MemberRecord(member.Node.Value, "", [], []), member.IsLearner)),
        ])
    {
        RequiresEncryption = EncryptionBook.Read(view).IsRequired,
    };

    /// <summary>True if the cluster has had a leader, or needs no other member to elect one.</summary>
    public bool HasServed => Members.Length == 1 || Members.Any(static member => !member.Record.ClientUrls.IsEmpty);

    /// <summary>What is known of a member; null if it is none.</summary>
    public MemberRecord? Find(NodeId node) => Members.FirstOrDefault(member => member.Record.Id == node.Value)?.Record;

    /// <summary>The same, with further URLs of one member: who answers knows best where it is.</summary>
    public Roster WithUrls(NodeId node, ImmutableArray<string> urls) => this with
    {
        Members =
        [
            .. Members.Select(member => member.Record.Id != node.Value ? member : member with
            {
                Record = member.Record with { PeerUrls = [.. member.Record.PeerUrls.Union(urls).Take(MemberRecord.MaxUrls)] },
            }),
        ],
    };

    /// <summary>Asks a node. Blocks for at most 2 s, or twice that if it does not know the newer question.</summary>
    /// <param name="streams">As for links between members.</param>
    /// <param name="url">The node's peer URL.</param>
    /// <param name="asker">Who asks, or none.</param>
    /// <param name="problem">Why there is no answer.</param>
    /// <param name="askerUrls">Where the asker's peers reach it, if they are to be told.</param>
    public static Roster? Ask(
        PeerStreamFactory streams, ServerUrl url, NodeId asker, out string problem,
        ImmutableArray<string> askerUrls = default) =>
        Ask(streams, new PeerAddress(NodeId.None, url.Host, url.Port, url.IsTls), asker, out problem, askerUrls);

    /// <summary>Asks the node at an address, in the same way.</summary>
    public static Roster? Ask(
        PeerStreamFactory streams, PeerAddress address, NodeId asker, out string problem,
        ImmutableArray<string> askerUrls = default)
    {
        problem = "";
        try
        {
            ReadOnlyMemory<byte> answer = default;
            if (!askerUrls.IsDefaultOrEmpty && Question(asker, askerUrls) is { Length: <= MaxQuestionBytes } introduction)
            {
                answer = PeerInquiry.Query(streams, address, introduction, AskTimeout);
            }

            if (answer.IsEmpty) { answer = PeerInquiry.Query(streams, address, Question(asker, []), AskTimeout); }
            if (TryRead(answer.Span) is { } roster) { return roster; }
            problem = answer.IsEmpty ? "it is still starting" : "its response is malformed";
        }
        catch (Exception e) when (e is IOException or System.Net.Sockets.SocketException)
        {
            problem = e.Message;
        }

        return null;
    }

    /// <summary>A question's bytes.</summary>
    public static byte[] Question(NodeId asker, ImmutableArray<string> askerUrls)
    {
        var question = new ByteWriter();
        question.U8(askerUrls.IsEmpty ? Version : IntroducingVersion);
        question.U64(asker.Value);
        if (!askerUrls.IsEmpty) { question.Texts(askerUrls); }
        return question.ToArray();
    }

    /// <summary>Who asks, and where its peers reach it if it says so; null if the question cannot be read.</summary>
    public static (NodeId Node, ImmutableArray<string> PeerUrls)? ReadQuestion(ReadOnlySpan<byte> question)
    {
        var reader = new ByteReader(question);
        byte version = reader.U8();
        var asker = new NodeId(reader.U64());
        ImmutableArray<string> urls = version == IntroducingVersion ? ReadTexts(ref reader) : [];
        return version is Version or IntroducingVersion && reader.AtEnd ? (asker, urls) : null;
    }

    /// <summary>The answer's bytes.</summary>
    public byte[] Write()
    {
        var writer = new ByteWriter();
        writer.U8(Version);
        writer.U64(Cluster.Value);
        writer.Bool(AskerWasRemoved);
        writer.VarUInt((ulong)Members.Length);
        foreach (RosterMember member in Members)
        {
            writer.U64(member.Record.Id);
            writer.Bool(member.IsLearner);
            writer.Text(member.Record.Name);
            writer.Texts(member.Record.PeerUrls);
            writer.Texts(member.Record.ClientUrls);
        }

        if (RequiresEncryption) { writer.Bool(true); }
        return writer.ToArray();
    }

    /// <summary>Reads an answer; null if it is malformed.</summary>
    public static Roster? TryRead(ReadOnlySpan<byte> answer)
    {
        var reader = new ByteReader(answer);
        byte version = reader.U8();
        var cluster = new ClusterId(reader.U64());
        bool wasRemoved = reader.Bool();
        ImmutableArray<RosterMember>.Builder members = ImmutableArray.CreateBuilder<RosterMember>();
        for (int left = reader.ReadCount(MaxMembers); left > 0 && !reader.Failed; left--)
        {
            ulong id = reader.U64();
            bool isLearner = reader.Bool();
            string name = reader.Text();
            ImmutableArray<string> peerUrls = ReadTexts(ref reader);
            members.Add(new RosterMember(new MemberRecord(id, name, peerUrls, ReadTexts(ref reader)), isLearner));
        }

        bool encrypts = reader.Remaining == 1 && answer[^1] == 1 && reader.Bool();
        return version == Version && reader.AtEnd
            ? new Roster(cluster, wasRemoved, members.DrainToImmutable()) { RequiresEncryption = encrypts }
            : null;
    }

    private static ImmutableArray<string> ReadTexts(ref ByteReader reader)
    {
        ImmutableArray<string>.Builder texts = ImmutableArray.CreateBuilder<string>();
        for (int left = reader.ReadCount(MemberRecord.MaxUrls); left > 0 && !reader.Failed; left--) { texts.Add(reader.Text()); }
        return texts.DrainToImmutable();
    }
}
