using System.Collections.Immutable;
using Quorate.Simulation;

namespace Quorate.Amqp.Simulation;

/// <summary>Accounts for every message of a workload in every queue, from what its clients sent and received.</summary>
/// <param name="door">The door of the keyspace.</param>
/// <param name="bound">The queues that are bound to the workload's exchange.</param>
/// <param name="fastestPercent">The rate of the fastest clock, in percent of simulated time.</param>
internal sealed class MessageLedger(SimAmqpDoor door, ImmutableArray<SimQueue> bound, int fastestPercent)
{
    private readonly List<SimMessage> _messages = [];
    private readonly Dictionary<string, int> _numbers = [];
    private readonly Dictionary<(SimMessage, string Queue), SimCopy> _copies = [];

    public int Count => _messages.Count;

    public void Add(SimMessage message)
    {
        _numbers.Add(message.Body, _messages.Count);
        _messages.Add(message);
    }

    /// <summary>True if the keyspace may have counted a duration since a simulated time.</summary>
    public bool MayHavePassed(int millis, long since) =>
        door.Cluster.Now - since >= millis * 100_000L / fastestPercent || door.MayHaveMisjudgedOutage(since);

    /// <summary>Records a confirm. Only a full queue explains a nack.</summary>
    public void Confirm(SimMessage message, bool isAck)
    {
        Demand(isAck || RoutesOf(message).Any(static queue => queue.RefusesWhenFull), $"{message} is nacked");
        message.IsConfirmed = isAck;
    }

    /// <summary>Returns the record of a delivered body, which must be exactly one that was published.</summary>
    public SimCopy Find(SimQueue queue, string body)
    {
        Demand(_numbers.TryGetValue(body, out int number), $"{queue.Name} delivers the unknown body '{body}'");
        SimMessage message = _messages[number];
        Demand(RoutesOf(message).Any(one => one.Chain().Contains(queue)), $"{message} has strayed to {queue.Name}");
        return CopyOf(message, queue);
    }

    /// <summary>Records a delivery to a consumer that began to ask at the given time.</summary>
    public SimCopy Deliver(SimQueue queue, SimDelivery delivery, long askedAt)
    {
        SimCopy copy = Find(queue, delivery.Body);
        SimMessage message = copy.Message;
        door.Cluster.Note(
            -1, $"{copy} is delivered{(delivery.IsRedelivered ? " again" : "")} {delivery.DeathReason}");
        Demand(!(copy.AcknowledgedAt < askedAt), $"{copy} is delivered after its ack");
        Demand(delivery.IsRedelivered || !copy.HasFirstDelivery, $"{copy} is delivered twice without 'redelivered'");
        Demand(MayHavePassed(message.DelayMillis, message.SentAt), $"{copy} arrives before its delay has passed");
        copy.HasFirstDelivery |= !delivery.IsRedelivered;
        copy.Deliveries++;
        Demand(!(copy.Deliveries > queue.DeliveryLimit + 1), $"{copy} is delivered {copy.Deliveries} times");
        if (bound.SelectMany(static one => one.Chain()).FirstOrDefault(one => one.Next == queue) is { } source)
        {
            Demand(
                MayLeave(CopyOf(message, source), delivery.DeathReason),
                $"{message} of {message.SentAt} us left {source.Name} as '{delivery.DeathReason}', for no reason");
        }

        return copy;
    }

    /// <summary>Requires that a consumer gets the messages of each publisher in their order.</summary>
    public void CheckOrder(SimCopy copy, Dictionary<int, int> newestByChannel)
    {
        (int channel, int number) = (copy.Message.Channel, _numbers[copy.Message.Body]);
        Demand(newestByChannel.GetValueOrDefault(channel, -1) < number, $"{copy} is delivered after a later message");
        newestByChannel[channel] = number;
    }

    /// <summary>Records that an ack has taken effect. That can happen only once.</summary>
    public void Acknowledge(SimCopy copy)
    {
        Demand(copy.AcknowledgedAt is null, $"two acks of {copy} took effect");
        copy.AcknowledgedAt = door.Cluster.Now;
    }

