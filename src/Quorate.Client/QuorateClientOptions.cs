using System.Net.Security;
using Quorate.Client.Calls;

namespace Quorate.Client;

/// <summary>The connection options of a client. They are read once, when the client is created.</summary>
public sealed class QuorateClientOptions
{
    // etcd's default (--grpc-keepalive-min-time 5 s): it ends connections that ping more often.
    private static readonly TimeSpan LeastPingDelay = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The members' client URLs, as <c>http://host:2379</c> or <c>https://host:2379</c>. Calls are distributed
    /// round-robin, and an endpoint that failed is skipped for a while.
    /// </summary>
    public IList<Uri> Endpoints { get; } = [];

    /// <summary>The certificates for <c>https://</c> endpoints.</summary>
    public TlsOptions Tls { get; } = new();

    /// <summary>The user name, or null to connect without authentication.</summary>
    public string? User { get; set; }

    /// <summary>The user's password.</summary>
    public string? Password { get; set; }

    /// <summary>
    /// The keyspace for all calls. A keyspace is a separate store within the cluster. Null selects the keyspace of the
    /// endpoints' ports. etcd does not support this option.
    /// </summary>
    public string? Keyspace { get; set; }

    /// <summary>
    /// The timeout for a call, including all retries. Default: 10 s, slightly more than the 7 s that a server waits for
    /// its cluster.
    /// </summary>
    public TimeSpan CallTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The timeout for one attempt of a retryable call, after which the client tries another endpoint. Default: 3 s,
    /// which is longer than an election takes. For a transaction across keyspaces, it doubles after each timeout.
    /// </summary>
    public TimeSpan AttemptTimeout { get; set; } = TimeSpan.FromSeconds(3);

    /// <summary>The timeout for establishing a connection. Default: 2 s, as in etcdctl.</summary>
    public TimeSpan ConnectTimeout { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long a connection in use may be idle before the client sends a keepalive ping. Default: 10 s. The minimum is
    /// 5 s, because etcd closes connections that ping more often.
    /// </summary>
    public TimeSpan KeepAlivePingDelay { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long the client waits for the response to a ping before it closes the connection. Default: 5 s.
    /// </summary>
    public TimeSpan KeepAlivePingTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The age at which an authentication token is replaced. Default: 4 minutes, because etcd's simple tokens expire
    /// after 5 minutes without use.
    /// </summary>
    public TimeSpan TokenAge { get; set; } = TimeSpan.FromMinutes(4);

    /// <summary>The maximum size of a response, in bytes. Default: 64 MiB.</summary>
    public int MaxAnswerBytes { get; set; } = 64 * 1024 * 1024;

    /// <summary>The source of time and timers. Tests can replace it.</summary>
    public TimeProvider Time { get; set; } = TimeProvider.System;

    /// <summary>How patient calls are; null: as <see cref="AttemptTimeout"/> says, and until <see cref="CallTimeout"/>.</summary>
    internal RetryRules? Rules { get; set; }

    /// <summary>In place of <see cref="Tls"/>.</summary>
    internal SslClientAuthenticationOptions? Ssl { get; set; }

    /// <summary>Validates the options and returns all problems. The result is empty if the options are valid.</summary>
    public IEnumerable<string> Problems()
    {
        if (Endpoints.Count == 0) { yield return "Endpoints is empty; name at least one member, e.g. http://127.0.0.1:2379."; }
        foreach (Uri endpoint in Endpoints)
        {
            if (!endpoint.IsAbsoluteUri || endpoint.Scheme is not ("http" or "https"))
            {
                yield return $"Endpoints: '{endpoint}' is not an http:// or https:// address.";
            }
        }

        if (User is null != Password is null)
        {
            yield return "User and Password must be set together, but only one is set.";
        }

        if (KeepAlivePingDelay < LeastPingDelay)
        {
            yield return $"KeepAlivePingDelay is {KeepAlivePingDelay}; the minimum is {LeastPingDelay}, because etcd "
                + "closes connections that ping more often (too_many_pings).";
        }

        if (MaxAnswerBytes < 1024) { yield return $"MaxAnswerBytes is {MaxAnswerBytes}; the minimum is 1024."; }
        foreach ((string name, TimeSpan time) in new[]
        {
            (nameof(CallTimeout), CallTimeout), (nameof(AttemptTimeout), AttemptTimeout), (nameof(ConnectTimeout), ConnectTimeout),
            (nameof(KeepAlivePingTimeout), KeepAlivePingTimeout), (nameof(TokenAge), TokenAge),
        })
        {
            if (time <= TimeSpan.Zero || time > TimeSpan.FromDays(1)) { yield return $"{name} is {time}; it must be more than zero and at most a day."; }
        }

        foreach (string problem in Tls.Problems()) { yield return problem; }
    }
}
