using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Deletes topics.</summary>
internal static class DeleteTopicsApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        List<string> names = call.Request.List(static from => from.String());
        call.Request.Int32(); // The client's patience.
        var answers = new List<(string Name, StreamError Error)>();
        HashSet<string> repeated = Repeated.Among(names);
        answers.AddRange(repeated.Select(static name => (name, Repeated.Refusal.Error)));
        foreach (string name in names.Except(repeated))
        {
            bool isMade = name.StartsWith(TopicNames.Changes, StringComparison.Ordinal); // 'quorate keyspace update NAME --changes off' ends it.
            answers.Add((name, isMade ? StreamError.InvalidTopic : (await Administration.ChangeTopicAsync(call, to => DeleteTopic.Write(to, name)).ConfigureAwait(false)).Error));
        }

        if (call.Version >= 1) { call.Answer.Int32(0); }
        call.Answer.List(answers, (to, answer) =>
        {
            to.String(answer.Name);
            call.WriteError(answer.Error);
        });
    }
}
