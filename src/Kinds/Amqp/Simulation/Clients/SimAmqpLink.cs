using Quorate.Core;
using Quorate.Simulation;
using static Quorate.Amqp.Simulation.SimFrames;

namespace Quorate.Amqp.Simulation;

/// <summary>
/// An AMQP connection with one channel. As in a blocking client, a call holds back all later frames until its answer
/// arrives. When the connection ends, only <see cref="OnEnd"/> runs, and no other action that waits.
/// </summary>
internal sealed class SimAmqpLink : SimClientLink
{
    private const long HealedTimeoutMicros = 40_000_000;

    private readonly SimFrameReader _received = new();
    private readonly SimFrameReader _written = new();
    private readonly Queue<(byte[] Bytes, Call? Call)> _unsent = [];
    private readonly SortedDictionary<long, Action<bool>> _unconfirmed = [];
    private readonly Prng _random;
    private readonly int _client;
    private readonly long _timeoutMicros;
    private Call? _awaited;
    private List<byte>? _unread;
    private long _publishes;
    private ulong _deliveries;
    private bool _isLost;

    public SimAmqpLink(SimCluster cluster, int client, SimDoorServer server, Prng random)
        : base(cluster, client, server, random)
    {
        (_client, _random) = (client, random);
        _timeoutMicros = cluster.IsHealed ? HealedTimeoutMicros : random.Between(1_000_000, 20_000_000);
        var capabilities = new SimTable { ["connection.blocked"] = true, ["consumer_cancel_notify"] = true };
        byte[] login = "\0guest\0guest"u8.ToArray();
        Enqueue(ProtocolHeader, new(SimMethod.Start, null));
        Enqueue(
            Method(SimMethod.StartOk, new SimTable { ["capabilities"] = capabilities }, "PLAIN", login, "en_US"),
            new(SimMethod.Tune, null));
        Send(SimMethod.TuneOk, (ushort)1, (uint)MaxBytes, (ushort)0);
        Ask(SimMethod.Open, ["/", "", Bits(false)]);
        Ask(SimMethod.OpenChannel, [""]);
    }

    public Action? OnEnd { get; set; }

    public Action<SimDelivery>? OnDelivery { get; set; }

    /// <summary>Gets the body of each delivery when the server writes it to its socket.</summary>
    public Action<string>? OnWritten { get; set; }

    /// <summary>Takes the code with which the server closes the channel. Default: null, that fails the run.</summary>
    public Action<int>? OnError { get; set; }

    /// <summary>Says whether a fault explains a consumer timeout. Default: null, none does.</summary>
    public Func<bool>? MayTimeOut { get; set; }

    /// <summary>Runs when the server returns a message. Default: null, that fails the run.</summary>
    public Action? OnReturn { get; set; }

    /// <summary>False once the client has begun to close the connection, or it has ended.</summary>
    public bool IsOpen => !IsOver && !IsClosing;

    /// <summary>The number of publishes that await their confirms.</summary>
    public int Unconfirmed => _unconfirmed.Count;

    /// <summary>The node that it is connected to.</summary>
    public SimNode Server => Node;

    // A connection carries many transmissions, and one that is held back delays all later ones.
    protected override int HoldPerMille => Cluster.IsHealed ? 0 : Math.Min(2, base.HoldPerMille);

    private bool IsClosing { get; set; }

    /// <summary>Sends a method that has no answer.</summary>
    public void Send(SimMethod method, params object[] fields) => Enqueue(Method(method, fields), null);

    /// <summary>Sends a method, and passes its answer to an action.</summary>
    public void Ask(SimMethod method, object[] fields, Action<SimCommand>? done = null) =>
        Enqueue(Method(method, fields), new(method + 1, done));

    /// <summary>Publishes a message. In confirm mode, the action gets true for an ack and false for a nack.</summary>
    public void Publish(string exchange, string key, SimMessage message, Action<bool>? confirmed = null)
    {
        Cluster.Note(-1, $"client {_client} publishes {message}");
        if (confirmed is not null)
        {
            long number = ++_publishes;
            _unconfirmed.Add(number, confirmed);
            EndUnless(() => !_unconfirmed.ContainsKey(number));
        }

        Enqueue(SimFrames.Publish(exchange, key, message), null);
    }

    /// <summary>Closes the channel and the connection. The action runs once all earlier methods took effect.</summary>
    public void Close(Action? done = null)
    {
        Ask(SimMethod.CloseChannel, [(ushort)200, "", (ushort)0, (ushort)0], _ => done?.Invoke());
        Ask(SimMethod.Close, [(ushort)200, "", (ushort)0, (ushort)0], _ => End());
        IsClosing = true;
    }

    /// <summary>Ends the connection without a word, as the death of its client does.</summary>
    public void Die() => End();

