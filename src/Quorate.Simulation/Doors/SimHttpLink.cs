using System.Runtime.InteropServices;
using Quorate.Core;

namespace Quorate.Simulation;

/// <summary>An HTTP/1.1 connection with one request at a time. A timeout closes it.</summary>
internal sealed class SimHttpLink(SimCluster cluster, int client, SimDoorServer server, Prng random)
    : SimClientLink(cluster, client, server, random)
{
    private readonly List<byte> _received = [];
    private Action<SimHttpResponse>? _done;

    /// <summary>Sends a request, with a pause before its last <paramref name="rest"/> bytes.</summary>
    public void Send(byte[] bytes, int rest, long pauseMicros, long timeoutMicros, Action<SimHttpResponse> done)
    {
        _done = done;
        Cluster.After(timeoutMicros, () =>
        {
            if (ReferenceEquals(_done, done)) { End(); }
        });
        if (!Transmit(bytes[..^rest], timeoutMicros) || rest == 0) { return; }
        Pause(pauseMicros);
        Transmit(bytes[^rest..], timeoutMicros);
    }

    public void Close() => End();

    protected override void Take(byte[] bytes)
    {
        Cluster.Demand(_done is not null, SimCheck.Answers, "a response arrived without a request");
        _received.AddRange(bytes);
        if (SimHttpResponse.Parse(CollectionsMarshal.AsSpan(_received)) is { } response) { Complete(response); }
    }

    protected override void Ended() => Complete(IsRefused ? SimHttpResponse.NotSent : SimHttpResponse.Lost);

    private void Complete(SimHttpResponse response)
    {
        Action<SimHttpResponse>? done = _done;
        _done = null;
        _received.Clear();
        done?.Invoke(response);
    }
}
