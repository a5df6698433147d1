using System.Net.Sockets;
using Quorate.Bench;
using Quorate.Checking.Live;

namespace Quorate.Lab.Load;

/// <summary>One client of the load.</summary>
/// <param name="number">From 0.</param>
internal sealed class LoadClient(int number)
{
    /// <summary>From 0.</summary>
    public int Number { get; } = number;

    /// <summary>What it waits for, or null.</summary>
    public LoadOperation? Operation { get; set; }

    /// <summary>Whom it has asked.</summary>
    public LoadLink? Link { get; set; }

    /// <summary>What has come of the answer, before its status.</summary>
    public LoadResponse Answer { get; set; }

    /// <summary>Counts its questions: answers to earlier ones are none of its business any more.</summary>
    public uint Turn { get; set; }

    /// <summary>When it asks next.</summary>
    public long Next { get; set; }

    /// <summary>Who has left it without an answer: it asks others for a while, as programs do.</summary>
    public LoadLink? Avoided { get; set; }

    /// <summary>Until when.</summary>
    public long AvoidedUntil { get; set; }
}

/// <summary>The load's connection to one node, made anew when it breaks. For the thread of <see cref="LoadClients"/>.</summary>
/// <param name="name">The node's.</param>
/// <param name="url">Where it listens for clients.</param>
/// <param name="requests">Makes the messages.</param>
/// <param name="clients">All of them, by number.</param>
/// <param name="ended">Is told what a client hears, at which nanosecond of <see cref="BenchClock"/>.</param>
internal sealed class LoadLink(string name, Uri url, LoadRequests requests, IReadOnlyList<LoadClient> clients, Action<LoadClient, LoadResponse, long> ended) : IBenchLoad, IDisposable
{
    private const long Again = 100_000_000; // Nanoseconds between two attempts to connect.
    private const int MostForgotten = 64; // Questions without an answer that a connection may carry.
    private const int Lanes = 256;

    // A write that is refused so has been looked at and not proposed. Of all else nobody can be sure.
    private static readonly HashSet<string> Refusals =
        ["invalid argument", "permission denied", "resource exhausted", "failed precondition", "unauthenticated", "unimplemented"];

    private readonly Queue<(LoadClient Client, uint Turn)> _waiting = [];
    private BenchConnection? _connection;
    private Task<BenchConnection>? _connecting;
    private long _tryAt;
    private int _forgotten;

    /// <summary>The node's.</summary>
    public string Name { get; } = name;

    /// <summary>To wait for answers; null while there is no connection.</summary>
    public Socket? Socket => _connection?.Socket;

    /// <summary>A first answer to the question whether the node is there is still due.</summary>
    public bool IsNew { get; private set; } = true;

    /// <summary>Connects if it is time to. A node that stands still takes connections and says nothing, so others do the waiting.</summary>
    public void Tend(long now)
    {
        if (_connection is not null) { return; }
        if (_connecting is { IsCompleted: true })
        {
            if (_connecting.IsCompletedSuccessfully) { _connection = _connecting.Result; }
            else { _ = _connecting.Exception; }
            (_connecting, _tryAt, IsNew) = (null, now + Again, false);
        }
        else if (_connecting is null && now >= _tryAt)
        {
            _connecting = Task.Run(() => new BenchConnection(url, Lanes));
            _tryAt = now + Again;
        }
        else if (now >= _tryAt)
        {
            IsNew = false;
        }
    }

    /// <summary>Sends a client's question with the next <see cref="Send"/>.</summary>
    public void Ask(LoadClient client)
    {
        client.Link = this;
        _waiting.Enqueue((client, client.Turn));
    }

    /// <summary>A client waits no longer.</summary>
    public void Forget(long now)
    {
        if (++_forgotten >= MostForgotten) { Break(now); }
    }

    /// <summary>Sends what waits.</summary>
    public void Send(long now) => Guarded(now, () => _connection?.Start(this, now));

    /// <summary>Takes the answers that have come.</summary>
    public void Receive(long now) => Guarded(now, () => _connection?.Receive(this));

    /// <inheritdoc/>
    public bool TryPeek(long now, out long start)
    {
        start = now;
        while (_waiting.TryPeek(out (LoadClient Client, uint Turn) next) && next.Client.Turn != next.Turn) { _waiting.Dequeue(); }
        return _waiting.Count > 0;
    }

    /// <inheritdoc/>
    public ReadOnlySpan<byte> Take(long start, out BenchTicket ticket)
    {
        LoadClient client = _waiting.Dequeue().Client;
        LoadRequest question = client.Operation!.Request;
        ticket = new(requests.StepOf(question), (uint)client.Number, client.Turn);
        return requests.MessageOf(question);
    }

    /// <inheritdoc/>
    public string? Judge(in BenchTicket ticket, long start, ReadOnlySpan<byte> answer)
    {
        if (IsAwaited(ticket, out LoadClient client)) { client.Answer = LoadRequests.Read(client.Operation!.Request, answer); }
        return null;
    }

    /// <inheritdoc/>
    public void Done(in BenchTicket ticket, long start, long now)
    {
        if (IsAwaited(ticket, out LoadClient client)) { ended(client, client.Answer, now); }
        else { _forgotten--; }
    }

    /// <inheritdoc/>
    public void Failed(in BenchTicket ticket, long start, string kind)
    {
        if (IsAwaited(ticket, out LoadClient client))
        {
            bool hadNoEffect = client.Operation!.Request.Kind != LoadKind.Write || Refusals.Contains(kind);
            ended(client, new(hadNoEffect ? LoadOutcome.Refused : LoadOutcome.Unknown), BenchClock.Now());
        }
        else
        {
            _forgotten--;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _connection?.Dispose();
        _connection = null;
        _connecting?.ContinueWith(
            static made => { if (made.IsCompletedSuccessfully) { made.Result.Dispose(); } else { _ = made.Exception; } }, TaskScheduler.Default);
        _connecting = null;
        (IsNew, _tryAt) = (true, 0);
    }

    // The client may have given up, and have asked something else meanwhile.
    private bool IsAwaited(in BenchTicket ticket, out LoadClient client)
    {
        client = clients[(int)ticket.Key];
        return client.Turn == ticket.Count && client.Operation is not null;
    }

    private void Guarded(long now, Action exchange)
    {
        try
        {
            exchange();
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            Break(now);
        }
    }

    // What was asked and not answered may have happened.
    private void Break(long now)
    {
        _connection?.Dispose();
        _connection = null;
        (_forgotten, _tryAt) = (0, now);
        foreach (LoadClient client in clients)
        {
            if (client.Link == this && client.Operation is not null) { ended(client, new(LoadOutcome.Unknown), now); }
        }

        _waiting.Clear();
    }
}
