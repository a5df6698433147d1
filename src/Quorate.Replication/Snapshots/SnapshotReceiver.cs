using Quorate.Core;
using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>
/// Receives a snapshot's files into a temporary directory, verifies every block, and then renames the directory to its
/// final name, a new generation (numbered directory) of the storage engine. Disk I/O runs in background jobs. A crash
/// at any point leaves either the old state or the complete new state.
/// </summary>
internal sealed class SnapshotReceiver
{
    private readonly Replica _replica;
    private readonly SnapshotTransfers _transfers;
    private readonly NodeId _from;
    private readonly string _tempDirectory;
    private readonly string _directory;
    private readonly long _totalBytes;
    private readonly Queue<SnapshotChunk> _pendingChunks = [];
    private readonly long _windowBytes;

    // Offsets in the concatenation of all files. Invariant: _written <= _enqueued <= _totalBytes, and _pendingChunks
    // holds the bytes between _written and _enqueued, in order.
    private long _enqueued;
    private long _written;
    private bool _isJobRunning; // Invariant: at most one job runs at a time.
    private bool _isCreated;
    private bool _isAbandoned;

    public SnapshotReceiver(
        Replica replica, SnapshotTransfers transfers, SnapshotOffer offer, NodeId from, string tempDirectory,
        int generation)
    {
        _replica = replica;
        _transfers = transfers;
        Offer = offer;
        _from = from;
        _tempDirectory = tempDirectory;
        _directory = replica.Directory;
        Generation = generation;
        _totalBytes = offer.Files.Sum(file => file.Length);
        _windowBytes = 8L * replica.Config.SnapshotChunkBytes;
        StartNextJob();
    }

    public SnapshotOffer Offer { get; }

    /// <summary>
    /// The generation number of the snapshot's final directory. No other snapshot in this incarnation of the node gets
    /// the same number, because deleting an unwanted snapshot may take longer than receiving the next snapshot.
    /// </summary>
    public int Generation { get; }

    /// <summary>True once verification has begun. From then on, the final directory may exist on disk.</summary>
    public bool IsFinishing { get; private set; }

    /// <summary>Acknowledges a repeated offer, whose earlier reply was lost.</summary>
    public void OnRepeatedOffer() => Acknowledge();

    public void OnChunk(in SnapshotChunk chunk)
    {
        if (IsFinishing || _isAbandoned) { return; }

        // The chunk is out of order or exceeds the window. The reply tells the sender where to resume.
        if (chunk.Bytes.IsEmpty || chunk.Offset != _enqueued || chunk.Bytes.Length > _totalBytes - _enqueued || _enqueued - _written > _windowBytes)
        {
            Probes.ChunkOutOfOrder.Hit();
            Acknowledge();
            return;
        }

        // The chunk is copied, because the frame's buffer is reused.
        _pendingChunks.Enqueue(chunk with { Bytes = ByteArrays.Copy(chunk.Bytes.Span) });
        _enqueued += chunk.Bytes.Length;
        StartNextJob();
    }

    /// <summary>Stops the transfer, and deletes its files once no job uses them.</summary>
    public void Abandon()
    {
        _isAbandoned = true;
        if (!_isJobRunning) { DeleteFiles(); }
    }

    private void StartNextJob()
    {
        if (_isJobRunning || _isAbandoned) { return; }
        if (!_isCreated)
        {
            StartJob("create", CreateDirectory, () => _isCreated = true);
        }
        else if (_pendingChunks.TryPeek(out SnapshotChunk chunk))
        {
            Invariant.Holds(
                chunk.Offset == _written && _enqueued <= _totalBytes,
                $"a chunk at {chunk.Offset} follows {_written}; {_enqueued} of {_totalBytes} bytes have arrived");
            StartJob("write", () => Write(chunk), () =>
            {
                _pendingChunks.Dequeue();
                _written += chunk.Bytes.Length;
            });
        }
        else if (_written == _totalBytes && !IsFinishing)
        {
            Invariant.Holds(
                _written == _enqueued && _enqueued == _totalBytes,
                $"{_written} written, {_enqueued} of {_totalBytes} received");
            IsFinishing = true;
            StartJob("verify", VerifyAndRename, () => _transfers.OnReceiveCompleted(this));
        }
    }

    private void StartJob(string name, Action run, Action onSuccess)
    {
        Invariant.Holds(!_isJobRunning, $"the job {name} would run beside another");
        _isJobRunning = true;
        _replica.ReceivingJobs++;
        _replica.Run(new FileJob($"{Offer.Shard} snapshot {name}", run, failure =>
        {
            _isJobRunning = false;
            _replica.ReceivingJobs--;
            if (_isAbandoned)
            {
                DeleteFiles();
                return;
            }

            if (failure is null)
            {
                onSuccess();
                if (!IsFinishing) { Acknowledge(); }
                StartNextJob();
            }
            else if (FileJob.IsTransient(failure) || failure is CorruptFileException)
            {
                _transfers.OnReceiveFailed(this, failure);
            }
            else
            {
                throw failure;
            }
        }));
    }

    private void CreateDirectory()
    {
        _replica.Files.DeleteDirectory(_tempDirectory);
        _replica.Files.CreateDirectory(_tempDirectory);
        foreach ((string name, _) in Offer.Files) { _replica.Files.Open(_tempDirectory + "/" + name, OpenMode.Create).Dispose(); }
    }

    private void Write(SnapshotChunk chunk)
    {
        long fileOffset = chunk.Offset;
        int index = 0;
        while (fileOffset >= Offer.Files[index].Length)
        {
            fileOffset -= Offer.Files[index].Length;
            index++;
        }

        if (fileOffset + chunk.Bytes.Length > Offer.Files[index].Length)
        {
            throw new CorruptFileException(_tempDirectory, chunk.Offset, "the piece runs past the end of its file");
        }

        using IFile file = _replica.Files.Open(_tempDirectory + "/" + Offer.Files[index].Name, OpenMode.ReadWrite);
        file.Write(fileOffset, chunk.Bytes.Span);
    }

    private void VerifyAndRename()
    {
        foreach ((string name, _) in Offer.Files)
        {
            using IFile file = _replica.Files.Open(_tempDirectory + "/" + name, OpenMode.ReadWrite);
            file.Sync();
        }

        StorageEngine.InstallCheckpoint(_replica.Files, _tempDirectory, Offer.Manifest.Span);
        _replica.Files.SyncDirectory(_tempDirectory);
        _replica.Files.Rename(_tempDirectory, ReplicaStore.Generation(_directory, Generation));
        _replica.Files.SyncDirectory(_directory);
    }

    private void Acknowledge() => PeerFrame.AddProgress(
        _replica.FrameTo(_from), new(Offer.Shard, Offer.Stream, SnapshotState.Receiving, _written));

    private void DeleteFiles()
    {
        string tempDirectory = _tempDirectory;
        bool deletesFinalDirectory = IsFinishing;
        _replica.CleanUp(
            $"{Offer.Shard} snapshot delete",
            () =>
            {
                _replica.Files.DeleteDirectory(tempDirectory);
                if (deletesFinalDirectory) { ReplicaStore.DeleteGeneration(_replica.Files, _directory, Generation); }
            });
    }
}
