using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quorate.Client;

namespace Quorate.AspNetCore;

/// <summary>
/// The builder that <c>AddQuorate</c> returns. Its extension methods add features that use the cluster.
/// </summary>
public interface IQuorateBuilder
{
    /// <summary>The application's services.</summary>
    IServiceCollection Services { get; }

    /// <summary>
    /// The name given to <c>AddQuorate</c>, which is the service key of the client. It is null for the client without a
    /// key.
    /// </summary>
    string? Name { get; }
}

/// <summary>The one that there is; it also knows the host, for pieces that begin before there are services.</summary>
/// <param name="Host">The application's builder.</param>
/// <param name="Name">Of the client.</param>
/// <param name="Configure">Sets the client's options.</param>
internal sealed record QuorateBuilder(IHostApplicationBuilder Host, string? Name, Action<QuorateClientOptions> Configure) : IQuorateBuilder
{
    public IServiceCollection Services => Host.Services;
}
