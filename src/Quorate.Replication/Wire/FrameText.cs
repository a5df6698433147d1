using System.Globalization;
using System.Text;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>Formats a frame between nodes as text, for traces.</summary>
public static class FrameText
{
    /// <summary>
    /// Returns one line that describes each item of the frame. Raft, forwarding and snapshot items show their shard and
    /// identifying numbers, and other items show their kind and size. This method never throws, and prints "malformed"
    /// for an item that it cannot read.
    /// </summary>
    public static string Format(ReadOnlyMemory<byte> frame)
    {
        if (frame.Length < PeerFrame.HeaderBytes) { return "malformed"; }
        frame = frame[PeerFrame.HeaderBytes..];
        var text = new StringBuilder();
        while (!frame.IsEmpty)
        {
            if (text.Length > 0) { text.Append("; "); }
            if (!PeerFrame.TryNext(ref frame, out PeerItem item, out ReadOnlyMemory<byte> body)) { return text.Append("malformed").ToString(); }
            text.Append(FormatItem(item, body) ?? $"malformed {item}");
        }

        return text.ToString();
    }

    private static string? FormatItem(PeerItem item, ReadOnlyMemory<byte> body)
    {
        switch (item)
        {
            case PeerItem.Raft:
                var reader = new ByteReader(body.Span);
                return RaftMessageCodec.TryDecode(ref reader, out RaftMessage? message)
                    ? FormatRaftMessage(message)
                    : null;
            case PeerItem.Forward:
                var commands = new List<QueuedCommand>();
                return PeerFrame.TryReadForward(body, out ShardId shard, commands, out _)
                    ? $"{shard} Forward of {Pluralize(commands.Count, "command")}"
                    : null;
            case PeerItem.OrderedForward:
                var ordered = new List<QueuedCommand>();
                return PeerFrame.TryReadOrderedForward(body, out ForwardHeader header, ordered, out _)
                    ? $"{header.Shard} OrderedForward of {Pluralize(ordered.Count, "command")} term {header.Term}"
                    : null;
            case PeerItem.ForwardRefused:
                var sequences = new List<ulong>();
                return PeerFrame.TryReadForwardRefused(body.Span, out ShardId refusingShard, sequences) ? $"{refusingShard} ForwardRefused of {Pluralize(sequences.Count, "command")}" : null;
            case PeerItem.SnapshotOffer:
                return PeerFrame.TryReadOffer(body.Span, out SnapshotOffer? offer)
                    ? $"{offer!.Shard} SnapshotOffer at {offer.Position} term {offer.Term}: {Pluralize(offer.Files.Length, "file")}, stream {offer.Stream:x}"
                    : null;
            case PeerItem.SnapshotChunk:
                return PeerFrame.TryReadChunk(body, out SnapshotChunk chunk)
                    ? $"{chunk.Shard} SnapshotChunk of stream {chunk.Stream:x}: {chunk.Bytes.Length} bytes from {chunk.Offset}"
                    : null;
            case PeerItem.SnapshotProgress:
                return PeerFrame.TryReadProgress(body.Span, out SnapshotProgress progress)
                    ? $"{progress.Shard} SnapshotProgress of stream {progress.Stream:x}: {progress.State} up to {progress.Offset}"
                    : null;
            default:
                return string.Create(CultureInfo.InvariantCulture, $"{item} of {body.Length} bytes");
        }
    }

    private static string FormatRaftMessage(RaftMessage message) => $"{message.Shard} " + message switch
    {
        AppendEntries { Entries.IsEmpty: true } append => $"AppendEntries term {append.Term} after {append.Previous}: none, commit {append.Commit}",
        AppendEntries append =>
            $"AppendEntries term {append.Term} after {append.Previous}: {Pluralize(append.Entries.Length, "entry")} to {append.Entries[^1].Position}, commit {append.Commit}",
        AppendEntriesReply { Accepted: true } reply => $"AppendEntriesReply term {reply.Term}: accepted to {reply.Index}",
        AppendEntriesReply reply => $"AppendEntriesReply term {reply.Term}: refused at {reply.Index}, hint {reply.Hint}",
        Heartbeat heartbeat => $"Heartbeat term {heartbeat.Term} commit {heartbeat.Commit} round {heartbeat.ReadRound}",
        HeartbeatReply heartbeat => $"HeartbeatReply term {heartbeat.Term} round {heartbeat.ReadRound}",
        RequestVote vote => $"{(vote.IsPreVote ? "RequestPreVote" : "RequestVote")} term {vote.Term} last {vote.Last}{(vote.IsTransfer ? " by transfer" : "")}",
        RequestVoteReply vote =>
            $"{(vote.IsPreVote ? "PreVote" : "Vote")} term {vote.Term} {(vote.Granted ? "granted" : "refused")}, committed {vote.Committed}",
        InstallSnapshot snapshot => $"InstallSnapshot term {snapshot.Term} at {snapshot.Snapshot.Position}",
        TransferRequest transfer => $"TransferRequest term {transfer.Term} to {transfer.Transferee}",
        ReadIndexRequest read => $"ReadIndexRequest term {read.Term} context {read.Context:x}",
        NonQuorumAck ack => $"NonQuorumAck term {ack.Term}: up to {ack.Index}",
        Recall recall => $"Recall term {recall.Term} life {recall.RequestId:x}",
        RecallReply reply => $"RecallReply term {reply.Term} life {reply.RequestId:x} last {reply.Last}, members as of {reply.Applied}",
        ReadIndexReply read => $"ReadIndexReply term {read.Term} context {read.Context:x} at {read.Index}",
        _ => $"{message.GetType().Name} term {message.Term}",
    };

    private static string Pluralize(int count, string noun) => (count, noun) switch
    {
        (1, _) => $"1 {noun}",
        (_, "entry") => $"{count} entries",
        _ => $"{count} {noun}s",
    };
}
