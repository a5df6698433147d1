using Microsoft.Extensions.Http.Resilience;
using Polly;
using Polly.CircuitBreaker;
using Quorate.ServiceDiscovery;

namespace Shop.Common;

/// <summary>
/// The HTTP client for all calls between services, including the gateway's. The host of a URL is the name of a service,
/// as in <c>http://payments/charges</c>.
/// </summary>
internal static class ServiceCalls
{
    public const string Client = "services";
    public const string IdempotencyKey = "Idempotency-Key";

    public static void AddServiceCalls(this IServiceCollection services)
    {
        services.AddQuorateServiceEndpointProvider();
        IHttpClientBuilder client = services.AddHttpClient(Client)
            .SetHandlerLifetime(Timeout.InfiniteTimeSpan)
            .ConfigurePrimaryHttpMessageHandler(static () => new SocketsHttpHandler
            {
                UseProxy = false,
                UseCookies = false,
                AllowAutoRedirect = false,
            });

        // The order matters. Each attempt takes the next instance, and each instance has its own circuit breaker.
        client.AddResilienceHandler("call", ConfigureCall);
        client.AddServiceDiscovery();
        client.AddResilienceHandler("instance", ConfigureInstance).SelectPipelineByAuthority();
    }

    private static void ConfigureCall(ResiliencePipelineBuilder<HttpResponseMessage> pipeline) => pipeline
        .AddTimeout(TimeSpan.FromSeconds(8))
        .AddRetry(new HttpRetryStrategyOptions
        {
            Name = "back off",
            ShouldHandle = static attempt => ValueTask.FromResult(
                HttpClientResiliencePredicates.IsTransient(attempt.Outcome)
                && IsIdempotent(attempt.Context.GetRequestMessage()!)),
            MaxRetryAttempts = 3,
            BackoffType = DelayBackoffType.Exponential,
            UseJitter = true,
            Delay = TimeSpan.FromMilliseconds(100),
        })
        .AddRetry(new HttpRetryStrategyOptions
        {
            // An open breaker has sent nothing, so this needs no delay. If all breakers are open, the call fails fast.
            Name = "next instance",
            ShouldHandle = new PredicateBuilder<HttpResponseMessage>().Handle<BrokenCircuitException>(),
            MaxRetryAttempts = 5,
            Delay = TimeSpan.Zero,
        });

    private static void ConfigureInstance(
        ResiliencePipelineBuilder<HttpResponseMessage> pipeline, ResilienceHandlerContext context) => pipeline
        .AddCircuitBreaker(new HttpCircuitBreakerStrategyOptions
        {
            // These values let a few clicks open a breaker. Raise MinimumThroughput for real traffic.
            FailureRatio = 0.5,
            MinimumThroughput = 3,
            SamplingDuration = TimeSpan.FromSeconds(6),
            BreakDuration = TimeSpan.FromSeconds(5),
            StateProvider = context.ServiceProvider.GetRequiredService<Breakers>().Track(context.InstanceName),
        })
        .AddTimeout(TimeSpan.FromSeconds(2));

    private static bool IsIdempotent(HttpRequestMessage request) =>
        request.Method.Method is "GET" or "HEAD" or "PUT" or "DELETE" || request.Headers.Contains(IdempotencyKey);
}
