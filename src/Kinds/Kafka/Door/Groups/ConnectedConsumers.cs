using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Groups;

/// <summary>Tracks, for resets, the group members and the fetched topics of open connections. Thread-safe.</summary>
/// <param name="time">The clock.</param>
internal sealed class ConnectedConsumers(TimeProvider time)
{
    private const int MaxNames = 1000;
    private const int MaxNameLength = 512;

    // A consumer of /v1/messages has no connection while it handles a message.
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly Dictionary<KafkaSession, HashSet<string>> _sessions = [];
    private readonly Dictionary<(string Keyspace, string Topic), long> _polled = [];

    public void NoteMember(KafkaSession session, string id) => Note(session, StreamReset.Member(id));

    public void NoteFetch(KafkaSession session, string topic) => Note(session, StreamReset.Fetched(topic));

    public void NotePoll(string keyspace, string topic)
    {
        lock (_gate)
        {
            ForgetOldPolls();
            _polled[(keyspace, topic)] = time.GetTimestamp();
        }
    }

    public void Forget(KafkaSession session)
    {
        lock (_gate) { _sessions.Remove(session); }
    }

    public List<(string Keyspace, string Client)> All()
    {
        lock (_gate)
        {
            ForgetOldPolls();
            return
            [
                .. _sessions.SelectMany(static one => one.Value.Select(name => (one.Key.Keyspace.Name, name))),
                .. _polled.Keys.Select(static one => (one.Keyspace, StreamReset.Polled(one.Topic))),
            ];
        }
    }

    private void Note(KafkaSession session, string name)
    {
        lock (_gate)
        {
            if (session.Gone.IsCancellationRequested || name.Length > MaxNameLength) { return; }
            if (!_sessions.TryGetValue(session, out HashSet<string>? names)) { _sessions[session] = names = []; }

            // The names that are still in use return with the next heartbeat or fetch.
            if (names.Count == MaxNames && !names.Contains(name)) { names.Clear(); }
            names.Add(name);
        }
    }

    private void ForgetOldPolls()
    {
        foreach (((string, string) topic, long at) in _polled)
        {
            if (time.GetElapsedTime(at) > PollInterval) { _polled.Remove(topic); }
        }
    }
}
