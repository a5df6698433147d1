using Amazon.Runtime;
using Amazon.Runtime.Internal;
using static System.Net.HttpStatusCode;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>Watches the attempts of one call of an AWS SDK, which reports only the last one.</summary>
internal sealed class AwsAttempts
{
    private static readonly AsyncLocal<AwsAttempts?> OfFlow = new();

    /// <summary>The attempts of the call that the current method, or one of its callers, has begun.</summary>
    public static AwsAttempts? Current => OfFlow.Value;

    /// <summary>The number of failed attempts that may have taken effect, or may still.</summary>
    public int Unknown { get; private set; }

    /// <summary>Watches the next call of the current method.</summary>
    public static AwsAttempts Begin() => OfFlow.Value = new();

    /// <summary>Lets the attempts of all clients that are created from now on be watched.</summary>
    public static void Enable() => RuntimePipelineCustomizerRegistry.Instance.Register(new Customizer());

    /// <summary>Whether an attempt that failed in this way had no effect.</summary>
    public static bool IsRefusal(Exception failure) => failure
        is AmazonServiceException { StatusCode: >= BadRequest and not InternalServerError }
        or HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError };

    private sealed class Customizer : IRuntimePipelineCustomizer
    {
        public string UniqueName => nameof(AwsAttempts);

        public void Customize(Type type, RuntimePipeline pipeline) =>
            pipeline.AddHandlerAfter<RetryHandler>(new Observer());
    }

    private sealed class Observer : PipelineHandler
    {
        public override async Task<T> InvokeAsync<T>(IExecutionContext executionContext)
        {
            try
            {
                return await base.InvokeAsync<T>(executionContext);
            }
            catch (Exception e) when (Current is { } attempts && !IsRefusal(e))
            {
                attempts.Unknown++;
                throw;
            }
        }
    }
}
