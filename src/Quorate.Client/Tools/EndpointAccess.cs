using System.Net.Security;
using Quorate.Client.Calls;

namespace Quorate.Cli;

/// <summary>What a client needs besides addresses.</summary>
/// <param name="Tls">Certificates and trust; null: this machine's.</param>
/// <param name="Keyspace">The keyspace to ask; null: the one that the ports serve.</param>
/// <param name="User">Who asks; null: nobody, or who the certificate says.</param>
internal sealed record EndpointAccess(SslClientAuthenticationOptions? Tls, string? Keyspace, UserLogin? User)
{
    /// <summary>The time for one connection attempt; null for the client's default.</summary>
    public TimeSpan? ConnectTimeout { get; init; }

    /// <summary>Creates a client. Connects, and logs in, at the first call.</summary>
    public RpcClient Connect(params IEnumerable<Uri> endpoints) =>
        new(endpoints, ConnectTimeout, tls: Tls, keyspace: Keyspace, user: User);
}
