using System.Text;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.StateMachines.Common;
using Xunit;

namespace Quorate.Amqp.Tests;

/// <summary>A queue machine on a checked store, with a clock that the test moves.</summary>
internal sealed class TestQueues
{
    private const long Origin = 1_800_000_000_000;

    private ulong _index;

    public TestQueues(StepBudgets? budgets = null)
    {
        Machine = new() { Budgets = budgets ?? StepBudgets.Default };
        Store = new(Machine);
        Machine.Open(Store);
    }

    public QueueMachine Machine { get; private set; }

    public CheckedStore Store { get; }

    public long Clock { get; private set; } = 1000;

    public DateTimeOffset Now => DateTimeOffset.FromUnixTimeMilliseconds(Origin + Clock);

    /// <summary>False to let the leases run out while time passes.</summary>
    public bool RenewsLeases { get; set; } = true;

    public int Level { get; set; } = FeatureLevel.Newest;

    public static FieldTable Table(params (string Name, object Value)[] fields) =>
        FieldTable.Of(fields.Select(static field => (field.Name, ValueOf(field.Value))));

    public static void Publish(
        BatchWriter batch, string exchange, string key, string body, FieldTable headers = default,
        string? expiration = null, byte? priority = null, string? group = null)
    {
        MessageProperties properties = headers.IsEmpty ? default : default(MessageProperties).With(headers);
        if (expiration is not null) { properties = properties.With(MessageProperty.Expiration, Utf8(expiration)); }
        if (priority is { } given) { properties = properties.With(MessageProperty.Priority, [given]); }
        batch.Publish(new()
        {
            Exchange = Utf8(exchange),
            RoutingKey = Utf8(key),
            Properties = properties,
            Body = Utf8(body),
            Group = group,
        });
    }

    public void Reopen(StepBudgets? budgets = null) =>
        (Machine = new() { Budgets = budgets ?? Machine.Budgets }).Open(Store);

    public byte[] Apply(ReadOnlySpan<byte> command, bool finishes = true)
    {
        var reply = new ByteWriter();
        var stamp = HybridTime.FromUnixMilliseconds(Origin + Clock);
        Machine.Apply(new(new(++_index), stamp, command, Clock) { Level = Level }, Store, reply);
        if (finishes) { Machine.FlushBufferedWrites(Store); }
        return reply.ToArray();
    }

    /// <summary>Runs operations without a connection, and returns the result of the last one.</summary>
    public OpResult Run(Action<BatchWriter> add, string virtualHost = "/")
    {
        var batch = new BatchWriter(virtualHost, KvCaller.Nobody);
        add(batch);
        return Results(batch.Finish())[^1];
    }

    public List<OpResult> Results(ReadOnlyMemory<byte> command)
    {
        var reply = new BatchReply(Apply(command.Span));
        Assert.Equal(BatchStatus.Done, reply.Status);
        return reply.Rest();
    }

    public void Declare(string queue, params (string, object)[] arguments) =>
        Assert.Equal("", Run(batch => batch.DeclareQueue(queue, Traits.Durable, Table(arguments))).Text);

    public void Send(string queue, params string[] bodies) => Run(batch =>
    {
        foreach (string body in bodies) { Publish(batch, "", queue, body); }
    });

    public TestClient Connect(ulong member = 1, ulong token = 1)
    {
        OpResult opened = Run(batch => batch.OpenConnection(member, token, "test"));
        return new(this, opened.Numbers[0], opened.Numbers[1]);
    }

    /// <summary>Lets time pass, and applies timers until nothing is due.</summary>
    public void Pass(long milliseconds)
    {
        Move(milliseconds);
        foreach (long lease in QueueQueries.Connections(Store).Select(static one => one.Lease).Distinct().ToList())
        {
            if (RenewsLeases) { Run(batch => batch.RenewLease(lease)); }
        }

        for (int step = 0; Machine.NextDeadline <= Clock; step++)
        {
            Assert.InRange(step, 0, 10_000);
            Timer();
        }
    }

    public void Move(long milliseconds) => Clock += milliseconds;

    public void Timer()
    {
        Machine.OnEntryTime(Clock, HybridTime.FromUnixMilliseconds(Origin + Clock), Level, Store);
        Machine.ApplyTimer(new(++_index), Clock, Store);
        Machine.FlushBufferedWrites(Store);
    }

    public QueueCounts Counts(string queue) => QueueQueries.Counts(Store, QueueQueries.Queue(Store, "/", queue)!.Id)!;

    public List<Entry> Entries(string queue) => [.. QueueQueries.Ready(Store, Counts(queue))];

    /// <summary>Returns the bodies of the ready messages, separated by spaces.</summary>
    public string Ready(string queue) => Bodies(Entries(queue));

    public string Bodies(IEnumerable<Entry> entries) =>
        string.Join(' ', entries.ToList().Select(entry => Encoding.UTF8.GetString(MessageOf(entry).Body)));

    public Message MessageOf(Entry entry)
    {
        Assert.True(QueueQueries.TryReadMessage(Store, entry.Message, out Message message));
        return message;
    }

    private static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text);

    private static FieldValue ValueOf(object value) => value switch
    {
        string text => FieldValue.Of(text),
        int number => FieldValue.Of(number),
        bool flag => FieldValue.Of(flag),
        string[] texts => FieldValue.Of(texts.Select(FieldValue.Of)),
        _ => (FieldValue)value,
    };
}

/// <summary>A connection to <see cref="TestQueues"/>. It uses channel 1 unless an operation says otherwise.</summary>
internal sealed class TestClient(TestQueues queues, long id, long lease)
{
    private long _number;

    public long Id { get; } = id;

    public long Lease { get; } = lease;

    public List<Entry> Held => [.. QueueQueries.Deliveries(queues.Store, Id, 1, 0)];

    public string Bodies => queues.Bodies(Held);

    public ReadOnlyMemory<byte> Command(Action<BatchWriter> add, bool withoutGrowth = false)
    {
        var batch = new BatchWriter(Id) { Channel = 1 };
        add(batch);
        return batch.Finish(++_number, withoutGrowth);
    }

    public OpResult Run(Action<BatchWriter> add) => queues.Results(Command(add))[^1];

    public void Consume(string queue, int prefetch = 0, long number = 1) =>
        Assert.Equal(default, Run(batch => batch.Consume(number, "tag", queue, prefetch)));

    public void SettleAll(Settlement how) =>
        Run(batch => batch.Settle(how, [.. Held.Select(static entry => entry.Delivery)]));
}
