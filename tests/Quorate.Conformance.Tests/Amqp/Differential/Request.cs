using System.Text;

namespace Quorate.Conformance.Tests.Amqp.Differential;

/// <summary>The methods of AMQP that the test names. A value is the class times 1,000 plus the method.</summary>
internal enum Method
{
    Start = 10_010,
    StartOk = 10_011,
    Tune = 10_030,
    TuneOk = 10_031,
    Open = 10_040,
    OpenOk = 10_041,
    Close = 10_050,
    CloseOk = 10_051,
    OpenChannel = 20_010,
    OpenChannelOk = 20_011,
    Flow = 20_020,
    FlowOk = 20_021,
    CloseChannel = 20_040,
    CloseChannelOk = 20_041,
    DeclareExchange = 40_010,
    DeleteExchange = 40_020,
    BindExchange = 40_030,
    UnbindExchange = 40_040,
    Declare = 50_010,
    DeclareOk = 50_011,
    Bind = 50_020,
    Purge = 50_030,
    PurgeOk = 50_031,
    Delete = 50_040,
    DeleteOk = 50_041,
    Unbind = 50_050,
    Qos = 60_010,
    Consume = 60_020,
    ConsumeOk = 60_021,
    Cancel = 60_030,
    CancelOk = 60_031,
    Publish = 60_040,
    Return = 60_050,
    Deliver = 60_060,
    Get = 60_070,
    GetOk = 60_071,
    GetEmpty = 60_072,
    Ack = 60_080,
    Reject = 60_090,
    Recover = 60_110,
    Nack = 60_120,
    SelectConfirms = 85_010,
    SelectTransactions = 90_010,
    Commit = 90_020,
    CommitOk = 90_021,
    Rollback = 90_030,
}

/// <summary>A field table.</summary>
internal sealed class Table() : SortedDictionary<string, object?>(StringComparer.Ordinal);

/// <summary>A message. Its body repeats its number, and its properties are by their place in the header.</summary>
internal sealed record Content(int Number, int Size = 8)
{
    public const int Headers = 2;
    public const int DeliveryMode = 3;
    public const int Priority = 4;
    public const int ReplyTo = 6;
    public const int Expiration = 7;
    public const int Timestamp = 9;
    public const int UserId = 11;

    public SortedDictionary<int, object> Properties { get; } = new() { [DeliveryMode] = (byte)2 };
}

/// <summary>A method from the client, with its fields in the order of the specification.</summary>
internal sealed record Request(Method Method, params object[] Fields)
{
    public const ushort Ticket = 0;

    public Content? Content { get; init; }

    public static Request CloseChannel => new(Method.CloseChannel, (ushort)200, "", 0u);

    public static Request Confirm => new(Method.SelectConfirms, Bits(false));

    public static byte Bits(params bool[] bits) => (byte)bits.Select(static (bit, i) => bit ? 1 << i : 0).Sum();

    public static Request Declare(
        string queue, Table arguments, bool isDurable = true, bool isExclusive = false, bool isAutoDelete = false) =>
        new(Method.Declare, Ticket, queue, Bits(false, isDurable, isExclusive, isAutoDelete), arguments);

    public static Request Passive(string queue) => new(Method.Declare, Ticket, queue, Bits(true), new Table());

    public static Request Purge(string queue, bool noWait = false) => new(Method.Purge, Ticket, queue, Bits(noWait));

    public static Request Delete(string queue, bool ifUnused = false, bool ifEmpty = false, bool noWait = false) =>
        new(Method.Delete, Ticket, queue, Bits(ifUnused, ifEmpty, noWait));

    public static Request DeclareExchange(string name, string type) =>
        new(Method.DeclareExchange, Ticket, name, type, Bits(false, true), new Table());

    public static Request Bind(string queue, string exchange, string key = "", Table? arguments = null) =>
        new(Method.Bind, Ticket, queue, exchange, key, Bits(false), arguments ?? []);

    public static Request Publish(string exchange, string key, Content content, bool isMandatory = true) =>
        new(Method.Publish, Ticket, exchange, key, Bits(isMandatory)) { Content = content };

    public static Request Qos(int count, bool isGlobal = false) => new(Method.Qos, 0u, (ushort)count, Bits(isGlobal));

    public static Request Consume(
        string queue, string tag, bool isAutoAck = false, bool isExclusive = false, Table? arguments = null) =>
        new(Method.Consume, Ticket, queue, tag, Bits(false, isAutoAck, isExclusive), arguments ?? []);

    public static Request Cancel(string tag) => new(Method.Cancel, tag, Bits(false));

    public static Request Get(string queue, bool isAutoAck) => new(Method.Get, Ticket, queue, Bits(isAutoAck));

    public static Request Ack(ulong tag = 0, bool isMultiple = true) => new(Method.Ack, tag, Bits(isMultiple));

    public static Request Nack(bool requeues, ulong tag = 0, bool isMultiple = true) =>
        new(Method.Nack, tag, Bits(isMultiple, requeues));

    public override string ToString() => $"{Method}{Show(Fields)}" + (Content is null ? ""
        : $" #{Content.Number} of {Content.Size} bytes "
            + string.Join(' ', Content.Properties.Select(static one => $"{one.Key}={Show(one.Value)}")));

    private static string Show(object? value) => value switch
    {
        null => "void",
        string text => $"'{text}'",
        byte[] bytes => $"bytes'{Encoding.UTF8.GetString(bytes)}'",
        Table table => $"{{{string.Join(", ", table.Select(static one => $"{one.Key}: {Show(one.Value)}"))}}}",
        object[] items => $"[{string.Join(", ", items.Select(Show))}]",
        short or long or float or double => $"({value.GetType().Name}){value}",
        _ => $"{value}",
    };
}
