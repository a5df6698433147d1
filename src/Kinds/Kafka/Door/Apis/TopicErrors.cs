using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Apis;

/// <summary>The commonest answer: an error for each partition of each topic.</summary>
internal static class TopicErrors
{
    /// <summary>Writes it.</summary>
    /// <param name="call">The request.</param>
    /// <param name="topics">The topics and partitions that were asked for.</param>
    /// <param name="errors">One for each partition, in their order.</param>
    public static void Write(KafkaCall call, IReadOnlyCollection<(string Topic, List<int> Places)> topics, IEnumerable<StreamError> errors)
    {
        using IEnumerator<StreamError> next = errors.GetEnumerator();
        call.Answer.List(topics, (to, topic) =>
        {
            to.String(topic.Topic);
            to.List(topic.Places, (each, place) =>
            {
                each.Int32(place);
                call.WriteError(next.MoveNext() ? next.Current : StreamError.InvalidRequest);
                each.Tags();
            });
            to.Tags();
        });
    }
}
