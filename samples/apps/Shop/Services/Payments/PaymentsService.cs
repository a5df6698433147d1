using Microsoft.AspNetCore.Mvc;
using Shop.Common;

namespace Shop.Payments;

/// <summary>Owns the customers' prepaid accounts and their charges.</summary>
internal sealed class PaymentsService : IService
{
    public void Configure(WebApplicationBuilder builder) => builder.Services.AddSingleton<Ledger>();

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/api/payments/{user:id}", (string user, Ledger ledger) => ledger.GetAccountAsync(user));
        routes.MapPost(
            "/charges",
            async ([FromHeader(Name = ServiceCalls.IdempotencyKey)] string key, Charge charge, Ledger ledger) =>
                await ledger.ChargeAsync(key, charge) switch
                {
                    PaymentStatus.Charged => Results.NoContent(),
                    PaymentStatus.Declined => Problems.Refused("The payment was declined."),
                    _ => Problems.Refused("The payment was cancelled."),
                });
        routes.MapDelete("/charges/{**key}", (string key, Ledger ledger) => ledger.RefundAsync(key));
    }
}
