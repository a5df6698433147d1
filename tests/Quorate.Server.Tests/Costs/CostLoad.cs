using Quorate.Fixtures;

namespace Quorate.Server.Tests.Costs;

/// <summary>A request whose work is counted. It leaves the data as it finds it, or nearly so.</summary>
/// <param name="Name">Its row in the table.</param>
/// <param name="SendAsync">Sends it, and checks the response.</param>
/// <param name="Grows">What its work is known to grow with; null if it must not grow.</param>
internal sealed record CostRequest(string Name, Func<Task> SendAsync, string? Grows = null)
{
    /// <summary>Runs before each measurement. Its work does not count.</summary>
    public Func<Task>? PrepareAsync { get; init; }
}

/// <summary>The requests of one protocol, and the neighbors that they must not pay for.</summary>
/// <param name="cluster">The cluster.</param>
/// <param name="kind">The kind of its keyspace.</param>
internal abstract class CostLoad(SimKindCluster cluster, KindSample kind) : IDisposable
{
    private readonly List<KindConnection> _connections = [];

    public abstract IEnumerable<CostRequest> Requests { get; }

    /// <summary>The size of the large values that requests prepare. It grows with the number of units.</summary>
    public int LargeBytes { get; set; }

    protected string LargeText => new('x', LargeBytes);

    protected KindConnection Client => field ??= Connect();

    /// <summary>Creates the data that the requests use.</summary>
    public abstract Task PrepareAsync();

    /// <summary>Adds one unit of unrelated data, deleted data, tables and waiting clients.</summary>
    public abstract Task GrowAsync(int unit);

    /// <inheritdoc/>
    public void Dispose() => _connections.ForEach(static connection => connection.Dispose());

    protected static IEnumerable<T> Times<T>(int count, Func<int, T> make) => Enumerable.Range(0, count).Select(make);

    protected KindConnection Connect()
    {
        _connections.Add(cluster.Connect(kind, "a"));
        return _connections[^1];
    }
}
