using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Primitives;
using Microsoft.Extensions.ServiceDiscovery;
using Quorate.Client;

namespace Quorate.ServiceDiscovery;

/// <summary>Makes a provider for each name that is asked for.</summary>
internal sealed class QuorateEndpointProviderFactory(ServiceRegistry registry, ILogger logger) : IServiceEndpointProviderFactory
{
    public bool TryCreateProvider(ServiceEndpointQuery query, [NotNullWhen(true)] out IServiceEndpointProvider? provider)
    {
        // Instances have one address, so a named endpoint of a service is somebody else's.
        provider = query.EndpointName is null && !query.ServiceName.Contains('/') ? new QuorateEndpointProvider(registry, query, logger) : null;
        return provider is not null;
    }
}

/// <summary>The instances of one service, as the registry tells them.</summary>
internal sealed class QuorateEndpointProvider : IServiceEndpointProvider
{
    // For the first reading only; then what is known last counts.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly ServiceRegistry _registry;
    private readonly ServiceEndpointQuery _query;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _first = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task _following;
    private volatile Known _known = new([], new());

    public QuorateEndpointProvider(ServiceRegistry registry, ServiceEndpointQuery query, ILogger logger)
    {
        (_registry, _query, _logger) = (registry, query, logger);
        _following = Task.Run(FollowAsync);
    }

    public async ValueTask PopulateAsync(IServiceEndpointBuilder endpoints, CancellationToken cancellationToken)
    {
        if (endpoints.Endpoints.Count > 0) { return; } // The configuration knows better.
        await Task.WhenAny(_first.Task, Task.Delay(Patience, cancellationToken)).ConfigureAwait(false);
        Known known = _known;
        endpoints.AddChangeToken(new CancellationChangeToken(known.Changed.Token));
        foreach (string address in Preferred(known.Addresses))
        {
            if (ServiceEndpoint.TryParse(address, out ServiceEndpoint? endpoint)) { endpoints.Endpoints.Add(endpoint); }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _following.ConfigureAwait(false);
        _stop.Dispose();
    }

    // "https+http" means https if there is any, else http.
    private string[] Preferred(string[] addresses)
    {
        if (_query.IncludedSchemes.Count == 0) { return addresses; }
        return _query.IncludedSchemes
            .Select(scheme => addresses.Where(address => address.StartsWith(scheme + "://", StringComparison.OrdinalIgnoreCase)).ToArray())
            .FirstOrDefault(static some => some.Length > 0) ?? [];
    }

    private async Task FollowAsync()
    {
        Activity.Current = null; // The watch outlives the request that first needed it, so it leaves that trace.
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                await foreach (ServiceSnapshot snapshot in _registry.DiscoverAsync(_query.ServiceName, _stop.Token).ConfigureAwait(false))
                {
                    Known before = _known;
                    _known = new([.. snapshot.Instances.Select(static instance => instance.Address)], new());
                    _first.TrySetResult();
                    _ = before.Changed.CancelAsync(); // Whoever is told looks anew at once, elsewhere.
                }
            }
            catch (QuorateException e)
            {
                _logger.LogWarning(
                    "The instances of '{Service}' cannot be read, so the last known instances are used: {Reason}",
                    _query.ServiceName, e.Message);
                await Task.Delay(Pause, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
            {
                return;
            }
        }
    }

    private sealed record Known(string[] Addresses, CancellationTokenSource Changed);
}
