using System.Text;
using Quorate.Amqp.Door.Sqs;
using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Simulation;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Simulation;
using static Quorate.Fixtures.SampleCalls;

namespace Quorate.Fixtures;

/// <summary>
/// Drives a keyspace of message queues over AMQP. The list is a queue, and a read consumes it without acknowledging.
/// A consumer hides its messages from others, so the largest values also go to a queue for each silent client.
/// </summary>
internal sealed class AmqpSample : KindSample
{
    private const string List = "list";
    private const string Fanout = "amq.fanout";
    private const string Management = "management";
    private const int CopiedLength = 1_000_000;
    private const int MaxCopiedValues = 8;
    private const byte Passive = 1, Durable = 2, ExclusiveConsumer = 4, NoBits = 0;
    private const ushort Ticket = SimFrames.Ticket;

    private static readonly string[] Copies = [.. Enumerable.Range(0, 32).Select(static i => $"{List}-{i}")];
    private static readonly Method[] AmqpMethods = [.. Methods.Names.Keys.Order()];

    private int _silentClients;

    private static SimTable NoArguments => [];

    public override string Name => "amqp";

    public override string TransactionWrite => """["publish","","list","t:"]""";

    public override bool KeepsOrder => true;

    public override string Reference => "queues-reference.md";

    public override string ListPrefix => "//" + List;

    public override bool RetriesUnknownOutcomes => true;

    public override IEnumerable<KindVerb> Verbs =>
    [
        .. AmqpMethods.Select(static method => Methods.Names[method])
            .Select(static one => new KindVerb(one, $"`{one}`")),
        .. SqsActions.All.Concat(SnsActions.All).Select(static action => new KindVerb(action.Name, action.Name)),
        new(Management, "overview"),
    ];

    public override IReadOnlyList<SimDoorServer> Simulate(SimCluster cluster, ShardId shard) =>
        cluster.AmqpOf(shard).Servers;

    public override async Task<bool> PrepareAsync(KindConnection connection)
    {
        await connection.BeginAsync(Declare(List, Durable));
        await connection.ExpectAsync(Method.QueueDeclareOk);
        await connection.EndAsync();
        return true;
    }

    // A blocked publisher hangs up. The server must then drop the publishes that it holds, so they count as refused.
    public override async IAsyncEnumerable<Answer> AppendAsync(KindConnection connection, string[] values)
    {
        await connection.BeginAsync([Encode(Method.ConfirmSelect, NoBits), .. values.SelectMany(Append)]);
        (int answered, bool isMissing, bool isBlocked) = (0, false, false);
        while (answered < values.Length)
        {
            (Method method, SimCommand? fields) = isBlocked
                ? await connection.TryAsync<(Method, SimCommand?)>(async open => await ExpectConfirmAsync(open), default)
                : await ExpectConfirmAsync(connection);
            isMissing |= method == Method.BasicReturn;
            if (method == Method.ConnectionBlocked)
            {
                isBlocked = true;
                connection.EndSending();
            }

            if (method is Method.BasicReturn or Method.ConnectionBlocked) { continue; }
            for (long last = fields?.Number(8) ?? values.Length; answered < last; answered++)
            {
                yield return method == Method.BasicAck && !isMissing ? Answer.Done : Answer.Refused;
            }
        }

        if (isBlocked) { connection.Close(); }
        else { await connection.EndAsync(); }
    }

    // The consumer is exclusive, so that two readers cannot disturb the order for each other.
    public override async Task<string[]?> ReadAsync(KindConnection connection)
    {
        List<string> values = [];
        try
        {
            await connection.BeginAsync(Declare(List, Passive), Consume(List, ExclusiveConsumer));
            SimCommand declared = (await connection.ExpectAsync(Method.QueueDeclareOk)).Fields;
            declared.Text();
            for (long left = declared.Number(4); left > 0; left--) { values.Add(await connection.ReceiveBodyAsync()); }
            await connection.EndAsync();
            return [.. values];
        }
        catch (AmqpClosedException)
        {
            return null;
        }
    }

    public override IEnumerable<Removal> Removals() => AmqpRemovals.All();

    public override async Task DeleteAsync(KindConnection connection)
    {
        await connection.BeginAsync(
            Copies.Append(List).Select(static queue => Encode(Method.QueueDelete, Ticket, queue, NoBits)));
        await connection.EndAsync();
    }

    // Every other client consumes the list once. The others get and requeue it again and again.
    public override byte[] Reads(int count)
    {
        int client = Interlocked.Increment(ref _silentClients);
        string queue = Copies[client % Copies.Length];
        byte[] round = Join(
        [
            .. Enumerable.Repeat(Encode(Method.BasicGet, Ticket, queue, NoBits), MaxCopiedValues),
            Encode(Method.BasicRecover, (byte)1),
        ]);
        return Opened(client % 2 == 0 ? Consume(queue, NoBits) : Join(Enumerable.Repeat(round, count)));
    }

