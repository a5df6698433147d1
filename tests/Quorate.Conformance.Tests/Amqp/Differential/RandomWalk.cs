using static Quorate.Conformance.Tests.Amqp.Differential.Request;

namespace Quorate.Conformance.Tests.Amqp.Differential;

/// <summary>Small random operations of several clients on a few queues and exchanges.</summary>
internal sealed class RandomWalk(Comparison both, Choices choose, string prefix)
{
    private const int Main = 1; // The channel for declares and publishes.
    private const int Transactional = 2;

    private static readonly string[] Types = ["direct", "fanout", "topic", "headers"];

    private readonly List<Request> _bindings = [];
    private readonly WalkedQueue[] _queues =
        [.. Enumerable.Range(0, 3).Select(i => new WalkedQueue(both, choose, $"{prefix}.q{i}", channel: 10 + i))];

    private int Client => choose.Below(WalkedQueue.Clients);

    private string Exchange => $"{prefix}.{choose.Of(Types)}";

    public void Begin()
    {
        foreach (WalkedQueue queue in _queues) { queue.Begin(); }
        both.Run(0, Main, [.. Types.Select(type => DeclareExchange($"{prefix}.{type}", type))]);
        for (int i = 0; i < 10; i++) { AddBinding(); }
    }

    public void Walk(int steps)
    {
        for (int step = 0; step < steps; step++)
        {
            Action operation = choose.Below(100) switch
            {
                < 25 => PublishSome,
                < 27 => Transact,
                < 34 => AddBinding,
                < 36 => RemoveBinding,
                < 40 => ChangeExchange,
                < 42 => EndClient,
                _ => choose.Of(_queues).Step,
            };
            operation();
        }
    }

    public void BeforeRestart(bool isKill) => Array.ForEach(_queues, queue => queue.BeforeRestart(isKill));

    public void AfterRestart(bool isKill)
    {
        foreach (WalkedQueue queue in _queues) { queue.AfterRestart(isKill); }
        both.Compare();
        foreach (WalkedQueue queue in _queues) { queue.ReadRecovered(isKill); }
    }

    public void Finish() => Array.ForEach(_queues, static queue => queue.Finish());

    private void PublishSome()
    {
        string exchange = choose.OneIn(3) ? "" : Exchange;
        Func<string> key = exchange.Length == 0 ? () => choose.Of(_queues).Name : choose.Key;
        IEnumerable<Request> publishes = Enumerable.Range(0, 1 + choose.Below(6))
            .Select(_ => Publish(exchange, key(), choose.Message(key), choose.OneIn(2)));
        both.Run(Client, Main, [Confirm, .. publishes]);
    }

    private void Transact()
    {
        (int client, WalkedQueue queue) = (Client, choose.Of(_queues));
        if (queue.RejectsPublishes) { return; }
        both.Run(
            client, Transactional, new(Method.SelectTransactions), Publish("", queue.Name, choose.Plain()),
            Publish("", queue.Name, choose.Plain()));
        both.Run(client, Transactional, choose.Of(new(Method.Commit), new(Method.Rollback), CloseChannel));
    }

    private void AddBinding()
    {
        string source = Exchange;
        Table arguments = source == $"{prefix}.headers" || choose.OneIn(8) ? choose.BindingArguments() : [];
        _bindings.Add(choose.OneIn(5)
            ? Bind(Exchange, source, choose.Pattern(), arguments) with { Method = Method.BindExchange }
            : Bind(choose.Of(_queues).Name, source, choose.Pattern(), arguments));
        both.Run(Client, Main, _bindings[^1]);
    }

    private void RemoveBinding()
    {
        Request bind = choose.Of(_bindings);
        both.Run(Client, Main, bind.Method == Method.Bind
            ? new Request(Method.Unbind, [.. bind.Fields[..^2], bind.Fields[^1]])
            : bind with { Method = Method.UnbindExchange });
    }

    private void ChangeExchange()
    {
        string type = choose.Of(Types);
        string name = $"{prefix}.{type}";
        if (choose.OneIn(2))
        {
            both.Run(Client, Main, new Request(Method.DeleteExchange, Ticket, name, Bits(choose.OneIn(3))));
        }

        both.Run(Client, Main, new Request(
            Method.DeclareExchange, Ticket, name, choose.OneIn(8) ? choose.Of(Types) : type,
            Bits(choose.OneIn(10), true, choose.OneIn(4), choose.OneIn(10)),
            choose.OneIn(2) ? new Table { ["alternate-exchange"] = Exchange } : []));
    }

    private void EndClient()
    {
        int client = Client;
        foreach (WalkedQueue queue in _queues) { queue.BeforeReturn(client); }
        both.End(client, crashes: !choose.OneIn(4));
    }
}
