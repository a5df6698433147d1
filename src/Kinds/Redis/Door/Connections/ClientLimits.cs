using System.Globalization;
using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Enforces <c>maxclients</c> and <c>timeout</c> for the clients that this member serves.</summary>
/// <remarks>Sentinel ports are exempt, because in Redis they belong to another server.</remarks>
/// <param name="keyspace">The keyspace.</param>
internal sealed class ClientLimits(RedisKeyspace keyspace)
{
    private volatile int _maxClients = Settings.DefaultMaxClients;
    private volatile int _timeoutSeconds;
    private int _clients;

    /// <summary>The error for a client above the limit.</summary>
    public static ReadOnlyMemory<byte> FullError { get; } = "-ERR max number of clients reached\r\n"u8.ToArray();

    /// <summary>The value of <c>maxclients</c>.</summary>
    public int MaxClients => _maxClients;

    /// <summary>Reads the settings.</summary>
    public void Configure(IStoreReader store)
    {
        _maxClients = int.Parse(Settings.Read(store, Settings.MaxClients), CultureInfo.InvariantCulture);
        _timeoutSeconds = int.Parse(Settings.Read(store, Settings.IdleTimeout), CultureInfo.InvariantCulture);
    }

    /// <summary>Counts a client until <see cref="Leave"/>, also if it returns false because there is no room.</summary>
    public bool Enter(RedisSession session) => session.IsSentinel || Interlocked.Increment(ref _clients) <= _maxClients;

    /// <summary>Ends what <see cref="Enter"/> has begun.</summary>
    public void Leave(RedisSession session)
    {
        if (!session.IsSentinel) { Interlocked.Decrement(ref _clients); }
    }

    /// <summary>Disconnects the clients that have neither sent nor read for too long. Called once a second.</summary>
    /// <param name="now">As <see cref="RedisSession.IdleSince"/>.</param>
    public void CloseIdle(long now)
    {
        long timeout = _timeoutSeconds * 1000L;
        if (timeout == 0) { return; }
        foreach ((_, RedisSession session) in keyspace.Sessions)
        {
            bool isIdle = (session.IdleSince < now - timeout && session.Output.Client.Input is not { IsWaiting: true })
                || session.Output.StalledTime.TotalMilliseconds > timeout;
            if (isIdle && !session.IsSentinel && !session.IsSubscribed && !keyspace.Monitors.Has(session))
            {
                session.Kill();
            }
        }
    }
}
