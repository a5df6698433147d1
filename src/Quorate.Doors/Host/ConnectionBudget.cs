using Quorate.Node;
using Quorate.Node.Files;

namespace Quorate.Doors.Host;

/// <summary>Shares the connections of a member among its ports and keyspaces, as Ports.md says. Thread-safe.</summary>
internal sealed class ConnectionBudget
{
    /// <summary>A member serves one connection for so many bytes of its heap.</summary>
    public const int HeapBytesPerConnection = 32 * 1024;

    private const int UsualConnections = 12 * 1024; // One keyspace then gets Redis' default of 10,000.
    private const int SpareFiles = 2048;
    private const int PoolFactor = 16; // A keyspace may hold this many times what is free in the pool.

    private readonly Lock _gate = new();
    private readonly Dictionary<DoorPort, (Account Reserve, Account Pooled)> _ports = [];
    private readonly Account _operator;
    private readonly int _maxPerPort;
    private long _free; // In the pool.

    /// <param name="ports">All ports of the member.</param>
    /// <param name="total">The limit for all ports together. Metrics ports get an eighth on top of it.</param>
    /// <param name="maxPerPort">The limit for one port. The operator's reserve comes on top of it.</param>
    public ConnectionBudget(IEnumerable<DoorPort> ports, long total, int maxPerPort)
    {
        (Total, _maxPerPort) = (total, maxPerPort);
        _operator = new() { Limit = Math.Min(total, maxPerPort) / 64 };
        _free = total - _operator.Limit;
        var pooled = new Dictionary<string, Account>(StringComparer.Ordinal);
        foreach (IGrouping<(bool IsPages, bool IsDefault), DoorPort> alike in
            ports.GroupBy(static port => (port.Role == PortRole.Pages, port.IsDefault)))
        {
            long reserve = Math.Max(1, total / (alike.Key.IsPages ? 8 : 32) / alike.Count());
            foreach (DoorPort port in alike)
            {
                pooled.TryAdd(port.Account, new());
                _ports[port] = (new() { Limit = reserve }, pooled[port.Account]);
                if (!alike.Key.IsPages) { _free -= reserve; }
            }
        }
    }

    /// <summary>The limit for all ports together.</summary>
    public long Total { get; }

    /// <summary>Returns the connections that this process can afford. The node needs files and memory too.</summary>
    public static long OfProcess() => Math.Min(
        OfFiles(OpenFiles.Count()), ServerMemory.Available / HeapBytesPerConnection);

    /// <summary>Returns half of the file descriptors that are still free, or more if the node can spare them.</summary>
    /// <remarks>The JIT's runtime holds about 200 for assemblies, and aborts if it gets none for a thread.</remarks>
    public static long OfFiles((long Open, long Most) files)
    {
        if (files.Most <= 0) { return long.MaxValue; }
        long free = files.Most - Math.Max(0, files.Open);
        long unneeded = free - (files.Most / 4) - SpareFiles; // Tables may use a quarter.
        return Math.Max(Math.Max(files.Most / 16, free / 2), Math.Min(unneeded, UsualConnections));
    }

    /// <summary>Counts a new connection.</summary>
    /// <param name="port">Its port.</param>
    /// <param name="isLocal">True if the client has a loopback address.</param>
    /// <param name="raisedLimit">Replaces the limit for one port, if it is higher.</param>
    /// <returns>What to call when the connection has ended; null if there is no room for it.</returns>
    public Action? TryEnter(DoorPort port, bool isLocal, int raisedLimit = 0)
    {
        (Account reserve, Account pooled) = _ports[port];
        lock (_gate)
        {
            bool hasRoom = port.Connections < Math.Max(_maxPerPort, raisedLimit);
            Account? account = hasRoom && reserve.Held < reserve.Limit ? reserve
                : hasRoom && pooled.Held < PoolFactor * _free ? pooled
                : isLocal && port.IsDefault && _operator.Held < _operator.Limit ? _operator
                : null;
            if (account is null) { return null; }
            Count(account, 1);
            return () =>
            {
                lock (_gate) { Count(account, -1); }
            };
        }

        void Count(Account account, int change)
        {
            port.CountConnections(change);
            account.Held += change;
            if (account == pooled) { _free -= change; }
        }
    }

    private sealed class Account
    {
        public long Limit { get; init; }

        public long Held { get; set; }
    }
}