    /// <summary>Reads nothing for a time, so that the server cannot write.</summary>
    public void StopReading(long micros)
    {
        if (_unread is not null) { return; }
        List<byte> unread = _unread = [];
        SetFull(true);
        Cluster.After(micros, () =>
        {
            if (IsOver) { return; }
            _unread = null;
            SetFull(false);
            Take([.. unread]);
        });
    }

    protected override void Written(byte[] bytes)
    {
        if (OnWritten is not { } written) { return; }
        foreach (SimCommand command in _written.Take(bytes))
        {
            if (command.Method is SimMethod.Deliver or SimMethod.GetOk) { written(command.Body); }
        }
    }

    protected override void Take(byte[] bytes)
    {
        if (_unread is not null)
        {
            _unread.AddRange(bytes);
            return;
        }

        foreach (SimCommand command in _received.Take(bytes).TakeWhile(_ => !IsOver))
        {
            Cluster.Trace(Node.Index, "amqp-method", (ulong)command.Method, $"client {_client} gets {command.Method}");
            Take(command);
        }
    }

    protected override void Ended()
    {
        Cluster.Note(-1, $"client {_client} is disconnected");
        OnEnd?.Invoke();
    }

    private void Take(SimCommand command)
    {
        switch (command.Method)
        {
            case SimMethod.Blocked or SimMethod.Unblocked or SimMethod.Cancel: break;
            case SimMethod.Deliver: Deliver(command); break;
            case SimMethod.Return when OnReturn is not null: OnReturn(); break;
            case SimMethod.Ack or SimMethod.Nack: Confirm(command); break;
            case SimMethod.Close or SimMethod.CloseChannel: Fail(command); break;
            default: Answer(command); break;
        }
    }

    private void Deliver(SimCommand command)
    {
        SimDelivery delivery = command.Delivery();
        Demand(delivery.Tag == ++_deliveries, $"delivery {_deliveries} has the tag {delivery.Tag}");
        OnDelivery!(delivery);
    }

    private void Confirm(SimCommand command)
    {
        long last = command.Number(8);
        bool isMultiple = (command.Number(1) & 1) != 0;
        Demand(_unconfirmed.ContainsKey(last), $"publish {last} awaits no confirm");
        foreach (long number in _unconfirmed.Keys.Where(one => isMultiple ? one <= last : one == last).ToArray())
        {
            _unconfirmed.Remove(number, out Action<bool>? confirmed);
            confirmed!(command.Method == SimMethod.Ack);
        }
    }

    // A fault explains only CONNECTION_FORCED, INTERNAL_ERROR and a consumer timeout.
    private void Fail(SimCommand command)
    {
        (int code, string text) = ((int)command.Number(2), command.Text());
        Cluster.Note(-1, $"client {_client} gets {code} {text}");
        if (text.Contains("acknowledgement on channel", StringComparison.Ordinal) && MayTimeOut?.Invoke() == true)
        {
            End();
            return;
        }

        bool isOfChannel = command.Method == SimMethod.CloseChannel;
        Demand(isOfChannel ? OnError is not null : code is 320 or 541, $"the server reports {code} {text}");
        if (isOfChannel) { OnError!(code); }
        End();
    }

    private void Answer(SimCommand command)
    {
        SimMethod method = command.Method == SimMethod.GetEmpty ? SimMethod.GetOk : command.Method;
        Demand(method == _awaited?.Answer, $"{command.Method} arrives in place of {_awaited?.Answer}");
        if (command.Method == SimMethod.GetOk) { Deliver(command); }
        Action<SimCommand>? done = _awaited!.Done;
        _awaited = null;
        done?.Invoke(command);
        Flush();
    }

    private void Enqueue(byte[] bytes, Call? call)
    {
        if (!IsOpen) { return; }
        _unsent.Enqueue((bytes, call));
        Flush();
    }

    private void Flush()
    {
        while (!IsOver && _awaited is null && _unsent.TryDequeue(out (byte[] Bytes, Call? Call) next))
        {
            _awaited = next.Call;
            if (next.Call is { } call) { EndUnless(() => _awaited != call); }
            int split = _random.Chance(1, 16) ? _random.Below(next.Bytes.Length) : 0;

            // TCP delivers nothing that follows lost bytes.
            _isLost = _isLost || (split > 0 && !Transmit(next.Bytes[..split], _timeoutMicros))
                || !Transmit(next.Bytes[split..], _timeoutMicros);
        }
    }

    private void EndUnless(Func<bool> isAnswered) => Cluster.After(_timeoutMicros, () =>
    {
        if (!isAnswered()) { End(); }
    });

    private void Demand(bool fact, string failure) =>
        Cluster.Demand(fact, SimCheck.Answers, $"client {_client}: {failure}");

    private sealed class Call(SimMethod answer, Action<SimCommand>? done)
    {
        public SimMethod Answer => answer;

        public Action<SimCommand>? Done => done;
    }
}
