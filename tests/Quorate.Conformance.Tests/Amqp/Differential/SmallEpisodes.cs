using static Quorate.Conformance.Tests.Amqp.Differential.Request;

namespace Quorate.Conformance.Tests.Amqp.Differential;

/// <summary>Episodes that need timers, many repetitions or a particular topology.</summary>
internal sealed class SmallEpisodes(Comparison both, Choices choose, string prefix, bool isQuorum)
    : Episode(both, choose, prefix, isQuorum)
{
    public Action[] All =>
    [
        PoisonMessage, RetryCycle, Priorities, RoundRobin, TransactedAcks, HeaderRouting, Mistakes,
        InvalidArguments, Takeover, IsQuorum ? MissingDeadLetterQueue : SharedPrefetch,
    ];

    private void PoisonMessage()
    {
        (string dead, string queue) = (Queue("dead"), Queue("q", dead: "dead"));
        Fill(queue, 2);
        for (int attempt = 0; attempt < 23; attempt++)
        {
            if (Both.Channel(Worker, 1).Consumer is null) { Both.Run(Worker, 1, Qos(1), Consume(queue, "c")); }
            if (Choose.OneIn(8)) { Both.End(Worker, crashes: true); }
            else { Both.Run(Worker, 1, Choose.OneIn(8) ? CloseChannel : Nack(requeues: true)); }
        }

        Empty(dead);
    }

    private void RetryCycle()
    {
        string queue = Queue("q", dead: "pause");
        Queue("pause", new() { ["x-message-ttl"] = Choose.Of(0, 20) }, dead: "q");
        Fill(queue, 1, () => Choose.Message(Choose.Key));
        Both.Run(Worker, 1, Consume(queue, "c"));
        for (int attempt = 0; attempt < 3; attempt++)
        {
            Both.Send(Worker, 1, Nack(requeues: false));
            Both.Compare(() => Both.Channel(Worker, 1).Held.Count == 1);
        }
    }

    private void Priorities()
    {
        string queue = Queue("q", IsQuorum ? [] : new() { ["x-max-priority"] = Choose.Of(1, 5, 9) });
        for (int round = 0; round < 4; round++)
        {
            Fill(queue, 1 + Choose.Below(20), () => MessageWith(Content.Priority, (byte)Choose.Below(11)));
            Both.Run(Worker, 1, [.. Enumerable.Repeat(Get(queue, isAutoAck: true), 1 + Choose.Below(8))]);
        }

        Empty(queue);
    }

    private void RoundRobin()
    {
        string queue = Queue("q");
        for (int channel = 1; channel <= 4; channel++)
        {
            int prefetch = Choose.Of(0, 5);
            Both.Run(Worker, channel, Qos(prefetch), Consume(queue, "c", prefetch == 0 && Choose.OneIn(2)));
            Fill(queue, 1 + Choose.Below(10));
        }
    }

    private void Takeover()
    {
        string queue = Queue("q", new() { ["x-single-active-consumer"] = true });
        Fill(queue, 20);
        Both.Run(Worker, 1, Qos(3), Consume(queue, "c"));
        Both.Run(Standby, 1, Qos(3), Consume(queue, "c", arguments: new() { ["x-priority"] = Choose.Of(-1, 1, 1) }));
        for (ulong tag = 1; tag <= 3; tag++) { Both.Run(Worker, 1, Choose.Of(Ack(tag), Nack(requeues: true, tag))); }
        Both.End(Standby, crashes: true);
    }

    private void TransactedAcks()
    {
        (string dead, string queue) = (Queue("dead"), Queue("q", dead: "dead"));
        Fill(queue, 8);
        Both.Run(Worker, 1, new(Method.SelectTransactions), Qos(5), Consume(queue, "c"));
        for (ulong tag = 1; tag <= 5; tag++)
        {
            Both.Run(Worker, 1, Choose.Of(Ack(tag, Choose.OneIn(2)), Nack(requeues: false, tag, Choose.OneIn(2))));
            Both.Run(Worker, 1, new Request(Choose.Of(Method.Commit, Method.Rollback)));
        }

        Both.End(Worker, crashes: true);
        Empty(queue);
        Empty(dead);
    }

    private void HeaderRouting()
    {
        string queue = Queue("q");
        for (int round = 0; round < 8; round++)
        {
            Both.Run(
                Publisher, 1, new(Method.DeleteExchange, Ticket, Prefix, Bits(false)),
                DeclareExchange(Prefix, "headers"), Bind(queue, Prefix, "", Choose.BindingArguments()));
            IEnumerable<Request> publishes =
                Enumerable.Range(0, 30).Select(_ => Publish(Prefix, "", Choose.Message(Choose.Key)));
            Both.Run(Publisher, 1, [Confirm, .. publishes]);
        }
    }

    private void MissingDeadLetterQueue()
    {
        Table arguments = new() { ["x-dead-letter-strategy"] = "at-least-once", ["x-overflow"] = "reject-publish" };
        string queue = Queue("q", arguments, "dead");
        Fill(queue, 1);
        Both.Run(Worker, 1, Get(queue, isAutoAck: false));
        Both.Run(Worker, 1, Nack(requeues: false));
        string dead = Queue("dead");
        Both.Compare(() => Both.Ready(dead) == 1);
        Empty(dead);
    }

    private void SharedPrefetch()
    {
        string queue = Queue("q");
        Fill(queue, 100);
        Both.Run(Worker, 1, Qos(8), Qos(2, isGlobal: true), Consume(queue, "c"));
        for (int step = 0; step < 12; step++)
        {
            Both.Run(Worker, 1, step % 2 == 1 ? Ack() : Qos(Choose.Below(6), isGlobal: step % 4 == 0));
        }
    }

    private void InvalidArguments()
    {
        string[] names =
        [
            "x-message-ttl", "x-expires", "x-max-length", "x-max-length-bytes", "x-max-priority", "x-overflow",
            "x-dead-letter-routing-key", "x-dead-letter-strategy", "x-single-active-consumer", "x-queue-mode",
            "x-queue-version", "x-queue-leader-locator", "x-quorum-initial-group-size", "x-max-age",
            "x-max-in-memory-length", "x-max-in-memory-bytes", "x-stream-max-segment-size-bytes",
        ];
        foreach (string name in names)
        {
            Table arguments = new() { ["x-queue-type"] = Type, [name] = Choose.Of<object>(-1, "wrong", 1.5) };
            Both.Run(Publisher, 1, Declare(Prefix, arguments));
        }
    }

    private void Mistakes()
    {
        string queue = Queue("q");
        string single = Queue("single", new() { ["x-single-active-consumer"] = true });
        string[] builtIn = ["", "amq.direct", "amq.match", "amq.rabbitmq.trace", "amq.other"];
        Table quorum = new() { ["x-queue-type"] = "quorum" };
        Request[][] mistakes =
        [
            .. builtIn.SelectMany(name => (Request[][])
            [
                [DeclareExchange(name, "topic")], [Bind(queue, name, Prefix, new() { [Prefix] = 1 })],
                [Confirm, Publish(name, Prefix, Choose.Plain())], [new(Method.DeleteExchange, Ticket, name, Bits())],
            ]),
            [Declare("amq.q", [])], [Get("", false)], [Passive(queue), Purge("")], [Passive("missing")],
            [Declare("", [], isExclusive: true), Get("", false), Delete("")], [Delete("missing")], [Purge("missing")],
            [Declare(queue, new() { ["x-queue-type"] = IsQuorum ? "classic" : "quorum" })], [Declare(queue, [])],
            [DeclareExchange(Prefix, "wrong")], [Bind("missing", "missing")], [Cancel("unknown")],
            [Bind(queue, "amq.headers", "", new() { ["x-match"] = Choose.Of<object>("most", 1) })],
            [Declare(Prefix, quorum, isDurable: false)], [Declare(Prefix, quorum, isExclusive: true)],
            [Declare(Prefix, quorum, isAutoDelete: true)], [Declare("", quorum)],
            [Qos(1, isGlobal: true), Consume(single, "c")],
            [Consume("missing", "c")], [Consume(queue, "c"), Consume(queue, "c")], [Get(single, false)],
            [Consume(queue, "c", arguments: new() { [Choose.Of("x-priority", "x-stream-offset")] = "first" })],
            [Consume("amq.rabbitmq.reply-to", "c")], [Ack(0, false)], [Ack(5)], [Nack(requeues: true)],
            [new(Method.Commit)], [Confirm, new(Method.SelectTransactions)], [new(Method.SelectTransactions), Confirm],
            [new(Method.Recover, Bits(false))], [new(Method.Qos, 1u, (ushort)0, Bits())],
            Messages(queue, 1, () => MessageWith(Content.Expiration, Choose.Of("", "soon", "-1", "999999999999"))),
            Messages(queue, 1, () => MessageWith(Content.UserId, "other")),
            Messages(queue, 1, () => MessageWith(Content.ReplyTo, "amq.rabbitmq.reply-to")),
            Messages(queue, 1, () => MessageWith(Content.Headers, new Table { [Choose.Of("CC", "BCC")] = "q" })),
        ];
        foreach ((int index, Request[] requests) in mistakes.Index())
        {
            foreach (Request request in requests) { Both.Run(Worker, 1 + index, request); }
        }
    }
}
