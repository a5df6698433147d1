using Amazon.Runtime;

namespace Quorate.Backup;

/// <summary>A source of credentials has failed. The message is a clause for the operator, without secrets.</summary>
/// <param name="message">What failed, and what to do.</param>
/// <param name="isTransient">True if the same request may succeed later.</param>
internal sealed class CredentialsException(string message, bool isTransient = false) : AmazonClientException(message)
{
    /// <summary>True if the same request may succeed later.</summary>
    public bool IsTransient => isTransient;
}

/// <summary>Credentials and the time at which they expire.</summary>
internal sealed record ExpiringCredentials(ImmutableCredentials Keys, DateTimeOffset Expires);

/// <summary>
/// Fetches temporary credentials, and renews them after half of their lifetime. If that fails, the old ones serve until
/// they expire, so a short outage of the source does not fail a backup.
/// </summary>
/// <param name="fetch">Asks the source. It throws <see cref="CredentialsException"/> if that fails.</param>
/// <param name="time">The clock.</param>
internal sealed class RenewedCredentials(Func<Task<ExpiringCredentials>> fetch, TimeProvider time) : AWSCredentials
{
    private readonly Lock _lock = new();
    private Task<ExpiringCredentials>? _latest;
    private ExpiringCredentials? _held;
    private DateTimeOffset _renewAt;

    /// <inheritdoc/>
    public override ImmutableCredentials GetCredentials() => GetCredentialsAsync().GetAwaiter().GetResult();

    /// <inheritdoc/>
    public override async Task<ImmutableCredentials> GetCredentialsAsync()
    {
        Task<ExpiringCredentials> latest;
        lock (_lock)
        {
            // Concurrent requests share one renewal.
            if (_latest is null || (_latest.IsCompleted && time.GetUtcNow() >= _renewAt))
            {
                _latest = Task.Run(RenewAsync);
            }

            latest = _latest;
        }

        return (await latest).Keys;
    }

    private async Task<ExpiringCredentials> RenewAsync()
    {
        try
        {
            _held = await fetch();
        }
        catch (CredentialsException) when (time.GetUtcNow() < _held?.Expires)
        {
            // The next attempt follows after half of the remaining time.
        }

        DateTimeOffset now = time.GetUtcNow();
        _renewAt = now + ((_held!.Expires - now) / 2);
        return _held;
    }
}
