using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Quorate.Admin.Dashboard.Reports;
using Quorate.Conformance.Tests.Redis;
using Quorate.Core;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Wire;
using Quorate.Node.Peers;
using Quorate.Node.Tls;
using Quorate.Redis.Machine;

namespace Quorate.Conformance.Tests.Access;

/// <summary>Sends every Redis command, Kafka request and peer question, each on a connection of its own.</summary>
internal static class SocketProbes
{
    private const short Fetch = 1;

    // An empty request is all zeros. In the flexible form it begins with tags, and an empty array has the length 1.
    private static readonly byte[][] EmptyRequests =
        [new byte[64], [0, 1, .. new byte[8]], [0, 1, 1, .. new byte[8]], [0, .. Enumerable.Repeat((byte)1, 63)]];

    /// <summary>Probes a Redis port with every command and subcommand.</summary>
    /// <param name="port">The port.</param>
    /// <param name="readsOnly">Leaves out the commands that would change an open keyspace, or wait there.</param>
    public static IEnumerable<Probe> Redis(int port, bool readsOnly)
    {
        foreach (CommandSpec spec in CommandTable.WithSubcommands)
        {
            bool isContainer = spec.Subcommands.Count > 0 && !spec.Takes(words: 1);
            if (isContainer || (readsOnly && !spec.IsReadOnly && spec.Name is not ("acl|users" or "pubsub|channels")))
            {
                continue;
            }

            string[] name = spec.Name.Split('|');
            string reply = AskRedis(
                port, [.. name, .. Enumerable.Repeat(MarkedCluster.KnownKey, Math.Abs(spec.Arity) - name.Length)]);
            bool isRefused =
                spec.Flags.HasFlag(CommandFlags.NoAuth) || reply.StartsWith("-NOAUTH", StringComparison.Ordinal);
            yield return new("redis", $"{port} {spec.Name}", reply, !isRefused);
        }
    }

    /// <summary>Sends one command. Returns its reply, or the error if the server ends the connection.</summary>
    public static string AskRedis(int port, string[] words)
    {
        using var redis = new RedisClient(port);
        try
        {
            return redis.Do(words);
        }
        catch (IOException e)
        {
            return e.Message; // The server does so when the outcome of a command is unknown.
        }
    }

    /// <summary>Probes a Kafka port with every API. An empty request changes no topic and lists all of them.</summary>
    public static IEnumerable<Probe> Kafka(int port)
    {
        foreach (KafkaApi api in KafkaApi.All)
        {
            byte[][] bodies = api.Least >= api.Flexible ? EmptyRequests : [EmptyRequests[0]];
            if (api.Key == Fetch) { bodies = [FetchOfKnownTopic()]; }
            if (api.Name == "Produce") { bodies = [[0xFF, 0xFF, 0, 1, .. new byte[8]]]; } // With acks=1.
            string answer = string.Concat(bodies.Select(body => AskKafka(port, api, body)));
            yield return new("kafka", $"{port} {api.Name}", answer, answer.Length > 0 && !api.IsForStrangers);
        }
    }

    /// <summary>Probes a peer port with a question of every kind, and with the dashboard's question.</summary>
    /// <param name="port">The port.</param>
    /// <param name="authority">The file of the peers' CA; null: the probes do not use TLS.</param>
    /// <param name="certificate">The path of the caller's certificate without its extension; null: it has none.</param>
    public static IEnumerable<Probe> Peer(int port, string? authority, string? certificate)
    {
        SslClientAuthenticationOptions tls = ClientTls.Options(
            authority, certificate is null ? null : certificate + ".crt", certificate + ".key",
            skipsVerification: false);
        tls.TargetHost = "127.0.0.1";
        byte[] report = new ReportQuestion(0, 0, 0, 0).Write();
        IEnumerable<byte[]> questions = certificate is null
            ? [report] // The handshake fails before the question matters.
            : Enumerable.Range('A', 26).Select(static kind => new byte[] { (byte)kind, 1 }).Append(report);
        foreach (byte[] question in questions)
        {
            string answer = "";
            try
            {
                answer = Encoding.Latin1.GetString(PeerInquiry.Query(
                    Open, new PeerAddress(NodeId.None, "127.0.0.1", port), question, Eventually.Deadline).Span);
            }
            catch (Exception e) when (e is IOException or SocketException or AuthenticationException)
            {
                // The member has refused the connection.
            }

            // Any certificate of the CA gets what a joining member needs: the level, and whether this one encrypts.
            bool isForJoining = question[0] == 'L' || (question[0] == 'Y' && answer.Length == 1);
            bool isServed = answer.Length > 0 && (certificate is null || !isForJoining);
            yield return new("peer", $"{port} {certificate} {Convert.ToHexString(question)}", answer, isServed);
        }

        Stream Open(Socket socket, PeerAddress? dialed)
        {
            var plain = new NetworkStream(socket, ownsSocket: true);
            if (authority is null) { return plain; }
            var stream = new SslStream(plain);
            stream.AuthenticateAsClient(tls);
            return stream;
        }
    }

    // Version 4, from offset 0 of partition 0.
    private static byte[] FetchOfKnownTopic()
    {
        var request = new WireWriter();
        foreach (int number in (int[])[-1, 0, 0, 1 << 20]) { request.Int32(number); }
        request.Int8(0);
        request.Int32(1);
        request.String(MarkedCluster.KnownTopic);
        foreach (int number in (int[])[1, 0, 0, 0, 1 << 20]) { request.Int32(number); }
        return request.Bytes.ToArray();
    }

    // Empty if the server closes the connection, which is how Kafka refuses a client that has not logged in.
    private static string AskKafka(int port, KafkaApi api, byte[] body)
    {
        byte[] request = [.. new byte[14], .. body]; // Length, key, version, correlation id, an empty client id.
        BinaryPrimitives.WriteInt32BigEndian(request, request.Length - 4);
        BinaryPrimitives.WriteInt16BigEndian(request.AsSpan(4), api.Key);
        BinaryPrimitives.WriteInt16BigEndian(request.AsSpan(6), api.Least);
        using var connection = new TcpClient("127.0.0.1", port);
        connection.ReceiveTimeout = (int)Eventually.Deadline.TotalMilliseconds;
        NetworkStream stream = connection.GetStream();
        try
        {
            stream.Write(request);
            byte[] length = new byte[4];
            stream.ReadExactly(length);
            byte[] answer = new byte[BinaryPrimitives.ReadInt32BigEndian(length)];
            stream.ReadExactly(answer);
            return Encoding.Latin1.GetString(answer);
        }
        catch (IOException e) when (e.InnerException is not SocketException { SocketErrorCode: SocketError.TimedOut })
        {
            return "";
        }
    }
}
