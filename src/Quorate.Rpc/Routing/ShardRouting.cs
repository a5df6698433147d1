using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc.Http2;

namespace Quorate.Rpc.Routing;

/// <summary>Carries the bytes of shard requests: over HTTP/2 in a server, and over the simulator's links.</summary>
internal interface IShardTransport
{
    /// <summary>Returns what sends a call to members, and passes their responses to it.</summary>
    ICallSender SenderOf(ShardCall call, CancellationToken stop);

    /// <summary>Runs this member's <see cref="HolderSearch"/>.</summary>
    ValueTask<SentCallEnd> SearchAsync(IRoutedCall call);
}

/// <summary>
/// Sends the requests of doors to the members that hold their shards, where <see cref="ShardResponder"/> takes them.
/// It knows no connection and no clock, so the simulator runs it too.
/// </summary>
internal sealed class ShardRouting(IShardTransport transport, INodeClient node) : IShardCalls
{
    private const int MaxCapacityWaits = 20; // Together they take one second.

    /// <inheritdoc/>
    public async ValueTask<ProposeResult?> CallShardAsync(
        ShardRequest request, CancellationToken cancellationToken = default)
    {
        // A call outlasts this member's streams, so that a command that has begun is completed during a shutdown.
        var call = new ShardCall(request, node, transport, cancellationToken);
        SentCallEnd end = await transport.SearchAsync(call).ConfigureAwait(false);
        for (int wait = 0; end == SentCallEnd.Crowded && wait < MaxCapacityWaits; wait++)
        {
            if (!await call.PauseAsync().ConfigureAwait(false)) { break; }
            end = await transport.SearchAsync(call).ConfigureAwait(false);
        }

        return end == SentCallEnd.None ? null : ResultOf(end, call);
    }

    /// <inheritdoc/>
    public async ValueTask<ProposeResult> CallMemberAsync(NodeId member, ShardRequest request, CancellationToken stop)
    {
        var call = new ShardCall(request, node, transport, stop);
        return ResultOf(await call.TryAsync(member).ConfigureAwait(false), call);
    }

    private static ProposeResult ResultOf(SentCallEnd end, ShardCall call) => end switch
    {
        SentCallEnd.Answered => call.Answer,
        SentCallEnd.Declined => new(RequestOutcome.NoShard, default),
        SentCallEnd.Crowded => new(RequestOutcome.TooBusy, default),
        _ => new(RequestOutcome.Unknown, default),
    };
}