    /// <summary>Records all that a queue holds in the end, in the order of delivery.</summary>
    public void Leave(SimQueue queue, List<SimCopy> copies)
    {
        Demand(!(copies.Count > queue.MaxLength) || queue.Reading != SimReading.None, $"{queue.Name} is too long");
        var newest = new Dictionary<(int Channel, int Priority), int>();
        int highest = int.MaxValue;
        foreach (SimCopy copy in copies)
        {
            SimMessage message = copy.Message;
            Demand(!copy.IsLeft, $"{copy} is there twice");
            copy.IsLeft = true;
            if (!bound.Contains(queue)) { continue; }
            Demand(TtlOf(copy) is null, $"{copy} has not expired");
            (int priority, int number) = (Math.Min(message.Priority, queue.MaxPriority ?? 0), _numbers[message.Body]);
            Demand(priority <= highest, $"{copy} follows a message of lower priority");
            highest = priority;

            // A quorum queue has its returned messages in the order of their returns.
            if (message.DelayMillis > 0 || (queue.DeliveryLimit is not null && queue.Reading == SimReading.Acks))
            {
                continue;
            }

            int before = newest.GetValueOrDefault((message.Channel, priority), -1);
            Demand(before < number, $"{copy} follows a message that its channel published later");
            newest[(message.Channel, priority)] = number;
        }
    }

    /// <summary>Requires that each publish that took effect has exactly one fate in each of its queues.</summary>
    public void Check()
    {
        // A publish took effect if a later one of its channel did, or if any queue shows it.
        HashSet<int> channels = [];
        foreach (SimMessage message in Enumerable.Reverse(_messages))
        {
            SimCopy[] copies = [.. RoutesOf(message).Select(queue => CopyOf(message, queue))];
            if (message.IsConfirmed is not null || copies.Any(WasThere)) { channels.Add(message.Channel); }
            if (!channels.Contains(message.Channel)) { continue; }
            foreach (SimCopy copy in copies)
            {
                if (!copy.Queue.RefusesWhenFull || message.IsConfirmed == true) { Follow(copy); }
                else { Demand(message.IsConfirmed is null || !WasThere(copy), $"{copy} was nacked, but is there"); }
            }
        }
    }

    public void Demand(bool fact, string failure) => door.Cluster.Demand(fact, SimCheck.Histories, failure);

    private static int? TtlOf(SimCopy copy) => new[] { copy.Message.TtlMillis, copy.Queue.TtlMillis }.Min();

    private void Follow(SimCopy copy)
    {
        SimCopy? next = NextOf(copy);
        bool hasMoved = copy.IsPassedOn || (next is not null && WasThere(next));
        bool isAcknowledged = copy.AcknowledgedAt is not null;
        Demand(copy.IsLeft || hasMoved || copy.MayBeAcknowledged || copy.Queue.MayDrop, $"{copy} is lost");
        Demand(!(copy.IsLeft && isAcknowledged), $"{copy} is still there after its ack");
        Demand(!(hasMoved && (copy.IsLeft || isAcknowledged)), $"{copy} has also moved to {next?.Queue.Name}");
        if (hasMoved) { Follow(next!); }
    }

    private bool MayLeave(SimCopy copy, string? reason) => reason switch
    {
        null => copy.MayBePassedOn && copy.Queue.Reading == SimReading.Transactions,
        "rejected" => copy.MayBePassedOn,
        "expired" => TtlOf(copy) is { } ttl && MayHavePassed(copy.Message.DelayMillis + ttl, copy.Message.SentAt),
        "maxlen" => copy.Queue.MaxLength is not null,
        "delivery_limit" => copy.Queue.DeliveryLimit is not null,
        _ => false,
    };

    private bool WasThere(SimCopy copy) => copy.IsSeen || (NextOf(copy) is { } next && WasThere(next));

    private SimCopy? NextOf(SimCopy copy) => copy.Queue.Next is { } next ? CopyOf(copy.Message, next) : null;

    private IEnumerable<SimQueue> RoutesOf(SimMessage message) =>
        bound.Where(queue => queue.Pattern == "#" || queue.Pattern == message.Key);

    private SimCopy CopyOf(SimMessage message, SimQueue queue) =>
        _copies.TryGetValue((message, queue.Name), out SimCopy? copy)
            ? copy
            : _copies[(message, queue.Name)] = new(message, queue);
}
