using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorate.Client;

namespace Quorate.AspNetCore;

/// <summary>Lists this instance while it serves: from when it listens until just before it ends its requests.</summary>
/// <param name="registry">Where.</param>
/// <param name="service">As what.</param>
/// <param name="advertised">The address that others reach it by; null: the one that it listens on.</param>
/// <param name="server">The application's; null: it has none.</param>
/// <param name="logger">Tells what goes wrong.</param>
internal sealed class OfferedInstance(ServiceRegistry registry, string service, string? advertised, IServer? server, ILogger<OfferedInstance> logger)
    : IHostedLifecycleService, IDisposable
{
    // Whoever has looked it up just before may still come.
    private static readonly TimeSpan Grace = TimeSpan.FromMilliseconds(500);

    private readonly CancellationTokenSource _stop = new();
    private Task<ServiceRegistration?> _registering = Task.FromResult<ServiceRegistration?>(null);

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>The server listens now. The application's start does not wait for the cluster.</summary>
    public Task StartedAsync(CancellationToken cancellationToken)
    {
        var instance = new ServiceInstance($"{Environment.MachineName}-{Guid.NewGuid():n}", Address());
        _registering = Task.Run(() => RegisterAsync(instance), CancellationToken.None);
        return Task.CompletedTask;
    }

    /// <summary>The server still answers: nobody is sent here any more before it stops.</summary>
    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        if (await _registering.ConfigureAwait(false) is not { } registration) { return; }
        await registration.DisposeAsync().ConfigureAwait(false);
        await Task.Delay(Grace, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose() => _stop.Cancel();

    private async Task<ServiceRegistration?> RegisterAsync(ServiceInstance instance)
    {
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                return await registry.RegisterAsync(service, instance, null, _stop.Token).ConfigureAwait(false);
            }
            catch (QuorateException e)
            {
                logger.LogWarning(
                    "This instance could not register as '{Service}' and will retry: {Reason}", service, e.Message);
                await Task.Delay(TimeSpan.FromSeconds(1), _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (OperationCanceledException)
            {
                // The application ends.
            }
        }

        return null;
    }

    private string Address()
    {
        if (advertised is not null) { return advertised; }
        string what = "listens on no address";
        if (server?.Features.Get<IServerAddressesFeature>()?.Addresses.FirstOrDefault() is { } address)
        {
            if (BindingAddress.Parse(address).Host is not ("+" or "*" or "0.0.0.0" or "[::]")) { return address; }
            what = $"listens on a wildcard address ({address}), so the address for its clients is unknown";
        }

        throw new InvalidOperationException(
            $"The service '{service}' {what}. Pass the address to quorate.Register(\"{service}\", "
            + "\"http://host:port\"), or set Quorate:AdvertisedAddress.");
    }
}
