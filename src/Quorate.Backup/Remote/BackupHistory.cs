using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.StateMachines;
using Quorate.StateMachines.KeyValue;
using StatusCode = Quorate.Client.StatusCode;

namespace Quorate.Backup;

/// <summary>How the history of a keyspace compares with that in a directory of backups.</summary>
internal enum HistoryMatch
{
    /// <summary>They cannot be compared, so only a full backup is safe.</summary>
    Unknown,

    /// <summary>They are equal up to the last backup, so an increment may follow it.</summary>
    Same,

    /// <summary>The keyspace contradicts the backups.</summary>
    Different,
}

/// <summary>
/// Checks that a keyspace has the history that a directory of backups ends with. Ids do not prove it: a cluster that is
/// founded again with the same flags has the id of the old one.
/// </summary>
internal static class BackupHistory
{
    // The member reads the whole keyspace for the hash.
    private static readonly TimeSpan HashTime = TimeSpan.FromMinutes(10);

    /// <summary>Compares the keyspace's HashKV at the revision of the last backup with that of the backups.</summary>
    /// <param name="client">The cluster.</param>
    /// <param name="directory">Has at least one backup, and the last is of the keyspace's origin.</param>
    /// <param name="revision">The revision that the keyspace has reached.</param>
    /// <param name="timeout">Time for a short call.</param>
    /// <param name="stop">Gives up.</param>
    /// <exception cref="RpcFailure">The cluster does not answer.</exception>
    public static async Task<HistoryMatch> CompareAsync(
        RpcClient client, BackupDirectory directory, long revision, TimeSpan timeout, CancellationToken stop)
    {
        DumpHeader last = directory.Entries[^1].Header;
        if (revision < last.Revision) { return HistoryMatch.Different; }
        if (last.Machine != Catalog.KeyValue.Id) { return HistoryMatch.Unknown; }
        try
        {
            var request = new HashKVRequest { Revision = last.Revision };
            HashKVResponse found = await client.CallAsync(Rpcs.HashKV, request, HashTime, stop);
            if (Math.Max(1, found.CompactRevision) < last.Compacted)
            {
                // A compaction is never undone. The member may lag, but a linearizable read does not.
                var compacted = new RangeRequest { Key = ByteString.CopyFrom(0), Revision = last.Compacted - 1 };
                await client.CallAsync(Rpcs.Range, compacted, timeout, stop);
                return HistoryMatch.Different;
            }

            return HashOf(directory, found.CompactRevision) is not { } hash ? HistoryMatch.Unknown
                : hash == found.Hash ? HistoryMatch.Same
                : HistoryMatch.Different;
        }
        catch (RpcFailure e) when (e.Status is StatusCode.OutOfRange or StatusCode.ResourceExhausted)
        {
            // The revision is compacted, or the member lags behind it or lacks the memory for the hash.
            return HistoryMatch.Unknown;
        }
    }

    // Null if a file of the last chain is missing, is damaged or has a retired key. That must not stop new backups.
    private static uint? HashOf(BackupDirectory directory, long compacted)
    {
        BackupEntry? full = directory.Entries.LastOrDefault(static entry => !entry.Header.IsIncrement);
        if (full is null) { return null; }
        var hash = new DumpedHistoryHash(compacted);
        foreach (BackupEntry entry in directory.Entries.SkipWhile(entry => entry != full))
        {
            if (!File.Exists(directory.PathOf(entry))) { return null; }
            try
            {
                using DumpFile file = DumpFile.Open(directory.PathOf(entry), skipHash: true, directory.Keys);
                hash.Add(file.Dump);
            }
            catch (IOException e) when (e is CorruptFileException or BackupKeyException)
            {
                return null;
            }
        }

        return hash.Take();
    }
}
