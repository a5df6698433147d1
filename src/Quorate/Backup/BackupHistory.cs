using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.StateMachines;
using Quorate.StateMachines.KeyValue;
using StatusCode = Quorate.Client.StatusCode;

namespace Quorate.Backup;

/// <summary>
/// Checks that a keyspace has the history that a directory of backups ends with. Ids do not prove it: a cluster that is
/// founded again with the same flags, or restored from a snapshot, has the id of the old one.
/// </summary>
internal static class BackupHistory
{
    /// <summary>True if the keyspace contradicts the last backup, which is of the same origin.</summary>
    /// <param name="client">The cluster.</param>
    /// <param name="directory">Has at least one backup.</param>
    /// <param name="revision">The revision that the keyspace has reached.</param>
    /// <param name="timeout">Time for one call.</param>
    /// <param name="stop">Gives up.</param>
    /// <exception cref="RpcFailure">The cluster does not answer.</exception>
    public static async Task<bool> DiffersAsync(
        RpcClient client, BackupDirectory directory, long revision, TimeSpan timeout, CancellationToken stop)
    {
        DumpHeader last = directory.Entries[^1].Header;
        if (revision < last.Revision) { return true; }
        if (last.Machine != Catalog.KeyValue.Id || NewestChange(directory) is not { } change) { return false; }
        try
        {
            var request = new RangeRequest { Key = ByteString.CopyFrom(change.Key.Span), Revision = last.Revision };
            RangeResponse found = await client.CallAsync(Rpcs.Range, request, timeout, stop);
            if (change.Value is { } value)
            {
                return found.Kvs is not [var kv] || kv.ModRevision != change.Revision
                    || !kv.Value.Span.SequenceEqual(value.Span);
            }

            // Any cluster lacks the deleted key. The right one had it one revision earlier.
            request.Revision = change.Revision - 1;
            return found.Kvs.Count > 0 || (await client.CallAsync(Rpcs.Range, request, timeout, stop)).Kvs.Count == 0;
        }
        catch (RpcFailure e) when (e.Status == StatusCode.OutOfRange)
        {
            return false; // That revision is compacted, so there is nothing to compare.
        }
    }

    // An increment without a revision has no change of a key.
    private static DumpedChange? NewestChange(BackupDirectory directory)
    {
        BackupEntry entry = directory.Entries.Last(static entry => entry.Header.Since < entry.Header.Revision);
        if (!File.Exists(directory.PathOf(entry))) { return null; }
        try
        {
            using DumpFile file = DumpFile.Open(directory.PathOf(entry), skipHash: true);
            return DumpedChange.NewestIn(file.Dump);
        }
        catch (CorruptFileException)
        {
            return null; // Damage to an old file is for 'backup verify' to report; it must not stop new backups.
        }
    }
}
