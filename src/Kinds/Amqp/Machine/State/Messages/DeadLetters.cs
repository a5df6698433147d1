using System.Text;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>What became of a message that was to move to other queues.</summary>
internal enum Arrival
{
    Done,
    Unroutable,
    Full,

    /// <summary>A target has unfinished work, so it is not yet known whether it has room.</summary>
    Later,

    /// <summary>A <see cref="Route"/> on its way is paused, so it has to wait.</summary>
    Paused,
}

/// <summary>Moves messages to their queue's dead-letter exchange, and back, each within one log entry.</summary>
internal sealed class DeadLetters(QueueState state)
{
    /// <summary>True if a returned message has used up its deliveries.</summary>
    /// <remarks>
    /// As in SQS, a message stays in an SQS queue whose dead-letter queue does not exist or is the queue itself.
    /// RabbitMQ's default limit drops no message of a client of another protocol, which does not expect that.
    /// </remarks>
    public static bool IsOverLimit(LiveQueue queue, in Entry entry) => entry.Deliveries > queue.Settings.DeliveryLimit
        && !(entry.Channel == 0 && queue.Settings is { HasDefaultLimit: true, DeadLetterExchange: null })
        && (!queue.Settings.IsSqs || (queue.Settings.DeadLetterKey != queue.Definition.Name
            && queue.Host.Queues.ContainsKey(queue.Settings.DeadLetterKey ?? "")));

    /// <summary>True if timers that are behind still have to move dead letters out of the queue.</summary>
    public bool ArePending(LiveQueue queue) => queue.Settings.DeadLetterExchange is not null
        && (queue.Counts.Delayed > 0
            || QueueQueries.Ready(state.Store, queue.Counts).Take(1).Any(entry => state.Backlog.IsExpired(entry)));

    /// <summary>True if the queue has dead letters that may be waiting for a target or for a paused route.</summary>
    public bool MayWaitLong(LiveQueue queue) =>
        queue.Counts.Dying > 0 && (queue.Settings.KeepsDeadLetters || state.Users.IsEnabled);

    /// <summary>True if the queue has waiting dead letters, and a route that they may need is paused.</summary>
    public bool ArePaused(LiveQueue queue)
    {
        if (queue.Counts.Dying == 0 || !state.Users.IsEnabled) { return false; }
        if (state.IsPaused(queue.Route)) { return true; }
        (Stack<Exchange?> pending, HashSet<Exchange> seen) = (new([ExchangeOf(queue, DeathReason.Rejected)]), []);
        while (pending.TryPop(out Exchange? exchange))
        {
            if (exchange is null || !seen.Add(exchange)) { continue; }
            if (state.IsPaused(exchange.Route)) { return true; }
            if (exchange.Alternate is { } name) { pending.Push(queue.Host.Exchanges.GetValueOrDefault(name)); }
            foreach (Binding binding in exchange.Bindings.Values)
            {
                if (state.IsPaused(binding.Route)) { return true; }
                pending.Push(binding.Destination as Exchange);
            }
        }

        return false;
    }

    /// <summary>Makes a dead letter of a copy that is in no row.</summary>
    public void Kill(LiveQueue queue, in Entry entry, DeathReason reason)
    {
        if (state.Budget <= 0 || queue.Counts.Dying > 0 || TryMove(queue, entry, reason) != Arrival.Done)
        {
            Doom(queue, entry, reason);
        }
    }

    /// <summary>Moves or drops a dead letter. Unless the result is Done, the caller has to keep it.</summary>
    public Arrival TryMove(LiveQueue queue, in Entry entry, DeathReason reason)
    {
        bool isKept = IsKept(queue, reason);
        Arrival arrival = ExchangeOf(queue, reason) is not { } exchange ? Arrival.Unroutable
            : state.IsPaused(queue.Route) ? Arrival.Paused
            : state.Publisher.ForwardWithinLimits(
                exchange, Describe(entry, queue, reason), entry.Time, needsAll: isKept);
        if (arrival == Arrival.Done) { state.Change(queue.Counts).DeadLettered++; }
        else if (isKept || arrival is Arrival.Later or Arrival.Paused) { return arrival; }
        else { state.Change(queue.Counts).Dropped++; }
        if (arrival == Arrival.Done && reason == DeathReason.DeliveryLimit) { LateReceipts.Add(state, queue, entry); }
        state.Backlog.Drop(entry);
        return Arrival.Done;
    }

    /// <summary>Routes a dead letter whose queue was deleted while it waited. The caller drops the copy.</summary>
    public void MoveFrom(QueueDefinition deleted, in Entry entry)
    {
        if (state.Topology.Host(deleted.VirtualHost) is not { } host) { return; }
        var queue = new LiveQueue(deleted, new(), host);
        if (ExchangeOf(queue, entry.Fate) is not { } exchange || state.IsPaused(queue.Route)) { return; }
        Message letter = Describe(entry, queue, entry.Fate);
        Arrival arrival = state.Publisher.ForwardWithinLimits(exchange, letter, entry.Time, needsAll: false);
        if (arrival is Arrival.Later or Arrival.Paused)
        {
            state.Publisher.Forward(exchange, letter, entry.Time); // It has no place in which to wait.
        }
    }

