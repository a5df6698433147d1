using System.CommandLine;
using Quorate.Cli;

namespace Quorate.Kafka.Verbs;

/// <summary><c>quorate stream</c>: topics and consumer groups, through the Kafka protocol.</summary>
internal static class StreamCommand
{
    /// <summary>Creates the command.</summary>
    public static Command Create() => new Verb(
        "stream",
        "Manage Kafka topics and consumer groups, and produce and consume records.",
        "seq 5 | quorate stream produce numbers", "quorate stream consume numbers --from-beginning",
        "quorate stream lag")
    {
        TopicCommands.List(), TopicCommands.Describe(), TopicCommands.Create(), TopicCommands.Update(),
        TopicCommands.Delete(), ProduceCommand.Create(), ConsumeCommand.Create(),
        GroupCommands.Groups(), GroupCommands.Lag(), ResetOffsetsCommand.Create(), RedriveCommand.Create(),
    };
}
