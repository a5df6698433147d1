using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Rpc.Http2;

namespace Quorate.Server.Tests.Routing;

/// <summary>Connections that lead nowhere.</summary>
internal static class TestConnection
{
    /// <summary>One by which another member sends calls.</summary>
    public static Http2Connection OfMember()
    {
        var context = new DefaultConnectionContext("test") { Transport = new Ends(new Pipe().Reader, new Pipe().Writer) };
        context.Features.Set(new CallingMember(new NodeId(1)));
        return new Http2Connection(context, null!, new ConnectionLimits());
    }

    private sealed record Ends(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
