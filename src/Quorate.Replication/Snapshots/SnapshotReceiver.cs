using Quorate.Core;
using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>
/// Receives a snapshot's files into a temporary directory, verifies every block, and then renames the directory to its
/// final name, a new generation (numbered directory) of the storage engine. Disk I/O runs in background jobs. A crash
/// at any point leaves either the old state or the complete new one.
/// </summary>
internal sealed class SnapshotReceiver
{
    private readonly Replica _replica;
    private readonly SnapshotTransfers _transfers;
    private readonly NodeId _from;
    private readonly string _incoming;
    private readonly string _directory;
    private readonly long _total;
    private readonly Queue<SnapshotChunk> _waiting = [];
    private readonly long _windowBytes;

    // Offsets in the concatenation of all files. Invariant: _written <= _enqueued <= _totalBytes, and _pendingChunks
    // holds the bytes between the first two, in order.
    private long _enqueued;
    private long _written;
    private bool _isWorking; // Invariant: at most one job runs at a time.
    private bool _isCreated;
    private bool _isAbandoned;

    public SnapshotReceiver(
        Replica replica, SnapshotTransfers transfers, SnapshotOffer offer, NodeId from, string incoming, int generation)
    {
        _replica = replica;
        _transfers = transfers;
        Offer = offer;
        _from = from;
        _incoming = incoming;
        _directory = replica.Directory;
        Generation = generation;
        _total = offer.Files.Sum(file => file.Length);
        _windowBytes = 8L * replica.Config.SnapshotChunkBytes;
        WorkNext();
    }

    public SnapshotOffer Offer { get; }

    /// <summary>
    /// The generation number of the snapshot's final directory. No other snapshot of this run gets the same number,
    /// because deleting an unwanted snapshot may take longer than receiving the next.
    /// </summary>
    public int Generation { get; }

    /// <summary>True once verification has begun, from when the final directory may exist on disk.</summary>
    public bool IsFinishing { get; private set; }

    /// <summary>Acknowledges a repeated offer, whose earlier reply was lost.</summary>
    public void OfferedAgain() => Acknowledge();

    public void Received(in SnapshotChunk chunk)
    {
        if (IsFinishing || _isAbandoned) { return; }

        // The chunk is out of order or exceeds the window. The reply tells the sender where to resume.
        if (chunk.Bytes.IsEmpty || chunk.Offset != _enqueued || chunk.Bytes.Length > _total - _enqueued || _enqueued - _written > _windowBytes)
        {
            Probes.PieceUnexpected.Hit();
            Acknowledge();
            return;
        }

        _waiting.Enqueue(chunk with { Bytes = ByteArrays.Copy(chunk.Bytes.Span) }); // The frame is reused.
        _enqueued += chunk.Bytes.Length;
        WorkNext();
    }

    /// <summary>Stops the transfer, and deletes its files once no job uses them.</summary>
    public void Abandon()
    {
        _isAbandoned = true;
        if (!_isWorking) { DeleteIncoming(); }
    }

    private void WorkNext()
    {
        if (_isWorking || _isAbandoned) { return; }
        if (!_isCreated)
        {
            Work("create", CreateDirectory, () => _isCreated = true);
        }
        else if (_waiting.TryPeek(out SnapshotChunk chunk))
        {
            Invariant.Holds(
                chunk.Offset == _written && _enqueued <= _total,
                $"a chunk at {chunk.Offset} follows {_written}; {_enqueued} of {_total} bytes have arrived");
            Work("write", () => Write(chunk), () =>
            {
                _waiting.Dequeue();
                _written += chunk.Bytes.Length;
            });
        }
        else if (_written == _total && !IsFinishing)
        {
            Invariant.Holds(
                _written == _enqueued && _enqueued == _total, $"{_written} written, {_enqueued} of {_total} received");
            IsFinishing = true;
            Work("verify", Finish, () => _transfers.Received(this));
        }
    }

    private void Work(string name, Action run, Action done)
    {
        Invariant.Holds(!_isWorking, $"the job {name} would run beside another");
        _isWorking = true;
        _replica.ReceivingJobs++;
        _replica.Run(new FileJob($"{Offer.Shard} snapshot {name}", run, failure =>
        {
            _isWorking = false;
            _replica.ReceivingJobs--;
            if (_isAbandoned)
            {
                DeleteIncoming();
                return;
            }

            if (failure is null)
            {
                done();
                if (!IsFinishing) { Acknowledge(); }
                WorkNext();
            }
            else if (FileJob.IsSurvivable(failure) || failure is CorruptFileException)
            {
                _transfers.Failed(this, failure);
            }
            else
            {
                throw failure;
            }
        }));
    }

    private void CreateDirectory()
    {
        _replica.Files.DeleteDirectory(_incoming);
        _replica.Files.CreateDirectory(_incoming);
        foreach ((string name, _) in Offer.Files) { _replica.Files.Open(_incoming + "/" + name, OpenMode.Create).Dispose(); }
    }

    private void Write(SnapshotChunk chunk)
    {
        long inFile = chunk.Offset;
        int index = 0;
        while (inFile >= Offer.Files[index].Length)
        {
            inFile -= Offer.Files[index].Length;
            index++;
        }

        if (inFile + chunk.Bytes.Length > Offer.Files[index].Length)
        {
            throw new CorruptFileException(_incoming, chunk.Offset, "the piece runs past the end of its file");
        }

        using IFile file = _replica.Files.Open(_incoming + "/" + Offer.Files[index].Name, OpenMode.ReadWrite);
        file.Write(inFile, chunk.Bytes.Span);
    }

    private void Finish()
    {
        foreach ((string name, _) in Offer.Files)
        {
            using IFile file = _replica.Files.Open(_incoming + "/" + name, OpenMode.ReadWrite);
            file.Sync();
        }

        StorageEngine.InstallCheckpoint(_replica.Files, _incoming, Offer.Manifest.Span);
        _replica.Files.SyncDirectory(_incoming);
        _replica.Files.Rename(_incoming, ReplicaStore.Generation(_directory, Generation));
        _replica.Files.SyncDirectory(_directory);
    }

    private void Acknowledge() => PeerFrame.AddProgress(
        _replica.FrameTo(_from), new(Offer.Shard, Offer.Stream, SnapshotState.Receiving, _written));

    private void DeleteIncoming()
    {
        string incoming = _incoming;
        bool alsoFinal = IsFinishing;
        _replica.CleanUp(
            $"{Offer.Shard} snapshot delete",
            () =>
            {
                _replica.Files.DeleteDirectory(incoming);
                if (alsoFinal) { ReplicaStore.DeleteGeneration(_replica.Files, _directory, Generation); }
            });
    }
}
