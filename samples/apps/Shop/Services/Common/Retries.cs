using Polly;
using Quorate.Client;

namespace Shop.Common;

/// <summary>Retries for work that has no caller to report a failure to.</summary>
internal static class Retries
{
    public static ResiliencePipeline UntilStoreAnswers(ILogger log) => new ResiliencePipelineBuilder()
        .AddRetry(new()
        {
            ShouldHandle = new PredicateBuilder()
                .Handle<Exception>(static e => Problems.IsStoreFailure(e) && e is not RefusedException),
            MaxRetryAttempts = int.MaxValue,
            BackoffType = DelayBackoffType.Exponential,
            UseJitter = true,
            Delay = TimeSpan.FromMilliseconds(200),
            MaxDelay = TimeSpan.FromSeconds(3),
            OnRetry = retry =>
            {
                log.LogWarning("A call to Quorate will be retried: {Reason}", retry.Outcome.Exception?.Message);
                return default;
            },
        })
        .Build();
}
