using System.Diagnostics;
using Microsoft.AspNetCore.Mvc;
using Shop.Common;

namespace Shop.Orders;

/// <summary>Owns the orders, runs their checkout, and dispatches them.</summary>
internal sealed class OrdersService : IService
{
    public void Configure(WebApplicationBuilder builder)
    {
        builder.AddDynamoDb();
        builder.Services.AddServiceCalls();
        builder.Services.AddSingleton<OrderTable>().AddSingleton<EventPublisher>();
        builder.Services.AddSingleton<StepCalls>().AddSingleton<Checkout>();
        builder.Services.AddSingleton<Queues>().AddHostedService<Dispatch>();
        builder.Services.AddHostedService(static services => services.GetRequiredService<Checkout>());
    }

    public async Task InitializeAsync(IServiceProvider services)
    {
        await services.GetRequiredService<OrderTable>().CreateAsync();
        await services.GetRequiredService<EventPublisher>().CreateTopicAsync(OrderEnded.Topic, partitions: 4);
        await services.GetRequiredService<Queues>().CreateAsync();
    }

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapPost("/api/orders", PlaceAsync);
        routes.MapGet("/api/orders/{id:id}", async (string id, OrderTable orders, Checkout checkout) =>
            await orders.FindAsync(id) is { } order
                ? Results.Ok(await checkout.WithProgressAsync(order))
                : Problems.NotFound("The order is unknown."));
        routes.MapGet("/api/orders/by-user/{user:id}", async (string user, OrderTable orders, Checkout checkout) =>
            await Task.WhenAll((await orders.GetLatestAsync(user)).Select(checkout.WithProgressAsync)));
        routes.MapGet("/api/orders/queues/dead-letters", async (Queues queues) =>
            new { Count = await queues.CountDeadLettersAsync() });
    }

    // The idempotency key becomes the order's id. No other service has to be up to accept an order.
    private static async Task<IResult> PlaceAsync(
        [FromHeader(Name = ServiceCalls.IdempotencyKey)] string? key, OrderRequest request, Checkout checkout)
    {
        if (!Ids.IsValid(key)) { return Problems.Invalid($"The header Idempotency-Key must have {Ids.Rule}."); }
        if (request.Problem() is { } problem) { return Problems.Invalid(problem); }

        long now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        string? trace = Activity.Current?.TraceId.ToString();
        Order order = await checkout.PlaceAsync(new Order(key, request.User, request.Lines, now, trace));
        return order.User == request.User && order.Lines.SequenceEqual(request.Lines)
            ? Results.Accepted($"/api/orders/{key}", order)
            : Problems.Refused("This Idempotency-Key belongs to a different order.");
    }
}
