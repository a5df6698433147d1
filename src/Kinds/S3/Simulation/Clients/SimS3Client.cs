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

        // Some uploads stall before their last bytes, for long enough that their first chunks are collected.
        bool stalls = request.Body.Length > door.Limits.ChunkBytes && random.Chance(1, 15);
        long pause = stalls ? random.Between(0, 4 * (long)door.Limits.Epoch.TotalMicroseconds) : 0;
        int rest = stalls ? 1 : random.Chance(1, 2) ? 0 : random.Below(request.Body.Length + 1);
        long timeout = door.Cluster.IsHealed || random.Chance(1, 4) ? 10_000_000 : random.Between(300_000, 3_000_000);
        door.Cluster.Note(-1, $"client {_number} sends {request}");
        _link.Send(request.ToBytes(), rest, pause, pause + timeout, response =>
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

        public void Send(byte[] bytes, int rest, long pauseMicros, long timeoutMicros, Action<SimResponse> done)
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
