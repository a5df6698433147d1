using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Hosting;
using Quorate.Workflows;

namespace Quorate.Client.Tests;

/// <summary>The code of docs/dotnet/workflows.md, so that it compiles. <see cref="SnippetTests"/> compares.</summary>
internal static class WorkflowSnippets
{
    public static async Task Guide(QuorateClient client, Shop shop, IHostApplicationBuilder builder)
    {
        Workflow<Order> orders = new Workflow<Order>("orders")
            .Step("reserve", shop.ReserveAsync, shop.ReleaseAsync)
            .Step("pay", shop.PayAsync, shop.RefundAsync, new StepOptions { Attempts = 5 })
            .Wait("time to cancel", TimeSpan.FromMinutes(30))
            .Step("ship", shop.ShipAsync);

        var engine = new WorkflowEngine(client, orders);
        await engine.StartAsync(orders, "order-17", new Order("socks", 2));
        WorkflowRun<Order> run = await engine.WaitAsync(orders, "order-17");
        Console.WriteLine(run.Status);
        builder.Services.AddWorkflows(orders);
    }

    [SuppressMessage("Globalization", "CA1305", Justification = "A guide's sample; all programs here are culture-invariant.")]
    internal sealed class Shop(QuorateClient client)
    {
        public async Task<Order> ReserveAsync(Order order, StepContext step)
        {
            KeyValue stock = await client.Kv.GetAsync($"stock/{order.Item}") ?? throw new RunAbortedException("not sold here");
            int left = int.Parse(stock.Value.ToString()) - order.Count;
            if (left < 0) { throw new RunAbortedException("sold out"); }
            step.If(Compare.ModRevision(stock.Key, Relation.Equal, stock.ModRevision));
            step.Then(Op.Put(stock.Key, $"{left}"));
            return order;
        }

        public Task<Order> ReleaseAsync(Order order, StepContext step) => Task.FromResult(order);

        public Task<Order> PayAsync(Order order, StepContext step) => Task.FromResult(order);

        public Task<Order> RefundAsync(Order order, StepContext step) => Task.FromResult(order);

        public Task<Order> ShipAsync(Order order, StepContext step) => Task.FromResult(order);
    }

    internal sealed record Order(string Item, int Count);
}
