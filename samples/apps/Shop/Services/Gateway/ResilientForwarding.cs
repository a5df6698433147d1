using System.Diagnostics;
using Shop.Common;
using Yarp.ReverseProxy.Forwarder;

namespace Shop.Gateway;

/// <summary>Makes YARP send requests through <see cref="ServiceCalls"/>, because YARP itself does not retry.</summary>
internal sealed class ResilientForwarding(IHttpMessageHandlerFactory handlers) : IForwarderHttpClientFactory
{
    public HttpMessageInvoker CreateClient(ForwarderHttpClientContext context) =>
        context.OldClient ?? new(new RepeatableRequests(handlers.CreateHandler(ServiceCalls.Client)));

    private sealed class RepeatableRequests(HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            // The service's span must be a child of the gateway's span, and not of the client's.
            foreach (string header in DistributedContextPropagator.Current.Fields) { request.Headers.Remove(header); }

            // YARP streams a body, which could then be sent only once.
            if (request.Content is { } body) { await body.LoadIntoBufferAsync(cancellationToken); }
            return await base.SendAsync(request, cancellationToken);
        }
    }
}
