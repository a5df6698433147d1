using Quorate.Core;
using static Quorate.Amqp.Simulation.SimFrames;

namespace Quorate.Amqp.Simulation;

/// <summary>
/// A consumer on one connection. Until the end it may nack, reject, cancel, stop reading, close or die. Afterwards it
/// stays connected and acknowledges all that it gets, so a delivery that the door has missed blocks the run.
/// </summary>
internal sealed class SimConsumer(QueueWorkload workload, SimQueue queue, SimAmqpLink link, Prng random, long end)
{
    private readonly long _startedAt = workload.Cluster.Now;
    private readonly int _prefetch = 1 + random.Below(4);
    private readonly bool _polls = !queue.HasOneActiveConsumer && random.Chance(1, 5);
    private readonly List<(ulong Tag, SimCopy Copy)> _held = [];
    private readonly List<SimCopy> _acknowledged = [];
    private readonly List<SimCopy> _passedOn = [];
    private ulong _lastTag;
    private ulong _cancelledAt; // The prefetch limit of a new consumer does not count earlier deliveries.
    private bool _isInTransaction;

    private bool IsAutoAck => queue.Reading == SimReading.AutoAck;

    private bool HasEnded => workload.Cluster.Now >= end;

    private MessageLedger Ledger => workload.Ledger;

    public void Start()
    {
        link.OnDelivery = Take;
        link.MayTimeOut = () => workload.Door.MayHaveMisjudgedOutage(_startedAt);
        if (IsAutoAck) { link.OnWritten = body => Ledger.Find(queue, body).MayBeAcknowledged = true; }
        if (queue.Reading == SimReading.Transactions) { link.Ask(SimMethod.SelectTransactions, []); }
        link.Ask(SimMethod.Qos, [0u, (ushort)_prefetch, Bits(random.Chance(1, 4) && queue.DeliveryLimit is null)]);
        if (_polls) { Poll(); }
        else { link.Consume(queue.Name, IsAutoAck); }
    }

    private void Poll()
    {
        if (!HasEnded) { link.Get(queue.Name, IsAutoAck, _ => workload.Later(random, Poll)); }
    }

    private void Take(SimDelivery delivery)
    {
        SimCopy copy = Ledger.Deliver(queue, delivery, _startedAt);
        _lastTag = delivery.Tag;
        if (!IsAutoAck) { _held.Add((delivery.Tag, copy)); }
        int held = _held.Count(one => one.Tag > _cancelledAt);
        Ledger.Demand(_polls || held <= _prefetch, $"{copy} exceeds the prefetch limit of {_prefetch}");
        workload.Later(random, Act);
    }

    private void Act()
    {
        if (!link.IsOpen) { return; }
        if (_isInTransaction)
        {
            workload.Later(random, Act);
            return;
        }

        if (_held.Count > 0) { Settle(random.Below(_held.Count)); }
        switch (HasEnded ? -1 : random.Below(60))
        {
            case 0:
                workload.Cluster.Strike("K2", "client-dies");
                link.Die();
                break;
            case 1: link.StopReading(random.Between(100_000, 3_000_000)); break;
            case 2 or 3 when !_polls: Resubscribe(); break;
            case 4 or 5 or 6: link.Close(NoteEffects); break;
            default: break;
        }
    }

    private void Resubscribe()
    {
        link.Ask(SimMethod.Cancel, [SimAmqpCalls.ConsumerTag, Bits(false)], _ => _cancelledAt = _lastTag);
        link.Consume(queue.Name, IsAutoAck);
    }

    private void Settle(int index)
    {
        (ulong tag, SimCopy copy) = _held[index];
        _held.RemoveAt(index);
        int choice = HasEnded ? 9 : random.Below(10);
        if (queue.Reading == SimReading.Transactions) { Move(tag, copy, rollsBack: choice < 2); }
        else if (choice < 2) { link.Nack(tag, requeues: true); }
        else if (choice == 2 && queue.Next is not null)
        {
            PassOn(copy);
            link.Nack(tag, requeues: false);
        }
        else
        {
            bool isMultiple = choice == 3;
            int earlier = isMultiple ? index : 0;
            foreach (SimCopy one in _held.Take(earlier).Select(static held => held.Copy).Append(copy))
            {
                one.MayBeAcknowledged = true;
                _acknowledged.Add(one);
            }

            _held.RemoveRange(0, earlier);
            link.Ack(tag, isMultiple);
        }
    }

    // After a rollback the client still holds the message, and returns it.
    private void Move(ulong tag, SimCopy copy, bool rollsBack)
    {
        link.Publish("", queue.Next!.Name, copy.Message);
        link.Ack(tag);
        if (rollsBack)
        {
            link.Ask(SimMethod.Rollback, []);
            link.Nack(tag, requeues: true);
        }
        else
        {
            PassOn(copy);
        }

        _isInTransaction = true;
        link.Ask(SimMethod.Commit, [], _ =>
        {
            _isInTransaction = false;
            NoteEffects();
        });
    }

    private void PassOn(SimCopy copy)
    {
        copy.MayBePassedOn = true;
        _passedOn.Add(copy);
    }

    private void NoteEffects()
    {
        _acknowledged.ForEach(Ledger.Acknowledge);
        _passedOn.ForEach(static copy => copy.IsPassedOn = true);
        _acknowledged.Clear();
        _passedOn.Clear();
    }
}
