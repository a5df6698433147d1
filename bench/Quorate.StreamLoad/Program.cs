using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography.X509Certificates;
using Quorate.StreamLoad;

// Puts the same load on servers of event streams that speak different protocols, so that they can be compared: eng/bench-kafka.sh runs it.
//   streamload kafka|nats|rabbitmq|streams PORT[,PORT...] wait|batches|consume CONNECTIONS SECONDS BYTES [MAX_MESSAGES]
// wait: each connection sends a message and waits for its acknowledgement. batches: many on their way. consume: all that the others wrote is read.
// eng/bench-queues.sh also uses these loads of "rabbitmq". relay: many messages are published, consumed and
// acknowledged. echo: one at a time. delays: batches to a delayed exchange. declare: a new queue for each message.
// Prints messages a second, and p50 and p99 of an acknowledgement in milliseconds.
// eng/bench-sustained.sh uses this form, which prints JSON. A RATE of 0 is a closed loop. CERTIFICATE is for etcd.
//   streamload etcd|redis|kafka|s3|dynamodb|rabbitmq PORTS sustained CONNECTIONS SECONDS BYTES DATA RATE [CERTIFICATE]
// eng/bench-redis.sh uses this form.
//   streamload redis PORT shared CALLERS OPERATIONS
string load = args[2];
int[] ports = [.. args[1].Split(',').Select(static port => int.Parse(port, CultureInfo.InvariantCulture))];
int connections = int.Parse(args[3], CultureInfo.InvariantCulture);
if (load == "shared")
{
    int operations = int.Parse(args[4], CultureInfo.InvariantCulture);
    Console.WriteLine(await SharedConnectionRun.RunAsync(ports[0], connections, operations).ConfigureAwait(false));
    return 0;
}

var time = TimeSpan.FromSeconds(double.Parse(args[4], CultureInfo.InvariantCulture));
bool isSustained = load == "sustained";
var payload = new Payload(
    int.Parse(args[5], CultureInfo.InvariantCulture),
    isSustained ? long.Parse(args[6], CultureInfo.InvariantCulture) : 0);
using X509Certificate2? certificate = args.Length > 8 ? X509CertificateLoader.LoadCertificateFromFile(args[8]) : null;
if (isSustained)
{
    return new SustainedRun(Open, connections, time, double.Parse(args[7], CultureInfo.InvariantCulture)).Run();
}

long maxMessages = args.Length > 6 ? long.Parse(args[6], CultureInfo.InvariantCulture) : long.MaxValue;
StreamPeer[] peers = [.. Enumerable.Range(0, connections).Select(Open)];
peers[0].Prepare(connections);
foreach (StreamPeer peer in peers) { peer.Begin(); }
var times = new List<long>[connections];
long[] counts = new long[connections];
long until = Stopwatch.GetTimestamp() + (long)(time.TotalSeconds * Stopwatch.Frequency);
Thread[] threads = [.. peers.Select((peer, i) => new Thread(() => Run(peer, i)))];
long begun = Stopwatch.GetTimestamp();
foreach (Thread thread in threads) { thread.Start(); }
foreach (Thread thread in threads) { thread.Join(); }
double seconds = Stopwatch.GetElapsedTime(begun).TotalSeconds;
long[] all = [.. times.SelectMany(static own => own).Order()];
Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{counts.Sum() / seconds:0},{At(all, 0.5):0.000},{At(all, 0.99):0.000}"));
foreach (StreamPeer peer in peers) { peer.Dispose(); }
return 0;

void Run(StreamPeer peer, int place)
{
    List<long> own = times[place] = [];
    while (Stopwatch.GetTimestamp() is long now && now < until && counts[place] < maxMessages / connections)
    {
        int count = peer.Step();
        if (count == 0) { return; } // All is read.
        own.Add(Stopwatch.GetTimestamp() - now);
        counts[place] += count;
    }
}

static double At(long[] sorted, double part) => sorted.Length == 0 ? 0 : sorted[(int)(sorted.Length * part)] * 1000.0 / Stopwatch.Frequency;

StreamPeer Open(int place)
{
    int port = ports[place % ports.Length];
    return args[0] switch
    {
        "kafka" => new KafkaPeer(port, place, connections, load, payload),
        "nats" => new NatsPeer(port, place, load, payload.NextValue().ToArray()),
        "rabbitmq" => new RabbitPeer(port, place, connections, "quorum", load, payload),
        "streams" => new RabbitPeer(port, place, connections, "stream", load, payload),
        "etcd" when isSustained => new EtcdPeer(port, payload, certificate),
        "redis" when isSustained => new RedisPeer(port, payload),
        "s3" or "dynamodb" when isSustained => new AwsPeer(port, args[0], payload),
        _ => throw new ArgumentException($"The protocol '{args[0]}' has no load '{load}'."),
    };
}
