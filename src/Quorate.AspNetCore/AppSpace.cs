using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quorate.Client;

namespace Quorate.AspNetCore;

/// <summary>
/// The location of an application's keys, and the client that reaches them. The layout is a contract:
/// docs/dotnet/packages-reference.md.
/// </summary>
internal sealed class AppSpace
{
    // Longer than an election takes.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan PauseBetweenAttempts = TimeSpan.FromMilliseconds(100);

    // Nobody tells a century from for ever; etcd takes no lease that is much longer.
    private static readonly TimeSpan ForEver = TimeSpan.FromDays(36_500);

    public AppSpace(IServiceProvider services, string? name)
    {
        Client = services.GetRequiredKeyedService<QuorateClient>(name);
        Time = services.GetService<TimeProvider>() ?? TimeProvider.System;
        IConfiguration configuration = services.GetRequiredService<IConfiguration>();
        string? prefix = configuration[$"{ClientSettings.SectionOf(name)}:Prefix"] ?? configuration["Quorate:Prefix"];
        Prefix = string.IsNullOrWhiteSpace(prefix) ? $"app/{services.GetRequiredService<IHostEnvironment>().ApplicationName}/" : prefix.TrimEnd('/') + '/';
    }

    /// <summary>The cluster.</summary>
    public QuorateClient Client { get; }

    /// <summary>The application's keys begin so. All its instances have the same one, and no other application has.</summary>
    public string Prefix { get; }

    /// <summary>Time and timers; tests bring their own.</summary>
    public TimeProvider Time { get; }

    /// <summary>The same time, or null if it is as good as for ever.</summary>
    public static TimeSpan? Bounded(TimeSpan? time) => time > ForEver ? null : time;

    /// <summary>Puts keys that live at least that long, and a third longer at most. Many share a lease, which only collects them: their exact end is in them.</summary>
    /// <param name="lifetime">How long; null: for ever.</param>
    /// <param name="write">Puts them with the options it is given.</param>
    /// <param name="cancellationToken">Stops waiting for a lease.</param>
    public Task<T> KeepAsync<T>(TimeSpan? lifetime, Func<PutOptions, Task<T>> write, CancellationToken cancellationToken) =>
        Bounded(lifetime) is { } time ? Client.Leases.ShareAsync(time, (time * 4 / 3) + TimeSpan.FromSeconds(1), write, cancellationToken) : write(new());

    /// <summary>Carries out a write that does no harm if it is done twice, until it is certain that it was done.</summary>
    /// <exception cref="QuorateException">It is not certain within 20 s.</exception>
    public async Task<T> RepeatAsync<T>(Func<Task<T>> write, CancellationToken cancellationToken)
    {
        long start = Time.GetTimestamp();
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            try
            {
                return await write().ConfigureAwait(false);
            }
            catch (OutcomeUnknownException) when (Time.GetElapsedTime(start) < Patience)
            {
                await Task.Delay(PauseBetweenAttempts, Time, cancellationToken).ConfigureAwait(false);
            }
        }
    }
}
