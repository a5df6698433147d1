using System.Collections.Concurrent;
using System.Collections.Immutable;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Metrics;
using Quorate.Node.Health;

namespace Quorate.Doors.Host;

/// <summary>
/// A door that serves whole connections, each for the keyspace of its port. It keeps the keyspaces by name and runs
/// the door's background work from start to stop.
/// </summary>
/// <typeparam name="T">The state that the clients of a keyspace share.</typeparam>
/// <param name="options">The options.</param>
internal abstract class ConnectionDoor<T>(ConnectionDoorOptions options) : IMovingDoor
    where T : KeyspaceHandle
{
    private readonly ConcurrentDictionary<string, T> _keyspaces = new(StringComparer.Ordinal);
    private readonly CancellationTokenSource _stops = new();
    private Task _working = Task.CompletedTask;

    /// <inheritdoc/>
    public abstract string Name { get; }

    /// <inheritdoc/>
    public ImmutableArray<DoorPort> Ports => options.Ports;

    /// <inheritdoc/>
    public virtual ReadOnlyMemory<byte> FullAnswer => default;

    /// <inheritdoc/>
    public virtual ReadOnlyMemory<byte> AwayAnswer => default;

    /// <inheritdoc/>
    public virtual bool HasTransfers => false;

    /// <inheritdoc/>
    public IEnumerable<KeyspaceCalls> Calls =>
        Keyspaces.Select(keyspace => new KeyspaceCalls(keyspace.Name, MetersOf(keyspace)));

    /// <summary>The keyspaces that the door has opened so far.</summary>
    protected IEnumerable<T> Keyspaces => _keyspaces.Values;

    /// <summary>Cancelled when the server stops.</summary>
    protected CancellationToken Stops => _stops.Token;

    /// <inheritdoc/>
    public void Start()
    {
        (string Name, Func<Task> Run)[] tasks = [("keyspaces", () => options.MakeKeyspaces(Stops)), .. Tasks()];
        Supervisor supervisor = options.Node.Supervisor;
        _working = Task.WhenAll(tasks.Select(task => supervisor.RunAsync($"{Name}-{task.Name}", task.Run, Stops)));
    }

    /// <inheritdoc/>
    public virtual ReadOnlyMemory<byte> Introduce(DoorPort port) => default;

    /// <inheritdoc/>
    public Task ServeAsync(ConnectionContext connection, DoorPort port) =>
        ServeAsync(connection, port, Introduce(port));

    /// <inheritdoc/>
    public abstract Task<ReadOnlyMemory<byte>?> ServeAsync(
        ConnectionContext connection, DoorPort port, ReadOnlyMemory<byte> known);

    /// <inheritdoc/>
    public virtual void WriteMetrics(MetricsText page, string? keyspace)
    {
    }

    /// <inheritdoc/>
    public void EndStreams() => _stops.Cancel();

    /// <inheritdoc/>
    public virtual async ValueTask DisposeAsync()
    {
        await _stops.CancelAsync().ConfigureAwait(false);
        await _working.ConfigureAwait(false);
        foreach (IDisposable keyspace in Keyspaces.OfType<IDisposable>()) { keyspace.Dispose(); }
        _stops.Dispose();
    }

    /// <summary>Returns the shared state for a keyspace, and opens it on first use.</summary>
    public T KeyspaceOf(string name) => _keyspaces.GetOrAdd(name, static (key, door) => door.Open(key), this);

    /// <summary>Creates the shared state for a keyspace, which need not exist yet.</summary>
    protected abstract T Open(string name);

    /// <summary>Returns the meters of a keyspace's requests.</summary>
    protected abstract IEnumerable<CallMeter> MetersOf(T keyspace);

    /// <summary>
    /// Lists the door's background tasks, which end or are cancelled by <see cref="Stops"/>. The node's
    /// <see cref="Supervisor"/> runs them.
    /// </summary>
    protected abstract IEnumerable<(string Name, Func<Task> Run)> Tasks();

    /// <summary>
    /// Publishes this member's address in a keyspace as soon as the keyspace exists, and again if it is deleted and
    /// created again. The task runs until the server stops.
    /// </summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="interval">The time between two checks while the address is not published.</param>
    /// <param name="tryPublish">Stores the address in the shard. If it returns false, it is called again.</param>
    protected async Task AdvertiseAsync(T keyspace, TimeSpan interval, Func<ShardId, Task<bool>> tryPublish)
    {
        keyspace.AddressPublisher = tryPublish;
        const int QuickAttempts = 100;
        (ShardId published, long attempts) = (default, 0);
        while (true)
        {
            if (keyspace.Exists && keyspace.Find() is { } shard && shard != published
                && await tryPublish(shard).ConfigureAwait(false))
            {
                published = shard;
            }

            TimeSpan pause = published == default || !keyspace.Exists ? interval : TimeSpan.FromSeconds(1);

            // A starting member is not ready without its address.
            if (published == default && ++attempts <= QuickAttempts) { pause = TimeSpan.FromMilliseconds(10); }
            await Task.Delay(pause, keyspace.Node.Time.Coalescing, Stops).ConfigureAwait(false);
        }
    }
}
