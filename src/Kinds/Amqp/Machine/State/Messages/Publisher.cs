using System.Globalization;
using System.Text;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>Checks and routes a message, and gives each of its queues a copy.</summary>
internal sealed class Publisher(QueueState state)
{
    public Router Router { get; } = new(state);

    /// <summary>How many copies the current command has made or checked.</summary>
    public long Copies { get; set; }

    /// <summary>What the checked messages of a channel's transaction will add to queues, by their ids.</summary>
    public Dictionary<long, (long Bytes, long Messages)> Checked { get; } = [];

    /// <summary>True while a checked transaction publishes. No queue may refuse a part of it.</summary>
    public bool IsCommitting { get; set; }

    /// <summary>The number of the message that the current operation has published.</summary>
    public long LastNumber { get; private set; }

    /// <summary>
    /// Checks a message of the command's sender and routes it, without changing the state. The result is Done,
    /// Unroutable or a failure, and the router has the targets.
    /// </summary>
    /// <param name="message">The message.</param>
    /// <param name="mayBePartial">True if a paused route is no failure as long as another target is left.</param>
    public OpResult Check(scoped in Message message, bool mayBePartial = false)
    {
        string name = Encoding.UTF8.GetString(message.Exchange);
        if (name.Length > 0 && !state.Rights.MayWrite(state.Host.Name, name))
        {
            return Refusals.Denied(state, "write", Refusals.Exchange(state, name));
        }

        if (state.Host.Exchanges.GetValueOrDefault(name) is not { } exchange)
        {
            return Refusals.NoExchange(state, name);
        }

        if (exchange.Definition.Traits.HasFlag(Traits.Internal))
        {
            return new(ReplyCode.AccessRefused, $"cannot publish to internal {Refusals.Exchange(state, name)}");
        }

        if (FindFault(message) is { } fault) { return new(ReplyCode.PreconditionFailed, fault); }
        Router.Route(exchange, HideBlindCopies(message));
        string? denied = state.Rights.IsRoot ? null
            : name.Length == 0 ? Router.Keys.Find(IsDenied)
            : state.Has(FeatureLevel.IndirectRights) ? Router.FindSteered(exchange, HideBlindCopies(message), IsDenied)
            : null;
        if (denied is not null) { return Refusals.Denied(state, "write", Refusals.Queue(state, denied)); }
        if (Router.IsBlocked && !(mayBePartial && Router.Targets.Count > 0))
        {
            return new(
                ReplyCode.PreconditionFailed,
                $"a route from {Refusals.Exchange(state, name)} is paused, because its author has lost a right; "
                + "'quorate queue list' shows both to an administrator");
        }

        return Router.Targets.Count switch
        {
            0 => new(Outcome.Unroutable),
            > QueueLimits.Copies => new(
                ReplyCode.PreconditionFailed, $"a message can reach at most {QueueLimits.Copies} queues"),
            _ => default,
        };
    }

    /// <summary>Finds the queues that a checked message would reach if its delay ended now.</summary>
    public void RouteAfterDelay(scoped in Message message) => Router.Route(
        state.Host.Exchanges[Encoding.UTF8.GetString(message.Exchange)], HideBlindCopies(message), isDue: true);

    /// <summary>Counts the routed message, and returns a queue that would refuse it after the earlier ones.</summary>
    public LiveQueue? FindFull(Dictionary<long, (long Bytes, long Messages)> added, int size)
    {
        foreach (Destination target in Router.Targets)
        {
            if (target is not LiveQueue { Settings.RejectsPublish: true } queue) { continue; }
            (long bytes, long messages) = added.GetValueOrDefault(queue.Id);
            (bytes, messages) = added[queue.Id] = (bytes + size, messages + 1);
            if (queue.Rejects(bytes, messages)) { return queue; }
        }

        return null;
    }

    /// <summary>Publishes a message of the command's sender.</summary>
    /// <param name="message">The message.</param>
    /// <param name="encoded">Its encoding.</param>
    /// <param name="delay">Replaces the default delay of its queues, in milliseconds.</param>
    public OpResult Publish(scoped in Message message, scoped ReadOnlySpan<byte> encoded, long? delay = null)
    {
        OpResult result = Check(message, mayBePartial: true);
        if (result.Outcome != Outcome.Done) { return result; }

        // A paused route refuses like a full queue, so that revoking one subscriber does not starve the others.
        bool isPartial = Router.IsBlocked;
        result = PublishRouted(message, encoded, delay);
        return isPartial ? new(Outcome.Rejected) : result;
    }

