using Quorate.Core;
using Quorate.Raft;
using Quorate.Replication;

namespace Quorate.Simulation;

/// <summary>What one node sends another at once. Read only by whoever wants to know what is in it.</summary>
public sealed class SimFrame
{
    /// <summary>Arrival of what waits before a cut.</summary>
    public const long Held = long.MaxValue;

    private readonly ReadOnlyMemory<byte> _bytes;
    private SimMessage? _message;

    internal SimFrame(long number, long sentAt, int from, int to, ReadOnlyMemory<byte> bytes)
    {
        Number = number;
        SentAt = sentAt;
        From = from;
        To = to;
        _bytes = bytes;
    }

    /// <summary>From 1, in the order of sending.</summary>
    public long Number { get; }

    /// <summary>Position of the sender.</summary>
    public int From { get; }

    /// <summary>Position of the receiver.</summary>
    public int To { get; }

    /// <summary>Simulated microseconds.</summary>
    public long SentAt { get; }

    /// <summary>Simulated microseconds, if nothing happens until then; <see cref="Held"/> while it waits.</summary>
    public long ArrivesAt { get; internal set; }

    /// <summary>Simulated microseconds: when it arrived or was found to be lost; null while it is on its way.</summary>
    public long? EndedAt { get; internal set; }

    /// <summary>It was found to be lost.</summary>
    public bool IsLost { get; internal set; }

    /// <summary>What it says.</summary>
    public SimMessage Message => _message ??= SimMessage.Of(_bytes);
}

/// <summary>What a frame says: that of its Raft messages which tells most, and all in words.</summary>
/// <param name="Kind">As the Raft paper names it: <c>AppendEntries</c>, <c>RequestVote</c>; or what else it is: <c>Forward</c>.</param>
/// <param name="Term">The sender's term; 0 if it says none.</param>
/// <param name="Index">The last entry that it speaks of; 0 if it speaks of none.</param>
/// <param name="Text">All of the frame.</param>
public sealed record SimMessage(string Kind, ulong Term, ulong Index, string Text)
{
    internal static SimMessage Of(ReadOnlyMemory<byte> frame)
    {
        string text = FrameText.Format(frame);
        RaftMessage? most = null;
        PeerItem other = default;
        frame = frame[PeerFrame.HeaderBytes..];
        while (PeerFrame.TryNext(ref frame, out PeerItem item, out ReadOnlyMemory<byte> body))
        {
            var reader = new ByteReader(body.Span);
            if (item != PeerItem.Raft || !RaftMessageCodec.TryDecode(ref reader, out RaftMessage? message)) { other = item; }
            else if (most is null or Heartbeat or HeartbeatReply) { most = message; }
        }

        return most is null ? new(other.ToString(), 0, 0, text) : new(NameOf(most), most.Term.Value, IndexOf(most), text);
    }

    private static string NameOf(RaftMessage message) => message switch
    {
        RequestVote { IsPreVote: true } => "RequestPreVote",
        RequestVoteReply { IsPreVote: true } => "PreVote",
        RequestVoteReply => "Vote",
        _ => message.GetType().Name,
    };

    private static ulong IndexOf(RaftMessage message) => message switch
    {
        AppendEntries append => append.Entries.IsEmpty ? append.Previous.Index.Value : append.Entries[^1].Index.Value,
        AppendEntriesReply reply => reply.Index.Value,
        Heartbeat beat => beat.Commit.Value,
        RequestVote vote => vote.Last.Index.Value,
        InstallSnapshot snapshot => snapshot.Snapshot.Position.Index.Value,
        _ => 0,
    };
}
