using System.Globalization;
using Xunit;

namespace Quorate.Conformance.Tests.Amqp.Differential;

/// <summary>Runs each operation on both servers, lets them finish, and fails if clients see a difference.</summary>
internal sealed class Comparison(RealRabbitMq rabbitMq, int quoratePort) : IDisposable
{
    private const int LoggedRequests = 12;

    private readonly Side _expected = new(rabbitMq.Port);
    private readonly Side _actual = new(quoratePort);

    /// <summary>The queues whose counts are compared after each operation; true for a quorum queue.</summary>
    public Dictionary<string, bool> Queues { get; } = [];

    /// <summary>The operations so far.</summary>
    public List<string> Log { get; } = [];

    public OpenChannel Channel(int client, int channel) => _expected.Client(client).Channel(channel);

    public bool Exists(string queue) =>
        _expected.Counts.TryGetValue(queue, out string? line) && !line.Contains("NOT_FOUND", StringComparison.Ordinal);

    /// <summary>Returns the number of ready messages; null if the queue is missing or exclusive.</summary>
    public int? Ready(string queue) =>
        int.TryParse(_expected.Counts[queue].Split(' ')[0], CultureInfo.InvariantCulture, out int ready) ? ready : null;

    public void Run(int client, int channel, params Request[] requests)
    {
        Send(client, channel, requests);
        Compare();
    }

    /// <summary>Waits only for the replies. A later <see cref="Compare"/> checks them.</summary>
    public void Send(int client, int channel, params Request[] requests)
    {
        Log.Add($"client {client}, channel {channel}: {string.Join("; ", requests.Take(LoggedRequests))}"
            + (requests.Length > LoggedRequests ? $"; and so on to {requests[^1]}" : ""));
        RecordingConnection[] both = [_expected.Client(client), _actual.Client(client)];
        foreach (RecordingConnection one in both) { one.Send(channel, requests); }
        foreach (RecordingConnection one in both) { one.Finish(); }
    }

    public void End(int client, bool crashes)
    {
        Log.Add($"client {client} {(crashes ? "crashes" : "closes its connection")}");
        _expected.Client(client).End(crashes);
        _actual.Client(client).End(crashes);
        Compare();
    }

    /// <summary>Waits until RabbitMQ has nothing left to do, and Quorate has reached the same state.</summary>
    /// <param name="isDone">Recognizes the end of work that needs RabbitMQ's timers.</param>
    public void Compare(Func<bool>? isDone = null)
    {
        string? pending = null;
        Eventually.True(
            () =>
            {
                do { rabbitMq.WaitUntilIdle(); } while (_expected.Drain());
                _expected.Count(Queues);
                _actual.Count(Queues);
                _actual.Drain();
                pending = FindPending();
                return pending is null && isDone?.Invoke() != false;
            },
            "the servers to agree",
            () => pending ?? "Both lack the expected result.");
    }

    /// <summary>Waits for RabbitMQ's counts alone, so that Quorate may still be at work.</summary>
    public void WaitForRabbitMq(Func<bool> condition) => Eventually.True(
        () =>
        {
            _expected.Count(Queues);
            return condition();
        },
        "RabbitMQ's counts",
        () => string.Join(", ", _expected.Counts));

    /// <summary>Deletes the queues, and forgets the clients and their operations.</summary>
    public void Reset()
    {
        if (Queues.Count > 0) { Send(0, 1, [.. Queues.Select(static one => Request.Delete(one.Key, noWait: true))]); }
        Dispose();
        Queues.Clear();
        Log.Clear();
    }

    /// <summary>Drops all connections. Clients connect again on their next use.</summary>
    public void Dispose()
    {
        _expected.Dispose();
        _actual.Dispose();
    }

    private static string Describe(string what, string? expected, string? actual) =>
        $"The servers differ in {what}.\n  RabbitMQ: {expected ?? "nothing"}\n  Quorate:  {actual ?? "nothing"}";

    // Two different lines fail at once. A missing line or another count may be work that a server has yet to do.
    private string? FindPending()
    {
        string? pending = null;
        foreach (string name in _expected.Received.Keys.Union(_actual.Received.Keys))
        {
            List<string> expected = _expected.Received.GetValueOrDefault(name, []);
            List<string> actual = _actual.Received.GetValueOrDefault(name, []);
            int equal = expected.Zip(actual).TakeWhile(static pair => pair.First == pair.Second).Count();
            expected.RemoveRange(0, equal);
            actual.RemoveRange(0, equal);
            if (expected.Count + actual.Count == 0) { continue; }
            pending = Describe(name, expected.FirstOrDefault(), actual.FirstOrDefault());
            Assert.True(expected.Count == 0 || actual.Count == 0, pending);
        }

        string? queue = Queues.Keys.FirstOrDefault(one => _expected.Counts[one] != _actual.Counts[one]);
        return pending ?? (queue is not null
            ? Describe($"the queue {queue}", _expected.Counts[queue], _actual.Counts[queue])
            : null);
    }
}
