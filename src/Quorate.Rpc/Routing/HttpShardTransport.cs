using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc.Http2;

namespace Quorate.Rpc.Routing;

/// <summary>Sends and receives shard requests over the HTTP/2 connections between members.</summary>
internal sealed class HttpShardTransport(CallRouter router, INodeClient node, DoorHost host) : IShardTransport
{
    private readonly ShardResponder _responder = new(node, new HostDoors(host));

    /// <summary>True for a shard request.</summary>
    public static bool Brings(HttpContext context) =>
        context.Request.Path.Value!.StartsWith(ShardPath.Prefix, StringComparison.Ordinal);

    /// <inheritdoc/>
    public ICallSender SenderOf(ShardCall call, CancellationToken stop) => new Sender(router.Callers, call, stop);

    /// <inheritdoc/>
    public ValueTask<SentCallEnd> SearchAsync(IRoutedCall call) => router.RouteAsync(call);

    /// <summary>Answers another member, or declines.</summary>
    public async Task TakeAsync(HttpContext context)
    {
        (string path, CancellationToken stop) = (context.Request.Path.Value!, context.RequestAborted);
        byte[] body = await CommandRouting.ReadAllAsync(context.Request.BodyReader, stop).ConfigureAwait(false);
        if (await _responder.RespondAsync(path, body, stop).ConfigureAwait(false) is not { } response)
        {
            HttpExchange.Decline(context);
            return;
        }

        if (response.Answer.Rest is not null)
        {
            // The calling member may have a slow client.
            context.Features.GetRequiredFeature<IHttpMinResponseDataRateFeature>().MinDataRate = null;
        }

        await response.WriteAsync(context.Response.BodyWriter).ConfigureAwait(false);
    }

    // It sends single attempts. The search asks the ShardCall whether another may follow.
    private sealed class Sender(MemberCallers callers, ShardCall shardCall, CancellationToken stop)
        : RoutedCall(callers, shardCall.Keyspace, isRepeatable: false, timeLeft: null, stop)
    {
        protected override ReadOnlyMemory<byte> Request => shardCall.Body;

        protected override void WriteHeaders(HeaderBlock to)
        {
            to.Add(":method"u8, "POST");
            to.Add(":scheme"u8, "http");
            to.Add(":path"u8, shardCall.Path);
        }

        protected override ValueTask<SentCallEnd> AnswerAsync(SentCall call) => shardCall.ReadAsync(call);
    }

    private sealed class HostDoors(DoorHost host) : IShardDoors
    {
        public bool NeedsReplica(string door, ShardId shard, ReadOnlySpan<byte> question) =>
            Find(door)?.NeedsReplica(shard, question) != false;

        public ValueTask<ShardAnswer> AnswerAsync(
            string door, ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop) =>
            Find(door) is { } found
                ? found.AnswerAsync(shard, question, stop)
                : new(new ShardAnswer(RequestOutcome.NoShard, default));

        private IShardDoor? Find(string name)
        {
            foreach (IFrontDoor door in host.Doors)
            {
                if (door.Name == name) { return door as IShardDoor; }
            }

            return null;
        }
    }
}
