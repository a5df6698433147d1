using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorate.Client;

namespace Quorate.AspNetCore;

public static partial class QuorateExtensions
{
    /// <summary>
    /// Adds a hosted service that applies each message of a topic or a queue exactly once, as
    /// <see cref="QuorateClient.ConsumeAsync"/> does. It logs failures and dead letters.
    /// </summary>
    /// <typeparam name="THandler">The handler. Each run gets a new one, from a new service scope.</typeparam>
    /// <param name="builder">The result of <c>AddQuorate</c>, which selects the cluster.</param>
    /// <param name="source">The topic or the queue.</param>
    /// <param name="options">The consumer's options.</param>
    public static IQuorateBuilder AddConsumer<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        this IQuorateBuilder builder, MessageSource source, ConsumerOptions? options = null)
        where THandler : class, IMessageHandler
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(source);
        builder.Services.TryAddScoped<THandler>();
        builder.Services.AddSingleton<IHostedService>(services => new ConsumerService<THandler>(
            services.GetRequiredKeyedService<QuorateClient>(builder.Name), source, options ?? new(),
            services.GetRequiredService<IServiceScopeFactory>(), services.GetRequiredService<ILogger<THandler>>()));
        return builder;
    }
}
