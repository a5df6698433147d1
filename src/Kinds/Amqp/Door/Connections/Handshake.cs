using System.Text;
using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Machine;
using Quorate.Doors.Metrics;
using Quorate.Replication;

namespace Quorate.Amqp.Door.Connections;

/// <summary>Serves channel 0 until the connection is open, and a later change of the secret.</summary>
/// <param name="client">The client.</param>
internal sealed class Handshake(Client client)
{
    private const ushort MaxChannels = 2047;
    private const ushort HeartbeatSeconds = 60;
    private const int MaxDescription = 80; // Characters, so at most 240 bytes.

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);

    // Clients choose their behavior by the product, its version and its capabilities.
    private static readonly FieldTable ServerProperties = FieldTable.Of(
        ("capabilities", FieldValue.Of(FieldTable.Of(
            ((string[])
            [
                "publisher_confirms", "exchange_exchange_bindings", "basic.nack", "consumer_cancel_notify",
                "connection.blocked", "consumer_priorities", "authentication_failure_close", "per_consumer_qos",
                "direct_reply_to",
            ]).Select(static name => (name, FieldValue.Of(true)))))),
        ("cluster_name", FieldValue.Of(QueueKeyspace.ClusterName)),
        ("platform", FieldValue.Of($"Quorate {typeof(Handshake).Assembly.GetName().Version?.ToString(3)}")),
        ("product", FieldValue.Of("RabbitMQ")), ("version", FieldValue.Of(QueueKeyspace.RabbitMqVersion)));

    private readonly Pending<Login> _login = new(client.Turns.Wake);
    private readonly Pending<Session?> _opening = new(client.Turns.Wake);
    private Method _expected = Method.ConnectionStartOk;
    private string _mechanism = "";
    private string _description = "";
    private string? _password; // Of a login that has no result yet.
    private bool _isOpening;
    private MovingSession? _moving;

    /// <summary>True while a login or the opening is under way. The client's next frames wait for it.</summary>
    public bool IsBusy => _login.IsActive || _opening.IsActive;

    /// <summary>True if the connection is to follow its keyspace to another member.</summary>
    public bool MustMove => Session?.MustMove ?? (!IsBusy && (_isOpening || _password is not null));

    /// <summary>The open connection, or null.</summary>
    public Session? Session { get; private set; }

    private FrameWriter Frames => client.Output.Frames;

    /// <summary>Answers the protocol header.</summary>
    public void Start() => Frames.Begin(0, Method.ConnectionStart).U8(0).U8(9).Long(ServerProperties.Bytes.Span)
        .Long("PLAIN AMQPLAIN"u8).Long("en_US"u8).End();

    /// <summary>Serves a method of channel 0.</summary>
    public void Serve(Method method, ref FieldReader fields)
    {
        if (method != _expected)
        {
            throw new ProtocolException(ErrorCode.CommandInvalid, $"unexpected method {Methods.NameOf(method)}");
        }

        switch (method)
        {
            case Method.ConnectionStartOk:
                LogIn(ref fields);
                break;
            case Method.ConnectionTuneOk:
                Tune(fields.U16(), fields.U32(), fields.U16());
                break;
            case Method.ConnectionOpen:
                (client.VirtualHost, _isOpening) = (fields.Text(), true);
                Continue();
                break;
            default:
                _password = Encoding.UTF8.GetString(fields.Long());
                Continue();
                break;
        }
    }

    /// <summary>Takes the result of a login or of the opening.</summary>
    /// <param name="answers">False if the connection is closing.</param>
    public void Resume(bool answers)
    {
        if (_login.TryTake(out Login login) && login.Outcome == RequestOutcome.Done)
        {
            _password = null;
            if (answers) { Admit(login); }
        }

        if (!_opening.TryTake(out Session? session) || session is null) { return; }
        (Session, _expected, _isOpening) = (session, Method.ConnectionUpdateSecret, false);
        if (_moving is { } moved)
        {
            _moving = null;
            session.TakeOver(moved);
            Continue();
        }
        else if (answers) { Frames.Begin(0, Method.ConnectionOpenOk).Short(""u8).End(); }
    }

    /// <summary>Writes its state and that of the session, which ends here. Or reads both, and continues.</summary>
    public void Carry(Handover state)
    {
        (_expected, _password) = ((Method)state.Carry((int)_expected), state.CarryOptional(_password));
        (_mechanism, _description) = (state.Carry(_mechanism), state.Carry(_description));
        _moving = state.Carry(Session?.HandOver() ?? _moving);
        _isOpening = state.Carry(_isOpening || _moving is not null);
        if (state.IsArriving) { Continue(); }
    }

    private static (string, string)? CredentialsOf(string mechanism, ReadOnlySpan<byte> response)
    {
        if (mechanism == "PLAIN")
        {
            return Encoding.UTF8.GetString(response).Split('\0') is [_, string name, string word] ? (name, word) : null;
        }

        return mechanism != "AMQPLAIN"
            ? throw new ProtocolException(ErrorCode.CommandInvalid, $"unknown authentication mechanism '{mechanism}'")
            : FieldTable.TryParse(response, out FieldTable table)
                && (table["LOGIN"]?.Text, table["PASSWORD"]?.Text) is ({ } login, { } password) ? (login, password)
            : null;
    }

    private void LogIn(ref FieldReader fields)
    {
        FieldTable properties = fields.Table();
        FieldTable capabilities = properties["capabilities"]?.Table ?? default;
        client.WantsCancels = capabilities["consumer_cancel_notify"]?.Flag == true;
        client.WantsBlocks = capabilities["connection.blocked"]?.Flag == true;
        _description = $"{client.Address} {(properties["connection_name"] ?? properties["product"])?.Text}".Trim();
        _description = _description[..Math.Min(_description.Length, MaxDescription)];
        _mechanism = fields.Text();
        (client.User, _password) = CredentialsOf(_mechanism, fields.Long()) ?? throw Refused();
        Continue();
    }

    private void Continue()
    {
        if (_isOpening) { _opening.Start(OpenAsync()); }
        else if (_password is not null) { _login.Start(LoginAsync(client.User, _password)); }
    }

    private void Admit(Login login)
    {
        if (Session is not null)
        {
            client.Record(Method.ConnectionUpdateSecret, CallMeter.Begin());
            if (login.Caller is null)
            {
                throw new ProtocolException(ErrorCode.NotAllowed, "New secret was refused by one of the backends")
                {
                    Method = Method.ConnectionUpdateSecret,
                };
            }

            Frames.Begin(0, Method.ConnectionUpdateSecretOk).End();
            return;
        }

        (client.Caller, _expected) = (login.Caller ?? throw Refused(), Method.ConnectionTuneOk);
        Frames.Begin(0, Method.ConnectionTune).U16(MaxChannels).U32(Frame.MaxBytes).U16(HeartbeatSeconds).End();
    }

    private void Tune(ushort channels, uint frameBytes, ushort heartbeat)
    {
        string? fault = channels > MaxChannels ? $"channel_max = {channels} is higher than the maximum ({MaxChannels})"
            : frameBytes > Frame.MaxBytes ? $"frame_max = {frameBytes} is higher than the maximum ({Frame.MaxBytes})"
            : frameBytes is > 0 and < Frame.MinBytes
            ? $"frame_max = {frameBytes} is lower than the minimum ({Frame.MinBytes})"
            : null;
        if (fault is not null) { throw new ProtocolException(ErrorCode.NotAllowed, $"negotiated {fault}"); }
        (client.MaxChannel, client.Heartbeat) = (channels == 0 ? MaxChannels : channels, heartbeat * 1000);
        (Frames.FrameBytes, _expected) = (frameBytes == 0 ? Frame.MaxBytes : (int)frameBytes, Method.ConnectionOpen);
    }

    private ProtocolException Refused() => new(
        ErrorCode.AccessRefused,
        $"Login was refused using authentication mechanism {_mechanism}. For details see the broker logfile.");

    private async ValueTask<Login> LoginAsync(string name, string password)
    {
        string host = client.Address[..Math.Max(0, client.Address.LastIndexOf(':'))].Trim('[', ']');
        while (true)
        {
            Login login =
                await client.Keyspace.Logins.LoginAsync(name, password, host, client.Gone).ConfigureAwait(false);
            if (login.Outcome == RequestOutcome.Done || !await TryPauseAsync().ConfigureAwait(false)) { return login; }
        }
    }

    private async ValueTask<Session?> OpenAsync()
    {
        long begun = CallMeter.Begin();
        Leases leases = client.Keyspace.Part(static keyspace => new Leases(keyspace));
        try
        {
            while (true)
            {
                if (await leases.TryOpenAsync(client, _description, _moving).ConfigureAwait(false) is var (lease, id))
                {
                    if (_moving is null) { client.Record(Method.ConnectionOpen, begun); }
                    return new(client, leases, lease, id);
                }

                if (!await TryPauseAsync().ConfigureAwait(false)) { return null; }
            }
        }
        catch (ProtocolException error)
        {
            client.Record(error.Method = Method.ConnectionOpen, begun, error.Code);
            throw;
        }
    }

    // The timeout of the handshake ends the attempts. Returns false if another member is to make the next one.
    private async Task<bool> TryPauseAsync()
    {
        if (client.Keyspace.Find() is null || client.Keyspace.IsElsewhere)
        {
            if (Session?.Lease.TryMove() ?? client.Keyspace.MovesConnections) { return false; }
            throw new ProtocolException(
                ErrorCode.InternalError,
                client.Keyspace.Find() is null ? client.Keyspace.WhyMissing : "the keyspace has left this member");
        }

        await client.Keyspace.Scheduler.DelayAsync(RetryPause).ConfigureAwait(false);
        client.Gone.ThrowIfCancellationRequested();
        return true;
    }
}
