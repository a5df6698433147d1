using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Puts this member's subscriber counts into a batch's replies, as a node of Redis Cluster does.</summary>
internal sealed class LocalReceivers
{
    private readonly Queue<(int Place, long Count)> _counts = new();
    private int _answered;

    /// <summary>Notes the reply to the message at a place of the batch.</summary>
    public void Add(int place, long count) => _counts.Enqueue((place, count));

    /// <summary>Rewrites the next replies of the batch.</summary>
    public void Rewrite(ReplyWriter reply)
    {
        if (_counts.Count == 0) { return; }
        byte[] replies = reply.Bytes.ToArray();
        reply.Bytes.Clear();
        for (int at = 0; at < replies.Length; _answered++)
        {
            int end = RespScan.EndOfReply(replies, at);
            bool isMessage = _counts.TryPeek(out (int Place, long Count) next) && next.Place == _answered;
            if (isMessage) { _counts.Dequeue(); }
            if (isMessage && replies[at] == (byte)':') { reply.Integer(next.Count); }
            else { reply.Bytes.Raw(replies.AsSpan(at..end)); }
            at = end;
        }
    }
}
