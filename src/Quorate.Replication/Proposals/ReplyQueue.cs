using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The replies of applied commands. They wait until their effects are published, that is, visible to readers. In the
/// cluster group (the Raft group that stores the cluster's membership), a reply is then held until the first shard (the
/// default keyspace's shard) has applied the same membership change (<see cref="Replica.HoldsReplies"/>).
/// </summary>
internal sealed class ReplyQueue(Replica replica)
{
    /// <summary>The size above which the reply buffer is released after use.</summary>
    public const int MaxRetainedBytes = 1024 * 1024;

    private const int MaxSmallBytes = 64 * 1024;

    private readonly ByteWriter _bytes = new();
    private readonly List<(ProposeRequest Request, int Start, int Length)> _unpublished = [];

    // A reply is null if the caller has cancelled, or lacks the memory for it.
    private readonly Queue<(ProposeRequest Request, byte[]? Reply)> _large = [];
    private readonly List<(ProposeRequest Request, byte[] Reply)> _held = [];

    /// <summary>True if a reply waits for the first shard.</summary>
    public bool HasHeldReplies => _held.Count > 0;

    /// <summary>
    /// True if the unpublished replies exceed <see cref="MaxRetainedBytes"/> or include a large reply.
    /// </summary>
    public bool UsesMuchMemory => _bytes.Length > MaxRetainedBytes || _large.Count > 0;

    /// <summary>Keeps a copy of a reply until <see cref="Send"/>.</summary>
    public void Add(ProposeRequest request, ReadOnlySpan<byte> reply)
    {
        if (reply.Length > MaxSmallBytes)
        {
            _large.Enqueue((request, request.AdmitsReply(reply.Length) ? ByteArrays.Copy(reply) : null));
            return;
        }

        _unpublished.Add((request, _bytes.Length, reply.Length));
        _bytes.Raw(reply);
    }

    /// <summary>
    /// Completes the requests, or holds their replies. The effects of their commands must already be published.
    /// </summary>
    public void Send()
    {
        // The replies are in log order, so the last reply has the highest index.
        LogIndex last = _unpublished.Count == 0 ? LogIndex.Zero : _unpublished[^1].Request.Entry;
        Invariant.Holds(
            last <= replica.Applied || replica.Machine.IsUnfinished,
            $"a reply of entry {last} would be sent while views show {replica.Applied}");
        foreach ((ProposeRequest request, int start, int length) in _unpublished)
        {
            ReadOnlySpan<byte> reply = _bytes.Written.Slice(start, length);
            if (replica.HoldsReplies) { _held.Add((request, ByteArrays.Copy(reply))); }
            else { request.Complete(RequestOutcome.Done, reply); }
        }

        _unpublished.Clear();
        _bytes.Clear(MaxRetainedBytes);
        while (_large.TryDequeue(out (ProposeRequest Request, byte[]? Reply) large))
        {
            if (large.Reply is null) { large.Request.Complete(RequestOutcome.Unknown, default); }
            else if (replica.HoldsReplies) { _held.Add((large.Request, large.Reply)); }
            else { large.Request.Complete(RequestOutcome.Done, large.Reply); }
        }
    }

    /// <summary>
    /// Sends the held replies once the first shard has applied the membership change, or at their deadlines.
    /// </summary>
    public void Tick()
    {
        if (_held.Count > 0) { ReleaseHeld(); }
    }

    private void ReleaseHeld()
    {
        bool mustHold = replica.HoldsReplies;
        _held.RemoveAll(held =>
        {
            if (mustHold && replica.RequestTick < held.Request.DeadlineTick) { return false; }
            held.Request.Complete(RequestOutcome.Done, held.Reply);
            return true;
        });
    }

    /// <summary>Reports an unknown outcome for commands that were applied but will not be published.</summary>
    public void FailUnpublished()
    {
        foreach ((ProposeRequest request, _, _) in _unpublished) { request.Complete(RequestOutcome.Unknown, default); }
        foreach ((ProposeRequest request, _) in _large) { request.Complete(RequestOutcome.Unknown, default); }
        _unpublished.Clear();
        _large.Clear();
        _bytes.Clear();
    }

    /// <summary>Completes all requests, because the replica closes.</summary>
    public void Close()
    {
        FailUnpublished();
        foreach ((ProposeRequest request, byte[] reply) in _held) { request.Complete(RequestOutcome.Done, reply); }
        _held.Clear();
    }

    /// <summary>Releases the buffer if it is larger than the given size.</summary>
    public void TrimBuffer(int maxRetainedBytes) => _bytes.Clear(maxRetainedBytes);
}
