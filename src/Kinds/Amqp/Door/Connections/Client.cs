using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Connections;
using Quorate.Amqp.Door.Wire;
using Quorate.Doors.Common;
using Quorate.Doors.Metrics;
using Quorate.Node;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Door.Connections;

/// <summary>What the parts of one connection share: its socket, its memory and the client's settings.</summary>
[SuppressMessage("Design", "CA1001", Justification = "Release disposes of them before the connection's last turn.")]
internal sealed class Client : IInlineCaller
{
    private readonly ConnectionContext _connection;
    private readonly CancellationTokenSource _gone = new();

    /// <param name="connection">The connection.</param>
    /// <param name="keyspace">Its port's keyspace.</param>
    /// <param name="turns">Runs the connection's code.</param>
    public Client(ConnectionContext connection, QueueKeyspace keyspace, Turns turns)
    {
        (_connection, Keyspace, Turns, Gone) = (connection, keyspace, turns, _gone.Token);
        Address = connection.RemoteEndPoint?.ToString() ?? "?:0";
        Memory = new(keyspace, Address, connection.Abort)
        {
            SmallBytes = ConnectionAllowance.Of(connection),
            Input = connection.Features.Get<InputWindow.Turn>(),
        };
        Input = new(connection.Transport.Input, Memory, keyspace.Throttle, turns.Wake, Gone);
        Output = new(connection.Transport.Output, Memory, turns, Gone);
        Mailbox = new(turns);
        (RequestPacer, DeliveryPacer) = (new(keyspace.Throttle, turns), new(keyspace.Throttle, turns));
    }

    /// <summary>Its port's keyspace.</summary>
    public QueueKeyspace Keyspace { get; }

    /// <summary>Runs the connection's code.</summary>
    public Turns Turns { get; }

    /// <summary>The client's address and port.</summary>
    public string Address { get; }

    /// <summary>The connection's share of the memory budget.</summary>
    public MemoryClient Memory { get; }

    /// <summary>What the client has sent.</summary>
    public Input Input { get; }

    /// <summary>What the client has yet to receive.</summary>
    public Output Output { get; }

    /// <summary>What the member's lease has found out for this connection.</summary>
    public Mailbox Mailbox { get; }

    /// <summary>Delays the client's requests.</summary>
    public Pacer RequestPacer { get; }

    /// <summary>Delays the deliveries to its consumers.</summary>
    public Pacer DeliveryPacer { get; }

    /// <summary>Cancelled by <see cref="Release"/>.</summary>
    public CancellationToken Gone { get; }

    /// <summary>True if the client has closed. Its waiting requests still run, but it gets no message.</summary>
    public bool HasHungUp => _connection.ConnectionClosed.IsCancellationRequested;

    /// <summary>The name with which the client has logged in.</summary>
    public string User { get; set; } = "";

    /// <summary>The identity that the machine checks.</summary>
    public KvCaller Caller { get; set; } = KvCaller.Nobody;

    /// <summary>The virtual host.</summary>
    public string VirtualHost { get; set; } = "";

    /// <summary>The highest number of a channel.</summary>
    public int MaxChannel { get; set; }

    /// <summary>The heartbeat interval in milliseconds, or 0 for none.</summary>
    public int Heartbeat { get; set; }

    /// <summary>True if the client understands a <c>basic.cancel</c> from the server.</summary>
    public bool WantsCancels { get; set; }

    /// <summary>True if the client understands <c>connection.blocked</c>.</summary>
    public bool WantsBlocks { get; set; }

    /// <summary>Records requests of one method that have ended.</summary>
    public void Record(Method method, long begun, ErrorCode error = default, RequestTimes? times = null, int count = 1)
    {
        if (count == 0 || !Methods.Names.TryGetValue(method, out string? name)) { return; }
        bool isLocal = method is Method.ChannelOpen or Method.ChannelFlow or Method.ConfirmSelect or Method.TxSelect;
        CallOutcome outcome = error == ErrorCode.None ? CallOutcome.Ok
            : error is ErrorCode.InternalError or ErrorCode.ConnectionForced ? CallOutcome.Unavailable
            : CallOutcome.Refused;
        var details = new CallDetails(_connection, Caller.User)
        {
            Error = error == ErrorCode.None ? null : ProtocolException.NameOf(error),
            Times = times,
        };
        Keyspace.Meter(name, isLocal ? CallType.Reads : CallType.Writes).Record(outcome, begun, details, count);
    }

    /// <summary>Writes its state for another member, or reads it.</summary>
    public void Carry(Handover state)
    {
        (User, VirtualHost) = (state.Carry(User), state.Carry(VirtualHost));
        Caller = new(
            (KvCredential)state.Carry((int)Caller.Credential), state.Carry(Caller.User), state.Carry(Caller.Revision));
        (MaxChannel, Heartbeat) = (state.Carry(MaxChannel), state.Carry(Heartbeat));
        (WantsCancels, WantsBlocks) = (state.Carry(WantsCancels), state.Carry(WantsBlocks));
        Output.Frames.FrameBytes = state.Carry(Output.Frames.FrameBytes);
    }

    /// <summary>Ends all waits for the socket and for memory.</summary>
    public void StopWaiting() => _gone.Cancel();

    /// <summary>Stops using the socket, and returns all memory.</summary>
    /// <param name="aborts">True to reset the connection, because an orderly close would wait for the client.</param>
    public void Release(bool aborts)
    {
        Output.Close();
        RequestPacer.End();
        DeliveryPacer.End();
        _gone.Cancel();
        _gone.Dispose();
        Input.Dispose();
        Memory.Dispose();
        if (aborts) { _connection.Abort(); }
    }
}
