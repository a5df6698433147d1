using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Machine;
using Quorate.Core;

namespace Quorate.Amqp.Door.Connections;

/// <summary>A connection that exists in the machine. It outlasts its socket until the machine ends it.</summary>
internal sealed class Session
{
    private readonly Leases _leases;
    private bool _isEnding;
    private bool _hasSentClose;

    /// <param name="client">The client.</param>
    /// <param name="leases">The keyspace's leases.</param>
    /// <param name="lease">The connection's lease.</param>
    /// <param name="id">The connection's id.</param>
    public Session(Client client, Leases leases, MemberLease lease, long id)
    {
        (Client, _leases, Lease, Id) = (client, leases, lease, id);
        (Batches, Channels, Deliveries) = (new(this), new(this), new(this));
    }

    /// <summary>The client.</summary>
    public Client Client { get; }

    /// <summary>The connection's lease.</summary>
    public MemberLease Lease { get; }

    /// <summary>The connection's id.</summary>
    public long Id { get; }

    /// <summary>The requests that are not answered yet.</summary>
    public Batches Batches { get; }

    /// <summary>The channels.</summary>
    public Channels Channels { get; }

    /// <summary>Writes the messages of consumers.</summary>
    public Deliveries Deliveries { get; }

    /// <summary>False once the client gets no more answers. The requests that were read still take effect.</summary>
    public bool IsAnswering { get; private set; } = true;

    /// <summary>True once the door has nothing left to tell the machine.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>True if the connection ends because the member stops or fails.</summary>
    public bool IsInterrupted { get; set; }

    /// <summary>True if the keyspace has left this member, and the connection is to follow it.</summary>
    public bool MustMove => Client.Mailbox.Loss is not null && Lease.IsMoving && IsAnswering && !HasEnded;

    /// <summary>Takes in what has happened since the last turn, and proposes what has waited for that.</summary>
    public void Resume()
    {
        if (HasEnded) { return; }
        Deliveries.NoteOutput();
        Batches.Resume();
        if (HasEnded) { return; }
        if (Client.Mailbox.Loss is { } loss)
        {
            if (MustMove) { return; }
            Lose(loss);
        }

        if (Client.Mailbox.TakeDoubt() && !_hasSentClose)
        {
            using IReadView? view = Lease.Read();
            if (view is not null && QueueQueries.Connection(view, Id) is null) { Lose(WhyGone(view)); }
        }

        // The node works on the next batch while this turn reads. Proposing can take time, so the answers go first.
        if (!Batches.HasNext || Batches.IsFlying) { return; }
        Client.Output.Send();
        Continue(hasMore: !Client.Input.WaitsForClient);
    }

    /// <summary>Proposes what is due. Returns true if the next batch has more room now.</summary>
    /// <param name="hasMore">True if the connection has more requests to read.</param>
    public bool Continue(bool hasMore)
    {
        if (HasEnded) { return false; }
        Deliveries.NoteOutput();
        if (!Batches.IsFlying) { Deliveries.Report(); }
        bool hasRoom = Batches.Propose(hasMore);
        if (!_isEnding || !Batches.IsIdle) { return hasRoom; }
        if (_hasSentClose) { Leave(); }
        else
        {
            _hasSentClose = true;
            if (IsInterrupted && _leases.Has(FeatureLevel.Interruptions))
            {
                Batches.Add(new(Method.None, null, StepTraits.Internal)).Interrupt();
            }

            Channels.CloseAll();
            Batches.Add(new(Method.ConnectionClose, null)).CloseConnection();
            Batches.Propose(hasMore: false);
        }

        return hasRoom;
    }

    /// <summary>Drops buffers that are not in use, and returns the size of the requests that it still holds.</summary>
    public int Trim() => HasEnded ? 0 : Batches.Trim() + Channels.UnfinishedBytes;

    /// <summary>Stops the deliveries, and ends the connection in the machine after its remaining requests.</summary>
    public void End(bool answers)
    {
        (_isEnding, IsAnswering) = (true, IsAnswering && answers);
        Deliveries.Stop();
    }

    /// <summary>Notes that the machine no longer has the connection.</summary>
    /// <exception cref="ProtocolException">The door has not asked for that.</exception>
    public void NoteGone()
    {
        Leave();
        if (_hasSentClose) { return; }
        using IReadView? view = Lease.Read();
        Lose(WhyGone(view));
    }

    /// <summary>Ends the connection without the machine, which has ended it or will end its lease.</summary>
    /// <exception cref="ProtocolException">Always, with the reason for the client.</exception>
    public void Lose(string reason)
    {
        Leave();
        throw new ProtocolException(ErrorCode.ConnectionForced, reason);
    }

    /// <summary>Ends a connection whose state cannot be trusted, together with its lease.</summary>
    public void Abandon()
    {
        Lease.GiveUp("the server has failed; its log has the details");
        Leave();
    }

    /// <summary>Ends the session on this member, and returns its state. All frames must have been sent.</summary>
    public MovingSession HandOver()
    {
        var state = new Handover();
        Carry(state);
        Leave(isMoving: true);
        return new(Lease.Shard, Id, Lease.Id, state.Bytes);
    }

    /// <summary>Continues where another member has stopped.</summary>
    public void TakeOver(MovingSession moved)
    {
        Carry(new(moved.State));
        foreach (Channel channel in Channels.InMachine) { Deliveries.TakeOver(channel); }
    }

    private void Carry(Handover state)
    {
        _hasSentClose = state.Carry(_hasSentClose);
        Channels.Carry(state);
        Batches.Carry(state);
    }

    private string WhyGone(IReadView? view) =>
        view is not null && !QueueQueries.HasVirtualHost(view, Client.VirtualHost)
            ? $"vhost '{Client.VirtualHost}' is deleted"
        : view is not null && !QueueRights.Of(view, Client.Caller, new()).MayEnter(Client.VirtualHost)
            ? $"the login of user '{Client.User}' is no longer valid for vhost '{Client.VirtualHost}'"
        : "the member's lease has ended, or an operator closed the connection or deleted the vhost; connect again";

    private void Leave(bool isMoving = false)
    {
        if (HasEnded) { return; }
        HasEnded = true;
        if (!isMoving) { Batches.AuditUnanswered(); }
        Deliveries.Stop();
        Channels.ReturnMemory();
        _leases.Leave(Lease, Id);
    }
}