    public override byte[] Frame(byte[] noise, Prng random)
    {
        byte[] method = Encode(AmqpMethods[random.Below(AmqpMethods.Length)])[7..^1];
        byte[] publish = Encode(Method.BasicPublish, Ticket, "", "noise", NoBits);
        return random.Below(8) switch
        {
            0 => RawS3.Request("POST /", noise, null, Target(SqsActions.All[random.Below(SqsActions.All.Length)].Name)),
            1 when noise.Length % 2 == 0 => RawS3.Request("POST /", [.. "Action=Publish&TopicArn="u8, .. noise]),
            1 => RawS3.Request("POST /", [.. "Action=SendMessage&"u8, .. noise]),
            2 => RawS3.Request("POST /api/definitions", noise),
            3 => [.. SimFrames.ProtocolHeader, 1, 0, 0, .. SampleCalls.Frame(1, [0, 10, 0, 11, .. noise])[3..]],
            4 => Opened([.. publish, .. SampleCalls.Frame(2, [0, 60, .. new byte[10], .. noise])]),
            _ => Opened(SampleCalls.Frame(1, [.. method, .. noise])),
        };
    }

    public override async Task<bool> IsDeniedAsync(KindConnection connection, KindVerb verb)
    {
        if (verb.Name == Management) { return (await connection.InsistAsync("GET /api/overview")).Status == 401; }
        if (!Methods.Names.Values.Contains(verb.Name))
        {
            RawS3Response response = SnsActions.All.Any(action => action.Name == verb.Name)
                ? await connection.InsistAsync("POST /", Encoding.ASCII.GetBytes($"Action={verb.Name}"))
                : await connection.InsistAsync("POST /", [.. "{}"u8], Target(verb.Name));
            return response.Text.Contains("MissingAuthenticationToken", StringComparison.Ordinal);
        }

        Method method = AmqpMethods.Single(one => Methods.Names[one] == verb.Name);
        int code = 0;
        await Eventually.TrueAsync(() => connection.TryAsync(CallAsync, false), verb.Name);
        return code == 403;

        // Returns false while the member cannot check a login.
        async Task<bool> CallAsync(KindConnection open)
        {
            try
            {
                await open.BeginAsync(RequestOf(method));
                await (method == Method.ConnectionClose ? open.ExpectAsync(Method.ConnectionCloseOk) : open.EndAsync());
                return true;
            }
            catch (AmqpClosedException closed) when (closed.Code is not (320 or 541))
            {
                code = closed.Code;
                return true;
            }
        }
    }

    // Without authentication every login succeeds, and then none shows that the keyspace knows the user.
    public override async Task<bool> LoginAsync(KindConnection connection, UserLogin user) =>
        !await OpensAsync(connection, user with { Password = "not " + user.Password })
        && await OpensAsync(connection, user);

    /// <summary>Returns the header that names an action of SQS.</summary>
    public static (string, string) Target(string action) => ("x-amz-target", $"AmazonSQS.{action}");

    private static Task<bool> OpensAsync(KindConnection connection, UserLogin user)
    {
        connection.Close();
        connection.User = user;
        return connection.TryAsync(
            static async open =>
            {
                await open.BeginAsync();
                await open.EndAsync();
                return true;
            },
            ifClosed: false);
    }

    private static Task<(Method Method, SimCommand Fields)> ExpectConfirmAsync(KindConnection connection) =>
        connection.ExpectAsync(Method.BasicAck, Method.BasicNack, Method.BasicReturn, Method.ConnectionBlocked);

    private static byte[] Opened(byte[] frames) => [.. Handshake(null), .. Encode(Method.ChannelOpen, ""), .. frames];

    private static byte[] Declare(string queue, byte bits) =>
        Encode(Method.QueueDeclare, Ticket, queue, bits, NoArguments);

    private static byte[] Consume(string queue, byte bits) =>
        Encode(Method.BasicConsume, Ticket, queue, "", bits, NoArguments);

    private static byte[] Bind(string queue) =>
        Encode(Method.QueueBind, Ticket, queue, Fanout, "", NoBits, NoArguments);

    private static IEnumerable<byte[]> Append(string value) => value.Length < CopiedLength
        ? [Publish("", List, value)]
        :
        [
            .. Copies.Select(static queue => Declare(queue, Durable)), .. Copies.Append(List).Select(Bind),
            Publish(Fanout, "", value),
        ];

    // None of them changes the list.
    private static byte[] RequestOf(Method method) => method switch
    {
        Method.ConnectionOpen or Method.ChannelOpen or Method.ChannelClose => [],
        Method.ConnectionClose => Encode(method, (ushort)200, "", (ushort)0, (ushort)0),
        Method.ConnectionUpdateSecret => Encode(method, "guest"u8.ToArray(), "renewal"),
        Method.ChannelFlow or Method.BasicRecover => Encode(method, (byte)1),
        Method.ExchangeDeclare => Encode(method, Ticket, "other", "direct", NoBits, NoArguments),
        Method.ExchangeDelete or Method.QueuePurge or Method.QueueDelete or Method.BasicGet =>
            Encode(method, Ticket, "other", NoBits),
        Method.ExchangeBind or Method.ExchangeUnbind =>
            Encode(method, Ticket, "amq.topic", "amq.direct", "", NoBits, NoArguments),
        Method.QueueDeclare => Declare("other", Durable),
        Method.QueueBind => Bind("other"),
        Method.QueueUnbind => Encode(method, Ticket, "other", Fanout, "", NoArguments),
        Method.BasicQos => Encode(method, 0u, (ushort)1, NoBits),
        Method.BasicConsume => Consume("other", NoBits),
        Method.BasicCancel => Encode(method, "tag", NoBits),
        Method.BasicPublish => Publish("", "other", "value"),
        Method.BasicAck or Method.BasicReject or Method.BasicNack => Encode(method, 1UL, NoBits),
        Method.ConfirmSelect => Encode(method, NoBits),
        _ => Encode(method),
    };
}
