using Quorate.Core;
using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>
/// Streams the files of a checkpoint to one follower, with a sliding window of chunks (Raft paper, section 7). It
/// begins with an offer, which lists the files. After a timeout it resumes from the last acknowledged byte, and it
/// fails if the follower does not reply for 30 election timeouts. The checkpoint pins the files, so compactions do not
/// affect them.
/// </summary>
internal sealed class SnapshotSender
{
    private const int WindowChunks = 4;
    private readonly Replica _replica;
    private readonly SnapshotTransfers _transfers;
    private readonly EngineCheckpoint _checkpoint;
    private readonly SnapshotOffer _offer;
    private readonly NodeId _node;
    private readonly string _directory;
    private readonly long _totalBytes;
    private readonly long _startTick;

    // Offsets in the concatenation of all files. Invariant: 0 <= _acknowledged <= _next <= _totalBytes.
    private long _acknowledged;
    private long _next;
    private bool _isOfferAccepted;
    private bool _isReading;
    private bool _isRateLimited;
    private long _lastReplyTick;
    private long _lastSendTick;

    public SnapshotSender(
        Replica replica, SnapshotTransfers transfers, EngineCheckpoint checkpoint, SnapshotOffer offer, NodeId node,
        string directory)
    {
        _replica = replica;
        _transfers = transfers;
        _checkpoint = checkpoint;
        _offer = offer;
        _node = node;
        _directory = directory;
        _totalBytes = offer.Files.Sum(file => file.Length);
        _lastReplyTick = _startTick = replica.Now;
        SendOffer();
    }

    public ReplicaId To => _offer.To;

    public ulong Stream => _offer.Stream;

    public bool IsClosed { get; private set; }

    /// <summary>True if one of the checkpoint's files cannot be read.</summary>
    public bool IsUnreadable { get; private set; }

    public LogPosition Position => _offer.Position;

    /// <summary>The progress of the transfer.</summary>
    public SnapshotSendStatus Progress => new(_offer.Shard, _node, _acknowledged, _totalBytes, (_replica.Now - _startTick) * _replica.Config.TickMilliseconds);

    /// <summary>Handles a progress report of the receiver.</summary>
    /// <returns>Null while the transfer continues; otherwise true if the transfer succeeded.</returns>
    public bool? OnProgress(in SnapshotProgress progress)
    {
        _lastReplyTick = _replica.Now;
        if (progress.State != SnapshotState.Receiving) { return progress.State == SnapshotState.Installed; }
        if (!_isOfferAccepted)
        {
            // This is the reply to an offer. The receiver may have restarted since an earlier offer, so its offset may
            // be lower.
            _isOfferAccepted = true;
            _acknowledged = Math.Clamp(progress.Offset, 0, _totalBytes);
            _next = _acknowledged;
        }

        if (progress.Offset > _acknowledged && progress.Offset <= _totalBytes) { _acknowledged = progress.Offset; }
        if (_next < _acknowledged) { _next = _acknowledged; }
        ReadNext();
        return null;
    }

    /// <summary>Repeats the offer after a timeout, and resumes a rate-limited transfer.</summary>
    /// <returns>False if the follower has not replied for too long, or a file is unreadable.</returns>
    public bool Tick()
    {
        if (IsUnreadable) { return false; }
        if (_isRateLimited) { ReadNext(); }
        long now = _replica.Now;
        if (now - _lastReplyTick > 30L * _replica.Config.Raft.ElectionTicks) { return false; }
        if (now - Math.Max(_lastReplyTick, _lastSendTick) < _replica.Config.Raft.ElectionTicks) { return true; }

        // The offer, a chunk or a reply was lost, or the receiver has restarted and lost the transfer. The reply to a
        // new offer says where to resume.
        _isOfferAccepted = false;
        SendOffer();
        return true;
    }

    public void Close()
    {
        if (IsClosed) { return; }
        IsClosed = true;
        if (!_isReading) { _checkpoint.Dispose(); }
    }

    private void SendOffer()
    {
        _lastSendTick = _replica.Now;
        PeerFrame.AddOffer(_replica.FrameTo(_node), _offer);
    }

    private void ReadNext()
    {
        Invariant.Holds(
            _acknowledged >= 0 && _acknowledged <= _next && _next <= _totalBytes,
            $"acknowledged {_acknowledged}, next {_next}, of {_totalBytes} bytes");
        int chunkBytes = _replica.Config.SnapshotChunkBytes;
        if (IsClosed || IsUnreadable || !_isOfferAccepted || _isReading || _next >= _totalBytes || _next - _acknowledged >= (long)WindowChunks * chunkBytes) { return; }
        _isRateLimited = !_transfers.MaySend(chunkBytes);
        if (_isRateLimited) { return; } // The next tick tries again.

        // A chunk never spans two files, so that it takes one read and one write.
        long offset = _next;
        long fileOffset = offset;
        int index = 0;
        while (fileOffset >= _offer.Files[index].Length)
        {
            fileOffset -= _offer.Files[index].Length;
            index++;
        }

        (string name, long length) = _offer.Files[index];
        byte[] buffer = ByteArrays.Allocate((int)Math.Min(chunkBytes, length - fileOffset));
        _isReading = true;
        _replica.Run(new FileJob(
            $"{_offer.Shard} snapshot read",
            () =>
            {
                using IFile file = _replica.Files.Open(_directory + "/" + name, OpenMode.Read);
                int count = file.Read(fileOffset, buffer);
                if (count != buffer.Length)
                {
                    throw new CorruptFileException(file.Path, fileOffset, $"{count} bytes are left of {buffer.Length}");
                }
            },
            failure => ReadFinished(offset, buffer, failure)));
    }

    private void ReadFinished(long offset, byte[] buffer, Exception? failure)
    {
        _isReading = false;
        if (IsClosed)
        {
            _checkpoint.Dispose();
            return;
        }

        if (failure is not null)
        {
            IsUnreadable = failure is CorruptFileException or DiskException { Fault: DiskFault.Failed };
            if (!IsUnreadable && !FileJob.IsTransient(failure)) { throw failure; }
            return; // A later tick retries the transfer.
        }

        if (_next == offset) { _next = offset + buffer.Length; }
        _lastSendTick = _replica.Now;
        _transfers.CountSent(To, buffer.Length);
        PeerFrame.AddChunk(_replica.FrameTo(_node), new(_offer.Shard, _offer.Stream, offset, buffer));
        ReadNext();
    }
}
