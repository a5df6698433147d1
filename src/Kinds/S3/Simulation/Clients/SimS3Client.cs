using System.Runtime.InteropServices;
using Quorate.Core;
using Quorate.Simulation;

namespace Quorate.S3.Simulation;

/// <summary>An HTTP client with one connection, to any node, and one request at a time. It never retries.</summary>
internal sealed class SimS3Client(SimS3Door door, Prng random)
{
    private readonly int _number = door.Cluster.ClientLinks.NextClient();
    private Link? _link;

    public Prng Random => random;

    public void Close() => _link?.Close();

    /// <summary>Sends a request, and passes the response to an action in a later event.</summary>
    public void Send(SimRequest request, Action<SimResponse> done)
    {
        if (_link is null or { IsOver: true })
        {
            SimS3Server server = door.Servers[random.Below(door.Servers.Length)];
            if (!SimClientLink.CanOpen(door.Cluster, _number, server.Node))
            {
                door.Cluster.After(random.Between(1_000, 20_000), () => done(SimResponse.NotSent));
                return;
            }

            _link = new(door.Cluster, _number, server, random);
        }

        // The link can delay the second half of an upload for longer than an epoch, or lose it.
        byte[] bytes = request.ToBytes();
        int first = bytes.Length - (random.Chance(1, 2) ? 0 : random.Below(request.Body.Length + 1));
        long timeout = door.Cluster.IsHealed ? 10_000_000 : random.Between(300_000, 4_000_000);
        door.Cluster.Note(-1, $"client {_number} sends {request}");
        _link.Send(first == bytes.Length ? [bytes] : [bytes[..first], bytes[first..]], timeout, response =>
        {
            door.Cluster.Trace(-1, "s3-response", (ulong)(response.Status + 1), $"client {_number}: {response}");
            if (response.IsFailure || response.Header("Connection") == "close") { _link.Close(); }
            done(response);
        });
    }

    private sealed class Link(SimCluster cluster, int client, SimS3Server server, Prng random)
        : SimClientLink(cluster, client, server, random)
    {
        private readonly List<byte> _received = [];
        private Action<SimResponse>? _done;

        public void Send(byte[][] pieces, long timeoutMicros, Action<SimResponse> done)
        {
            _done = done;
            Cluster.After(timeoutMicros, () =>
            {
                if (ReferenceEquals(_done, done)) { End(); }
            });
            foreach (byte[] piece in pieces)
            {
                if (!Transmit(piece, timeoutMicros)) { break; }
            }
        }

        public void Close() => End();

        protected override void Take(byte[] bytes)
        {
            Cluster.Demand(_done is not null, SimCheck.Answers, "a response arrived without a request");
            _received.AddRange(bytes);
            if (SimResponse.Parse(CollectionsMarshal.AsSpan(_received)) is { } response) { Complete(response); }
        }

        protected override void Ended() => Complete(IsRefused ? SimResponse.NotSent : SimResponse.Lost);

        private void Complete(SimResponse response)
        {
            Action<SimResponse>? done = _done;
            _done = null;
            _received.Clear();
            done?.Invoke(response);
        }
    }
}
