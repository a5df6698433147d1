using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Backup;

/// <summary>Compares the pinned views of a keyspace through one call of CompareRows.</summary>
/// <param name="client">A client of the keyspace, which this object owns.</param>
/// <param name="views">The views.</param>
/// <param name="explain">Translates a failure of the call.</param>
/// <param name="ending">Ends the call.</param>
internal sealed class RpcRowSource(
    RpcClient client, PinnedKeyspace views, Func<RpcFailure, Exception> explain, CancellationToken ending) : IRowSource
{
    private readonly RpcStream<CompareRowsRequest, CompareRowsResponse> _stream =
        client.OpenStream(Rpcs.CompareRows, endpoint: 0, requireLeader: false, ending);

    /// <inheritdoc cref="RpcBackupSource.RefusesEncrypted"/>
    public required bool RefusesEncrypted { get; init; }

    /// <inheritdoc/>
    public int Shards => views.Shards.Count;

    /// <inheritdoc/>
    public async Task AskAsync(int shard, ReadOnlyMemory<byte> question, ByteWriter answer, CancellationToken stop)
    {
        try
        {
            await _stream.WriteAsync(new()
            {
                Pin = views.Pin,
                Shard = views.Shards[shard],
                Member = views.Members[shard],
                Question = UnsafeByteOperations.UnsafeWrap(question),
            });
            while (await _stream.ReadAsync() is { } piece)
            {
                if (RefusesEncrypted && piece.EncryptedAtRest) { throw BackupKeys.Unprotected(); }
                if (piece.Data.IsEmpty) { return; }
                answer.Raw(piece.Data.Span);
            }
        }
        catch (RpcFailure e)
        {
            throw explain(e);
        }

        throw new BackupInterruptedException("the member stopped sending rows");
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stream.DisposeAsync();
        client.Dispose();
    }
}
