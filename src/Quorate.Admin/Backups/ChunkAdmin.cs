using System.Buffers;
using Google.Protobuf;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines;

namespace Quorate.Admin;

/// <summary>Serves the calls that move the chunks of a keyspace with volumes to and from a backup.</summary>
/// <param name="served">The keyspace that is called.</param>
/// <param name="restores">Admits the calls of a restore.</param>
internal sealed class ChunkAdmin(ServedKeyspace served, RestoreAdmin restores)
{
    private static readonly RpcError NoVolumes =
        new(GrpcStatus.FailedPrecondition, "etcdserver: keyspaces of this kind have no chunks");

    private static readonly RpcError Malformed =
        new(GrpcStatus.InvalidArgument, "etcdserver: the chunk is malformed, or does not match its checksum");

    /// <summary>Translates a failure of the volumes.</summary>
    public static RpcError ErrorOf(ChunkDoorException failure) => failure.Outcome == RequestOutcome.NoSpace
        ? RpcErrors.Of(failure.Outcome)
        : new(GrpcStatus.Unavailable, "etcdserver: " + failure.Message);

    /// <summary>Holds the keyspace's chunks until the call ends, and sends those that the client requests.</summary>
    public async ValueTask<RpcError?> Read(IRpcStream stream, RpcCall call)
    {
        RpcError? denied = await served.RequireRoot(call, allowedOnLearner: true).ConfigureAwait(false);
        if (denied is not null) { return denied; }
        if (served.Member.Kinds.Find(served.Machine)?.Chunks is not { } door) { return NoVolumes; }
        await using ChunkHold hold =
            await ChunkHold.TakeAsync(door, served.Shard, served.Node.Time).ConfigureAwait(false);
        await SendAsync(stream, default, call).ConfigureAwait(false);
        try
        {
            while (true)
            {
                StreamRead read = await NextRequestAsync(stream, call).ConfigureAwait(false);
                if (read.Request is not ChunkReadRequest request) { return read.Error; }
                if (ExternalChunk.Decode(request.Chunk.Span) is not { } chunk) { return Malformed; }
                ReadOnlyMemory<byte> bytes = await hold.ReadAsync(chunk, call.Stop).ConfigureAwait(false);
                await SendAsync(stream, bytes, call).ConfigureAwait(false);
            }
        }
        catch (ChunkDoorException failure)
        {
            return ErrorOf(failure);
        }
    }

    /// <summary>Stores one chunk in a keyspace that is being restored.</summary>
    public async ValueTask<RpcError?> Write(IRpcStream stream, RpcCall call)
    {
        StreamRead read = await stream.ReadAsync(call.Stop).ConfigureAwait(false);
        if (read.Request is not ChunkWriteRequest request) { return read.Error ?? RpcErrors.CutShort; }
        (ShardId shard, RpcError? error) =
            await restores.ShardOf(request.Name, request.Id, position: 0, call).ConfigureAwait(false);
        if (error is not null) { return error; }
        int machine = served.Node.Keyspaces.Find(shard)?.Machine ?? Catalog.KeyValue.Id;
        if (served.Member.Kinds.Find(machine)?.Chunks is not { } door) { return NoVolumes; }
        if (ExternalChunk.Decode(request.Chunk.Span) is not { } chunk || request.Attempt >= IChunkDoor.MaxAttempts)
        {
            return Malformed;
        }

        byte[] buffer = ArrayPool<byte>.Shared.Rent(chunk.Length);
        try
        {
            Memory<byte> bytes = buffer.AsMemory(0, chunk.Length);
            if (await ReceiveAsync(stream, bytes, call).ConfigureAwait(false) is { } broken) { return broken; }
            if (!chunk.Matches(bytes.Span)) { return Malformed; }
            chunk = await door.WriteAsync(shard, chunk, request.Attempt, bytes, call.Stop).ConfigureAwait(false);
        }
        catch (ChunkDoorException failure)
        {
            return ErrorOf(failure);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }

        await SendAsync(stream, chunk.Encode(), call).ConfigureAwait(false);
        return null;
    }

    /// <summary>The client cancels the call when it has finished, so that is a success between two requests.</summary>
    public static async ValueTask<StreamRead> NextRequestAsync(IRpcStream stream, RpcCall call)
    {
        try
        {
            StreamRead read = await stream.ReadAsync(call.Stop).ConfigureAwait(false);
            return read.Error == RpcErrors.Canceled ? default : read;
        }
        catch (Exception e) when (e is OperationCanceledException || BrokenConnection.IsCauseOf(e))
        {
            return default;
        }
    }

    private static async ValueTask<RpcError?> ReceiveAsync(IRpcStream stream, Memory<byte> rest, RpcCall call)
    {
        while (!rest.IsEmpty)
        {
            StreamRead read = await stream.ReadAsync(call.Stop).ConfigureAwait(false);
            if (read.Request is not ChunkWriteRequest piece) { return read.Error ?? RpcErrors.CutShort; }
            if (!piece.Data.Memory.TryCopyTo(rest)) { return Malformed; }
            rest = rest[piece.Data.Length..];
        }

        return null;
    }

    private static async ValueTask SendAsync(IRpcStream stream, ReadOnlyMemory<byte> rest, RpcCall call)
    {
        do
        {
            int count = Math.Min(rest.Length, ExternalChunk.PieceBytes);
            var piece = new ChunkResponse { Data = UnsafeByteOperations.UnsafeWrap(rest[..count]) };
            await stream.WriteAsync(piece, call.Stop).ConfigureAwait(false);
            await stream.FlushAsync(call.Stop).ConfigureAwait(false);
            rest = rest[count..];
        }
        while (!rest.IsEmpty);
    }
}