    /// <summary>The same, for a message that has just passed <see cref="Check"/>, to the router's targets.</summary>
    public OpResult PublishRouted(scoped in Message message, scoped ReadOnlySpan<byte> encoded, long? delay)
    {
        if (message.Properties.HasHeader("BCC"u8)) { encoded = HideBlindCopies(message).Encode(); }
        return Distribute(message, encoded, state.Now, delay, mayReject: !IsCommitting)
            ? default
            : new(Outcome.Rejected);
    }

    /// <summary>Routes a message that the keyspace already has, and which no queue may therefore refuse.</summary>
    /// <returns>False if no queue got it.</returns>
    public bool Forward(Exchange exchange, scoped in Message message, long time) =>
        RouteOnward(exchange, message) && Distribute(message, message.Encode(), time, delay: 0, mayReject: false);

    /// <summary>Routes a dead letter or a delayed message to the queues with room, or only if all have.</summary>
    public Arrival ForwardWithinLimits(Exchange exchange, scoped in Message letter, long time, bool needsAll)
    {
        bool hasTargets = RouteOnward(exchange, letter);
        if (Router.IsBlocked) { return Arrival.Paused; }
        if (!hasTargets) { return Arrival.Unroutable; }
        int size = letter.Body.Length;
        List<LiveQueue>? refusing = null;
        for (int i = Router.Targets.Count - 1; i >= 0; i--)
        {
            if (Router.Targets[i] is not LiveQueue queue) { continue; }
            bool isFull = queue.Settings.IsTyped && queue.Rejects(size) && !(needsAll && MustTake(queue, letter));
            if ((isFull || queue.Settings.MessageTtl == 0) && MayShrink(queue)) { return Arrival.Later; }
            if (isFull && needsAll) { return Arrival.Full; }
            if (!isFull || queue.Settings.Overflow != "reject-publish") { continue; }
            Router.Targets.RemoveAt(i);
            if (letter.Visited is null) { (refusing ??= []).Add(queue); }
        }

        // The queue of a dead letter counts its loss, but a delayed message has none.
        foreach (LiveQueue queue in refusing ?? [])
        {
            state.Change(queue.Counts).Published++;
            queue.Counts.Dropped++;
        }

        return Distribute(letter, letter.Encode(), time, delay: 0, mayReject: false, keepsLimits: !needsAll)
            ? Arrival.Done
            : Arrival.Full;
    }

    /// <summary>True if unfinished work may take messages out of a queue, so that it only seems full.</summary>
    public bool MayShrink(LiveQueue queue) => state.Has(FeatureLevel.QueueCatchUp) && (state.CatchUp.IsBehind(queue.Id)
        || (queue.Counts.Ready > 0 && Dispatcher.NextConsumer(queue) is not null && !queue.Settings.IsFifo));

    /// <summary>Gives one queue a message that the keyspace already has.</summary>
    public void Forward(LiveQueue queue, scoped in Message message, long time)
    {
        Router.Targets.Clear();
        Router.Targets.Add(queue);
        Distribute(message, message.Encode(), time, delay: 0, mayReject: false);
    }

    // A waiting dead letter must get into a queue that consumers have emptied, even if it alone exceeds the limit. So
    // must one that comes back, because the dead letters that fill that queue may be waiting for this one to leave.
    private static bool MustTake(LiveQueue queue, scoped in Message letter) =>
        queue.Counts.Ready == 0 && queue.Settings is { MaxLength: > 0, MaxBytes: > 0 }
        && (queue.Counts.Dying == 0 || DeathHeaders.HasDiedIn(letter, queue.Definition.Name));

    private static string? FindFault(scoped in Message message)
    {
        if (message.Body.Length > QueueLimits.BodyBytes)
        {
            return $"message size {message.Body.Length} is larger than configured max size {QueueLimits.BodyBytes}";
        }

        MessageProperties properties = message.Properties;
        if (properties.Bytes.Length > QueueLimits.PropertyBytes)
        {
            return $"the properties of a message can have at most {QueueLimits.PropertyBytes} bytes";
        }

        long? ttl = TtlOf(properties);
        if (properties.Has(MessageProperty.Expiration) && ttl is not (>= 0 and <= QueueLimits.Duration))
        {
            string text = Encoding.UTF8.GetString(properties[MessageProperty.Expiration]);
            return $"invalid expiration '{text}': "
                + (ttl is null ? "no_integer" : $"{{{(ttl < 0 ? "value_negative" : "value_too_large")},{text}}}");
        }

        if (!properties.HasHeader("CC"u8) && !properties.HasHeader("BCC"u8)) { return null; }
        int keys = 0;
        foreach (string name in (string[])["CC", "BCC"])
        {
            if (properties.Headers[name] is not { } value) { continue; }
            if (value.Type != 'A')
            {
                return $"invalid message: {{unacceptable_type_in_header,\"{name}\",{value.TypeName}}}";
            }

            keys += value.Items().Count;
        }

        return keys > QueueLimits.RoutingKeys ? $"CC and BCC can add at most {QueueLimits.RoutingKeys} keys" : null;
    }

