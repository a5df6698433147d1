using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;

namespace Quorate.Doors.Dashboard;

/// <summary>The dashboard's end of a connection to a door of this member, in memory. It is asynchronous only.</summary>
internal sealed class DoorStream : SequentialStream
{
    private readonly Stream _requests;
    private readonly Stream _responses;

    /// <summary>Opens a connection.</summary>
    /// <param name="serve">Serves the connection until it ends.</param>
    /// <param name="host">The browser's address, for access rules that name a host.</param>
    public DoorStream(Func<ConnectionContext, Task> serve, string host)
    {
        var options = new PipeOptions(useSynchronizationContext: false);
        (Pipe requests, Pipe responses) = (new(options), new(options));
        (_requests, _responses) = (requests.Writer.AsStream(), responses.Reader.AsStream());
        var connection = new Connection(responses.Reader)
        {
            Transport = new Duplex(requests.Reader, responses.Writer),
            RemoteEndPoint = IPAddress.TryParse(host, out IPAddress? address) ? new IPEndPoint(address, 0) : null,
        };
        _ = serve(connection).ContinueWith(
            served =>
            {
                requests.Reader.Complete(); // The rest of a request must not wait for a door that reads no more.
                responses.Writer.Complete(served.Exception?.InnerException);
            },
            TaskScheduler.Default);
    }

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _responses.ReadAsync(buffer, cancellationToken);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        _requests.WriteAsync(buffer, cancellationToken);

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        _requests.Dispose();
        _responses.Dispose();
        base.Dispose(disposing);
    }

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;

    private sealed class Connection(PipeReader responses) : DefaultConnectionContext("dashboard")
    {
        public override void Abort(ConnectionAbortedException abortReason) => responses.CancelPendingRead();
    }
}