    /// <summary>Like <see cref="Kill"/>, but a timer routes it. This keeps steps short and avoids recursion.</summary>
    public void Doom(LiveQueue queue, in Entry entry, DeathReason reason)
    {
        if (ExchangeOf(queue, reason) is not null || IsKept(queue, reason))
        {
            if (state.Has(FeatureLevel.OrderedDeadLetters)) { DeadLetterLine.Add(state, queue, entry, reason); }
            else { state.Backlog.Hold(entry with { Fate = reason }, delay: 0); }
            return;
        }

        state.Change(queue.Counts).Dropped++;
        state.Backlog.Drop(entry);
    }

    /// <summary>Moves a ready message to a queue, with the exchange and routing key from before its death.</summary>
    /// <param name="queue">The queue that has it.</param>
    /// <param name="entry">Its copy.</param>
    /// <param name="target">Where it goes; null for the queue in which it last died.</param>
    /// <returns>Done, or why it stays. A forbidden queue counts as unroutable.</returns>
    public Arrival SendBack(LiveQueue queue, in Entry entry, LiveQueue? target)
    {
        Message message = Bodies.Copy(state, entry);
        FieldTable death = message.Properties.Headers["x-death"]?.Items() is [{ Table: { } last }, ..] ? last : default;

        // Its publisher has written the header.
        if (state.Has(FeatureLevel.IndirectRights) && !message.HasDied) { death = default; }
        target ??= queue.Host.Queues.GetValueOrDefault(death["queue"]?.Text ?? "");
        if (target is null || target == queue || !state.Rights.MayWrite(queue.Host.Name, target.Definition.Name))
        {
            return Arrival.Unroutable;
        }

        if (target.Counts.Ready >= target.Settings.MaxLength
            || target.Counts.ReadyBytes + entry.Size > target.Settings.MaxBytes)
        {
            return state.Publisher.MayShrink(target) ? Arrival.Later : Arrival.Full;
        }

        if (death["exchange"] is { Type: 'S', Data.Length: <= QueueLimits.NameBytes } exchange
            && death["routing-keys"]?.Items() is [{ Type: 'S', Data.Length: <= QueueLimits.NameBytes } key, ..])
        {
            message = message with { Exchange = exchange.Data.Span, RoutingKey = key.Data.Span };
        }

        if (state.Has(FeatureLevel.AmazonQueueRules)) { message = DeathHeaders.WithoutReceives(message); }
        state.Backlog.Remove(queue, entry);
        state.Publisher.Forward(target, message with { Visited = null }, state.Now);
        state.Backlog.Drop(entry);
        queue.Counts.Acknowledged++;
        return Arrival.Done;
    }

    private static string? ExchangeNameOf(LiveQueue queue, DeathReason reason) =>
        queue.Settings.IsSqs && reason == DeathReason.Expired ? null : queue.Settings.DeadLetterExchange;

    private static string NameOf(DeathReason reason) => reason switch
    {
        DeathReason.Rejected => "rejected",
        DeathReason.Expired => "expired",
        DeathReason.MaxLength => "maxlen",
        _ => "delivery_limit",
    };

    private static Exchange? ExchangeOf(LiveQueue queue, DeathReason reason) =>
        ExchangeNameOf(queue, reason) is { } name ? queue.Host.Exchanges.GetValueOrDefault(name) : null;

    private bool IsKept(LiveQueue queue, DeathReason reason) =>
        state.Has(FeatureLevel.OrderedDeadLetters) && queue.Settings.KeepsDeadLetters
        && ExchangeNameOf(queue, reason) is not null;

    private Message Describe(in Entry entry, LiveQueue queue, DeathReason reason)
    {
        Message message = Bodies.Copy(state, entry);
        if (queue.Settings.IsSqs && state.Has(FeatureLevel.AmazonQueueRules))
        {
            message = DeathHeaders.WithReceives(message, entry);
        }

        Message letter = DeathHeaders.Add(message, queue.Definition.Name, NameOf(reason), state.Now);
        string? key = queue.Settings.DeadLetterKey;
        return letter with
        {
            Exchange = Encoding.UTF8.GetBytes(queue.Settings.DeadLetterExchange!),
            RoutingKey = key is null ? message.RoutingKey : Encoding.UTF8.GetBytes(key),
            Properties =
                key is null ? letter.Properties : letter.Properties.With(letter.Properties.Headers.Without("CC")),
            HiddenKeys = key is null ? message.HiddenKeys : null,
            Visited = reason == DeathReason.Rejected || queue.Settings.IsSqs
                ? []
                : [.. message.Visited ?? [], queue.Id],
        };
    }
}
