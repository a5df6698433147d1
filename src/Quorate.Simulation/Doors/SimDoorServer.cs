using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Rpc.Http2;
using Quorate.Rpc.Routing;

namespace Quorate.Simulation;

/// <summary>A production door on one simulated node. Each life of the node gets a new instance of the door.</summary>
/// <param name="node">The node.</param>
/// <param name="shard">The first shard of the keyspace that the door serves.</param>
internal abstract class SimDoorServer(SimNode node, ShardId shard) : IShardDoors
{
    private SimDoorNode? _door;
    private int _life;

    public SimNode Node => node;

    /// <summary>Accepts a client's connection. Call it only within <see cref="SimNode.Do"/>.</summary>
    /// <param name="send">Takes the bytes of responses.</param>
    /// <param name="ended">Called when the server has closed the connection.</param>
    /// <returns>Null if the node does not serve the keyspace now.</returns>
    public SimSocket? Accept(Action<byte[]> send, Action ended)
    {
        if (TryOpen() is not { } door || (door.ShardCalls is not null && !door.CanServe(shard))) { return null; }
        var socket = new SimSocket(door, send);
        door.Step(() => _ = RunAsync(door, () => ServeAsync(socket.Context), ended));
        return socket;
    }

    /// <summary>Answers the door of another node. Call it only within <see cref="SimNode.Do"/>.</summary>
    /// <param name="path">The path of a <see cref="ShardCall"/>.</param>
    /// <param name="body">Its body.</param>
    /// <param name="send">Takes the end of the call and the bytes of the response, unless the node dies first.</param>
    /// <param name="stop">Cancelled by <see cref="Stop"/>.</param>
    public void Respond(
        string path, ReadOnlyMemory<byte> body, Action<SentCallEnd, byte[]> send, CancellationToken stop)
    {
        if (TryOpen() is not { } door)
        {
            send(SentCallEnd.Declined, []);
            return;
        }

        SentCallEnd end = SentCallEnd.Broken;
        byte[] bytes = [];
        door.Step(() => _ = RunAsync(door, RespondAsync, () => send(end, bytes)));

        async Task RespondAsync()
        {
            try
            {
                ShardResponse? response =
                    await new ShardResponder(door, this).RespondAsync(path, body, stop).ConfigureAwait(false);
                if (response is not null) { bytes = await BytesOfAsync(response.Value).ConfigureAwait(false); }
                end = response is null ? SentCallEnd.Declined : SentCallEnd.Answered;
            }
            catch (OperationCanceledException)
            {
                // The call breaks off.
            }
        }
    }

    /// <inheritdoc/>
    public virtual bool NeedsReplica(string door, ShardId target, ReadOnlySpan<byte> question) => true;

    /// <inheritdoc/>
    ValueTask<ShardAnswer> IShardDoors.AnswerAsync(
        string door, ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop) =>
        AnswerAsync(shard, question, stop);

    /// <summary>Cancels a call that the other node no longer waits for.</summary>
    public void Stop(CancellationTokenSource call)
    {
        if (_door is { } door && _life == node.Lives) { node.Do(_ => door.Step(call.Cancel)); }
    }

    /// <summary>
    /// Runs code of the door as a real transport does: any exception ends the connection. An exception that no disk
    /// fault explains also fails the run.
    /// </summary>
    protected static async Task RunAsync(SimDoorNode door, Func<Task> serve, Action ended)
    {
        try
        {
            await serve().ConfigureAwait(false);
        }
        catch (Exception e)
        {
            if (e is not (DiskException or CorruptFileException)) { door.Fail(e); }
        }

        ended();
    }

    /// <summary>Returns the door of this life of the node, or null while the node does not know the keyspace.</summary>
    protected SimDoorNode? TryOpen()
    {
        if (_door is not null && _life == node.Lives) { return _door; }
        if (FindKeyspace() is not { } keyspace) { return null; }
        _life = node.Lives;
        return _door = Open(keyspace);
    }

    /// <summary>Returns the keyspace that the door serves, or null while the node does not know it.</summary>
    protected virtual Keyspace? FindKeyspace() => node.Core!.Keyspaces.Find(shard);

    /// <summary>Creates the production door for a new life of the node.</summary>
    protected abstract SimDoorNode Open(Keyspace keyspace);

    /// <summary>Runs the production loop of a connection.</summary>
    protected abstract Task ServeAsync(ConnectionContext connection);

    /// <summary>Passes the request of another node to the production door.</summary>
    protected virtual ValueTask<ShardAnswer> AnswerAsync(
        ShardId target, ReadOnlyMemory<byte> question, CancellationToken stop) =>
        throw new NotSupportedException("The doors of this kind do not call each other.");

    private static async Task<byte[]> BytesOfAsync(ShardResponse response)
    {
        using var bytes = new MemoryStream();
        var writer = PipeWriter.Create(bytes);
        await response.WriteAsync(writer).ConfigureAwait(false);
        await writer.CompleteAsync().ConfigureAwait(false);
        return bytes.ToArray();
    }
}
