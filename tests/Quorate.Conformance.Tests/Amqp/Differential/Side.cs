namespace Quorate.Conformance.Tests.Amqp.Differential;

/// <summary>The clients of one server, and what they have received since the last comparison.</summary>
internal sealed class Side(int port) : IDisposable
{
    private const int Observer = -1;

    private readonly Dictionary<int, RecordingConnection> _clients = [];
    private KeyValuePair<string, bool>[] _counted = [];

    /// <summary>The lines of each sequence.</summary>
    public Dictionary<string, List<string>> Received { get; } = [];

    /// <summary>The answer to the last passive declare of each queue: its counts, or an error.</summary>
    public Dictionary<string, string> Counts { get; } = [];

    /// <summary>Returns a client, which connects if it has no connection.</summary>
    public RecordingConnection Client(int number)
    {
        if (_clients.TryGetValue(number, out RecordingConnection? client) && !client.IsClosed) { return client; }
        client?.Dispose();
        return _clients[number] = new(port, (channel, sequence, line) => Record(number, channel, sequence, line));
    }

    public bool Drain() => _clients.Values.Aggregate(false, static (hasRead, client) => client.Drain() || hasRead);

    public void Count(Dictionary<string, bool> queues)
    {
        _counted = [.. queues];
        for (int i = 0; i < queues.Count; i++) { Client(Observer).Send(i + 1, Request.Passive(_counted[i].Key)); }
        Client(Observer).Finish();
    }

    /// <summary>Drops all connections. Clients connect again on their next use.</summary>
    public void Dispose()
    {
        foreach (RecordingConnection client in _clients.Values) { client.Dispose(); }
        _clients.Clear();
        Received.Clear();
    }

    private void Record(int client, int channel, string sequence, string line)
    {
        if (client == Observer && channel > 0)
        {
            (string queue, bool isQuorum) = _counted[channel - 1];
            Counts[queue] = AcceptedDifferences.InCounts(line, isQuorum);
        }
        else if (sequence != "counts")
        {
            string name = $"the {sequence} of client {client}, channel {channel}";
            Received.TryAdd(name, []);
            Received[name].Add(
                sequence == "replies" ? AcceptedDifferences.InReply(line) : AcceptedDifferences.InMessage(line));
        }
    }
}
