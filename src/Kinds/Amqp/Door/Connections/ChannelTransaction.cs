using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Machine;

namespace Quorate.Amqp.Door.Connections;

/// <summary>The publishes and settlements of a channel that wait for <c>tx.commit</c>.</summary>
/// <param name="connection">The connection's id.</param>
internal sealed class ChannelTransaction(long connection)
{
    private const int MaxBytes = 8 * 1024 * 1024;
    private const int StepBytes = 64; // What the door keeps beside each request.

    private readonly Batch _requests = new(connection);
    private readonly List<(ulong Tag, long Delivery)> _settled = [];

    /// <summary>The size of its requests.</summary>
    public int Bytes => _requests.Bytes + (StepBytes * _requests.Weight);

    /// <summary>Adds a publish.</summary>
    public void Publish(in Step step, scoped in Message message)
    {
        CheckRoom(message.Properties.Bytes.Length + message.Body.Length);
        _requests.Add(step).Publish(message);
    }

    /// <summary>Adds the settlement of a message.</summary>
    public void Settle(in Step step, Settlement how, (ulong Tag, long Delivery) message)
    {
        CheckRoom(0);
        _settled.Add(message);
        _requests.Settle(step with { Traits = StepTraits.None }, how, message.Delivery);
    }

    /// <summary>Adds all requests to one batch, after checks that make the machine run all of them or none.</summary>
    public void Commit(Batches batches)
    {
        foreach (Step step in _requests.Steps)
        {
            if (!step.Has(StepTraits.Publishes)) { continue; }
            batches.Add(step with { Traits = step.Traits | StepTraits.Internal })
                .CheckPublish(_requests.MessageOf(step));
        }

        foreach (Step step in _requests.Steps) { batches.For(step).Copy(_requests, step); }
    }

    /// <summary>Makes its settled messages unacknowledged again.</summary>
    public void RollBack(Unacknowledged unacknowledged) => unacknowledged.Restore(_settled);

    /// <summary>Writes its state for another member, or reads it.</summary>
    public void Carry(Handover state, Session session)
    {
        _requests.Carry(state, session);
        state.Carry(_settled, item => (state.Carry(item.Tag), state.Carry(item.Delivery)));
    }

    private void CheckRoom(int bytes)
    {
        if (Bytes + bytes <= MaxBytes) { return; }
        throw ProtocolException.Precondition($"a transaction can have at most {MaxBytes} bytes");
    }
}
