using System.Collections.Immutable;
using System.Globalization;
using Quorate.Core;
using Quorate.Node.Peers;
using Quorate.Replication;

namespace Quorate.Host;

/// <summary>
/// The file "runs" in the data directory: the latest known <see cref="MemberRun"/> of this member and of each peer.
/// Each line has a member id, the run's number and token in hexadecimal, and its peer URLs. One thread writes; any
/// thread reads.
/// </summary>
internal sealed class RunBook
{
    /// <summary>The file in the data directory.</summary>
    public const string FileName = "runs";

    private const string Format = "quorate-runs 1";

    private readonly IFileSystem _files;
    private readonly NodeId _self;
    private volatile ImmutableDictionary<NodeId, MemberRun> _runs = ImmutableDictionary<NodeId, MemberRun>.Empty;

    /// <summary>Reads the file. A damaged file counts as empty, so the directory looks like an old copy.</summary>
    public RunBook(IFileSystem files, NodeId self)
    {
        (_files, _self) = (files, self);
        try
        {
            if (!files.Exists(FileName) || ChecksummedTextFile.Read(files, FileName) is not [Format, .. var lines])
            {
                return;
            }

            _runs = lines.Select(static line => line.Split(' ')).ToImmutableDictionary(
                static words => new NodeId(Hex(words[0])),
                static words => new MemberRun(Hex(words[1]), Hex(words[2]), [.. words[3..]]));
        }
        catch (CorruptFileException)
        {
            // The next run writes the file again.
        }
    }

    /// <summary>The last run of this directory.</summary>
    public MemberRun Own => Of(_self);

    /// <summary>The peer URLs of all runs on record, those of this member included.</summary>
    public IEnumerable<string> PeerUrls => _runs.Values.SelectMany(static run => run.PeerUrls);

    /// <summary>The other members that have a run on record.</summary>
    public IEnumerable<NodeId> Peers => _runs.Keys.Where(member => member != _self);

    /// <summary>The latest known run of a member.</summary>
    public MemberRun Of(NodeId member) => _runs.GetValueOrDefault(member, MemberRun.None);

    /// <summary>Begins a run of this member. Peers can learn of it only once it is durable.</summary>
    /// <param name="after">The highest number that a peer has on record for this member.</param>
    /// <param name="peerUrls">Where this member runs now.</param>
    /// <exception cref="IOException">The disk refused; the previous run is still the last one.</exception>
    public void Begin(ulong after, ImmutableArray<string> peerUrls)
    {
        var run = new MemberRun(Math.Max(after, Own.Number) + 1, PeerHandshake.NewNonce(), peerUrls);
        Save(_runs.SetItem(_self, run));
    }

    /// <summary>Records the run of a peer, unless a later one is known, and drops the runs of former members.</summary>
    /// <exception cref="IOException">The disk refused.</exception>
    public void Note(NodeId peer, MemberRun run, IEnumerable<NodeId> peers)
    {
        if (run.Number <= Of(peer).Number) { return; }
        Save(_runs.RemoveRange(_runs.Keys.Except([_self, .. peers])).SetItem(peer, run));
    }

    private static ulong Hex(string word) => ulong.Parse(word, NumberStyles.HexNumber, CultureInfo.InvariantCulture);

    private static string Line(NodeId member, MemberRun run) =>
        string.Join(' ', [$"{member.Value:x}", $"{run.Number:x}", $"{run.Token:x}", .. run.PeerUrls]);

    private void Save(ImmutableDictionary<NodeId, MemberRun> runs)
    {
        ChecksummedTextFile.Write(_files, FileName, [Format, .. runs.Select(static run => Line(run.Key, run.Value))]);
        _runs = runs;
    }
}
