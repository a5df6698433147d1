using Quorate.Core;
using Quorate.Simulation;

namespace Quorate.S3.Simulation;

/// <summary>An HTTP client with one connection, to any node, and one request at a time. It never retries.</summary>
internal sealed class SimS3Client(SimS3Door door, Prng random)
{
    private readonly int _number = door.Cluster.ClientLinks.NextClient();
    private SimHttpLink? _link;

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
                door.Cluster.After(random.Between(1_000, 20_000), () => done(new(SimHttpResponse.NotSent)));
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
        _link.Send(request.ToBytes(), rest, pause, pause + timeout, received =>
        {
            var response = new SimResponse(received);
            door.Cluster.Trace(-1, "s3-response", (ulong)(response.Status + 1), $"client {_number}: {response}");
            if (response.IsFailure || response.Header("Connection") == "close") { _link.Close(); }
            done(response);
        });
    }
}
