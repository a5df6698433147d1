using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Http;
using Quorate.Doors.Host;
using Quorate.Node;

namespace Quorate.Rpc.Routing;

/// <summary>Carries the connections, commands and questions of all doors between this member and the others.</summary>
internal sealed class Forwarding(CallRouter router, INodeClient node, DoorHost host)
{
    private readonly ConnectionRouting _connections = new(router, node, host);
    private readonly CommandRouting _commands = new(router, node);
    private readonly HttpShardTransport _shards = new(router, node, host);

    /// <summary>Makes the node and the host use it. The server calls this before it opens the other doors.</summary>
    public void Install()
    {
        node.ProposalForwarder = _commands.SendOnAsync;
        node.ShardCalls = new ShardRouting(_shards, node);
        host.Elsewhere = _connections.ServeAsync;
    }

    /// <summary>Serves a connection, command or question from another member. Returns false for all else.</summary>
    public bool TryServe(HttpContext context, [NotNullWhen(true)] out Task? serving)
    {
        serving = ConnectionRouting.Brings(context) ? _connections.TakeAsync(context)
            : CommandRouting.Brings(context) ? _commands.TakeAsync(context)
            : HttpShardTransport.Brings(context) ? _shards.TakeAsync(context)
            : null;
        return serving is not null;
    }
}
