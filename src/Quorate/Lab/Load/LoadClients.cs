using Quorate.Checking.Live;

namespace Quorate.Lab.Load;

/// <summary>Runs each client of a load on a thread of its own, at the rate of the settings. Thread-safe.</summary>
/// <param name="context">Has the members and the clock.</param>
/// <param name="send">Sends a client's next request, and waits for its outcome.</param>
internal sealed class LoadClients(LoadContext context, Action<LoadClient, LoadSettings> send)
{
    private readonly object _gate = new();
    private readonly List<LoadClient> _clients = [];
    private readonly HashSet<LoadClient> _running = [];
    private LoadSettings _settings = new();

    /// <summary>True if the load is off, and no request is in flight.</summary>
    public bool IsIdle
    {
        get { lock (_gate) { return _running.Count == 0; } }
    }

    /// <summary>Starts and stops clients. One that stops still waits for the outcome of its request.</summary>
    public void Change(LoadSettings settings)
    {
        lock (_gate)
        {
            _settings = settings;
            while (_clients.Count < settings.Clients) { _clients.Add(new(_clients.Count + 1, context)); }
            foreach (LoadClient client in _clients.Where(IsWanted).Where(_running.Add))
            {
                new Thread(() => Run(client)) { Name = "lab-load", IsBackground = true }.Start();
            }

            Monitor.PulseAll(_gate);
        }
    }

    private bool IsWanted(LoadClient client) => _settings.IsOn && client.Number <= _settings.Clients;

    private void Run(LoadClient client)
    {
        var pace = new LoadPlan(client.Random);
        for (long previous = context.Now(); AwaitTurn(client, pace, previous) is { } settings;)
        {
            previous = context.Now();
            send(client, settings);
        }
    }

    // Returns null if the client has stopped.
    private LoadSettings? AwaitTurn(LoadClient client, LoadPlan pace, long previous)
    {
        lock (_gate)
        {
            long due = pace.NextRequestTime(_settings, previous);
            while (IsWanted(client) && (due - context.Now()) / 1000 is > 0 and var milliseconds)
            {
                Monitor.Wait(_gate, (int)milliseconds);
            }

            if (IsWanted(client)) { return _settings; }
            _running.Remove(client);
            return null;
        }
    }
}