    public static long? TtlOf(scoped in MessageProperties properties) => properties.Has(MessageProperty.Expiration)
        && long.TryParse(
            properties[MessageProperty.Expiration], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture,
            out long ttl) ? ttl : null;

    private static Message HideBlindCopies(Message message) => !message.Properties.HasHeader("BCC"u8)
        ? message
        : message with
        {
            HiddenKeys = [.. Router.KeysIn(message.Properties.Headers["BCC"])],
            Properties = message.Properties.With(message.Properties.Headers.Without("BCC")),
        };

    private bool RouteOnward(Exchange exchange, scoped in Message message)
    {
        Router.Route(exchange, message);
        if (message.Visited is { } visited) { Router.Targets.RemoveAll(target => visited.Contains(target.Id)); }
        return Router.Targets.Count > 0;
    }

    private bool IsDenied(string queue) =>
        !ServerNamedQueues.MayReply(state, state.Host.Name, queue) && !state.Rights.MayWrite(state.Host.Name, queue);

    // Nothing that this calls routes a message, so the router's targets stay as they are.
    private bool Distribute(
        scoped in Message message, scoped ReadOnlySpan<byte> encoded, long time, long? delay, bool mayReject,
        bool keepsLimits = false)
    {
        (List<Destination> targets, int size) = (Router.Targets, message.Body.Length);
        bool isAccepted = true;
        for (int i = targets.Count - 1; mayReject && i >= 0; i--)
        {
            if (targets[i] is not LiveQueue queue || !queue.Rejects(size)) { continue; }
            isAccepted = false;
            if (queue.Settings.Overflow == "reject-publish") { targets.RemoveAt(i); }
        }

        if (targets.Count == 0) { return false; }
        Copies += targets.Count;
        if (!mayReject) { state.Budget -= targets.Count; }
        long number = LastNumber = Bodies.Add(state, encoded, targets.Count);
        int priority = message.Properties[MessageProperty.Priority] is [byte given] ? given : 0;
        long? ownTtl = TtlOf(message.Properties);
        foreach (Destination target in targets)
        {
            QueueSettings? settings = (target as LiveQueue)?.Settings;
            long? ttl = settings is null ? null
                : ownTtl is null || settings.MessageTtl < ownTtl ? settings.MessageTtl
                : ownTtl;
            int rank = settings is { IsQuorum: true, IsFifo: false }
                ? QuorumOrder.RankOf(priority)
                : Math.Min(priority, settings?.MaxPriority ?? 0);
            var entry = new Entry
            {
                Message = number,
                Size = size,
                IsShared = targets.Count > 1,
                Queue = target.Id,
                Order = Entry.OrderOf(rank, number),
                Time = time,
                IsDeadLetter = message.Visited is not null,
                Expiry = ttl is not { } life ? 0 : life == 0 ? Entry.AtOnce : Math.Max(2, state.Clock + life),
                Retention = settings?.IsSqs == true && ownTtl is null ? ttl ?? 0 : 0,
                CountsDeliveries = settings?.CountsDeliveries == true,
                Group = settings?.IsFifo == true ? message.Group ?? "" : null,
            };
            if (target is not LiveQueue queue)
            {
                state.Backlog.Hold(entry, Router.DelayOf(message.Properties));
                continue;
            }

            bool isOverLimit = (mayReject || (keepsLimits && queue.Settings.IsTyped)) && queue.Rejects(size);
            state.Backlog.Add(queue, entry, delay ?? queue.Settings.Delay, isOverLimit);
            if (mayReject && queue.Overflows && state.Has(FeatureLevel.QueueBudgets))
            {
                state.Dispatcher.AllowEviction();
            }
        }

        return isAccepted;
    }
}
