using Quorate.Client;
using Quorate.Workflows;
using Shop.Common;

namespace Shop.Orders;

/// <summary>
/// The checkout saga. Quorate stores its progress, so another instance continues it after a crash. If a step is
/// refused, the compensations of that step and the earlier ones run in reverse order.
/// </summary>
internal sealed class Checkout : BackgroundService
{
    // An order waits for a failed service for about five minutes or more before it is cancelled.
    private static readonly StepOptions Retried = new()
    {
        Attempts = 100,
        FirstPause = TimeSpan.FromMilliseconds(250),
        LongestPause = TimeSpan.FromSeconds(3),
    };

    private readonly QuorateClient _client;
    private readonly OrderTable _orders;
    private readonly StepCalls _calls;
    private readonly EventPublisher _events;
    private readonly Workflow<Order> _saga;
    private readonly WorkflowEngine _engine;

    public Checkout(
        QuorateClient client, OrderTable orders, StepCalls calls, EventPublisher events, ILogger<Checkout> logger)
    {
        (_client, _orders, _calls, _events) = (client, orders, calls, events);

        // The last step never gives up, because the customer may already have seen its confirmation.
        _saga = new Workflow<Order>("checkout")
            .Step("record", RecordAsync, CancelAsync, Retried)
            .Step("address", FindAddressAsync, options: Retried)
            .Step("price", PriceAsync, options: Retried)
            .Step("reserve", ReserveAsync, ReleaseAsync, Retried)
            .Step("charge", ChargeAsync, RefundAsync, Retried)
            .Step("ship", ShipAsync, options: Retried)
            .Step("confirm", ConfirmAsync, options: Retried with { Attempts = int.MaxValue });
        var options = new WorkflowOptions { TimeToLive = TimeSpan.FromSeconds(8), Logger = logger };
        _engine = new WorkflowEngine(client, options, _saga);
    }

    /// <summary>Starts the checkout of an order, or returns the order that already has this id.</summary>
    public async Task<Order> PlaceAsync(Order order)
    {
        // The table remembers an id even after the record of its saga has expired.
        if (await _orders.FindAsync(order.Id) is { } existing) { return existing; }

        // The saga comes first, so that a crash cannot leave a row that nothing completes. Its first step also
        // writes the row. The write here lets the client read the order as soon as it is accepted.
        order = (await _engine.StartAsync(_saga, order.Id, order)).State;
        await _orders.TryAddAsync(order);
        return order;
    }

    /// <summary>Adds the current step to a pending order.</summary>
    public async Task<Order> WithProgressAsync(Order order)
    {
        if (order.Status != OrderStatus.Pending) { return order; }
        if (await _engine.FindAsync(_saga, order.Id) is not { HasEnded: false } run) { return order; }
        string activity = run.Status == RunStatus.Compensating ? "Undoing" : run.Error is null ? "Running" : "Retrying";
        return run.State with { Reason = $"{activity} the step '{run.Step}'." };
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => _engine.RunAsync(stoppingToken);

    private async Task<Order> RecordAsync(Order order, StepContext step)
    {
        await _orders.TryAddAsync(order);
        return order;
    }

    private async Task<Order> FindAddressAsync(Order order, StepContext step)
    {
        string user = await _calls.SendAsync(step, HttpMethod.Get, $"http://users/api/users/{order.User}");
        return order with { Country = Json.Read<User>(user).Country };
    }

    private async Task<Order> PriceAsync(Order order, StepContext step)
    {
        string quote = await _calls.SendAsync(step, HttpMethod.Post, "http://catalog/quotes", order.Lines);
        return order with { Total = Json.Read<Quote>(quote).Total };
    }

    private async Task<Order> ReserveAsync(Order order, StepContext step)
    {
        await _calls.SendAsync(step, HttpMethod.Post, "http://inventory/reservations", order.Lines);
        return order;
    }

    private async Task<Order> ReleaseAsync(Order order, StepContext step)
    {
        await _calls.SendAsync(step, HttpMethod.Delete, $"http://inventory/reservations/{step.ActionKey}");
        return order;
    }

    private async Task<Order> ChargeAsync(Order order, StepContext step)
    {
        var charge = new Charge(order.User, order.Total!.Value);
        await _calls.SendAsync(step, HttpMethod.Post, "http://payments/charges", charge);
        return order;
    }

    private async Task<Order> RefundAsync(Order order, StepContext step)
    {
        await _calls.SendAsync(step, HttpMethod.Delete, $"http://payments/charges/{step.ActionKey}");
        return order;
    }

    // Call your carrier here. This stand-in refuses one country, to show a failure after the payment.
    private static Task<Order> ShipAsync(Order order, StepContext step) => order.Country == "Atlantis"
        ? throw new RunAbortedException("No carrier delivers to Atlantis.")
        : Task.FromResult(order);

    // The condition is false if the step is repeated, so the parcel enters its queue once.
    private async Task<Order> ConfirmAsync(Order order, StepContext step)
    {
        await _client.RunTransactionAsync(
            transaction =>
            {
                _orders.Confirm(transaction, order);
                Queues.Publish(transaction, Parcel.PackQueue, new Parcel(order.Id, order.Country!, order.Lines));
                return Task.CompletedTask;
            },
            step.Stop);
        return await AnnounceAsync(order with { Status = OrderStatus.Confirmed }, step);
    }

    private async Task<Order> CancelAsync(Order order, StepContext step)
    {
        WorkflowRun<Order>? run = await _engine.FindAsync(_saga, order.Id, step.Stop);
        order = order with { Status = OrderStatus.Cancelled, Reason = run?.Reason };
        await _orders.PutAsync(order);
        return await AnnounceAsync(order, step);
    }

    // The engine repeats a step until both writes have succeeded, so the event needs no outbox.
    private async Task<Order> AnnounceAsync(Order order, StepContext step)
    {
        var ended = new OrderEnded(order.Id, order.User, order.Status, order.Reason);
        await _events.PublishAsync(OrderEnded.Topic, order.User, ended, step.Stop);
        return order;
    }
}
