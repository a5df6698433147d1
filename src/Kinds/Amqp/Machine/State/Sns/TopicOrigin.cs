using System.Globalization;

namespace Quorate.Amqp.Machine;

/// <summary>
/// The lines that follow the id in the notes of an envelope: the topic's ARN, and the subscription of each queue. All
/// queues can therefore share one body, although each shows its own UnsubscribeURL.
/// </summary>
public static class TopicOrigin
{
    /// <summary>Returns the ARN of the subscription that has delivered to a queue, or null without an origin.</summary>
    /// <param name="noted">The id from the notes, with its lines.</param>
    /// <param name="queue">The first queue of the copy.</param>
    public static string? SubscriptionOf(string noted, string queue)
    {
        if (noted.Split('\n', 3) is not [_, var topic, var queues]) { return null; }

        // After a move to another queue, the first subscription stands in.
        int line = $"\n{queues}".IndexOf($"\n{queue}\r", StringComparison.Ordinal);
        ReadOnlySpan<char> rest = queues.AsSpan(queues.IndexOf('\r', Math.Max(0, line)) + 1);
        return long.TryParse(rest[..Math.Max(0, rest.IndexOf('\n'))], CultureInfo.InvariantCulture, out long id)
            ? $"{topic}:{SnsSubscription.TextOf(id)}"
            : null;
    }

    // The name of a queue has neither of the two line breaks.
    internal static string Write(string topic, List<(string Queue, long Subscription)> queues) =>
        $"\n{topic.ReplaceLineEndings("")}\n"
        + string.Concat(queues.Select(static one => $"{one.Queue}\r{one.Subscription}\n"));
}
